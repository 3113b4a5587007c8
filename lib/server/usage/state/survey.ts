// Takes one look at a whole tree, in slices between which txns go on. A znode that exists from the
// beginning to the end is counted exactly once. Its memory depends neither on the size of the tree,
// nor on its depth.

import { hex, type SessionId } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { DumpListener } from "../../tree/node_store.ts";
import { At, ROOT } from "../../tree/nodes.ts";
import type { Tree, Znode } from "../../tree/tree.ts";
import type { NodeLinks } from "../../tree/view.ts";
import { shortPath } from "../names.ts";
import { DATA_BYTES_MIN, type Look, queueInterest, type Who } from "./look.ts";
import { isSharedNode, listBytes, sequenceIn } from "./definitions.ts";
import { Shares } from "./shares.ts";
import type { Writer, Writers } from "./writers.ts";

/** Work is counted in visits of a plain znode. */
const WORK = { parent: 4, ephemeral: 2, session: 8, row: 60 };
/** Deeper znodes count for their ancestor at this depth. */
const DEPTH_MAX = 128;
const NOBODY: Who = { session: null, client: null };

export interface SurveyOptions {
  readonly now: Instant;
  /** A znode of this age is still fresh, and a creator of that age is still named. */
  readonly freshMs: Millis;
  readonly creatorMs: Millis;
}

interface Contender {
  readonly sequence: number;
  readonly name: string;
  readonly owner: SessionId;
  readonly at: Millis;
}

/** The sums of a znode whose children are being visited. */
class Sums {
  /** It gets no more visits than it had children, or a fast producer would keep the survey here. */
  visitsLeft: number;
  znodes = 1;
  bytes: number;
  persistent = 0;
  empty = 0;
  removed = 0;
  fresh = 0;
  isBatched = false;
  /** Of the znode in it that has the most fresh children, and their number. */
  creator: Writer | null = null;
  creatorFresh = 0;
  // The rest concerns only its own children.
  children = 0;
  freshChildren = 0;
  nameBytes = 0;
  hasPersistent = false;
  contenders = 0;
  areAllShared = true;
  ephemerals = 0;
  freshContenders = 0;
  first: Contender | null = null;
  second: Contender | null = null;
  shares: Shares<SessionId> | null = null;

  constructor(children: number, bytes: number) {
    this.visitsLeft = children;
    this.bytes = bytes;
  }

  add(below: Sums): void {
    this.znodes += below.znodes;
    this.bytes += below.bytes;
    this.persistent += below.persistent;
    this.empty += below.empty;
    this.removed += below.removed;
    this.fresh += below.fresh;
    this.isBatched ||= below.isBatched;
    this.offerCreator(below.creator, below.creatorFresh);
  }

  offerCreator(creator: Writer | null, fresh: number): void {
    if (creator === null || fresh < this.creatorFresh) return;
    this.creator = creator;
    this.creatorFresh = fresh;
  }
}

export class Survey implements DumpListener {
  readonly look: Look;
  /** All its work so far. */
  work = 0;
  readonly #tree: Tree;
  readonly #nodes: NodeLinks;
  readonly #writers: Writers;
  readonly #options: SurveyOptions;
  readonly #wallLow: number;
  /** For `#parent` and its ancestors. */
  readonly #open: Sums[];
  #levelsTooDeep = 0;
  #parent: Znode = ROOT;
  /** The next child of `#parent`; 0 when all were visited. */
  #next: Znode;
  #sessions: Iterator<SessionId> | null = null;
  #sessionsLeft = 0;

  constructor(tree: Tree, writers: Writers, look: Look, options: SurveyOptions) {
    this.look = look;
    this.#tree = tree;
    this.#nodes = tree.follow(this);
    this.#writers = writers;
    this.#options = options;
    this.#wallLow = options.now.wall | 0;
    this.#open = [new Sums(tree.childCount(ROOT), tree.dataLength(ROOT))];
    this.#next = this.#nodes.first(ROOT);
    this.#offerData(ROOT, tree.dataLength(ROOT));
  }

