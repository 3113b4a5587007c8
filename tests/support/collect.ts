// Runs the garbage collector, for tests of what stays in memory.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Collects objects that nothing refers to. */
export function collect(): void {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
}
