// Settings of the JavaScript engine for a process that serves.
//
// A txn lives until it is on disk. If a collection meets the first burst of writes, V8 concludes that
// txns live long, and allocates all later ones in its old generation. Pipelined writes then cost a
// tenth to a fifth more, until the process ends.

import process from "node:process";

/** Deno takes flags only on its command line, so the tasks in deno.json name the same one. */
export async function tuneEngine(): Promise<void> {
  if (process.versions.deno !== undefined) return;
  const { setFlagsFromString } = await import("node:v8");
  setFlagsFromString("--no-allocation-site-pretenuring");
}
