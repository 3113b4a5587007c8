// A few facts of a tree that every later tree of the same history must agree with. They tell
// whether a leader's tree continues ours, although the two are never in memory together.
//
// A znode that is missing proves nothing, because somebody may have deleted it. But counters only
// grow: a znode's mzxid, and the number of children that were ever created below it.

import { counterOf, maxOf, type Zxid } from "../../base/ids.ts";
import type { StatPersisted } from "../../codec/records/data.ts";
import { ROOT } from "./nodes.ts";
import { CONFIG_PATH, type Tree, type Znode } from "./tree.ts";

/** The part of a history that is judged. */
export interface Span {
  readonly lastZxid: Zxid;
  /** All that the history has up to this zxid was committed. The rest may be a lost leader's tail. */
  readonly committed: Zxid;
}

/** A znode, and the least values that its counters may have later. */
interface Counters {
  readonly path: string;
  readonly czxid: Zxid;
  readonly mzxid: Zxid;
  readonly created: number;
}

/** One landmark is too few: a client may write its znode again at once, as it does a heartbeat. */
const LANDMARKS = 100;

/** Collects the znodes with the highest zxids up to a limit. */
class Newest {
  readonly #limit: Zxid;
  #found: { readonly node: Znode; readonly zxid: Zxid }[] = [];
  #least: Zxid = 0n;

  constructor(limit: Zxid) {
    this.#limit = limit;
  }

  add(node: Znode, zxid: Zxid): void {
    if (zxid <= this.#least || zxid > this.#limit || counterOf(zxid) === 0n) return;
    if (this.#found.push({ node, zxid }) < 2 * LANDMARKS) return;
    this.#found = this.list();
    this.#least = this.#found[LANDMARKS - 1].zxid;
  }

  list(): { readonly node: Znode; readonly zxid: Zxid }[] {
    return this.#found.toSorted((a, b) => Number(b.zxid - a.zxid)).slice(0, LANDMARKS);
  }
}

export class Landmarks {
  /** The newest committed txn that has left a trace in a znode; 0 if there is none. */
  readonly newestChange: Zxid;
  readonly #lastZxid: Zxid;
  /** Of the znodes that changed last, and of those above them. The root is the first. */
  readonly #counters: readonly Counters[];
  /** No child of the root has a later czxid or ctime. */
  readonly #top = { czxid: 0n, ctime: 0n };

  /** Reads every znode. Those that are newer than `lastZxid` came from the leader. */
  constructor(tree: Tree, { lastZxid, committed }: Span) {
    const config = tree.get(CONFIG_PATH); // each server writes it by itself
    let newestChange = 0n;
    const [written, parents] = [new Newest(committed), new Newest(committed)];
    // The last change of a busy parent may not be committed, but its older children are.
    const busy = new Newest(lastZxid);
    tree.forEachFromLeaves((node) => {
      if (node === config) return;
      // A znode that was only created is missing in the other tree, which proves nothing.
      const [czxid, mzxid, pzxid] = [tree.czxidOf(node), tree.mzxidOf(node), tree.pzxidOf(node)];
      if (mzxid > czxid) written.add(node, mzxid);
      if (pzxid > czxid) (pzxid > committed ? busy : parents).add(node, pzxid);
      if (czxid > newestChange && czxid <= committed && counterOf(czxid) > 0n) newestChange = czxid;
    });
    const changed = [...written.list(), ...parents.list()];
    this.newestChange = changed.map(({ zxid }) => zxid).reduce(maxOf, newestChange);
    this.#lastZxid = lastZxid;
    const marked = new Set([ROOT]);
    for (let { node } of [...changed, ...busy.list()]) {
      for (; !marked.has(node); node = tree.parentOf(node)) marked.add(node);
    }
    this.#counters = [...marked].map((node) => countersOf(tree, node, committed));
    countChildren(tree, ROOT, ({ czxid, ctime }) => {
      if (czxid > lastZxid) return false;
      this.#top.czxid = maxOf(this.#top.czxid, czxid);
      this.#top.ctime = maxOf(this.#top.ctime, ctime);
      return true;
    });
  }

  /**
   * True if `later` lacks something that was committed here. `isSuspect`: there is another sign of
   * that, so it is enough that `later` has none of our znodes. `trustsFirst`: the first child that
   * the root ever had counts as committed.
   */
  areLostIn(
    later: Tree,
    { isSuspect = false, trustsFirst = false }: { isSuspect?: boolean; trustsFirst?: boolean } = {},
  ): boolean {
    if (this.#counters.some((counters) => isBehind(later, counters))) return true;
    const top = this.#top;
    const created = Math.max(this.#counters[0].created, Number(trustsFirst));
    if (created === 0 || top.czxid === 0n) return false;
    const mayBeOurs = ({ czxid, ctime }: StatPersisted): boolean =>
      czxid <= top.czxid && ctime <= top.ctime;
    // A snapshot may have children that are newer than the stat of its root.
    const rootChanged = later.pzxidOf(ROOT);
    const others = countChildren(
      later,
      ROOT,
      (stat) => !mayBeOurs(stat) && stat.czxid <= rootChanged,
    );
    if (later.createdChildren(ROOT) < created + others) return true;
    // If ours had been deleted after our last txn, the root would show it.
    return (isSuspect || rootChanged <= this.#lastZxid) &&
      countChildren(later, ROOT, mayBeOurs) === 0;
  }
}

function countersOf(tree: Tree, node: Znode, committed: Zxid): Counters {
  const mzxid = tree.mzxidOf(node);
  return {
    path: tree.pathOf(node),
    czxid: tree.czxidOf(node),
    mzxid: mzxid <= committed ? mzxid : 0n,
    created: tree.pzxidOf(node) <= committed
      ? tree.createdChildren(node)
      : countChildren(tree, node, ({ czxid }) => czxid <= committed),
  };
}

function isBehind(tree: Tree, { path, czxid, mzxid, created }: Counters): boolean {
  const node = tree.get(path);
  if (node === undefined || tree.czxidOf(node) !== czxid) return false;
  return tree.mzxidOf(node) < mzxid || tree.createdChildren(node) < created;
}

/** Counts only children that txns have created, which leaves out `/zookeeper`. */
function countChildren(
  tree: Tree,
  parent: Znode,
  counts: (stat: StatPersisted) => boolean,
): number {
  const prefix = parent === ROOT ? "/" : `${tree.pathOf(parent)}/`;
  let count = 0;
  tree.forEachChild(parent, (name) => {
    const node = tree.get(prefix + name);
    if (node !== undefined && tree.czxidOf(node) > 0n && counts(tree.persisted(node))) count++;
  });
  return count;
}

/** The znodes that txns above `zxid` have created. Reads every znode. */
export function countCreatedAfter(tree: Tree, zxid: Zxid): number {
  let count = 0;
  tree.forEachFromLeaves((node) => void (count += Number(tree.czxidOf(node) > zxid)));
  return count;
}
