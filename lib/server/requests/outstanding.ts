// The tree as it will be when everything proposed so far is applied: one record per znode that a
// txn changes and that is not applied yet, and the tree digest after it (client.md 8.3,
// storage.md 5.3).
//
// Must agree with ZooKeeperServer.ChangeRecord and the outstandingChanges of PrepRequestProcessor,
// with two exceptions: the root has one key, and records say what apply will do, not what was
// asked.

import { Deque } from "../../base/deque.ts";
import type { SessionId, Zxid } from "../../base/ids.ts";
import type { ACL, StatPersisted } from "../../codec/records/data.ts";
import { dataSum } from "../tree/data_sum.ts";
import {
  DigestSum,
  finishDigest,
  InDigest,
  intChange,
  isCounted,
  longChange,
} from "../tree/digest.ts";
import type { Znode } from "../tree/nodes.ts";
import { parentOf } from "../tree/paths.ts";
import { TextMap } from "../tree/text_map.ts";
import type { Tree } from "../tree/tree.ts";
import { type PathEntry, PathTable } from "./path_table.ts";
import { type Meters, NO_METERS, type Tally } from "./stats.ts";

/** A znode as the next txn will find it. Never changed once made. */
export interface Found {
  /** `""` for the root. */
  readonly path: string;
  readonly stat: StatPersisted;
  readonly childCount: number;
  readonly acl: readonly ACL[] | null;
  readonly dataLength: number;
  /** Checksum of the path, which the digest continues. */
  readonly pathSum: number;
  /** Signed; 0 outside the digest. */
  readonly nodeDigest: number;
}

/** A path that outstanding txns change. */
interface Changed extends PathEntry<Changed> {
  /** The znode after the latest of them; null: deleted. */
  node: Found | null;
  /** How many changes of it are outstanding. */
  count: number;
}

/** What the end of a session deletes. */
export interface Ended {
  /** Null when the list would be too long. */
  readonly paths: string[] | null;
  readonly parents: ReadonlySet<string>;
}

/** The key of a path. The root is `""` as a parent and `/` by name, but it is one znode. */
export const keyOf = (path: string): string => path === "/" ? "" : path;

export class Outstanding {
  readonly #tree: Tree;
  readonly #digests: boolean;
  /**
   * The outstanding changes in order, and the zxid of each. A session id stands for the end of that
   * session, which deletes each ephemeral that the tree has of it.
   */
  readonly #queue = new Deque<Changed | SessionId>();
  readonly #zxids = new Deque<Zxid>();
  readonly #changed = new PathTable<Changed>();
  /** The tree digest after everything outstanding; valid only while the queue is not empty. */
  readonly #sum = new DigestSum();
  /** Paths by the owner after their latest change: many sessions may end in one tick. */
  readonly #owned = new Map<bigint, TextMap<string>>();
  /**
   * Sessions whose end is outstanding. The ephemerals that the tree still has of them are deleted,
   * without a change for each, since there may be very many.
   */
  readonly #ending = new Set<SessionId>();
  /** While a multi is prepared: what its changes have replaced, newest last. */
  #hidden: { readonly changed: Changed; readonly node: Found | null }[] | null = null;
  #hiddenDigest = 0n;
  readonly #queued: Tally;
  readonly #removed: Tally;

  constructor(tree: Tree, digests: boolean, meters: Meters = NO_METERS) {
    this.#tree = tree;
    this.#digests = digests;
    this.#queued = meters.tally("outstanding_changes_queued");
    this.#removed = meters.tally("outstanding_changes_removed");
  }

  get size(): number {
    return this.#queue.size;
  }

