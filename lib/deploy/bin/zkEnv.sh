#!/usr/bin/env bash
# The other scripts source this one. It takes `--config DIR` from their arguments, finds zoo.cfg, and
# runs the site's scripts beside it (operations.md 1.8).
# shellcheck disable=SC1091,SC2034

ZOOBINDIR=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ZOOKEEPER_PREFIX=$ZOOBINDIR/..
zkpeer=$ZOOBINDIR/zkpeer

if [[ $1 == --config && $# -gt 1 ]]; then
  ZOOCFGDIR=$2
  shift 2
fi
[[ -e $ZOOKEEPER_PREFIX/conf ]] || : "${ZOOCFGDIR:=$ZOOKEEPER_PREFIX/etc/zookeeper}"
: "${ZOOCFGDIR:=$ZOOKEEPER_PREFIX/conf}"

# The caller sources the script, because `declare` in a function would make its flags local.
has_script() {
  [[ -f $ZOOCFGDIR/$1 ]] || return 1
  if [[ ! -r $ZOOCFGDIR/$1 ]]; then
    echo "$ZOOCFGDIR/$1 may set security flags, but this user cannot read it" >&2
    exit 1
  fi
}

if has_script environment; then . "$ZOOCFGDIR/environment"; fi # Debian's
if has_script zookeeper-env.sh; then . "$ZOOCFGDIR/zookeeper-env.sh"; fi
[[ $ZOOCFG == /* ]] || ZOOCFG=$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}
# In an image with a read-only root, the entry point writes the file to the data volume.
[[ -f $ZOOCFG || -z $ZOO_DATA_DIR || ! -f $ZOO_DATA_DIR/zoo.cfg ]] || ZOOCFG=$ZOO_DATA_DIR/zoo.cfg
if has_script java.env; then . "$ZOOCFGDIR/java.env"; fi
: "${ZOO_LOG_DIR:=$ZOOKEEPER_PREFIX/logs}"
export JVMFLAGS SERVER_JVMFLAGS CLIENT_JVMFLAGS JAVA_OPTS ZOO_LOG_DIR

# Prints the value of a key. It also works when the rest of the file is invalid, which `stop` needs.
setting() {
  sed -n -E "s/[[:space:]]+$//; s/^[[:space:]]*$1[[:space:]=:]+//p" "$ZOOCFG" | tail -n 1
}
