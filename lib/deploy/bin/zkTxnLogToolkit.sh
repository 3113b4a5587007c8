#!/usr/bin/env bash
# Prints a transaction log.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

words=()
for word; do
  case $word in
    -d | --dump | -v | --verbose | -y | --yes) ;;
    -r | --recover | -c | --chop)
      echo "$word is not supported; use $zkpeer repair, or $zkpeer restore for an earlier zxid" >&2
      exit 1
      ;;
    *) words+=("$word") ;;
  esac
done
exec "$zkpeer" inspect log "${words[@]}"
