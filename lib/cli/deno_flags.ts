// Prints the flags that Deno needs for a command line of zkpeer, one on each line. Launchers run
// this program first, because a running Deno takes no more flags.

import process from "node:process";
import { denoEngineOption } from "../host/engine.ts";
import { heapMib, machineHeapMib } from "../host/memory_limit.ts";
import { nodeIo } from "./frame/io.ts";

const [name, ...args] = process.argv.slice(2);
const io = nodeIo(new AbortController().signal);
const rights = name === "serve"
  ? (await import("./serve/rights.ts")).serverRights(args, io)
  : ["--allow-all"];
const engine = denoEngineOption((name === "serve" ? heapMib() : null) ?? machineHeapMib());
io.stdout.write([...rights, engine, ""].join("\n"));
