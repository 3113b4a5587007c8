// `deno task bench [NAME] [its options]`: runs one of the benchmarks, or lists them. Each compares
// us with Java or with another implementation in the same run. None of them is a test.

import { spawn } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

const HERE = dirname(fileURLToPath(import.meta.url));

function names(): string[] {
  return readdirSync(HERE)
    .filter((file) => file.endsWith(".ts") && file !== "main.ts")
    .map((file) => file.replace(/\.ts$/, "").replaceAll("_", "-"))
    .sort();
}

function main(args: readonly string[]): void {
  const [name, ...rest] = args;
  const file = join(HERE, `${name?.replaceAll("-", "_")}.ts`);
  if (name === undefined || name.startsWith("-") || !existsSync(file)) {
    const usage = "usage: deno task bench NAME [options]";
    console.error(`${usage}\n\n  ${names().join("\n  ")}\n\nNAME --help explains one of them.`);
    process.exit(name === undefined || name === "--help" ? 0 : 2);
  }
  const runner = "Deno" in globalThis ? ["run", "-A", file] : ["--import", "tsx", file];
  const child = spawn(process.execPath, [...runner, ...rest], { stdio: "inherit" });
  // A benchmark may have to clean up, and the prompt should come back only after that.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => child.kill(signal));
  }
  child.on("exit", (code) => process.exit(code ?? 1));
}

main(process.argv.slice(2));
