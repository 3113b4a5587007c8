#!/usr/bin/env node
// The command on Node, from any folder. The installed package has compiled JavaScript beside this
// file; a checkout has TypeScript, which tsx runs, and what tsconfig.json maps is found from here.

import { existsSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";

const compiled = new URL("./main.js", import.meta.url);
if (!existsSync(compiled)) {
  try {
    process.cwd();
  } catch {
    // tsx does not load in a deleted folder. In /proc, a relative path finds no data and makes none.
    console.error("warning: the working folder is deleted, so relative paths do not work");
    process.chdir("/proc");
  }
  const { register } = await import("tsx/esm/api");
  register({ tsconfig: fileURLToPath(new URL("../../tsconfig.json", import.meta.url)) });
}
const { start } = await import(existsSync(compiled) ? compiled.href : "./main.ts");
await start();
