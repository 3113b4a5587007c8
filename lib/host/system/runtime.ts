// The systems and runtimes that run zkpeer, and the messages for those that are too old. A server
// needs a newer Deno than the client and the tools.

import process from "node:process";
import { Fault } from "../../base/errors.ts";

type Versions = Readonly<Record<string, string | undefined>>;
type Release = readonly [major: number, minor: number];

const OLDEST = { Node: [20, 0], Deno: [2, 3] } as const;
/**
 * On 2.5, a write takes 140 ms. 2.3 to 2.6 keep closed connections, and 2.7 and 2.8 their memory.
 * They also cannot serve TLS, or do not say whether a client has shown a certificate.
 */
const OLDEST_DENO_TO_SERVE: Release = [2, 9];

function isBefore(version: string, [oldestMajor, oldestMinor]: Release): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major < oldestMajor || (major === oldestMajor && minor < oldestMinor);
}

/** The message for a runtime that is too old, else null. */
export function complaintAbout(versions: Versions): string | null {
  const name = versions.deno === undefined ? "Node" : "Deno";
  const version = versions.deno ?? versions.node ?? "0.0";
  if (!isBefore(version, OLDEST[name])) return null;
  return `zkpeer needs ${name} ${OLDEST[name].join(".")} or later, and this is ${version}; ` +
    "install a newer release, or run it with `npx -y deno@2`";
}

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

export const isTooOldToServe = ({ deno }: Versions = process.versions): boolean =>
  deno !== undefined && isBefore(deno, OLDEST_DENO_TO_SERVE);

/** Throws Fault "CONFIG" on a system or a runtime where a server cannot start. */
export function checkSystem(versions: Versions = process.versions): void {
  if (process.platform === "win32") {
    throw new Fault("CONFIG", "a server cannot run on Windows", { hint: "run it in WSL" });
  }
  refuseOldDeno("a server", versions);
}

export function refuseOldDeno(
  who: "a server" | "TLS",
  versions: Versions = process.versions,
): void {
  if (!isTooOldToServe(versions)) return;
  const needed = `Deno ${OLDEST_DENO_TO_SERVE.join(".")} or later`;
  throw new Fault("CONFIG", `${who} needs ${needed}, and this is ${versions.deno}`, {
    hint: "run `deno upgrade`, or use `npx -y deno@2` in place of `deno`",
  });
}
