// Chooses the znodes of a saved tree that a restore into a live ensemble wants: a subtree and the
// znodes above it, without ephemerals and without /zookeeper.

import { Perm } from "../../server/auth/acl.ts";
import { Fault } from "../../base/errors.ts";
import type { SessionId, Zxid } from "../../base/ids.ts";
import type { ZnodeOptions } from "../../client/parts.ts";
import { type Acl, childPath, parentPath } from "../../client/values.ts";
import { nearest } from "../../base/text/nearest.ts";
import { readable } from "../../base/text/safe.ts";
import type { Znode } from "../../server/tree/nodes.ts";
import { isSequential, nameOf } from "../../server/tree/paths.ts";
import type { TreeView } from "../../server/tree/view.ts";

export interface Saved {
  readonly path: string;
  readonly parent: Saved | null;
  readonly depth: number;
  /** Above the subtree: it is created if it is missing, but never overwritten. */
  readonly isAbove: boolean;
  /** A view into the saved tree. */
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  readonly kind: Pick<ZnodeOptions, "container" | "ttlMs">;
  /** The number that the next sequential child would have got. */
  readonly counter: number;
  /** Null: unknown. */
  readonly czxid: Zxid | null;
  readonly version: number;
  /** These count only children that are restored. */
  children: number;
  hasSequentialChild: boolean;
  hasPlainChild: boolean;
}

type Own = Omit<Saved, "depth" | "children" | "hasSequentialChild" | "hasPlainChild">;

/** Also counts the znode at its parent. */
export function newSaved(own: Own): Saved {
  const { path, parent, isAbove, data, acl, kind, counter, czxid, version } = own;
  const saved: Saved = {
    path,
    parent,
    depth: parent === null ? 0 : parent.depth + 1,
    isAbove,
    data,
    acl,
    kind,
    counter,
    czxid,
    version,
    children: 0,
    hasSequentialChild: false,
    hasPlainChild: false,
  };
  if (parent !== null) {
    parent.children += 1;
    parent.hasSequentialChild ||= isSequential(path);
    parent.hasPlainChild ||= isPlain(saved);
  }
  return saved;
}

export interface Subtree {
  /** Each parent is directly before its first child, so it is empty only for a moment. */
  readonly znodes: readonly Saved[];
  /** Their owners, by path. */
  readonly ephemerals: ReadonlyMap<string, SessionId>;
  /** The newest change of each list of children, where that was a deletion. */
  readonly deletions: readonly Zxid[];
}

export const isReserved = (path: string): boolean => /^\/zookeeper(\/|$)/.test(path);

/** A server never deletes such a znode by itself. */
export const isPlain = ({ kind }: Saved): boolean => !kind.container && kind.ttlMs === undefined;

/** An application may delete such a znode when it has used it, as a consumer does with an item. */
export const canBeUsedUp = ({ children, path }: Saved): boolean =>
  children === 0 || isSequential(path);

export const isProtected = ({ acl }: Saved): boolean =>
  !acl.some(({ perms, id }) => id.scheme === "world" && perms === Perm.ALL);

export function sortedChildren(tree: TreeView, node: Znode | undefined): string[] {
  const names: string[] = [];
  if (node !== undefined) tree.forEachChild(node, (name) => names.push(name));
  return names.sort();
}

/** Fault CONFIG if the tree has nothing to restore at `top`. */
export function subtreeOf(tree: TreeView, top: string, withCounters: boolean): Subtree {
  const names = top.split("/").filter((name) => name !== "");
  const znodes: Saved[] = [];
  const stack: [path: string, parent: Saved | null][] = [["/", null]];
  const deletions = new Map<Saved | null, Zxid>();
  const ephemerals = new Map<string, SessionId>();
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const [path, parent] = next;
    const node = tree.get(path);
    if (node === undefined) throw noSuchZnode(tree, path);
    const depth = parent === null ? 0 : parent.depth + 1;
    const isAbove = depth < names.length;
    const czxid = tree.czxidOf(node);
    if (deletions.get(parent) === czxid) deletions.delete(parent);
    const kind = tree.kindOf(node);
    if (kind === "ephemeral") {
      if (depth <= names.length) {
        throw new Fault(
          "CONFIG",
          `${readable(path)} is ephemeral; only its owner can create it again`,
        );
      }
      ephemerals.set(path, tree.ownerOf(node));
      continue;
    }
    const saved = newSaved({
      path,
      parent,
      isAbove,
      data: tree.dataOf(node),
      acl: tree.aclShown(node),
      kind: kind === "ttl" ? { ttlMs: tree.ttlOf(node) } : { container: kind === "container" },
      counter: withCounters ? tree.createdChildren(node) : 0,
      czxid,
      version: tree.persisted(node).version,
    });
    znodes.push(saved);
    if (!isAbove && tree.pzxidOf(node) > czxid) deletions.set(saved, tree.pzxidOf(node));
    for (const name of isAbove ? [names[depth]] : sortedChildren(tree, node).reverse()) {
      const child = childPath(path, name);
      if (!isReserved(child)) stack.push([child, saved]);
    }
  }
  return { znodes, ephemerals, deletions: [...deletions.values()] };
}

function noSuchZnode(tree: TreeView, path: string): Fault {
  const parent = parentPath(path);
  const near = nearest(nameOf(path), sortedChildren(tree, tree.get(parent)));
  const other = near === null ? "check the path" : `try ${readable(childPath(parent, near))}`;
  return new Fault("CONFIG", `this state has no znode ${readable(path)}`, {
    hint: `${other}, or choose a moment before it was deleted`,
  });
}
