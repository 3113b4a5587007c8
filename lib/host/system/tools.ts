// Starts the system's own tools, such as `cat` and `flock`, so that neither the working folder nor
// PATH nor the locale changes their answer. Reports a tool that does not work, once.

import { spawnSync, type SpawnSyncOptions, type SpawnSyncReturns } from "node:child_process";
import { existsSync } from "node:fs";
import process from "node:process";

const SYSTEM_FOLDERS = ["/usr/bin", "/bin"];

/** Only a system that has the tool elsewhere is left to PATH. */
export const toolPath = (name: string): string =>
  SYSTEM_FOLDERS.map((folder) => `${folder}/${name}`).find((path) => existsSync(path)) ?? name;

/** The working folder may be deleted, or closed to this user. No program starts there. */
export function toolOptions(): { cwd: string; env: Record<string, string> } {
  // Deno starts no program with variables such as LD_LIBRARY_PATH, unless it may start all.
  const forLoader = Object.keys(process.env).filter((name) => /^(DY)?LD_/i.test(name));
  const env = { PATH: process.env.PATH ?? "", LC_ALL: "C" };
  return { cwd: "/", env: { ...env, ...Object.fromEntries(forLoader.map((name) => [name, ""])) } };
}

/** Runs a tool to its end. Paths in `words` must be absolute. The caller judges its exit code. */
export function runTool(
  name: string,
  words: readonly string[],
  options: Pick<SpawnSyncOptions, "stdio" | "timeout"> = {},
): SpawnSyncReturns<string> {
  const ended = spawnSync(toolPath(name), words, {
    ...toolOptions(),
    ...options,
    encoding: "utf8",
  });
  // Where Node reports EMFILE, Deno 2.9 returns an empty object.
  if (ended.status === undefined) {
    ended.status = null;
    ended.error ??= new Error("it did not start; this process may have no file handles left");
  }
  const why = ended.error?.message ?? ended.signal;
  if (why) warnOnce(`the system's ${name} cannot be run`, why);
  return ended;
}

type Warn = (text: string, why: string) => void;
let warn: Warn = (text, why) => console.error(`warning: ${text}: ${why}`);
const warned = new Set<string>();

/** A server sends these warnings to its log. */
export function onToolFailure(listener: Warn): void {
  warn = listener;
}

export function warnOnce(text: string, why: string): void {
  if (warned.has(text)) return;
  warned.add(text);
  warn(text, why);
}