  /** Does about so much work. True: the look is complete. */
  advance(work: number): boolean {
    const end = this.work + work;
    while (this.#open.length > 0) {
      if (this.work >= end) return false;
      if (this.#next === 0) this.#leave(true);
      else this.#visit(this.#next);
    }
    if (this.#sessions === null) {
      this.cancel();
      this.#sessions = this.#tree.sessionsWithEphemerals();
      this.#sessionsLeft = this.#tree.ephemeralCount;
    }
    for (; this.#sessionsLeft > 0; this.#sessionsLeft--) {
      if (this.work >= end) return false;
      const { done, value } = this.#sessions.next();
      if (done) break;
      this.#offerOwner(value);
    }
    return true;
  }

  /** Must be called for a survey that is not completed. */
  cancel(): void {
    this.#tree.unfollow(this);
  }

  removing(node: Znode): void {
    if (node === this.#next) this.#next = this.#nodes.next(node);
    else if (node === this.#parent) this.#leave(false);
  }

  removingUnlisted(): void {}

  changingAcl(): void {}

  #visit(node: Znode): void {
    const nodes = this.#nodes;
    const sums = this.#open[this.#open.length - 1];
    this.work += 1;
    const isChild = this.#levelsTooDeep === 0;
    if (isChild && sums.visitsLeft-- === 0) return void (this.#next = 0);
    const bytes = nodes.dataLength(node);
    const kind = nodes.kind(node);
    if (isChild) {
      sums.children += 1;
      sums.nameBytes += nodes.nameLength(node);
      if (kind === "ephemeral") this.#contend(node, sums);
    }
    if (kind === "persistent") {
      sums.hasPersistent = true;
      sums.persistent += 1;
      if (bytes === 0) sums.empty += 1;
      if (this.#isFresh(node)) sums.freshChildren += 1;
    }
    if (bytes >= DATA_BYTES_MIN) this.#offerData(node, bytes);
    const first = nodes.first(node);
    if (first !== 0 && this.#open.length <= DEPTH_MAX) {
      this.#open.push(new Sums(nodes.childCount(node), bytes));
    } else {
      sums.znodes += 1;
      sums.bytes += bytes;
      if (first !== 0) this.#levelsTooDeep += 1;
    }
    if (first !== 0) this.#parent = node;
    this.#next = first !== 0 ? first : nodes.next(node);
  }

  #contend(node: Znode, sums: Sums): void {
    const nodes = this.#nodes;
    const [start, length] = [nodes.nameStart(node), nodes.nameLength(node)];
    const sequence = sequenceIn(nodes.cellBytes(node), start, start + length);
    this.work += WORK.ephemeral;
    sums.ephemerals += 1;
    if (sequence === null) return;
    if (sums.areAllShared) {
      this.work += WORK.session + (length >> 4);
      sums.areAllShared = isSharedNode(nodes.name(node));
    }
    sums.contenders += 1;
    const owner = this.#tree.ownerOf(node);
    this.work += WORK.session;
    // Most sessions have one ephemeral, and need no entry.
    if (this.#tree.ephemeralCountOf(owner) > 1) (sums.shares ??= new Shares()).add(owner);
    if (this.#isFresh(node)) sums.freshContenders += 1;
    if (sums.second !== null && sequence >= sums.second.sequence) return;
    this.work += WORK.session + (length >> 4);
    const { wall, mono } = this.#options.now;
    const at = Number(nodes.long(node, At.ctime)) - wall + mono;
    const one = { sequence, name: nodes.name(node), owner, at };
    if (sums.first !== null && sequence >= sums.first.sequence) sums.second = one;
    else [sums.first, sums.second] = [one, sums.first];
  }

  /** `isAlive`: false if the parent is being deleted, and so counts for nothing. */
  #leave(isAlive: boolean): void {
    const node = this.#parent;
    this.work += WORK.parent;
    this.#next = this.#nodes.next(node);
    this.#parent = this.#nodes.parent(node);
    if (this.#levelsTooDeep > 0) return void (this.#levelsTooDeep -= 1);
    const sums = this.#open.pop();
    if (sums === undefined || !isAlive) return;
    const tree = this.#tree;
    const { now, creatorMs } = this.#options;
    const known = this.#writers.creatorBelow(node);
    const creator = known !== null && now.mono - known.at <= creatorMs ? known : null;
    sums.fresh += sums.freshChildren;
    sums.isBatched ||= creator?.isBatched ?? false;
    sums.offerCreator(creator, sums.freshChildren);
    if (sums.hasPersistent) {
      const created = tree.createdChildren(node) - this.#writers.ephemeralsCreatedBelow(node);
      sums.removed += Math.max(0, created - (tree.childCount(node) - sums.ephemerals));
    }
    this.#offerParent(node, sums, known);
    this.#open.at(-1)?.add(sums);
  }

  #offerParent(node: Znode, sums: Sums, creator: Writer | null): void {
    const { subtrees, lists, queues } = this.look;
    const { znodes, bytes, persistent, empty, removed, isBatched, fresh, children, first } = sums;
    if (!subtrees.skips(znodes, fresh)) {
      const { session, client } = sums.creator ?? NOBODY;
      const path = this.#pathOf(node);
      const counts = { znodes, bytes, persistent, empty, removed, fresh };
      subtrees.add({ path, session, client, isBatched, ...counts });
    }
    const length = listBytes(children, sums.nameBytes);
    if (!lists.skips(length, 0)) {
      const { session, client } = creator ?? NOBODY;
      lists.add({ path: this.#pathOf(node), session, client, children, bytes: length });
    }
    if (first === null) return;
    const waiting = sums.areAllShared ? 0 : sums.contenders - 1;
    const most = sums.shares?.most(first.owner) ?? { owner: first.owner, znodes: 1 };
    if (queues.skips(waiting, queueInterest(sums.freshContenders, most.znodes))) return;
    queues.add({
      path: this.#pathOf(node),
      session: hex(first.owner),
      client: null,
      first: this.#shortened(first.name),
      waiting,
      most: { session: hex(most.owner), client: null, znodes: most.znodes },
      fresh: sums.freshContenders,
      firstAt: first.at,
      secondAt: waiting > 0 ? sums.second?.at ?? null : null,
    });
  }

  #offerData(node: Znode, bytes: number): void {
    if (this.look.data.skips(bytes, 0)) return;
    const { session, client } = this.#writers.writerOfData(node) ?? NOBODY;
    this.look.data.add({ path: this.#pathOf(node), session, client, bytes });
  }

  #offerOwner(session: SessionId): void {
    const tree = this.#tree;
    const [ephemerals, newest] = [tree.ephemeralCountOf(session), tree.newestEphemeralOf(session)];
    const fresh = this.#isFresh(newest) ? ephemerals : 0;
    this.work += WORK.session;
    if (this.look.owners.skips(ephemerals, fresh)) return;
    const path = this.#pathOf(tree.parentOf(newest));
    this.look.owners.add({ path, session: hex(session), client: null, ephemerals, fresh });
  }

  /** Half of a time repeats every 50 days. An old znode that looks fresh only takes up a row. */
  #isFresh(node: Znode): boolean {
    return Math.abs((this.#wallLow - this.#nodes.ctimeLow(node)) | 0) <= this.#options.freshMs;
  }

  #pathOf(node: Znode): string {
    const path = this.#tree.pathOf(node);
    this.work += WORK.row + (path.length >> 2);
    return this.#shortened(path);
  }

  /** Long names that begin alike must stay apart. */
  #shortened(text: string): string {
    const short = shortPath(text);
    return short === text ? text : short + (this.#tree.pathSum(text) >>> 0).toString(16);
  }
}
