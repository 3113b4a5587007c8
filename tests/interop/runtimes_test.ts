// Every byte is right on the oldest, the long-term and the newest line of Deno and of Node.
//
// Runs first: it installs runtimes.

import { rows } from "../support/rows.ts";
import { everyByteOn, MAIN_LINES } from "../support/runtimes/every_byte.ts";

const lines = ["deno@2", ...rows(MAIN_LINES.filter((line) => line !== "deno@2"), ["node@20"])];
for (const line of lines) everyByteOn(line, { all: line === "deno@2" });
