// Prints the flags that Deno needs for a command line of zkpeer, one on each line. Launchers run
// this program first, because a running Deno takes no more flags.

import process from "node:process";
import { memoryFor, MIB } from "../base/memory.ts";
import { denoEngineOption } from "../host/engine.ts";
import { heapMib, machineHeapMib } from "../host/memory_limit.ts";
import { restoreHome } from "../host/runtime.ts";
import { nodeIo } from "./frame/io.ts";

restoreHome();
const [name, ...args] = process.argv.slice(2);
const io = nodeIo(new AbortController().signal);
const flags = name === "serve"
  ? await serverFlags()
  : ["--allow-all", denoEngineOption(machineHeapMib())];
io.stdout.write([...flags, ""].join("\n"));

async function serverFlags(): Promise<string[]> {
  const { serverRights, validSetup } = await import("./serve/rights.ts");
  const setup = validSetup(args, io);
  const budget = setup?.hasXmx === false ? heapMib() : null;
  // V8 ends the process at this limit, so it must lie above the budget.
  const heap = budget === null ? machineHeapMib() : Math.floor(memoryFor(budget * MIB) / MIB);
  return [...serverRights(args, io, setup), denoEngineOption(heap)];
}
