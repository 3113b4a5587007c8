#!/bin/bash
# The shell, with the arguments and the output of Apache's.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(command -p dirname "$(command -p readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

exec "$zkpeer" shell --zkcli -server localhost:2181 "$@"
