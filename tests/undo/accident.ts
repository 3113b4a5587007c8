// A subtree with every kind of znode, and the means to compare it after a restore.

import { pipelined } from "../../lib/client/async/pipeline.ts";
import { part, type ZkClient } from "../../lib/client/client.ts";
import { levelsOf } from "../../lib/client/subtree.ts";
import { digestAcl, READ_ACL } from "../../lib/client/values.ts";
import { sequenceSuffix } from "../../lib/server/tree/paths.ts";

export const TOP = "/prod/billing";
export const OWNER = "owner:secret";
export const PRIVATE = { acl: [digestAcl("owner", "secret")] };
export const itemPath = (index: number): string => `${TOP}/queue/item-${sequenceSuffix(index)}`;
/** So many of the first items were consumed. */
export const CONSUMED = 7;

/** `zk` has the owner's login. Every tenth item is protected. */
export async function fill(zk: ZkClient, items: number, isBasic = false): Promise<void> {
  await zk.transaction([
    part.create("/prod", "production"),
    part.create(TOP, ""),
    part.create(`${TOP}/queue`),
    part.create(`${TOP}/config`, "grüße"),
    part.create(`${TOP}/notice`, "read only", { acl: READ_ACL }),
    part.create(`${TOP}/vault`, "secret", PRIVATE),
    part.create(`${TOP}/vault/key`, Uint8Array.of(0, 255), PRIVATE),
    part.create(`${TOP}/vault/open`, "open"),
    part.create(`${TOP}/box`, null, { container: !isBasic }),
    part.create(`${TOP}/box/lease`, null, isBasic ? {} : { ttlMs: 86_400_000 }),
  ]);
  for (let from = 0; from < items; from += 1000) {
    await zk.transaction(
      Array.from(
        { length: Math.min(1000, items - from) },
        (_, at) =>
          part.create(`${TOP}/queue/item-`, `job ${from + at}`, {
            sequential: true,
            ...(at % 10 === 0 ? PRIVATE : {}),
          }),
      ),
    );
  }
  await zk.transaction(Array.from({ length: CONSUMED }, (_, at) => part.delete(itemPath(at))));
}

/** Data, access list and sequence counter of each znode. Parents come first. */
export async function contentOf(zk: ZkClient, top = TOP): Promise<Map<string, string>> {
  const content = new Map<string, string>();
  await zk.sync();
  await levelsOf(top, async (path) => {
    const [{ data, stat }, { acl }] = await Promise.all([zk.get(path), zk.getAcl(path)]);
    content.set(path, JSON.stringify([data?.join(), acl, (stat.cversion + stat.numChildren) / 2]));
    return stat.numChildren === 0 ? [] : await zk.children(path);
  });
  return content;
}

/** Deletes as zkCli's `deleteall` does: from the leaves up, in multis of 1,000. */
export async function deleteAll(zk: ZkClient, content: Map<string, string>): Promise<void> {
  const parts = [...content.keys()].reverse().map((path) => part.delete(path));
  while (parts.length > 0) await zk.transaction(parts.splice(0, 1000));
}

/** The zxid of the first large deletion in the output of `inspect log`. */
export const accidentIn = (log: string): string | undefined =>
  /Z zxid (0x\w+) session 0x\w+ cxid \d+ multi of (\d+) parts: \2 delete in \/prod/.exec(log)?.[1];

/** The protected znodes whose data a session without a login gets. */
export async function leaksTo(stranger: ZkClient, paths: readonly string[]): Promise<string[]> {
  const leaks: string[] = [];
  await pipelined(paths, (path) => stranger.get(path).then(() => leaks.push(path), () => {}));
  return leaks;
}

export const protectedIn = (content: Map<string, string>): string[] =>
  [...content].filter(([, text]) => text.includes("owner:")).map(([path]) => path);
