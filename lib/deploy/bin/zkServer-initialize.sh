#!/usr/bin/env bash
# Prepares the data directory of a new ensemble's member.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

[[ " $*" == *" --configfile"* ]] || set -- --configfile "$ZOOCFG" "$@"
"$zkpeer" init "$@" || exit 1
