// Follows the size of a subtree, and joins runs of deletions into falls. A fall lasts for as long
// as the subtree is smaller than it was before, whichever sessions delete. So a `deleteall` that is
// typed again is one fall, and so is a shell loop. The rules are in docs/protocol/accidents.md.

import type { SessionId, Zxid } from "../base/ids.ts";
import type { Millis } from "../ports.ts";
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
  /** It deleted only sequential znodes or ephemerals, and few at a time. */
  isRoutine: boolean;
  /** Where its session began; 0 if the logs do not have that. */
  readonly opened: Zxid;
  /** That session may have deleted in the stop before the run. */
  readonly followsStop: boolean;
  /** How many writes the subtree had got when it began. */
  readonly writesBefore: number;
}

/** The sum of its runs. `session` deleted last, and `opened` is that of the first run. */
export interface Fall extends Run {
  isShared: boolean;
  /** The first few and the last one, oldest first. */
  runs: readonly Run[];
  runCount: number;
  /** How many znodes of the subtree were created or set meanwhile, without ephemerals. */
  writes: number;
  /** The largest loss of znodes that were created meanwhile, and that the state before lacks. */
  unsaved: Unsaved | null;
}

export interface Unsaved {
  readonly count: number;
  /** The run that began to delete them, and how many older znodes were gone before that run. */
  readonly run: Run;
  readonly lostBefore: number;
}

/** An election or a frozen server may hold up a session for this long. */
export const STALL_MS: Millis = 60_000;
/** A pause of this length ends a fall if clients have written as many znodes as it has deleted. */
const SETTLED_MS: Millis = 600_000;
const RUNS_MAX = 6;

/** How the subtree differs from the state before a fall. */
interface Balance {
  readonly fall: Fall;
  /**
   * By how many znodes it is smaller, without ephemerals. Sequential ones are counted apart,
   * because new items of a queue do not make up for a lost configuration.
   */
  plain: number;
  items: number;
  /** How many znodes of that state are gone, and when the last one went. */
  lost: number;
  lostAt: Millis;
  /** How many of those were not sequential. */
  lostPlain: number;
  /** The present znodes that were created or set since. */
  readonly written: Set<string>;
  /** The present loss of new znodes. A client that creates and deletes in turn keeps it small. */
  unsaved: Unsaved | null;
}

export const fallOf = (run: Run): Fall => ({
  ...run,
  isShared: false,
  runs: [run],
  runCount: 1,
  writes: 0,
  unsaved: null,
});

export const topOf = (a: string, b: string): string =>
  b.split("/").length < a.split("/").length ? b : a;

export class Falls {
  /** Counts the creations and the changes of data in the subtree. */
  writes: number = 0;
  readonly #ended: (fall: Fall) => void;
  /** Oldest first. All but the last are over, unless one of their sessions goes on deleting. */
  readonly #recent: Balance[] = [];
  /** For each run of a fall, how many znodes that fall had lost before it. */
  readonly #joined = new WeakMap<Run, number>();

  constructor(ended: (fall: Fall) => void) {
    this.#ended = ended;
  }

  /** The first deletion of the falls that may still go on. */
  get oldest(): Zxid | null {
    return this.#recent[0]?.fall.first ?? null;
  }

  /** The fall of a run that is not routine. */
  of(run: Run): Fall | undefined {
    return this.#recent.findLast(({ fall }) => fall.first <= run.last)?.fall;
  }

  /** Whether a deletion of this run, or with null of a new one, would find its fall over. */
  isOver(run: Run | null, now: Millis): boolean {
    const balance = this.#recent.at(-1);
    return balance === undefined || (run !== null && run.last < balance.fall.first) ||
      hasRecovered(balance) || hasSettled(balance, now);
  }

