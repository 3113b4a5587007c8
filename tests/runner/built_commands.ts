// Builds the command line once for a run of tests, as users get it. Tests start it hundreds of times,
// and a server that starts from the sources needs at least twice the processor time for that.
// `zkpeerCommand` finds the result through the environment.

import { execFileSync } from "node:child_process";
import { rmSync, symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { layArchiveCode } from "../../.ci/archive_code.mjs";

/** As the npm package ships it. */
export function buildForNode(): void {
  const built = folderOfThisRun();
  execFileSync("node", [join(".ci", "build_package.mjs"), built], { stdio: "inherit" });
  process.env.ZKTEST_BUILT = built;
}

/** As the archive ships it, but with the given binary of Deno. */
export function buildForDeno(deno: string): void {
  const home = folderOfThisRun();
  layArchiveCode(home);
  symlinkSync(deno, join(home, "lib", "deno"));
  process.env.ZKTEST_ARCHIVE = home;
}

function folderOfThisRun(): string {
  const folder = resolve(".cache", `built-${process.pid}`);
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  // Built code would otherwise download Java's jars again, into the user's cache.
  process.env.ZKPEER_CACHE ??= resolve(".cache");
  return folder;
}
