// Decides whether the ensemble's tree can have grown from a saved one, by transactions that the
// backup has not seen. Zxids and sizes cannot tell: a new ensemble uses the same zxids again, and
// clients may delete any znode. But every write leaves its zxid in a stat, and counters only grow.

import { hex, maxOf, type Zxid } from "../../base/ids.ts";
import { ROOT } from "../../server/tree/nodes.ts";
import { CONFIG_PATH, type Tree, type Znode } from "../../server/tree/tree.ts";

/**
 * A fact that shows that `tree` is not `saved` with more transactions above `upTo`; null if there is
 * none. Reads every znode.
 */
export function contradiction(saved: Tree, tree: Tree, upTo: Zxid): string | null {
  const config = tree.get(CONFIG_PATH); // each server writes it by itself
  const pathOf = tree.pathMaker();
  const newChildren = new Map<Znode, number>();
  let found: string | null = null;
  tree.forEachFromLeaves((node) => {
    if (found !== null || node === config) return;
    const added = newChildren.get(node) ?? 0;
    newChildren.delete(node);
    if (tree.czxidOf(node) <= upTo) found = compare(saved, tree, pathOf(node), node, added, upTo);
    else {
      const parent = tree.parentOf(node);
      newChildren.set(parent, (newChildren.get(parent) ?? 0) + 1);
    }
  });
  return found;
}

/** `node` was created up to `upTo`, and `added` of its children after that. */
function compare(
  saved: Tree,
  tree: Tree,
  path: string,
  node: Znode,
  added: number,
  upTo: Zxid,
): string | null {
  const now = tree.persisted(node);
  const before = saved.get(path);
  const was = before === undefined ? null : saved.persisted(before);
  if (before === undefined || was?.czxid !== now.czxid || was.ctime !== now.ctime) {
    if (isLocal(tree, node)) return null;
    return `${path} was created at ${hex(now.czxid)}, but the saved state does not have that znode`;
  }
  const hasData = now.mzxid <= upTo
    ? now.mzxid === was.mzxid && now.mtime === was.mtime
    : growth(was.version, now.version) > 0;
  if (!hasData) return `${path} lacks the data that was saved with version ${was.version}`;
  if (growth(was.aversion, now.aversion) < 0) return `${path} has an older access list again`;
  if (now.pzxid <= upTo && now.pzxid !== was.pzxid) {
    const child = missingChild(saved, tree, path, before);
    if (child !== null) return `${child} is missing, although nobody has deleted it`;
  }
  // The stored cversion counts the children that were ever created.
  if (growth(was.cversion, now.cversion) >= added) return null;
  return `${path} lacks children that were created in the saved state`;
}

function missingChild(saved: Tree, tree: Tree, path: string, parent: Znode): string | null {
  const prefix = parent === ROOT ? "/" : `${path}/`;
  let missing: string | null = null;
  saved.forEachChild(parent, (name) => {
    if (missing !== null || tree.get(prefix + name) !== undefined) return;
    const child = saved.get(prefix + name);
    if (child !== undefined && !isLocal(saved, child)) missing = prefix + name;
  });
  return missing;
}

/** A server makes the znodes of zxid 0, and removes orphaned ephemerals, without a transaction. */
const isLocal = (tree: Tree, node: Znode): boolean =>
  tree.czxidOf(node) === 0n || tree.kindOf(node) === "ephemeral";

/** The counters of a stat have 32 bits, and wrap. */
const growth = (from: number, to: number): number => (to - from) | 0;

/** The newest write up to `upTo` that has left its zxid in a stat; 0 if there is none. */
export function newestWrite(tree: Tree, upTo: Zxid): Zxid {
  const config = tree.get(CONFIG_PATH);
  let newest = 0n;
  tree.forEachFromLeaves((node) => {
    if (node === config) return;
    for (const zxid of [tree.czxidOf(node), tree.mzxidOf(node), tree.pzxidOf(node)]) {
      if (zxid <= upTo) newest = maxOf(newest, zxid);
    }
  });
  return newest;
}
