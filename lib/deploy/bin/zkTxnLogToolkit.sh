#!/bin/bash
# Prints a transaction log. With -r or -c, it writes a changed copy.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(command -p dirname "$(command -p readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

words=()
for word; do
  case $word in
    -d | --dump | -v | --verbose | -y | --yes) ;;
    -[rc]* | -[vy][rc]* | -[vy][vy][rc]* | --recover | --chop) exec "$zkpeer" copy-log "$@" ;;
    *) words+=("$word") ;;
  esac
done
exec "$zkpeer" inspect log "${words[@]}"
