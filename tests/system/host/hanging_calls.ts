// Run by tests/system/host/disk_test.ts with a named pipe. A call that opens it hangs until it has
// a writer.

import { lookup } from "node:dns/promises";
import { openSync } from "node:fs";
import process from "node:process";
import { callsOffTheLoop } from "../../../lib/host/disk/file_thread.ts";
import { keepHandles } from "../../../lib/host/disk/handles.ts";
import { call, runLater } from "../../../lib/host/disk/steps.ts";

const pipe = process.argv[2];
const threads = Number(process.env.UV_THREADPOOL_SIZE ?? 4);
const calls = callsOffTheLoop();
const hang = (length: number) =>
  Array.from({ length }, () => runLater(call("open", pipe, "r"), calls));

keepHandles(); // without the reserve, Node opens files on the event loop

// Files may use all threads but one, so one more call has room.
const hanging = hang(threads - 2);
await runLater(call("stat", pipe), calls);
console.log("another call has ended");

hanging.push(...hang(threads));
await lookup("localhost");
console.log("a name is resolved");

openSync(pipe, "r+");
await Promise.all(hanging);
console.log("all calls have ended");
