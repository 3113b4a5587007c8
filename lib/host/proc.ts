// Reads Linux's /proc. Deno opens these files only for a program that has all permissions. A server
// has fewer (cli/serve/rights.ts), so it asks the system's own tools.

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import process from "node:process";

/** Deno starts no program with variables such as LD_LIBRARY_PATH, unless it may start all. */
export function plainEnv(): Record<string, string> {
  const forLoader = Object.keys(process.env).filter((name) => /^(DY)?LD_/i.test(name));
  return {
    PATH: process.env.PATH ?? "",
    ...Object.fromEntries(forLoader.map((name) => [name, ""])),
  };
}

/** Whether each question starts a program. */
export function isProcSlow(): boolean {
  try {
    readlinkSync("/proc/self");
    return false;
  } catch (error) {
    return error instanceof Error && error.name === "NotCapable";
  }
}

function ask(name: string, read: (path: string) => string, tool: string): string | null {
  try {
    if (!isProcSlow()) return read(`/proc/${name}`).trim();
    const path = `/proc/${name.replace(/^self/, String(process.pid))}`;
    const { status, stdout } = spawnSync(tool, [path], { encoding: "utf8", env: plainEnv() });
    return status === 0 ? stdout.trim() : null;
  } catch {
    return null; // not on Linux, or no such process
  }
}

/** The text of a file such as `self/limits`. Null means unknown, here and below. */
export const procText = (name: string): string | null =>
  ask(name, (path) => readFileSync(path, "utf8"), "cat");

export const procLink = (name: string): string | null =>
  ask(name, (path) => readlinkSync(path), "readlink");

export const procCount = (name: string): number | null =>
  ask(name, (path) => readdirSync(path).join("\n"), "ls")?.split("\n").length ?? null;

/** The fields of a process after its name, which may have spaces and brackets: state, parent, ... */
export function procStat(pid: number): string[] | null {
  const stat = procText(`${pid}/stat`);
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? null;
}
