#!/bin/bash
# Prints a snapshot. With -d or -json, it prints JSON lines that have the whole data.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(command -p dirname "$(command -p readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

words=()
for word; do
  [[ $word != -d && $word != -json ]] || word=--json
  words+=("$word")
done
exec "$zkpeer" inspect snapshot "${words[@]}"
