// Compares two trees, saved or live. It compares what a znode holds, and not its zxids, times and
// versions, so a restored znode equals its original.

import { equals } from "@std/bytes";
import { maskDigest } from "../../server/auth/acl.ts";
import { type Acl, childPath } from "../../client/values.ts";
import type { NodeKind } from "../../server/tree/owner.ts";
import type { TreeView } from "../../server/tree/view.ts";
import { sortedChildren } from "./saved.ts";

/** `kind` includes the session of an ephemeral, and a time to live. */
export type Field = "data" | "acl" | "kind";

export interface Content {
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  /** A server does not tell its clients which znodes are containers or have a time to live. */
  readonly kind: NodeKind | "not ephemeral";
  /** The session of an ephemeral; for other kinds see owner.ts. */
  readonly owner: bigint;
  readonly isFromServer?: true;
}

export interface Side {
  /** Undefined for a missing znode. */
  get(path: string): Content | "unreadable" | undefined;
  children(path: string): readonly string[];
}

export interface Pair {
  readonly path: string;
  /** `unknown`: a side does not show the znode, or hides the password hashes of its list. */
  readonly change: "created" | "deleted" | "changed" | "unknown" | null;
  readonly fields: readonly Field[];
  readonly from: Content | null;
  readonly to: Content | null;
}

export const sameData = (a: Uint8Array | null, b: Uint8Array | null): boolean =>
  a === null || b === null ? a === b : equals(a, b);

/** Neither the order of the entries nor a repetition changes what a list allows. */
export const sameAcl = (a: readonly Acl[], b: readonly Acl[]): boolean =>
  (a.length === b.length && a.every((entry, at) => sameEntry(entry, b[at]))) ||
  aclKey(a) === aclKey(b);

const sameEntry = (a: Acl, b: Acl): boolean =>
  a.perms === b.perms && a.id.scheme === b.id.scheme && a.id.id === b.id.id;

const aclKey = (acl: readonly Acl[]): string =>
  [...new Set(acl.map(({ perms, id }) => JSON.stringify([perms, id.scheme, id.id])))].sort().join();

export const savedSide = (tree: TreeView): Side => ({
  get(path) {
    const node = tree.get(path);
    if (node === undefined) return undefined;
    const [kind, owner] = [tree.kindOf(node), tree.ownerOf(node)];
    return { data: tree.dataOf(node), acl: tree.aclShown(node), kind, owner };
  },
  children: (path) => sortedChildren(tree, tree.get(path)),
});

/** Each path of either tree from `top` down. Parents come first, and children by their names. */
export function* pairsOf(from: Side, to: Side, top: string): Generator<Pair> {
  const stack = [top];
  for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
    const [a = null, b = null] = [from.get(path), to.get(path)];
    if (a === "unreadable" || b === "unreadable") {
      const known = (one: typeof a): Content | null => one === "unreadable" ? null : one;
      yield { path, change: "unknown", fields: [], from: known(a), to: known(b) };
      continue;
    }
    if (a === null || b === null) {
      yield { path, change: a === null ? "created" : "deleted", fields: [], from: a, to: b };
    } else {
      const isMasked = hasMask(a) || hasMask(b);
      const fields = fieldsOf(a, b, isMasked);
      const change = fields.length > 0 ? "changed" : isMasked ? "unknown" : null;
      yield { path, change, fields, from: a, to: b };
    }
    const names = new Set([...from.children(path), ...to.children(path)]);
    for (const name of [...names].sort().reverse()) stack.push(childPath(path, name));
  }
}

const hasMask = ({ acl, isFromServer }: Content): boolean =>
  isFromServer === true && acl.some(({ id }) => id.scheme === "digest" && id.id?.endsWith(":x"));

function fieldsOf(a: Content, b: Content, isMasked: boolean): Field[] {
  const listOf = ({ acl }: Content): readonly Acl[] => isMasked ? maskDigest(acl) : acl;
  const ownerOf = ({ kind, owner }: Content): bigint =>
    kind === "ephemeral" || !(a.isFromServer || b.isFromServer) ? owner : 0n;
  const fields: Field[] = [];
  if (!sameData(a.data, b.data)) fields.push("data");
  if (!sameAcl(listOf(a), listOf(b))) fields.push("acl");
  if (ownerOf(a) !== ownerOf(b)) fields.push("kind");
  return fields;
}
