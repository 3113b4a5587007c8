// Every byte is right on the oldest, the long-term and the newest line of Deno and of Node.
//
// Runs first: it installs runtimes.
// Runs in every third slice: it is long, and CI runs the tests of sockets on three runtimes.

import { everyByteOn, MAIN_LINES } from "../support/runtimes/every_byte.ts";
import { sliceOf } from "../support/slice.ts";

const lines = ["deno@2", ...sliceOf(MAIN_LINES.filter((line) => line !== "deno@2"))];
for (const line of lines) everyByteOn(line, { all: line === "deno@2" });
