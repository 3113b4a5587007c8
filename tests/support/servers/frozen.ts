// Changes the folder of a running server in one step. A server writes there at any time, for example
// the file of its disk test, and `rm -r` fails if a file appears while it works.

import { readdirSync } from "node:fs";
import { procStat } from "../../../lib/host/system/proc.ts";
import { until } from "../until.ts";
import type { Child } from "./child.ts";

/** Does `work` while no thread of the process runs. It needs Linux. */
export async function whileFrozen(
  child: Pick<Child, "pid" | "kill">,
  work: () => void,
): Promise<void> {
  // A thread stops only after its current call, which may wait for the disk.
  const hasStopped = (thread: string): boolean => procStat(Number(thread))?.[0] === "T";
  child.kill("SIGSTOP");
  try {
    await until(() => readdirSync(`/proc/${child.pid}/task`).every(hasStopped), "it has stopped");
    work();
  } finally {
    child.kill("SIGCONT");
  }
}