  /** Reports the falls that nothing can continue. */
  expire(now: Millis): void {
    while (this.#recent.length > 0 && now - this.#recent[0].fall.until > STALL_MS) {
      if (this.#recent.length === 1 && !this.isOver(null, now)) return;
      this.#ended(this.#recent[0].fall);
      this.#recent.shift();
    }
  }

  end(): void {
    for (const { fall } of this.#recent.splice(0)) this.#ended(fall);
  }

  /** Call this for each change, after `extend`. `run` is null unless the change extends a fall. */
  count({ created, set, deleted, expired }: Change, run: Run | null, now: Millis): void {
    const written = [...created, ...set].filter(({ isEphemeral }) => !isEphemeral);
    this.writes += written.length;
    const balance = this.#recent.at(-1);
    if (balance === undefined) return;
    for (const znode of created) grow(balance, znode, 1);
    for (const { path } of written) balance.written.add(path);
    for (const znode of [...deleted, ...expired]) {
      const isNew = znode.czxid > balance.fall.first;
      balance.written.delete(znode.path);
      // The old items that a consumer takes, and old containers that expire, are not a loss.
      if (run !== null || isNew || (created.length > 0 && !znode.isSequential)) {
        grow(balance, znode, -1);
      }
      if (run === null || znode.isEphemeral) continue;
      if (isNew) loseNew(balance, run, this.#joined.get(run) ?? 0);
      else loseOld(balance, znode, now);
    }
  }

  /** Call this before a run that is not routine gets further deletions. */
  extend(run: Run, deleted: readonly Changed[], zxid: Zxid, now: Millis): void {
    const isJoined = this.#joined.has(run);
    // A run that goes on takes in the falls that began meanwhile.
    const later = this.#takeFrom(isJoined ? run.last : run.first);
    let balance = this.#recent.at(-1);
    if (balance === undefined || (!isJoined && this.isOver(null, now))) {
      const fall = { ...fallOf(run), count: 0, runs: [], runCount: 0 };
      balance = {
        fall,
        plain: 0,
        items: 0,
        lost: 0,
        lostAt: now,
        lostPlain: 0,
        written: new Set(),
        unsaved: null,
      };
      this.#recent.push(balance);
    }
    const { fall } = balance;
    if (!isJoined) {
      this.#joined.set(run, balance.lost);
      // What it has deleted so far looked like the work of a consumer.
      balance.items += run.count;
      balance.lost += run.count;
      add(fall, fallOf(run));
    }
    for (const other of later) merge(balance, other);
    fall.isShared ||= fall.session !== run.session;
    [fall.session, fall.last, fall.until] = [run.session, zxid, now];
    fall.count += deleted.length;
    fall.writes = this.writes - fall.writesBefore;
    for (const { path } of deleted) fall.top = topOf(fall.top, path);
  }

  #takeFrom(zxid: Zxid): Balance[] {
    return this.#recent.splice(this.#recent.findLastIndex(({ fall }) => fall.first <= zxid) + 1);
  }
}

/**
 * A subtree that is filled again may have shorter queues, if they were its smaller part. An undo
 * creates the items of a queue by name, so they come back as plain znodes.
 */
const hasRecovered = ({ plain, items, lostPlain }: Balance): boolean =>
  plain <= 0 && (plain + items <= 0 || items < lostPlain);

/**
 * Some subtrees are made smaller on purpose, and the state before that gets older with each write.
 * Without a write it still has all that a later state has, so no pause is too long.
 */
const hasSettled = ({ lost, lostAt, written }: Balance, now: Millis): boolean =>
  now - lostAt > STALL_MS && (now - lostAt) * written.size >= SETTLED_MS * lost;

function grow(balance: Balance, { isEphemeral, isSequential }: Changed, by: 1 | -1): void {
  if (isEphemeral) return;
  const { unsaved } = balance;
  const kind = isSequential ? "items" : "plain";
  balance[kind] -= by;
  if (by === 1 && kind === "plain" && unsaved !== null) {
    balance.unsaved = unsaved.count > 1 ? { ...unsaved, count: unsaved.count - 1 } : null;
  }
}

function loseOld(balance: Balance, { isSequential }: Changed, now: Millis): void {
  balance.lost += 1;
  balance.lostAt = now;
  if (!isSequential) balance.lostPlain += 1;
}

function loseNew(balance: Balance, run: Run, lostBefore: number): void {
  const { count, ...start } = balance.unsaved ?? { count: 0, run, lostBefore };
  balance.unsaved = { ...start, count: count + 1 };
  balance.fall.unsaved = largerOf(balance.fall.unsaved, balance.unsaved);
}

const largerOf = (a: Unsaved | null, b: Unsaved | null): Unsaved | null =>
  (b?.count ?? 0) > (a?.count ?? 0) ? b : a;

function merge(balance: Balance, later: Balance): void {
  balance.plain += later.plain;
  balance.items += later.items;
  balance.lost += later.lost;
  balance.lostPlain += later.lostPlain;
  balance.lostAt = later.lostAt;
  for (const path of later.written) balance.written.add(path);
  add(balance.fall, later.fall);
}

function add(fall: Fall, other: Fall): void {
  const all = [...fall.runs, ...other.runs].sort((a, b) => Number(a.first - b.first));
  fall.runs = all.filter((_, at) => at < RUNS_MAX - 1 || at === all.length - 1);
  fall.runCount += other.runCount;
  fall.count += other.count;
  fall.unsaved = largerOf(fall.unsaved, other.unsaved);
  fall.isShared ||= other.isShared || other.session !== fall.session;
  fall.top = topOf(fall.top, other.top);
}
