#!/usr/bin/env bash
# Writes zoo.cfg and myid from the ZOO_* variables if these files are absent, and runs the command.
set -ef

if [[ $EUID == 0 && (${1##*/} == zkServer.sh || "${1##*/} $2" == "zkpeer serve") ]]; then
  chown -R zookeeper "$ZOO_DATA_DIR" "$ZOO_DATA_LOG_DIR" "$ZOO_LOG_DIR"
  [[ ! -w $ZOO_CONF_DIR ]] || chown zookeeper "$ZOO_CONF_DIR"
  exec setpriv --reuid zookeeper --regid zookeeper --init-groups "$0" "$@"
fi

settings() {
  # shellcheck disable=SC2086 # Blanks separate the lines in the last two variables.
  printf '%s\n' \
    "dataDir=$ZOO_DATA_DIR" \
    "dataLogDir=$ZOO_DATA_LOG_DIR" \
    "tickTime=$ZOO_TICK_TIME" \
    "initLimit=$ZOO_INIT_LIMIT" \
    "syncLimit=$ZOO_SYNC_LIMIT" \
    "autopurge.snapRetainCount=$ZOO_AUTOPURGE_SNAPRETAINCOUNT" \
    "autopurge.purgeInterval=$ZOO_AUTOPURGE_PURGEINTERVAL" \
    "maxClientCnxns=$ZOO_MAX_CLIENT_CNXNS" \
    "standaloneEnabled=$ZOO_STANDALONE_ENABLED" \
    "admin.enableServer=$ZOO_ADMINSERVER_ENABLED" \
    ${ZOO_4LW_COMMANDS_WHITELIST:+"4lw.commands.whitelist=$ZOO_4LW_COMMANDS_WHITELIST"} \
    ${ZOO_SERVERS:-server.1=localhost:2888:3888;2181} \
    $ZOO_CFG_EXTRA
}

if [[ ! -f $ZOO_CONF_DIR/zoo.cfg ]]; then
  if [[ -w $ZOO_CONF_DIR ]]; then
    settings >"$ZOO_CONF_DIR/zoo.cfg"
  elif ! grep -qs '^dynamicConfigFile=' "$ZOO_DATA_DIR/zoo.cfg"; then
    # The root is read-only. zkEnv.sh finds this file. It is kept once it names a reconfig's members.
    settings >"$ZOO_DATA_DIR/zoo.cfg"
  fi
fi
[[ -f $ZOO_DATA_DIR/myid ]] || echo "${ZOO_MY_ID:-1}" >"$ZOO_DATA_DIR/myid"
exec "$@"
