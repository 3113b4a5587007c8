// The command that opens a shell on a new server. It starts zkpeer in the way that the user did.

import { relative } from "node:path";
import process from "node:process";
import { addressText, isAnyHost } from "../../base/address.ts";
import type { Config } from "../../server/config/config.ts";
import type { CliIo } from "../frame/io.ts";

export function shellLine({ client }: Config, port: number, io: CliIo): string {
  const host = !client?.host || isAnyHost(client.host) ? "127.0.0.1" : client.host;
  return `${program(io)} shell -s ${addressText({ host, port })}`;
}

function program({ env, cwd }: CliIo): string {
  const script = relative(cwd, process.argv[1] ?? "");
  const usesNpx = env.npm_command === "exec";
  if ("Deno" in globalThis && script.endsWith("main.ts")) {
    const words = script === "lib/cli/main.ts" ? "task zkpeer" : `run -A ${script}`;
    return `${usesNpx ? "npx -y deno@2" : "deno"} ${words}`;
  }
  if (script.endsWith("zkpeer.mjs")) return `node ${script}`;
  return usesNpx ? "npx zkpeer" : "zkpeer";
}
