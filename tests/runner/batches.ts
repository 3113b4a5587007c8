// Decides which test files share a process. The files of one folder use the same code, and for most
// of them it takes longer to load and optimize that code than to run their tests.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";

/** The files that one process runs, one after the other. */
export interface Batch {
  /** The path of the shared folder, or that of a file which runs by itself. */
  readonly name: string;
  readonly files: readonly string[];
}

/** Their tests mostly compute. Those of other folders wait for servers, best side by side. */
const SHARED_FOLDERS = [
  ...["admin", "auth", "backup", "base", "capture", "client", "codec", "config", "feed", "peer"],
  ...["remote", "server", "sim", "store", "tls", "tree", "undo", "usage", "wire", "zab"],
].map((name) => `tests/${name}`);

const RUNS_BY_ITSELF = /^\/\/ Runs (first|alone|in its own process): /m;

export function batchesOf(files: readonly string[], sourceOf: (file: string) => string): Batch[] {
  const batches = new Map<string, string[]>();
  for (const file of files) {
    const shares = SHARED_FOLDERS.includes(dirname(file)) && !RUNS_BY_ITSELF.test(sourceOf(file));
    const name = shares ? dirname(file) : file;
    batches.set(name, [...batches.get(name) ?? [], file]);
  }
  return [...batches].map(([name, files]) => ({ name, files }));
}

/** The module to run. For several files, writes one at `path` that imports them all. */
export function entryOf({ files }: Batch, path: string): string {
  if (files.length === 1) return files[0];
  const imports = files.map((file) => `import ${JSON.stringify(pathToFileURL(file).href)};\n`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, imports.join(""));
  return path;
}
