#!/usr/bin/env bash
# The shell, with the arguments and the output of Apache's.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

exec "$zkpeer" shell --zkcli -server localhost:2181 "$@"
