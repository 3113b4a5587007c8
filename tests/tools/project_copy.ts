// A temporary copy of the project, where test files run on Deno against changed sources.
// One copy serves many changes, so that Deno compiles the other files only once.

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { entryOf } from "../runner/batches.ts";
import { runFile } from "../runner/file_run.ts";
import type { FileResult } from "../runner/results.ts";
import { denoPath } from "../support/servers/zkpeer.ts";

export const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const LINKED = ["fixtures", "docs", "node_modules", ".cache"];
/** Everything else is copied, because tests also read the README, `jute` and so on. */
const NOT_COPIED = [...LINKED, ".git", "dist", "tmp", "zkpeer-data"];
/** A copy starts its own sources: the built archive lacks the planted bug. */
const env = { ZKTEST_BUILT_HOME: "" };

export class ProjectCopy {
  readonly dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-copy-"));

  constructor() {
    fs.mkdirSync(join(ROOT, ".cache"), { recursive: true });
    for (const name of fs.readdirSync(ROOT).filter((name) => !NOT_COPIED.includes(name))) {
      fs.cpSync(join(ROOT, name), join(this.dir, name), { recursive: true });
    }
    for (const name of LINKED) fs.symlinkSync(join(ROOT, name), join(this.dir, name));
  }

  /**
   * Runs files below tests/ in one process, up to the first failure. `sources` replace files below
   * lib/.
   */
  async run(
    tests: readonly string[],
    limitMs: number,
    sources: ReadonlyMap<string, string> = new Map(),
  ): Promise<FileResult> {
    const cwd = this.dir;
    for (const [file, text] of sources) fs.writeFileSync(join(cwd, "lib", file), text);
    try {
      const how = { runtime: "deno", executable: denoPath(), stopsAtFailure: true, env } as const;
      const files = tests.map((test) => join(cwd, "tests", test));
      const file = entryOf({ files }, join(cwd, "all.mjs"));
      return await runFile({ ...how, file, cwd, log: join(cwd, "log"), limitMs });
    } finally {
      for (const file of sources.keys()) fs.cpSync(join(ROOT, "lib", file), join(cwd, "lib", file));
    }
  }

  remove(): void {
    fs.rmSync(this.dir, { recursive: true, force: true });
  }
}
