// Run by tests/host/disk_test.ts with a named pipe. A call that opens it hangs until it has a writer.

import { lookup } from "node:dns/promises";
import { openSync } from "node:fs";
import process from "node:process";
import { callsOffTheLoop } from "../../lib/host/disk/file_thread.ts";
import { keepHandles } from "../../lib/host/disk/handles.ts";
import { promised } from "../../lib/host/disk/later_calls.ts";

const pipe = process.argv[2];
const threads = Number(process.env.UV_THREADPOOL_SIZE ?? 4);
const call = promised(callsOffTheLoop());
const hang = (length: number) => Array.from({ length }, () => call("open", pipe, "r"));

keepHandles(); // without the reserve, Node opens files on the event loop

// Files may use all threads but one, so one more call has room.
const hanging = hang(threads - 2);
await call("stat", pipe);
console.log("another call has ended");

hanging.push(...hang(threads));
await lookup("localhost");
console.log("a name is resolved");

openSync(pipe, "r+");
await Promise.all(hanging);
console.log("all calls have ended");
