// Finds the project's own files, in a clone and in the built package. No other file does that. This
// one must stay two folders below the root, because the package has its code in dist/lib/cli.

import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

/** A path below the root, or a URL if Deno runs zkpeer from one. */
export function ownPath(path: string): string {
  const url = new URL(`../../${path}`, import.meta.url);
  return url.protocol === "file:" ? fileURLToPath(url) : url.href;
}

/** The entry of the command line. */
export const MAIN = ownPath(`lib/cli/main.${import.meta.url.endsWith(".js") ? "js" : "ts"}`);

/** A file of an npm package, of which the built package has a copy. Throws if it is missing. */
export const dependencyPath = (path: string): string =>
  createRequire(import.meta.url).resolve(MAIN.endsWith(".js") ? ownPath(path) : path);
