// Runs in place of our command line. At each SIGWINCH it prints what is alive in its heap.

import process from "node:process";
import { start } from "../../../lib/cli/main.ts";
import { watchHeap } from "../live_heap.ts";

const weigh = watchHeap();
process.on("SIGWINCH", async () => console.log(`alive: ${JSON.stringify(await weigh())}`));
await start();
