// Decides whether two trees of one ensemble are in the same state. Each txn that changes a znode
// leaves its zxid or a new version in a stat, so the stats tell it without the data.

import { CONFIG_PATH, type Tree, type Znode } from "./tree.ts";

export function isSameState(one: Tree, other: Tree): boolean {
  const { sessions } = other;
  let isSame = one.nodeCount === other.nodeCount && one.digest() === other.digest() &&
    one.sessions.size === sessions.size && [...one.sessions.keys()].every((id) => sessions.has(id));
  if (!isSame) return false;
  const pathOf = one.pathMaker();
  one.forEachFromLeaves((node) => {
    isSame &&= isSameZnode(one, node, other, pathOf(node));
  });
  return isSame;
}

function isSameZnode(one: Tree, node: Znode, other: Tree, path: string): boolean {
  const twin = other.get(path);
  if (twin === undefined) return false;
  const [a, b] = [one.persisted(node), other.persisted(twin)];
  // Each server makes the rest of this znode's stat by itself (quorum.md 8.2).
  if (path === CONFIG_PATH) return a.mzxid === b.mzxid;
  return a.mzxid === b.mzxid && a.pzxid === b.pzxid && a.aversion === b.aversion;
}
