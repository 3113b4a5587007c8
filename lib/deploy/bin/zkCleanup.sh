#!/bin/bash
# Removes old snapshots and logs: zkCleanup.sh -n COUNT

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(command -p dirname "$(command -p readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

if [[ -f $ZOOCFG && ! -d $1 ]]; then
  check_copy
  set -- "$ZOOCFG" "$@"
fi
"$zkpeer" purge "$@" || exit 1
