// Follows the size of a subtree, and joins runs of deletions into falls. A fall lasts for as long
// as the subtree is smaller than it was before, whichever sessions delete. So a `deleteall` that is
// typed again is one fall, and so is a shell loop. The rules are in docs/protocol/accidents.md.

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { HistoryFolder } from "./histories.ts";
import type { Change, Changed } from "./subtree_changes.ts";

/** The deletions of one session. runs.ts decides where they begin and end. */
export interface Run {
  readonly history: HistoryFolder;
  session: SessionId;
  readonly first: Zxid;
  readonly from: Millis;
  last: Zxid;
  until: Millis;
  /** The number of deleted znodes. */
  count: number;
  /** The deleted path that is nearest to the root. */
  top: string;
}

/** The sum of its runs. `session` deleted last. */
export interface Fall extends Run {
  isShared: boolean;
  /** The first, the last and the largest between them, oldest first. */
  runs: readonly Run[];
  runCount: number;
  /** How many znodes of the subtree were created or set meanwhile. */
  writes: number;
  /** How many znodes it has deleted that were created meanwhile. */
  unsaved: number;
  /** How many of its deletions count for `isLacked`. */
  lacked: number;
}

/** An election or a frozen server may hold up a session for this long. */
export const STALL_MS: Millis = 60_000;
/** Deletions or a gap within this time before a state may belong to its accident. */
export const DOUBTED_MS: Millis = 86_400_000;
/** A pause of this length ends a fall if clients have written as many znodes as it has deleted. */
const SETTLED_MS: Millis = 600_000;
const RUNS_MAX = 6;

/** How the subtree differs from the state before a fall. */
interface Balance {
  readonly fall: Fall;
  /** How many writes the subtree had got before. */
  readonly writesBefore: number;
  /** By how many znodes it is smaller. */
  shortfall: number;
  /** When the last znode of that state went. */
  lostAt: Millis;
  /** The present znodes that were created or set since. */
  readonly written: Set<string>;
}

export const topOf = (a: string, b: string): string =>
  b.split("/").length < a.split("/").length ? b : a;

export class Falls {
  /** Whether a state that the caller has in mind lacks what was deleted. */
  isLacked: (znode: Changed) => boolean = () => false;
  readonly #ended: (fall: Fall) => void;
  /** Oldest first. All but the last are over, unless one of their sessions goes on deleting. */
  readonly #recent: Balance[] = [];
  #writes = 0;

  constructor(ended: (fall: Fall) => void) {
    this.#ended = ended;
  }

  /** The falls that may still go on, oldest first. */
  get recent(): Fall[] {
    return this.#recent.map(({ fall }) => fall);
  }

  /** Whether a deletion of this run, or with null of a new one, would find its fall over. */
  isOver(run: Run | null, now: Millis): boolean {
    const balance = this.#recent.at(-1);
    return balance === undefined || (run !== null && run.last < balance.fall.first) ||
      balance.shortfall <= 0 || hasSettled(balance, now);
  }

  /** Reports the falls that nothing can continue. True if none is left. */
  expire(now: Millis): boolean {
    while (this.#recent.length > 0 && now - this.#recent[0].fall.until > STALL_MS) {
      if (this.#recent.length === 1 && !this.isOver(null, now)) break;
      this.#ended(this.#recent[0].fall);
      this.#recent.shift();
    }
    return this.#recent.length === 0;
  }

  end(): void {
    for (const { fall } of this.#recent.splice(0)) this.#ended(fall);
  }

  /** Call this for each change, after `extend`. */
  count({ created, set, deleted, expired }: Change): void {
    this.#writes += created.length + set.length;
    const balance = this.#recent.at(-1);
    if (balance === undefined) return;
    balance.shortfall += deleted.length - created.length;
    for (const { path } of [...created, ...set]) balance.written.add(path);
    for (const { path } of [...deleted, ...expired]) balance.written.delete(path);
    // An old container that expires is not a loss.
    balance.shortfall += expired.filter(({ czxid }) => czxid > balance.fall.first).length;
  }

  /** Call this before a run gets further deletions, or its first. */
  extend(run: Run, deleted: readonly Changed[], zxid: Zxid, now: Millis): void {
    const isNew = run.count === 0;
    // A run that goes on takes in the falls that began meanwhile.
    const own = this.#recent.findLastIndex(({ fall }) => fall.first <= run.last);
    const later = this.#recent.splice(own + 1);
    let balance = this.#recent.at(-1);
    if (balance === undefined || (isNew && this.isOver(null, now))) {
      const fall = {
        ...run,
        isShared: false,
        runs: [],
        runCount: 0,
        writes: 0,
        unsaved: 0,
        lacked: 0,
      };
      balance = { fall, writesBefore: this.#writes, shortfall: 0, lostAt: now, written: new Set() };
      this.#recent.push(balance);
    }
    const { fall } = balance;
    if (isNew) addRuns(fall, [run], 1);
    for (const other of later) merge(balance, other);
    fall.isShared ||= fall.session !== run.session;
    [fall.session, fall.last, fall.until] = [run.session, zxid, now];
    fall.count += deleted.length;
    fall.writes = this.#writes - balance.writesBefore;
    for (const znode of deleted) {
      fall.top = topOf(fall.top, znode.path);
      if (this.isLacked(znode)) fall.lacked += 1;
      if (znode.czxid > fall.first) fall.unsaved += 1;
      else balance.lostAt = now;
    }
  }
}

/**
 * Some subtrees are made smaller on purpose, and the state before that gets older with each write.
 * Without a write it still has all that a later state has, so no pause is too long.
 */
const hasSettled = ({ fall, lostAt, written }: Balance, now: Millis): boolean =>
  now - lostAt > STALL_MS &&
  (now - lostAt) * written.size >= SETTLED_MS * (fall.count - fall.unsaved);

function merge(balance: Balance, { fall: other, shortfall, lostAt, written }: Balance): void {
  const { fall } = balance;
  balance.shortfall += shortfall;
  balance.lostAt = lostAt;
  for (const path of written) balance.written.add(path);
  addRuns(fall, other.runs, other.runCount);
  fall.count += other.count;
  fall.unsaved += other.unsaved;
  fall.lacked += other.lacked;
  fall.isShared ||= other.isShared || other.session !== fall.session;
  fall.top = topOf(fall.top, other.top);
}

function addRuns(fall: Fall, runs: readonly Run[], count: number): void {
  const all = [...fall.runs, ...runs];
  const smallest = all.slice(1, -1).sort((a, b) => b.count - a.count).slice(RUNS_MAX - 2);
  fall.runs = all.filter((run) => !smallest.includes(run));
  fall.runCount += count;
}
