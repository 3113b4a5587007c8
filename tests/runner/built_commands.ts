// Builds the command line once for a run of tests, as users get it. Tests start it hundreds of times,
// and a server that starts from the sources needs about twice the processor time for that.
// `zkpeerCommand` finds the result through the environment.

import { execFileSync } from "node:child_process";
import { rmSync, symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";

/** As the npm package ships it. */
export function buildForNode(): void {
  process.env.ZKTEST_BUILT = build("build_package.mjs");
}

/** As the archive ships it, but with the given binary of Deno. */
export function buildForDeno(deno: string): void {
  const home = build("build_archive_code.mjs");
  symlinkSync(deno, join(home, "lib", "deno"));
  process.env.ZKTEST_BUILT_HOME = home;
}

/** Returns a folder that lasts as long as this process. */
function build(script: string): string {
  const folder = resolve(".cache", `built-${process.pid}`);
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  execFileSync("node", [join(".ci", script), folder], { stdio: "inherit" });
  // Built code would otherwise download Java's jars again, into the user's cache.
  process.env.ZKPEER_CACHE ??= resolve(".cache");
  return folder;
}
