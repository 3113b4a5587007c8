// Decides which test files share a process, and when it starts. The files of one folder use the same
// code, and for most of them it takes longer to load and optimize that code than to run their tests.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";

/** The files that one process runs, one after the other. */
export interface Batch {
  /** The path of the shared folder, or that of a file which runs by itself. */
  readonly name: string;
  readonly files: readonly string[];
  readonly turn: Turn;
}

/** When a batch runs: before the others, among them, or after them with the whole machine. */
export type Turn = "first" | "any" | "alone";

/**
 * The tests of these folders mostly compute, as all quick tests do. In the other folders, tests
 * mostly wait for servers. Each file there gets its own process, so that several can wait at once.
 */
const SHARED_FOLDERS = ["backup", "capture", "client", "peer", "sim", "tls", "undo"]
  .map((name) => `tests/system/${name}`);

const OWN_PROCESS = /^\/\/ Runs in its own process: /m;

export const setOf = (file: string): string =>
  /^tests\/(system|interop|soak)\//.exec(file)?.[1] ?? "quick";

export function batchesOf(files: readonly string[], sourceOf: (file: string) => string): Batch[] {
  const batches = new Map<string, Batch>();
  for (const file of files) {
    const [folder, source] = [dirname(file), sourceOf(file)];
    const turn = turnOf(file, source);
    const isShared = setOf(file) === "quick" || SHARED_FOLDERS.includes(folder);
    const shares = isShared && turn === "any" && !OWN_PROCESS.test(source);
    const name = shares ? folder : file;
    batches.set(name, { name, turn, files: [...batches.get(name)?.files ?? [], file] });
  }
  return [...batches.values()];
}

/** The files of tests/soak load the whole machine for a long time. */
function turnOf(file: string, source: string): Turn {
  if (setOf(file) === "soak" || /^\/\/ Runs alone: /m.test(source)) return "alone";
  return /^\/\/ Runs first: /m.test(source) ? "first" : "any";
}

/** The module to run. For several files, writes one at `path` that imports them all. */
export function entryOf({ files }: Pick<Batch, "files">, path: string): string {
  if (files.length === 1) return files[0];
  const imports = files.map((file) => `import ${JSON.stringify(pathToFileURL(file).href)};\n`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, imports.join(""));
  return path;
}
