// The systems and runtimes that run zkpeer, and the messages for those that are too old or have a
// fault that ends a server.

import process from "node:process";
import { Fault } from "../../base/errors.ts";

const OLDEST = { Node: [20, 0], Deno: [2, 3] } as const;

/** The message for a runtime that is too old, else null. */
export function complaintAbout(
  versions: Readonly<Record<string, string | undefined>>,
): string | null {
  const name = versions.deno === undefined ? "Node" : "Deno";
  const version = versions.deno ?? versions.node ?? "0.0";
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [oldestMajor, oldestMinor] = OLDEST[name];
  if (major > oldestMajor || (major === oldestMajor && minor >= oldestMinor)) return null;
  return `zkpeer needs ${name} ${oldestMajor}.${oldestMinor} or later, and this is ${version}; ` +
    "install a newer release, or run it with `npx -y deno@2`";
}

/** The warning for a runtime that fills its memory with closed connections, else null. */
export function leakOf(versions: Readonly<Record<string, string | undefined>>): string | null {
  if (versions.deno === undefined || !/^2\.[78]\./.test(versions.deno)) return null;
  return `Deno ${versions.deno} never frees the memory of a closed connection, about 5 kB; ` +
    "run servers with another release";
}

export const runtimeLeak = (): string | null => leakOf(process.versions);
export const runtimeComplaint = (): string | null => complaintAbout(process.versions);

/** bin/zkpeer replaces these variables while Deno starts. */
export function restoreVariables(): void {
  const { env } = process;
  for (const name of ["HOME", "DENO_LOG"]) {
    const ofCaller = env[`${name}_OF_CALLER`];
    if (ofCaller === undefined) continue;
    if (ofCaller === "") delete env[name];
    else env[name] = ofCaller;
    delete env[`${name}_OF_CALLER`];
  }
}

/** Throws Fault "CONFIG" on a system where a server cannot start. */
export function checkSystem(): void {
  if (process.platform !== "win32") return;
  throw new Fault("CONFIG", "a server cannot run on Windows", { hint: "run it in WSL" });
}
