// Every byte is right on the oldest, the long-term and the newest line of Deno and of Node.
//
// Runs first: it installs five runtimes.

import { everyByteOn, MAIN_LINES } from "../support/runtimes/every_byte.ts";

for (const line of MAIN_LINES) everyByteOn(line, { all: line === "deno@2" });
