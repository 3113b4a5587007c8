// Decides whether a running ensemble is the one that a saved state came from. A znode keeps its
// czxid and its ctime for life, so a znode that both have proves it. A znode that is as old as the
// state but is not in it proves the opposite, and so does a zxid that is behind the state.

import type { Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { ZkClient } from "../../client/client.ts";
import { isZkError, nullOn, PASSING_ERRORS } from "../../client/errors.ts";
import { childPath, parentPath } from "../../client/values.ts";
import { ROOT } from "../../server/tree/nodes.ts";
import type { TreeView } from "../../server/tree/view.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { isReserved } from "./saved.ts";

/** `unknown`: the two have no znode in common, and nothing contradicts the state. */
export type Origin = "same" | "other" | "unknown";

export interface SavedState {
  readonly tree: TreeView;
  readonly zxid: Zxid;
  readonly time: Millis | null;
}

const WITNESSES_MAX = 100;
/** A longer list of children may not fit a packet. */
const LISTED_MAX = 10_000;
/** The clocks of two leaders may differ by this much. */
const SKEW_MS = 60_000;
const TRIES_MAX = 5;

export interface Place {
  readonly origin: Origin;
  /**
   * The chroot repeats the start of the path, although the saved place is in that ensemble. The
   * connect string of an application has this effect.
   */
  readonly repeatsRoot: boolean;
}

/** Only reads. `zk` has no chroot, and `root` is that of the undo. Rejects with a `ZkError`. */
export async function compareTarget(
  zk: ZkClient,
  state: SavedState,
  root: string,
  path: string,
): Promise<Place> {
  const isRepeated = root.length > 1 && (path === root || path.startsWith(`${root}/`));
  for (let tries = 1;; tries++) {
    try {
      const origin = await originOf(zk, state, path);
      const repeatsRoot = isRepeated && (origin === "same" || await has(zk, parentPath(path)));
      return { origin, repeatsRoot };
    } catch (error) {
      const isPassing = zk.state !== "closed" && isZkError(error, ...PASSING_ERRORS);
      if (!isPassing || tries === TRIES_MAX) throw error;
      await zk.connected();
    }
  }
}

/** A server that refuses to show a znode has it. */
const has = async (zk: ZkClient, path: string): Promise<boolean> =>
  await nullOn(zk.exists(path).then(Boolean), ErrorCode.NOAUTH) ?? true;

async function originOf(zk: ZkClient, state: SavedState, path: string): Promise<Origin> {
  const { tree, zxid, time } = state;
  const { zxid: reached } = await zk.sync();
  const root = await nullOn(zk.exists("/"), ErrorCode.NOAUTH);
  const paths = await witnesses(zk, tree, path, root?.numChildren ?? Infinity);
  const stats = await Promise.all(paths.map((each) => nullOn(zk.exists(each), ErrorCode.NOAUTH)));
  // A list of children that has not changed since the state must be the saved one.
  let isOther = reached < zxid ||
    (root !== null && root.pzxid <= zxid && root.pzxid !== tree.pzxidOf(ROOT));
  for (const [at, live] of stats.entries()) {
    if (live === null) continue;
    const node = tree.get(paths[at]);
    const saved = node === undefined ? null : tree.persisted(node);
    if (saved?.czxid === live.czxid && saved.ctime === live.ctime) return "same";
    isOther ||= live.czxid <= zxid || Number(live.ctime) < (time ?? -Infinity) - SKEW_MS;
  }
  return isOther ? "other" : "unknown";
}

/** The path, the znodes above it, and some children of each root. `count` is that of the live one. */
async function witnesses(
  zk: ZkClient,
  tree: TreeView,
  path: string,
  count: number,
): Promise<string[]> {
  const paths: string[] = [];
  for (let above = path; above !== "/"; above = parentPath(above)) paths.push(above);
  const saved: string[] = [];
  tree.forEachChild(ROOT, (name) => saved.push(name));
  const live = count > LISTED_MAX ? null : await nullOn(zk.children("/"), ErrorCode.NOAUTH);
  for (const names of [saved, live ?? []]) {
    paths.push(...names.slice(0, WITNESSES_MAX).map((name) => childPath("/", name)));
  }
  return [...new Set(paths)].filter((each) => !isReserved(each));
}
