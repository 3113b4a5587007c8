// Is loaded into a measured zkpeer of any checkout. At SIGUSR2 it collects garbage and prints what is
// left, as `jcmd` does for Java.

import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { runInNewContext } from "node:vm";

/** V8 frees array buffers and pages on another thread. */
const SWEEP_MS = 100;

process.on("SIGUSR2", async () => {
  const collect = runInNewContext("gc");
  // The first form shrinks the heap, but collects only young objects on Node 20.
  collect({ type: "major", execution: "sync", flavor: "last-resort" });
  collect();
  await wait(SWEEP_MS);
  const { heapUsed, external } = process.memoryUsage();
  console.log(`live bytes: ${heapUsed + external}`);
});
