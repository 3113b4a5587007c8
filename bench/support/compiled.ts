// Compiles the programs of the benchmarks that are written in C.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** The program of `NAME.c`, which lasts as long as this process; null without Linux or `cc`. */
export function compiled(name: string, flags: readonly string[] = []): string | null {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-bench-c-"));
  process.on("exit", () => rmSync(dir, { recursive: true, force: true }));
  const source = fileURLToPath(new URL(`./${name}.c`, import.meta.url));
  const program = join(dir, basename(name));
  const args = ["-O2", "-pthread", ...flags, "-o", program, source];
  return spawnSync("cc", args, { stdio: "inherit" }).status === 0 ? program : null;
}
