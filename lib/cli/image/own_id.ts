// Decides whether a member that has no id may take the default, which is 1. A chart computes the id
// in its command. Without that command, every pod with a new volume would claim to be member 1.

import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { hostname, networkInterfaces } from "node:os";
import { parseProperties } from "../../server/config/properties.ts";
import { textOrNull } from "../frame/config_files.ts";
import type { Plan } from "./setup.ts";

/** The official image takes 1 in any case. */
export async function judgeId(plan: Plan): Promise<void> {
  const { asked, layout, hasFile, report } = plan;
  if (asked.ids.length > 0 || existsSync(`${layout.dataDir}/myid`)) return;
  if (!hasFile && asked.memberVariables.includes("ZOOKEEPER_SERVERS")) {
    const hint = "set ZOOKEEPER_SERVER_ID to its place in the list, from 1";
    return report.error(null, "ZOOKEEPER_SERVERS", "this member has no id", hint);
  }
  const members = bitnamiLines(plan).filter(({ key }) => /^server\.\d/.test(key));
  if (members.length <= 1) return;
  const isOwn = await Promise.all(members.map(({ value }) => isThisMachine(value)));
  if (members.every(({ key }, at) => isOwn[at] === (key === "server.1"))) return;
  const message = "this member has no id, and its address does not show that it is member 1";
  const hint = "set this variable; in a chart, keep the lines of the command that compute it";
  report.error(null, "ZOO_SERVER_ID", message, hint);
}

function bitnamiLines(
  { asked, layout, confDir, hasFile }: Plan,
): readonly { key: string; value: string }[] {
  if (hasFile && layout.image === "Bitnami") {
    return parseProperties(textOrNull(`${confDir}/zoo.cfg`) ?? "");
  }
  return [...asked.lines].filter(([, { variable }]) => asked.marks.get(variable) === "Bitnami")
    .map(([key, { value }]) => ({ key, value }));
}

/** `member` is the value of a line `server.N`. */
async function isThisMachine(member: string): Promise<boolean> {
  const host = /^\[(.*?)\]/.exec(member)?.[1] ?? member.split(":")[0];
  // The name of a pod may not resolve until the pod is ready.
  if (["0.0.0.0", "::", hostname().split(".")[0]].includes(host.replace(/\.[a-z].*/i, ""))) {
    return true;
  }
  const own = Object.values(networkInterfaces()).flat().map((one) => one?.address);
  // The name of a container that has not started does not resolve.
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some(({ address }) => own.includes(address));
}
