#!/usr/bin/env bash
# Removes old snapshots and logs: zkCleanup.sh -n COUNT

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

[[ ! -f $ZOOCFG || -d $1 ]] || set -- "$ZOOCFG" "$@"
"$zkpeer" purge "$@" || exit 1
