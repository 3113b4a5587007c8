// Stops a running server for a while: to change its folder in one step, or to make it late. A server
// writes to its folder at any time, for example the file of its disk test, and `rm -r` fails if a
// file appears while it works.

import { readdirSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { procStat } from "../../../lib/host/system/proc.ts";
import { LOOK_EVERY } from "../../../lib/server/peer/self_test/hang.ts";
import { until } from "../until.ts";
import type { Child } from "./child.ts";

/** Does `work` while no thread of the process runs. It needs Linux. */
export async function whileFrozen(
  child: Pick<Child, "pid" | "kill">,
  work: () => unknown,
): Promise<void> {
  // A thread stops only after its current call, which may wait for the disk.
  const hasStopped = (thread: string): boolean => procStat(Number(thread))?.[0] === "T";
  child.kill("SIGSTOP");
  try {
    await until(() => readdirSync(`/proc/${child.pid}/task`).every(hasStopped), "it has stopped");
    await work();
  } finally {
    child.kill("SIGCONT");
  }
}

/** Its next alarm then rings more than a second late, which a server tells. */
const LONG_PAUSE_MS = LOOK_EVERY + 1200;

/** Stops a server that serves for so long that it must tell. `ask` sends it any request. */
export async function makeLate(
  child: Pick<Child, "pid" | "kill">,
  ask: () => Promise<unknown>,
): Promise<void> {
  // A server ignores the delay of its first alarm. That is due after this pause, and has rung
  // when the event loop has made a whole turn, which it does between two answers.
  await pause(LOOK_EVERY);
  await ask();
  await ask();
  await whileFrozen(child, () => pause(LONG_PAUSE_MS));
}
