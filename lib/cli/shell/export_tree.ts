// Makes the saved znodes that lib/tools/undo writes from those of an export.

import { type Acl, childPath, OPEN_ACL, parentPath } from "../../client/values.ts";
import { isSequential } from "../../server/tree/paths.ts";
import { newSaved, type Saved } from "../../tools/undo/saved.ts";
import type { Exported } from "./export_file.ts";

/**
 * How far the names of children may raise a counter, without and with a recorded one. Each number
 * costs a write, and ten digits may as well be a time or an id.
 */
const GUESSED_MAX = 10_000_000;
const CORRECTED_MAX = 10_000;

export interface TreeOptions {
  readonly top: string;
  readonly hasLists: boolean;
  readonly hasCounters: boolean;
  /** Hears of a parent whose counter is unknown. */
  readonly unknown: (path: string) => void;
}

/** Parents come first. Missing znodes above the top become open ones without data. */
export function savedOf(exported: readonly Exported[], options: TreeOptions): Saved[] {
  const { top, hasLists, hasCounters } = options;
  const plain = { kind: {}, czxid: null, version: 0 };
  const above: Saved[] = [];
  let way = "/";
  for (const name of top === "/" ? [] : top.slice(1).split("/")) {
    const parent = above.at(-1) ?? null;
    above.push(
      newSaved({
        ...plain,
        path: way,
        parent,
        isAbove: true,
        data: null,
        acl: OPEN_ACL,
        counter: 0,
      }),
    );
    way = childPath(way, name);
  }
  const following = followingNumbers(exported);
  // A rehearsal asks once for each object.
  const lists = new Map<string, readonly Acl[]>();
  const made = new Map<string, Saved>();
  for (const znode of exported) {
    if (znode.isEphemeral) continue;
    const isTop = znode.path === "/";
    const path = isTop ? top : childPath(top, znode.path.slice(1));
    const parent = (isTop ? above.at(-1) : made.get(parentPath(znode.path))) ?? null;
    const key = JSON.stringify(znode.acl);
    const acl = hasLists ? lists.get(key) ?? znode.acl : OPEN_ACL;
    lists.set(key, acl);
    const counter = hasCounters ? counterOf(znode, following.get(znode.path) ?? 0) : 0;
    if (counter === null) options.unknown(path);
    const { data } = znode;
    made.set(
      znode.path,
      newSaved({ ...plain, path, parent, isAbove: false, data, acl, counter: counter ?? 0 }),
    );
  }
  // Without counters, a queue needs no hold, and so no login and no further rights.
  if (!hasCounters) { for (const saved of made.values()) saved.hasSequentialChild = false; }
  return [...above, ...made.values()];
}

/** For each parent, one above the highest number among its children. */
function followingNumbers(znodes: readonly Exported[]): Map<string, number> {
  const numbers = new Map<string, number>();
  for (const { path } of znodes) {
    if (!isSequential(path)) continue;
    const parent = parentPath(path);
    numbers.set(parent, Math.max(numbers.get(parent) ?? 0, Number(path.slice(-10)) + 1));
  }
  return numbers;
}

/** Children may have come after the export had read the counter. */
function counterOf({ counter }: Exported, following: number): number | null {
  if (counter === null) return following > GUESSED_MAX ? null : following;
  return following > counter + CORRECTED_MAX ? counter : Math.max(counter, following);
}
