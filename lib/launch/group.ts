// Runs a user's command in a process group of its own, so that it can be ended with all that it has
// started. The group is killed if this process dies first, even by SIGKILL.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";

export interface Group {
  /** The exit code as a shell reports it. After `end`, it also waits for the rest of the group. */
  readonly exited: Promise<number>;
  /** Sends `signal` now, and SIGKILL after `graceMs`. */
  end(signal: NodeJS.Signals, graceMs: number): void;
}

/** Its input ends without a line only if this process has died. */
const GUARD = 'read -r line || kill -s KILL -- "-$1" || kill -s KILL "$1"';
const LOOK_EVERY_MS = 20;

export function startGroup(
  command: readonly string[],
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
): Group {
  // The shell reports a command that cannot be started, with its usual exit codes.
  const child = spawn("/bin/sh", ["-c", 'exec "$@"', "zkpeer", ...command], {
    ...options,
    stdio: "inherit",
    detached: true,
  });
  const { pid } = child;
  const guard = spawn("/bin/sh", ["-c", GUARD, "zkpeer", String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  guard.stdin.on("error", () => {}); // somebody has killed the guard
  let isOver = false;
  let killing: ReturnType<typeof setTimeout> | undefined;
  const send = (signal: NodeJS.Signals): boolean => {
    try {
      return !isOver && pid !== undefined && process.kill(-pid, signal);
    } catch {
      // The group is empty, or this is a Deno that ignores `detached`.
      return child.exitCode === null && child.signalCode === null && child.kill(signal);
    }
  };
  const wait = async (): Promise<number> => {
    const [code, signal] = await once(child, "exit");
    while (killing !== undefined && send("SIGCONT")) await pause(LOOK_EVERY_MS);
    return code ?? 128 + constants.signals[signal as NodeJS.Signals];
  };
  return {
    exited: wait().finally(() => {
      isOver = true;
      clearTimeout(killing);
      guard.stdin.end("\n");
    }),
    end(signal, graceMs) {
      if (!send(signal)) return;
      killing ??= setTimeout(() => {
        send("SIGKILL");
        isOver = true;
      }, graceMs);
    },
  };
}