  /** The znode as the next txn will find it, or null when it will not be there. */
  find(path: string): Found | null {
    const key = keyOf(path);
    const pathSum = this.#tree.pathSum(key);
    const changed = this.#changed.get(key, pathSum);
    if (changed !== undefined) return changed.node;
    const node = this.#tree.get(key);
    if (node === undefined || this.#isEnding(node)) return null;
    return {
      path: key,
      stat: this.#tree.persisted(node),
      childCount: this.#tree.childCount(node),
      acl: this.#tree.acl(node),
      dataLength: this.#tree.dataLength(node),
      pathSum,
      nodeDigest: this.#tree.digestOf(node),
    };
  }

  /** Tree digest after everything outstanding. */
  treeDigest(): bigint {
    if (!this.#digests) return 0n;
    return this.#queue.size > 0 ? this.#sum.value : this.#tree.digest();
  }

  // Each of the following records what txn `zxid` does. `before` is what {@link find} has returned.

  create(
    zxid: Zxid,
    path: string,
    stat: StatPersisted,
    acl: readonly ACL[],
    data: Uint8Array | null,
  ): void {
    const pathSum = this.#tree.pathSum(path);
    const nodeDigest = this.#nodeDigest(path, pathSum, data, stat);
    const dataLength = data?.length ?? 0;
    const node = { path, stat, childCount: 0, acl, dataLength, pathSum, nodeDigest };
    this.#add(zxid, path, pathSum, 0, node);
  }

  setData(zxid: Zxid, before: Found, data: Uint8Array | null, version: number, time: bigint): void {
    const { path, childCount, acl, pathSum } = before;
    const stat = copyOf(before.stat);
    stat.mzxid = zxid;
    stat.mtime = time;
    stat.version = version;
    const nodeDigest = this.#nodeDigest(path, pathSum, data, stat);
    const dataLength = data?.length ?? 0;
    const node = { path, stat, childCount, acl, dataLength, pathSum, nodeDigest };
    this.#add(zxid, path, pathSum, before.nodeDigest, node);
  }

  setAcl(zxid: Zxid, before: Found, acl: readonly ACL[], aversion: number): void {
    const stat = copyOf(before.stat);
    stat.aversion = aversion;
    this.#setStat(zxid, before, stat, before.childCount, acl);
  }

  /** Apply moves a parent only to a greater cversion: after 2147483647 it stays (client.md 4.3). */
  addChild(zxid: Zxid, before: Found, cversion: number): void {
    const stat = copyOf(before.stat);
    if (cversion > stat.cversion) {
      stat.cversion = cversion;
      stat.pzxid = zxid;
    }
    this.#setStat(zxid, before, stat, before.childCount + 1, before.acl);
  }

  /** Apply never moves pzxid back. */
  removeChildren(zxid: Zxid, before: Found, count: number): void {
    const stat = copyOf(before.stat);
    if (zxid > stat.pzxid) stat.pzxid = zxid;
    this.#setStat(zxid, before, stat, before.childCount - count, before.acl);
  }

  /** `before` is null when the znode is not there any more. */
  remove(zxid: Zxid, path: string, before: Found | null): void {
    this.#add(zxid, path, this.#tree.pathSum(path), before?.nodeDigest ?? 0, null);
  }

  /** From here until {@link keep} or {@link undo}, changes can be undone. */
  begin(): void {
    this.#hidden = [];
    this.#hiddenDigest = this.treeDigest();
  }

  keep(): void {
    this.#hidden = null;
  }

  /** Takes back every change since {@link begin}: a multi has failed. */
  undo(): void {
    for (const { changed, node } of this.#hidden?.reverse() ?? []) {
      this.#queue.pop();
      this.#zxids.pop();
      this.#set(changed, node);
      this.#release(changed);
    }
    this.#sum.value = this.#hiddenDigest;
    this.#hidden = [];
  }

  /** Forgets what is in the tree now. */
  applied(zxid: Zxid): void {
    for (;;) {
      const first = this.#zxids.first();
      if (first === undefined || first > zxid) return;
      this.#zxids.shift();
      const change = this.#queue.shift();
      this.#removed.add(1);
      if (typeof change === "bigint") this.#ending.delete(change);
      else if (change !== undefined) this.#release(change);
    }
  }

  /**
   * Every ephemeral that will belong to a session: those in the tree and those proposed, without
   * those proposed for deletion.
   */
  ephemeralsOf(session: SessionId): string[] {
    return [
      ...this.#tree.pathsOf(this.#quietNodesOf(session)),
      ...this.#owned.get(session)?.values() ?? [],
    ];
  }

  /**
   * Records that txn `zxid` ends a session, which deletes its ephemerals. The result lists them
   * unless their paths together are longer than `lengthMax`.
   */
  end(zxid: Zxid, session: SessionId, lengthMax: number): Ended {
    const tree = this.#tree;
    const nodes = this.#quietNodesOf(session);
    this.#enqueue(zxid, session);
    const above = new Set<Znode>();
    let length = 0;
    for (const node of nodes) {
      if (length <= lengthMax) length += tree.pathLength(node);
      above.add(tree.parentOf(node));
      this.#sum.subtract(tree.digestOf(node));
    }
    this.#ending.add(session);

    const parents = new Set(tree.pathsOf(above).map(keyOf));
    const proposed = [...this.#owned.get(session)?.values() ?? []];
    for (const path of proposed) {
      length += path.length;
      parents.add(parentOf(path) ?? "");
      this.remove(zxid, path, this.find(path));
    }
    const isListed = length <= lengthMax;
    const paths = isListed ? [...tree.pathsOf(nodes), ...proposed] : null;
    return { paths, parents };
  }

  /** The ephemerals in the tree that nothing outstanding changes. */
  #quietNodesOf(session: SessionId): Int32Array {
    if (this.#ending.has(session)) return new Int32Array(0);
    const tree = this.#tree;
    const nodes = tree.ephemeralNodesOf(session);
    if (this.#changed.size === 0) return nodes;
    if (this.#queue.size < nodes.length) { // look up whichever are fewer
      const changed = new Set<Znode | undefined>();
      for (const one of this.#queue) if (typeof one !== "bigint") changed.add(tree.get(one.path));
      return nodes.filter((node) => !changed.has(node));
    }
    const pathOf = tree.pathMaker();
    return nodes.filter((node) => {
      const path = pathOf(node);
      return this.#changed.get(path, tree.pathSum(path)) === undefined;
    });
  }

  #isEnding(node: Znode): boolean {
    return this.#ending.size > 0 && this.#tree.kindOf(node) === "ephemeral" &&
      this.#ending.has(this.#tree.ownerOf(node));
  }

  #nodeDigest(path: string, pathSum: number, data: Uint8Array | null, stat: StatPersisted): number {
    if (!this.#digests || !isCounted(path)) return 0;
    return finishDigest(data === null ? pathSum : dataSum(pathSum, data), stat) | 0;
  }

  /** Records a change that leaves the data as it is. */
  #setStat(
    zxid: Zxid,
    before: Found,
    stat: StatPersisted,
    childCount: number,
    acl: readonly ACL[] | null,
  ): void {
    const { path, dataLength, pathSum, stat: old } = before;
    let { nodeDigest } = before;
    if (this.#digests && isCounted(path)) {
      nodeDigest ^= intChange(InDigest.cversion, old.cversion, stat.cversion) ^
        intChange(InDigest.aversion, old.aversion, stat.aversion) ^
        longChange(InDigest.pzxid, old.pzxid, stat.pzxid);
    }
    const node = { path, stat, childCount, acl, dataLength, pathSum, nodeDigest };
    this.#add(zxid, path, pathSum, before.nodeDigest, node);
  }

  #add(zxid: Zxid, path: string, pathSum: number, digestBefore: number, node: Found | null): void {
    let changed = this.#changed.get(path, pathSum);
    if (changed === undefined) {
      changed = { path, pathSum, chain: null, node: null, count: 0 };
      this.#changed.add(changed);
    }
    this.#hidden?.push({ changed, node: changed.node });
    this.#enqueue(zxid, changed);
    this.#sum.subtract(digestBefore);
    if (node !== null) this.#sum.add(node.nodeDigest);
    changed.count += 1;
    this.#set(changed, node);
  }

  #enqueue(zxid: Zxid, change: Changed | SessionId): void {
    if (this.#queue.size === 0) this.#sum.value = this.#tree.digest();
    this.#queue.push(change);
    this.#zxids.push(zxid);
    this.#queued.add(1);
  }

  /** One change is no longer outstanding. After the last one, the tree is right about this path. */
  #release(changed: Changed): void {
    changed.count -= 1;
    if (changed.count > 0) return;
    this.#changed.remove(changed);
    if (this.#owned.size > 0) this.#set(changed, null);
  }

  #set(changed: Changed, node: Found | null): void {
    const { path } = changed;
    const before = ownerOf(changed.node);
    const after = ownerOf(node);
    changed.node = node;
    if (before === after) return;
    const left = this.#owned.get(before);
    if (left?.delete(path) === true && left.size === 0) this.#owned.delete(before);
    if (after === 0n) return;
    const owned = this.#owned.get(after);
    if (owned !== undefined) return void owned.set(path, path);
    const first = new TextMap<string>();
    first.set(path, path);
    this.#owned.set(after, first);
  }
}

const ownerOf = (node: Found | null): bigint => node?.stat.ephemeralOwner ?? 0n;

/** `{ ...stat }` takes forty times as long on Node 20. */
function copyOf(stat: StatPersisted): { -readonly [K in keyof StatPersisted]: StatPersisted[K] } {
  const { czxid, mzxid, ctime, mtime, version, cversion, aversion, ephemeralOwner, pzxid } = stat;
  return { czxid, mzxid, ctime, mtime, version, cversion, aversion, ephemeralOwner, pzxid };
}
