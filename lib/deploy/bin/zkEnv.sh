#!/bin/bash
# The other scripts source this one. It takes `--config DIR` from their arguments, finds zoo.cfg, and
# runs the site's scripts beside it (operations.md 1.8). A folder or file that the caller has named
# wins over those scripts, because in a copied folder they still name the original.
# shellcheck disable=SC1091,SC2034

PATH=${PATH:+$PATH:}/usr/bin:/bin
ZOOBINDIR=$(CDPATH='' cd "$(command -p dirname "${BASH_SOURCE[0]}")" && pwd)
ZOOKEEPER_PREFIX=$ZOOBINDIR/..
zkpeer=$ZOOBINDIR/zkpeer

refuse() {
  echo "$1" >&2
  exit 1
}

named_file=
if [[ $1 == --config ]]; then
  [[ $2 ]] || refuse "--config needs the folder of zoo.cfg"
  ZOOCFGDIR=$2
  shift 2
elif [[ $ZOOCFG == /* ]]; then
  named_file=$ZOOCFG
fi
named_folder=$ZOOCFGDIR named_pid_file=$ZOOPIDFILE named_log_dir=$ZOO_LOG_DIR
[[ -e $ZOOKEEPER_PREFIX/conf ]] || : "${ZOOCFGDIR:=$ZOOKEEPER_PREFIX/etc/zookeeper}"
: "${ZOOCFGDIR:=$ZOOKEEPER_PREFIX/conf}"

# The caller sources the script, because `declare` in a function would make its flags local.
has_script() {
  [[ -f $ZOOCFGDIR/$1 ]] || return 1
  [[ -r $ZOOCFGDIR/$1 ]] || refuse "$ZOOCFGDIR/$1 may set security flags, but this user cannot read it"
}

# Sets config_file. If the variables lead away from what the caller has named, that other file
# becomes original_file. The argument is the file that they name, if it is known already.
original_file=
keep_named() {
  config_file=${1:-$ZOOCFG}
  [[ $1 || $ZOOCFG == /* ]] || config_file=$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}
  ZOOCFGDIR=${named_folder:-$ZOOCFGDIR}
  local own=${named_file:-${named_folder:+$named_folder/${config_file##*/}}}
  [[ $own && $own != "$config_file" && ! $own -ef $config_file ]] || return 0
  original_file=$config_file config_file=$own ZOOCFG=${named_file:-${own##*/}}
}

if has_script environment; then . "$ZOOCFGDIR/environment"; fi # Debian's
keep_named ""
if has_script zookeeper-env.sh; then . "$ZOOCFGDIR/zookeeper-env.sh"; fi
keep_named ""
ZOOCFG=$config_file
if has_script java.env; then . "$ZOOCFGDIR/java.env"; fi
keep_named "$ZOOCFG"
ZOOCFG=$config_file

if [[ $original_file ]]; then
  ZOOPIDFILE=$named_pid_file ZOO_LOG_DIR=${named_log_dir:-${ZOOCFG%/*}/logs}
  echo "Ignoring $original_file with its pid file and log folder, because you named $ZOOCFG" >&2
fi
# In an image with a read-only root, the entry point writes the file to the data volume. With the
# variables of another image, only the entry point knows which one that is.
is_of_entry_point=
if [[ ! -f $ZOOCFG && $ZOO_DATA_DIR ]]; then
  case ${named_folder%/} in
    "" | /conf | "${ZOO_CONF_DIR%/}")
      config_file=$ZOO_DATA_DIR/zoo.cfg
      [[ -f $config_file || ! $ZOO_CONF_DIR ]] || config_file=$("$zkpeer" --entry-point find)
      [[ ! -f $config_file ]] || ZOOCFG=$config_file is_of_entry_point=1
      ;;
  esac
fi
: "${ZOO_LOG_DIR:=$ZOOKEEPER_PREFIX/logs}"
export JVMFLAGS SERVER_JVMFLAGS CLIENT_JVMFLAGS JAVA_OPTS ZOO_LOG_DIR

# From here on, the system's tools come first. A clone still runs on the caller's Deno.
DENO=${DENO:-$(type -P deno || true)}
export DENO PATH=/usr/bin:/bin:$PATH

# Prints the value of a key as it is written, from zoo.cfg or from the file in the second argument.
as_written() {
  LC_ALL=C sed -n -E "s/[[:space:]]+$//; s/^[[:space:]]*$1[[:space:]=:]+//p" "${2:-$ZOOCFG}" | tail -n 1
}

# The same for dataDir or dataLogDir as the server reads it. It also works when the rest of the file
# is invalid, which `stop` needs.
setting() {
  local file=${2:-$ZOOCFG} value
  value=$(as_written "$1" "$file")
  # An escape, a byte-order mark, UTF-16 or a bare carriage return needs the server's own parser.
  if [[ $value == *\\* ]] || LC_ALL=C grep -qsE $'^\xef\xbb\xbf|\r[^\r]' "$file" ||
    [[ -r $file && -z $value && -z $(as_written dataDir "$file") ]]; then
    value=$("$zkpeer" --data-folder "$1" "$file")
  fi
  # The server removes quotes, unless it has run in a folder of that name (lib/server/config/paths.ts).
  if [[ ($value == \"?*\" || $value == \'?*\') && ! -e $value/myid && ! -e $value/version-2 ]]; then
    value=${value:1:-1}
  fi
  printf '%s\n' "$value"
}

# Refuses a copy of zoo.cfg that still names a data folder of its original.
check_copy() {
  [[ -r $original_file && -r $ZOOCFG ]] || return 0
  local key other folder
  for key in dataDir dataLogDir; do
    folder=$(setting $key)
    for other in "$(setting dataDir "$original_file")" "$(setting dataLogDir "$original_file")"; do
      [[ $folder && ($folder == "$other" || $folder -ef $other) ]] || continue
      refuse "$ZOOCFG has $key=$folder, which belongs to $original_file. Give the copy a folder of \
its own. If it replaces the original, remove ZOOCFGDIR and ZOOCFG from its scripts."
    done
  done
}
