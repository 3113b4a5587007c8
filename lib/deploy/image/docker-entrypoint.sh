#!/usr/bin/env bash
# Writes zoo.cfg and myid from the variables, and runs the command. lib/cli/image decides what they
# hold, and prints the assignments that this script evaluates.
# shellcheck disable=SC2154
set -e
zkpeer=$(PATH=$PATH:${0%/*}/../bin type -P zkpeer)

if [[ $EUID == 0 && (${1##*/} == zkServer.sh || "${1##*/} $2" == "zkpeer serve") ]]; then
  assignments=$("$zkpeer" --entry-point folders)
  eval "$assignments"
  chown -R "${owner%:*}" "${folders[@]}" "$ZOO_LOG_DIR"
  for folder in "$conf" "$ZOO_CONF_DIR"; do [[ ! -w $folder ]] || chown "${owner%:*}" "$folder"; done
  # The user of another image has only a number.
  if [[ $owner == *:* ]]; then groups=--keep-groups; else groups=--init-groups; fi
  exec setpriv --reuid "${owner%:*}" --regid "${owner#*:}" "$groups" "$0" "$@"
fi

assignments=$("$zkpeer" --entry-point files)
eval "$assignments"
if [[ $open_root ]]; then "$zkpeer" --entry-point close-root "$open_root" $$ >&2 & fi
exec "$@"
