// Every byte is right on each supported line of Deno and of Node, with and without TLS.

import { everyByteOn, MAIN_LINES, OTHER_LINES } from "../support/runtimes/every_byte.ts";

for (const line of [...MAIN_LINES, ...OTHER_LINES]) everyByteOn(line, { all: true });
