// Compares two trees. It compares what a znode holds, and not its zxids, times and versions, so a
// restored znode equals its original.

import { equals } from "@std/bytes";
import { type Acl, childPath } from "../client/values.ts";
import type { Znode } from "../tree/nodes.ts";
import type { TreeView } from "../tree/view.ts";
import { sortedChildren } from "./saved.ts";

/** `kind` includes the session of an ephemeral, and a time to live. */
export type Field = "data" | "acl" | "kind";

export interface Pair {
  readonly path: string;
  readonly change: "created" | "deleted" | "changed" | null;
  readonly fields: readonly Field[];
}

export const sameData = (a: Uint8Array | null, b: Uint8Array | null): boolean =>
  a === null || b === null ? a === b : equals(a, b);

/** Neither the order of the entries nor a repetition changes what a list allows. */
export const aclKey = (acl: readonly Acl[]): string =>
  [...new Set(acl.map(({ perms, id }) => JSON.stringify([perms, id.scheme, id.id])))].sort().join();

/** Each path of either tree from `top` down. Parents come first, and children by their names. */
export function* pairsOf(from: TreeView, to: TreeView, top: string): Generator<Pair> {
  const fieldsOf = (a: Znode, b: Znode): Field[] => {
    const fields: Field[] = [];
    if (!sameData(from.dataOf(a), to.dataOf(b))) fields.push("data");
    if (aclKey(from.aclShown(a)) !== aclKey(to.aclShown(b))) fields.push("acl");
    if (from.ownerOf(a) !== to.ownerOf(b)) fields.push("kind");
    return fields;
  };
  const stack = [top];
  for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
    const [a, b] = [from.get(path), to.get(path)];
    if (a === undefined || b === undefined) {
      yield { path, change: a === undefined ? "created" : "deleted", fields: [] };
    } else {
      const fields = fieldsOf(a, b);
      yield { path, change: fields.length > 0 ? "changed" : null, fields };
    }
    const names = new Set([...sortedChildren(from, a), ...sortedChildren(to, b)]);
    for (const name of [...names].sort().reverse()) stack.push(childPath(path, name));
  }
}
