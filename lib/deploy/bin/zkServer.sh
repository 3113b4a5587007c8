#!/bin/bash
# Starts, asks and stops a server, with the words and exit codes of Apache's script.

# shellcheck source-path=SCRIPTDIR source=zkEnv.sh
. "$(command -p dirname "$(command -p readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

START_SECONDS=20
STOP_SECONDS=60
# On a full disk, the pid file can be written only after the server has purged.
PURGE_SECONDS=60
# The argument before `serve`: a launcher, a package, or the main file on Deno or Node.
OUR_PROGRAM='(zkpeer[^/]*(/cli)?|(lib|\.\.)/cli/main\.[jt]s)$'

usage() {
  echo "Usage: $0 [--config <conf-dir>] {start|start-foreground|stop|version|restart|status|print-cmd}" >&2
  exit 2
}

# After the verb, the option would be ignored, and the usual server would be started or stopped.
[[ " $*" != *" --config"* ]] || usage
# So would this one, and a server would really start or stop.
[[ $1 == --dry-run || " $* " != *" --dry-run "* ]] || usage
# The options of a rehearsal, such as --accept-unknown, follow the verb or the name of the file.
if [[ $1 == --dry-run && $2 == --* ]]; then set -- "$1" "" "${@:2}"; fi
case $2 in
  "") ;;
  */*) ZOOCFG=$2 named_file=$2 ;;
  *) ZOOCFG=$ZOOCFGDIR/$2 named_file=$ZOOCFG ;;
esac
# The unit gives the priority of an error to lines without one.
[[ $JOURNAL_STREAM && $JOURNAL_STREAM == "$(stat -Lc %d:%i /proc/$$/fd/2)" ]] && printf '<6>' >&2
echo "Using config: $ZOOCFG" >&2

serve=("$zkpeer" serve "$ZOOCFG" --no-scripts)
out=$ZOO_LOG_DIR/zookeeper-$USER-server-$HOSTNAME.out
OLD_LOGS=5
SERVER_JVMFLAGS="'-Dzookeeper.log.dir=$ZOO_LOG_DIR' $SERVER_JVMFLAGS"
[[ -z $ZOO_LOG_FILE ]] || serve+=(--log-file "$ZOO_LOG_DIR/$ZOO_LOG_FILE")
# In Java, a later -Xmx overrides this variable, so its value may be far too small.
[[ "$SERVER_JVMFLAGS $JVMFLAGS" != *-Xmx* ]] || ZK_SERVER_HEAP=
export ZK_SERVER_HEAP

fail() {
  echo "$1"
  exit 1
}

check_folders() {
  check_copy
  [[ $ZOO_DATADIR_AUTOCREATE_DISABLE ]] || return 0
  local pair folder
  for pair in data:dataDir txnlog:dataLogDir; do
    folder=$(setting "${pair#*:}")
    [[ -z $folder || -d $folder/version-2 ]] ||
      fail "ZooKeeper ${pair%:*} directory is missing at $folder fix the path or run initialize"
  done
  SERVER_JVMFLAGS="-Dzookeeper.datadir.autocreate=false $SERVER_JVMFLAGS"
}

find_pid_file() {
  [[ -z $ZOOPIDFILE ]] || return 0
  local folder
  # Apache's script keeps the file in the folder as it is written.
  folder=$(as_written dataDir)
  [[ $folder && -f $folder/zookeeper_server.pid ]] || folder=$(setting dataDir)
  [[ $folder ]] || fail "Unable to determine dataDir from $ZOOCFG"
  ZOOPIDFILE=$folder/zookeeper_server.pid
}

find_pid() {
  find_pid_file
  pid=
  [[ ! -f $ZOOPIDFILE ]] || pid=$(<"$ZOOPIDFILE")
  # After a crash or a reboot, another program may have this id.
  if is_running && [[ -r /proc/$pid/cmdline ]] && ! is_server; then
    echo "Ignoring $ZOOPIDFILE: process $pid is not a ZooKeeper server" >&2
    pid=
  fi
  if is_running; then check_owner; fi
}

# Sets pid as find_pid does. Without a pid file that names a process, it looks for the server itself:
# start-foreground writes no such file, and a change of dataDir leaves it behind.
find_server() {
  find_pid
  is_unlisted=
  ! is_running || return 0
  local path doubt='' servers=()
  while read -r path; do
    pid=${path//[^0-9]/}
    if ! is_running || ! is_server || is_bystander; then continue; fi
    case $(kinship) in
      same) servers[pid]=$pid ;;
      unsure) servers[pid]=$pid doubt=1 ;;
    esac
  done < <(grep -lsazxE 'serve|org\.apache\.zookeeper\.server\..*Main' /proc/[0-9]*/cmdline)
  # A launcher such as sudo has the words of its server.
  for pid in "${servers[@]}"; do unset "servers[$(parent_id)]"; done
  [[ ! $doubt && ${#servers[@]} -le 1 ]] ||
    fail "FAILED TO STOP: $ZOOPIDFILE names no server, but process ${servers[*]} may be the one of \
$ZOOCFG. If so, stop it with its supervisor, such as systemctl, or with kill."
  pid=${servers[*]} is_unlisted=${servers[*]}
}

parent_id() {
  local parent
  parent=$(sed -n 's/^PPid:\s*//p' "/proc/$pid/status" 2>/dev/null)
  echo "${parent:-0}"
}

# Whether the process is a shell, only checks a configuration, runs in a container of this machine,
# or is a fork of a server that is about to run a tool.
is_bystander() {
  [[ $(words_of "$pid") =~ ^([^ ]*/)?(ba|da)?sh\  ]] ||
    grep -qsazxE -e '--(dry-run|check-config)' "/proc/$pid/cmdline" ||
    grep -qsE '^NSpid:\s+[0-9]+\s+[0-9]' "/proc/$pid/status" ||
    [[ $(words_of "$pid") == "$(words_of "$(parent_id)")" ]]
}

words_of() {
  sed 's/\x00/ /g' "/proc/$1/cmdline" 2>/dev/null
}

# Prints "same" if the process is the server of this zoo.cfg, and "unsure" if it may be.
kinship() {
  local word file='' is_after=''
  while IFS= read -r -d '' word; do
    [[ ! $is_after ]] || file=$(as_seen_by_server "$word")
    [[ $word != serve && $word != org.apache.zookeeper.*Main ]] || is_after=1
    if [[ $file -ef $ZOOCFG ]]; then
      if may_share_file; then echo unsure; else echo same; fi
      return
    elif [[ ($file == *.cfg || $file == *.properties) && -r $file ]] && is_started_for "$file"; then
      echo unsure
      return
    fi
  done <"/proc/$pid/cmdline"
  [[ $(open_data) != ours ]] || echo unsure
}

# Several servers can run from one file, if each takes its data folder from somewhere else.
may_share_file() {
  [[ $(setting dataDir) != /* ]] ||
    grep -qsazE -e '^--(set|data-dir)' "/proc/$pid/cmdline" ||
    grep -qsazE '^ZKPEER_DATA' "/proc/$pid/environ"
}

# Whether the process is a server, ours or Java's. Apache's tools also pass the flag.
is_server() {
  local word before='' has_flag=''
  while IFS= read -r -d '' word; do
    case $word in
      serve) [[ ! $before =~ $OUR_PROGRAM ]] || return 0 ;;
      org.apache.zookeeper.server.*Main) return 0 ;;
      org.apache.zookeeper.*) return 1 ;;
      -Dzookeeper.log.dir=*) has_flag=1 ;;
    esac
    before=$word
  done <"/proc/$pid/cmdline"
  [[ $has_flag ]]
}

# The process may be another server: a copied configuration names the pid file of its original, and
# after a reboot any server can have the id. A server's file follows its command.
check_owner() {
  [[ -r /proc/$pid/cmdline ]] || return 0
  local word before='' file=''
  while IFS= read -r -d '' word; do
    [[ $before != serve && $before != org.apache.zookeeper.*Main ]] || file=$word
    before=$word
  done <"/proc/$pid/cmdline"
  file=$(as_seen_by_server "$file")
  if [[ -f $file ]]; then
    [[ ! $file -ef $ZOOCFG ]] || return 0
    # Unless the caller has named a file, a copy of it counts too, as that of Java in a swap.
    [[ $named_folder || $named_file ]] || ! is_started_for "$file" || return 0
    file=$(readlink -f "$file")
  else
    [[ $(open_data) == other ]] || return 0
    file="other data"
  fi
  fail "$ZOOPIDFILE belongs to process $pid, which serves $file, not $ZOOCFG. \
Name that file, or give this one its own dataDir and ZOOPIDFILE. If the pid file is from before a \
reboot, delete it."
}

# Whether the process, which serves the file $1, has been given this pid file or this dataDir.
is_started_for() {
  grep -qszxF "ZOOPIDFILE=$ZOOPIDFILE" "/proc/$pid/environ" ||
    [[ $(as_seen_by_server "$(setting dataDir "$1")") -ef $(setting dataDir) ]]
}

# The process has its own working folder, and in a container its own root.
as_seen_by_server() {
  if [[ $1 != /* ]]; then
    echo "/proc/$pid/cwd/$1"
  elif [[ -d /proc/$pid/root/ ]]; then
    echo "/proc/$pid/root$1"
  else
    echo "$1"
  fi
}

# Prints "ours" if the process has a file open in a data folder of this configuration, and "other"
# if it has files open only in other data folders.
open_data() {
  [[ -r $ZOOCFG ]] || return 0
  local file found='' data logs
  data=$(setting dataDir) logs=$(setting dataLogDir)
  while IFS= read -r file; do
    file=$(as_seen_by_server "${file%/version-2/*}")
    [[ ! $file -ef $data && ! $file -ef $logs ]] || { found=ours && break; }
    found=other
  done < <(readlink "/proc/$pid/fd/"* | grep /version-2/)
  echo "$found"
}

# /proc also shows the processes of other users, and those that have ended but are not reaped yet.
is_running() {
  [[ $pid =~ ^[1-9][0-9]*$ ]] || return 1
  if [[ -d /proc/$pid ]]; then
    grep -qs '^State:.[^ZX]' "/proc/$pid/status"
  else
    kill -0 "$pid" 2>/dev/null
  fi
}

# A probe of the port would not do, because another server may answer it. State 0A is LISTEN.
is_listening() {
  readlink "/proc/$pid/fd/"* | sed -n -E 's/^socket:.([0-9]+).$/ 0A .* \1 /p' |
    grep -qsf - /proc/net/tcp /proc/net/tcp6
}

# Fails if `start` could not write the file $1, which the variable $2 moves. It writes nothing.
rehearse_file() {
  local path=$1
  if [[ -e $path ]]; then
    [[ -d $path || ! -w $path ]] || return 0
  else
    path=$(dirname "$path")
    until [[ -e $path || -L $path || $path == . ]]; do path=$(dirname "$path"); done
    [[ ! (-d $path && -w $path && -x $path) ]] || return 0
  fi
  refuse "error: start cannot write $1 because of $path. Allow that, or set $2. \
Only start-foreground works without this file."
}

fail_to_start() {
  echo "FAILED TO START"
  echo "The reason is in $out" >&2
  exit 1
}

# Two starts at once would both write the pid file, and it could name the server that fails.
wait_for_other_start() {
  { exec 9<"$ZOOCFG" && flock -w $((2 * START_SECONDS)) 9; } 2>/dev/null
}

# The log of the last run may be the only record of lost data, and has the audit log by default.
# A link or a device stays in place, because somebody has sent the log elsewhere.
keep_old_log() {
  [[ -f $out && -s $out && -w $out && ! -L $out ]] || return 0
  local number
  for ((number = OLD_LOGS; number > 1; number--)); do
    [[ ! -f $out.$((number - 1)) ]] || mv -f -- "$out.$((number - 1))" "$out.$number" || return
  done
  mv -f -- "$out" "$out.1" || return
  cp -p --attributes-only -- "$out.1" "$out" 2>/dev/null || true # The same owner and mode.
}

start() {
  check_folders
  wait_for_other_start
  find_pid
  echo -n "Starting zookeeper ... "
  ! is_running || fail "already running as process $pid."
  mkdir -p "$ZOO_LOG_DIR"
  keep_old_log || echo "warning: the log of the last run cannot be kept: $out" >&2
  (umask o= && true >"$out") || fail_to_start # The log names znodes and sessions.
  # Through cat, so that a full disk does not fail the check.
  "${serve[@]}" --check-config 2>&1 | { cat >"$out" || cat >/dev/null; }
  # 5 is for a certificate that others would refuse. The server can still serve its other ports.
  [[ ${PIPESTATUS[0]} == [05] ]] || fail_to_start
  mkdir -p "$(dirname "$ZOOPIDFILE")" # Only now, because the check refuses a misspelt dataDir.
  # A full disk refuses the file too, but the server may purge.
  true >"$ZOOPIDFILE" || [[ ! -e $ZOOPIDFILE && ! -L $ZOOPIDFILE && -w $(dirname "$ZOOPIDFILE") ]] ||
    fail "FAILED TO WRITE PID"
  # The server recognizes nohup by an input that cannot be read. is_started_for reads the variable.
  ZOOPIDFILE=$ZOOPIDFILE nohup "${serve[@]}" >"$out" 2>&1 0>/dev/null 9<&- &
  pid=$!
  SECONDS=0
  until echo -n "$pid" 2>/dev/null >"$ZOOPIDFILE" || ! is_running; do
    # A server that listens has purged what it can.
    ((SECONDS < PURGE_SECONDS)) && ! { is_listening && sleep 1 && is_listening; } ||
      echo -n "$pid" 2>/dev/null >"$ZOOPIDFILE" || fail "FAILED TO WRITE PID"
    sleep 0.1
  done
  SECONDS=0
  # A server tries its port for a moment before it checks its folders, so one look is not enough.
  while ((SECONDS < START_SECONDS)) && is_running; do
    if is_listening && sleep 1 && is_listening; then break; fi
    sleep 0.1
  done
  if ! is_running; then
    # With this file, `stop` would say STOPPED while another server has the folder.
    [[ ! -f $ZOOPIDFILE ]] || rm -f "$ZOOPIDFILE"
    fail_to_start
  fi
  echo STARTED
  ((SECONDS < START_SECONDS)) || is_listening ||
    echo "The server has opened no port yet, and may still fail. See $out" >&2
}

stop() {
  find_server
  echo -n "Stopping zookeeper ... "
  if [[ ! -f $ZOOPIDFILE && ! $pid ]]; then
    echo "no zookeeper to stop (could not find file $ZOOPIDFILE)"
    return
  fi
  local log_size=
  if is_running; then
    open_log
    kill "$pid" || fail "FAILED TO STOP"
  fi
  SECONDS=0
  while is_running; do
    ((SECONDS < STOP_SECONDS)) || fail "FAILED TO STOP: process $pid still runs"
    sleep 0.1
  done
  rm -f "$ZOOPIDFILE"
  [[ ! $log_size ]] || check_end || return
  echo STOPPED
}

# Only its parent gets the exit code of a server, but ours also logs it. This opens that log as
# descriptor 8 and sets log_size, unless the log goes to a supervisor, which then has the code too.
open_log() {
  local log=/proc/$pid/fd/2
  grep -qsazx serve "/proc/$pid/cmdline" && [[ -f $log && -r $log ]] || return 0
  log_name=$(readlink "$log")
  exec 8<"$log" && log_size=$(stat -Lc %s "$log")
}

# Ends the script if the server has failed, because a start could then lose data for good.
check_end() {
  local lines
  lines=$(tail -c "+$((log_size + 1))" <&8 | grep -aE 'ERROR|"error"|Exiting with code')
  exec 8<&-
  if [[ ! $lines =~ Exiting\ with\ code\ ([0-9]+) ]]; then
    echo "STOPPED, but $log_name does not say whether it has saved its data. Is the disk full?"
    return 1
  fi
  ((BASH_REMATCH[1] > 128)) || fail "FAILED
$lines
The server has ended with code ${BASH_REMATCH[1]}, and may not have saved its data. See $log_name"
}

# Fails, and leaves the server running, if `start` would refuse, or others its certificate.
# The server's log is not touched.
check_restart() {
  find_server 2>/dev/null # `stop` says what it ignores.
  is_running || return 0
  # Only `start` passes this variable on. A new server would run outside the supervisor of this one.
  [[ ! $is_unlisted ]] || grep -qsaz '^ZOOPIDFILE=' "/proc/$pid/environ" ||
    fail "Restarting zookeeper ... FAILED TO RESTART: process $pid has no pid file. Restart it as it \
was started, such as with systemctl restart."
  local complaints
  (
    check_folders
    rehearse_file "$out" ZOO_LOG_DIR
    complaints=$("${serve[@]}" --check-config 2>&1 >/dev/null) || refuse "$complaints"
  ) || fail "Restarting zookeeper ... FAILED TO RESTART: process $pid keeps running"
}

case $1 in
  start) start ;;
  stop) stop ;;
  restart)
    check_restart
    stop
    start
    ;;
  start-foreground)
    check_folders
    mkdir -p "$ZOO_LOG_DIR" 2>/dev/null # Only log files need it, and the server reports their errors.
    [[ $ZOO_NOEXEC ]] || exec "${serve[@]}"
    "${serve[@]}"
    ;;
  --dry-run)
    check_folders
    find_pid_file
    rehearse_file "$out" ZOO_LOG_DIR
    rehearse_file "$ZOOPIDFILE" ZOOPIDFILE
    export JMXPORT ZOO_LOG4J_PROP
    exec "${serve[@]}" --dry-run "${@:3}"
    ;;
  status)
    # The entry point writes a java.env beside its file, and zkEnv.sh has not run that one.
    if [[ $is_of_entry_point ]]; then scripts=(); else scripts=(--no-scripts); fi
    "$zkpeer" health "$ZOOCFG" "${scripts[@]}" --mode || exit 1
    ;;
  version)
    set -o pipefail
    "$zkpeer" version | sed -E 's/zkpeer (.*) \(ZooKeeper (.*)\)/Apache ZooKeeper, version \2-zkpeer \1/'
    ;;
  print-cmd)
    check_folders
    for name in ZK_SERVER_HEAP JAVA_OPTS SERVER_JVMFLAGS JVMFLAGS; do printf '%s=%q ' "$name" "${!name}"; done
    printf '%q ' "${serve[@]}"
    printf '> %q 2>&1 < /dev/null\n' "$out"
    ;;
  *) usage ;;
esac
