// Every byte is right on the oldest and the newest line of Deno and of Node.
//
// Runs first: it installs runtimes.

import { rows } from "../support/rows.ts";
import { everyByteOn, MAIN_LINES } from "../support/runtimes/every_byte.ts";

for (const line of rows(MAIN_LINES, ["deno@2.3", "deno@2"])) {
  everyByteOn(line, { all: line === "deno@2" });
}
