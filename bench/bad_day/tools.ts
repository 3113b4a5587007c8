// Gets the two kinds of servers and the clients ready, and says how users start each. It runs before
// any trial, because a trial's networks reach no registry.

import { execFile } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { ownPath } from "../../lib/host/paths.ts";
import { prepare } from "../../tests/support/servers/java_dist.ts";
import { zkpeerCommand } from "../../tests/support/servers/zkpeer.ts";

export const KINDS = ["zkpeer", "Java"] as const;
export type Kind = (typeof KINDS)[number];
export const JAVA_RELEASE = "3.9.6";

export interface Tools {
  /** The path of zoo.cfg completes each of these commands. */
  readonly servers: Readonly<Record<Kind, readonly string[]>>;
  readonly clients: readonly string[];
  /** A plan as JSON completes this one. */
  readonly herd: readonly string[];
}

/** Rejects with a message that says what is missing. */
export async function prepareTools(): Promise<Tools> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) {
    throw new Error("network namespaces need Linux and root");
  }
  await output(["unshare", "--net", "--mount", "nsenter", "--version"]);
  await output(["ip", "-Version"]);
  await output(["nft", "--version"]);
  const deno = "deno" in process.versions ? process.execPath : "deno";
  const zkpeer = ["env", `DENO=${deno}`, "bash", ownPath("lib/deploy/bin/zkpeer")];
  await output([...zkpeer, "version"]); // Deno fetches the packages.
  const { classpath } = await prepare(JAVA_RELEASE);
  const { installed } = await import("../../tests/support/clients/kazoo.ts" as string);
  if ("why" in installed) throw new Error(installed.why);
  // The heap is that of Apache's zkServer.sh.
  const java = ["java", "-Xmx1000m", "-cp", classpath];
  return {
    servers: {
      zkpeer: [...zkpeer, "serve"],
      Java: [...java, "org.apache.zookeeper.server.quorum.QuorumPeerMain"],
    },
    clients: [join(installed.dir, "env/bin/python"), ownPath("bench/bad_day/clients.py")],
    herd: zkpeerCommand(undefined, [], undefined, ownPath("bench/bad_day/herd_main.ts")),
  };
}

/** The output of a command that must succeed. */
export function output([program, ...words]: readonly string[]): Promise<string> {
  return new Promise((done, failed) => {
    execFile(program, words, (error, stdout, stderr) => {
      if (error === null) done(stdout);
      else failed(new Error(`${program} failed: ${stderr.trim() || error.message}`));
    });
  });
}
