#!/usr/bin/env bash
# The other scripts source this one. It takes `--config DIR` from their arguments, finds zoo.cfg, and
# runs the site's scripts beside it (operations.md 1.8).
# shellcheck disable=SC1090,SC2034

ZOOBINDIR=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ZOOKEEPER_PREFIX=$ZOOBINDIR/..
zkpeer=$ZOOBINDIR/zkpeer

if [[ $1 == --config && $# -gt 1 ]]; then
  ZOOCFGDIR=$2
  shift 2
fi
[[ -e $ZOOKEEPER_PREFIX/conf ]] || : "${ZOOCFGDIR:=$ZOOKEEPER_PREFIX/etc/zookeeper}"
: "${ZOOCFGDIR:=$ZOOKEEPER_PREFIX/conf}"

site_script() {
  [[ -f $ZOOCFGDIR/$1 ]] || return 0
  if [[ ! -r $ZOOCFGDIR/$1 ]]; then
    echo "$ZOOCFGDIR/$1 may set security flags, but this user cannot read it" >&2
    exit 1
  fi
  . "$ZOOCFGDIR/$1"
}

site_script environment # Debian's
site_script zookeeper-env.sh
[[ $ZOOCFG == /* ]] || ZOOCFG=$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}
# In an image with a read-only root, the entry point writes the file to the data volume.
[[ -f $ZOOCFG || -z $ZOO_DATA_DIR || ! -f $ZOO_DATA_DIR/zoo.cfg ]] || ZOOCFG=$ZOO_DATA_DIR/zoo.cfg
site_script java.env
: "${ZOO_LOG_DIR:=$ZOOKEEPER_PREFIX/logs}"
export JVMFLAGS SERVER_JVMFLAGS CLIENT_JVMFLAGS JAVA_OPTS ZOO_LOG_DIR

# Prints the value of a key. It also works when the rest of the file is invalid, which `stop` needs.
setting() {
  sed -n -E "s/[[:space:]]+$//; s/^[[:space:]]*$1[[:space:]=:]+//p" "$ZOOCFG" | tail -n 1
}
