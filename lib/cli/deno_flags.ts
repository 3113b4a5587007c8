// Prints the flags that Deno needs for a command line of zkpeer, one on each line. Launchers run
// this program first, because a running Deno takes no more flags.

import process from "node:process";
import { denoEngineOptions } from "../host/system/engine.ts";
import { heapMib, heapSizes } from "../host/system/memory_limit.ts";
import { restoreVariables } from "../host/system/runtime.ts";
import { nodeIo } from "./frame/io.ts";

restoreVariables();
const [name, ...args] = process.argv.slice(2);
const io = nodeIo(new AbortController().signal);
const flags = name === "serve"
  ? await serverFlags()
  : ["--allow-all", ...denoEngineOptions(heapSizes())];
io.stdout.write([...flags, ""].join("\n"));

async function serverFlags(): Promise<string[]> {
  const { serverRights, validSetup } = await import("./serve/rights.ts");
  const setup = validSetup(args, io);
  const budget = setup?.hasXmx === false ? heapMib() : null;
  const engine = denoEngineOptions(heapSizes(budget), (flag) => {
    io.stderr.write(`warning: this Deno does not take V8's flag ${flag}; starting without it\n`);
  });
  return [...serverRights(args, io, setup), ...engine];
}
