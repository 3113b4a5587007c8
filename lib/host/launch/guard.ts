// Starts a small shell that kills a command's processes if this process dies first, even by
// SIGKILL. The shell notices that at the end of its input.

import { spawn } from "node:child_process";
import type { ProcessRow } from "./process_table.ts";

/** What a command runs now. */
export interface Running {
  /** The command's process group, or null if it is empty: its number may then be used again. */
  readonly group: number | null;
  /** Empty on a system without a process table. */
  readonly processes: readonly ProcessRow[];
}

export interface Guard {
  update(running: Running): void;
  /** Ends the guard, which then kills nothing. */
  dismiss(): void;
}

/**
 * A target is `-GROUP` or `PID:START`. Processes that are newer than the last line are found by
 * their mark, once they are orphans (descendants.ts).
 */
const SCRIPT = `
trap "" HUP INT TERM
mark=$1 adopters=$2 targets=$3
while read -r line; do
  [ "$line" = dismissed ] && exit
  targets=$line
done
describe() {
  stat=$(cat "/proc/$1/stat") && set -- \${stat##*) } && parent=$2 start=\${20}
}
for target in $targets; do
  case $target in
    -*) kill -s KILL -- "$target" || [ -n "$adopters" ] || kill -s KILL "\${target#-}" ;;
    *) pid=\${target%:*}; describe "$pid" && [ "$pid:$start" = "$target" ] && kill -s KILL "$pid" ;;
  esac
done
[ -n "$adopters" ] || exit
for pause in 0 0.05 0.05 0.1 0.1 0.1 0.1 0.5 0.5 0.5; do
  sleep "$pause"
  for pid in $(grep -lsF "$mark=" /proc/[0-9]*/environ | cut -d / -f 3); do
    describe "$pid" && case " $adopters " in *" $parent "*) kill -s KILL "$pid" ;; esac
  done
done`;

const targetsOf = ({ group, processes }: Running): string =>
  processes.map(({ pid, startedAt }) => `${pid}:${startedAt}`)
    .concat(group === null ? [] : `-${group}`).join(" ");

/** `adopters` is empty on a system without a process table. */
export function startGuard(mark: string, adopters: readonly number[], running: Running): Guard {
  let told = targetsOf(running);
  const { stdin } = spawn("/bin/sh", ["-c", SCRIPT, "guard", mark, adopters.join(" "), told], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  stdin.on("error", () => {}); // somebody has killed the guard
  return {
    update(running) {
      const targets = targetsOf(running);
      if (targets !== told) stdin.write(`${told = targets}\n`);
    },
    dismiss: () => void stdin.end("dismissed\n"),
  };
}
