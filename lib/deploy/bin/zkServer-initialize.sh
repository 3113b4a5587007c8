#!/bin/bash
# Prepares the data directory of a new ensemble's member.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(command -p dirname "$(command -p readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

if [[ " $*" != *" --configfile"* ]]; then
  check_copy
  set -- --configfile "$ZOOCFG" "$@"
fi
"$zkpeer" init "$@" || exit 1
