// Run by tests/system/host/host_test.ts with few file handles. All are in use, including the
// reserve, and one becomes free only while a file waits to be opened.

import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import process from "node:process";
import { pooledCallsOf } from "../../../lib/host/disk/pool.ts";
import { withHandleLater } from "../../../lib/host/disk/handles.ts";

const taken: number[] = [];
for (let isLeft = true; isLeft;) {
  try {
    taken.push(openSync(devNull, "r"));
  } catch {
    isLeft = false;
  }
}
setTimeout(() => closeSync(taken.pop() ?? -1), 100);
withHandleLater(pooledCallsOf("log"), "open", [devNull, "r"], (error, handle) => {
  console.log(error === null && handle > 0 ? "opened" : String(error));
  process.exit(0);
});
