// Reads a subtree of a running ensemble into memory, as one side of a comparison. It is not one
// moment of the tree, because others may write meanwhile.

import type { ZkClient } from "../../client/client.ts";
import { isZkError, nullOn } from "../../client/errors.ts";
import { levelsOf } from "../../client/subtree.ts";
import { childPath } from "../../client/values.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { Content, Side } from "./diff.ts";
import { noRoot } from "./live.ts";

/** Rejects with a `ZkError`, or with Fault CONFIG. */
export async function liveSide(
  zk: ZkClient,
  top: string,
  progress: (count: number) => void,
): Promise<Side> {
  await zk.sync();
  if (await nullOn(zk.exists("/").then(Boolean), ErrorCode.NOAUTH) === false) throw noRoot();
  const contents = new Map<string, Content | "unreadable">();
  const names = new Map<string, readonly string[]>();
  await levelsOf(top, async (path) => {
    try {
      const [{ data, stat }, { acl }] = await Promise.all([zk.get(path), zk.getAcl(path)]);
      if (stat.numChildren > 0) names.set(path, await zk.children(path));
      const owner = stat.ephemeralOwner;
      const kind = owner === 0n ? "not ephemeral" : "ephemeral";
      contents.set(path, { data, acl, kind, owner, isFromServer: true });
    } catch (error) {
      if (!isZkError(error, ErrorCode.NOAUTH, ErrorCode.NONODE)) throw error;
      if (error.code === ErrorCode.NOAUTH) contents.set(path, "unreadable");
    }
    progress(contents.size);
    return names.get(path) ?? null;
  });
  return {
    get: (path) => contents.get(path),
    children: (path) =>
      names.get(path)?.filter((name) => contents.has(childPath(path, name))) ?? [],
  };
}
