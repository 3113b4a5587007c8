// Checks the histories of clients after a run: writes are linearizable, each acknowledged one
// exists exactly once, reads are in order, and sync does what it guarantees. ZooKeeper gives every
// write a zxid and every znode versions, so the order is in the replies and no search is needed.

import { counterOf, type Zxid } from "../base/ids.ts";
import type { Stat } from "../codec/records/data.ts";
import { name, type Operation } from "./operation.ts";

/** The final state of one register. */
export interface FinalState {
  readonly value: string;
  readonly stat: Stat;
}

/** All violations in the histories; empty when there are none. */
export function judge(
  ops: readonly Operation[],
  registers: ReadonlyMap<string, FinalState>,
): string[] {
  const wrong: string[] = [];
  const sets = ops.filter((op) => op.kind === "set" || op.kind === "multi");
  for (const [path, final] of registers) {
    const own = sets.filter((op) => op.path === path);
    wrong.push(...judgeVersions(path, own, final));
    wrong.push(...judgeOrder(path, own));
    wrong.push(...judgeReads(path, own, ops.filter((op) => op.kind === "get" && op.path === path)));
  }
  wrong.push(...judgeForesight(ops), ...judgeSequences(ops), ...judgeSessions(ops));
  return wrong;
}

/** Each version was written by one op, and the only gaps between versions are lost ops. */
function judgeVersions(path: string, sets: readonly Operation[], final: FinalState): string[] {
  const wrong: string[] = [];
  const byVersion = new Map<number, Operation>();
  for (const op of sets) {
    if (op.outcome !== "ok" || op.stat === null) continue;
    const other = byVersion.get(op.stat.version);
    if (other !== undefined) {
      wrong.push(`${path}: version ${op.stat.version} was given to ${name(other)} and ${name(op)}`);
    }
    byVersion.set(op.stat.version, op);
    if (op.stat.version > final.stat.version) {
      wrong.push(`${path}: ${name(op)} was told version ${op.stat.version}, and it is lost`);
    }
  }
  const unknown = sets.filter((op) => op.outcome === "lost" || op.outcome === "open").length;
  const holes = final.stat.version - byVersion.size;
  if (holes > unknown) {
    wrong.push(`${path}: ${holes} versions nobody asked for, with ${unknown} unknown writes`);
  }
  const last = byVersion.get(final.stat.version);
  if (last !== undefined && last.value !== final.value) {
    wrong.push(`${path}: holds ${final.value}, but ${name(last)} wrote the last version`);
  }
  if (!sets.some((op) => isPossible(op) && op.value === final.value) && final.stat.version > 0) {
    wrong.push(`${path}: holds ${final.value}, which nobody wrote`);
  }
  return wrong;
}

/** Writes are linearizable: the order of zxids is that of real time and of versions. */
function judgeOrder(path: string, sets: readonly Operation[]): string[] {
  const wrong: string[] = [];
  const done = sets.filter((op) => op.outcome === "ok" && op.stat !== null);
  done.sort((a, b) => compare(a.stat?.mzxid ?? 0n, b.stat?.mzxid ?? 0n));
  let latestStart = { at: -Infinity, op: null as Operation | null };
  let version = -1;
  for (const op of done) {
    if (latestStart.op !== null && op.ended !== null && op.ended < latestStart.at) {
      wrong.push(
        `${path}: ${name(op)} ended before ${name(latestStart.op)} began, but is after it`,
      );
    }
    if (op.began > latestStart.at) latestStart = { at: op.began, op };
    const own = op.stat?.version ?? 0;
    if (own <= version) wrong.push(`${path}: version ${own} of ${name(op)} does not grow`);
    version = own;
  }
  return wrong;
}

/**
 * A read sees the earlier writes of its own session; after a sync it sees everything done before.
 */
function judgeReads(
  path: string,
  sets: readonly Operation[],
  gets: readonly Operation[],
): string[] {
  const wrong: string[] = [];
  const values = new Set(sets.filter(isPossible).map((op) => op.value));
  const done = sets.filter((op) => op.outcome === "ok" && op.stat !== null)
    .sort((a, b) => (a.ended ?? 0) - (b.ended ?? 0));
  const highestBy: { at: number; mzxid: Zxid; op: Operation }[] = [];
  let highest: Zxid = 0n;
  for (const op of done) {
    const mzxid = op.stat?.mzxid ?? 0n;
    if (mzxid <= highest) continue;
    highest = mzxid;
    highestBy.push({ at: op.ended ?? 0, mzxid, op });
  }
  for (const get of gets) {
    if (get.outcome !== "ok" || get.stat === null) continue;
    if (get.stat.version > 0 && !values.has(get.value)) {
      wrong.push(`${path}: ${name(get)} read ${get.value}, which nobody wrote`);
    }
    if (get.afterSync === null) continue;
    const syncBegan = get.afterSync;
    const must = highestBy.findLast(({ at }) => at < syncBegan);
    if (must !== undefined && get.stat.mzxid < must.mzxid) {
      wrong.push(`${path}: ${name(get)} behind a sync missed ${name(must.op)}, done before it`);
    }
  }
  return wrong;
}

/** Whether an op may have been executed; a rejected one was not. */
const isPossible = (op: Operation): boolean => op.outcome !== "error";

/** A read does not see a write that its client sent after it. */
function judgeForesight(ops: readonly Operation[]): string[] {
  const writes = new Map(ops.filter(({ kind }) => kind !== "get").map((op) => [op.value, op]));
  return ops.filter((op) => op.kind === "get" && op.outcome === "ok").flatMap((get) => {
    const write = writes.get(get.value);
    const isLater = write?.client === get.client && write.index > get.index;
    return isLater ? `${name(get)} saw ${name(write)}, which was sent after it` : [];
  });
}

/** A sequential name is used once. */
function judgeSequences(ops: readonly Operation[]): string[] {
  const wrong: string[] = [];
  const byPath = new Map<string, Operation>();
  for (const op of ops) {
    if (op.kind !== "sequence" || op.outcome !== "ok" || op.made === null) continue;
    const other = byPath.get(op.made);
    if (other !== undefined) wrong.push(`${op.made} was given to ${name(other)} and ${name(op)}`);
    byPath.set(op.made, op);
  }
  return wrong;
}

/**
 * Within a session: writes in the order of the requests, and no read is older than an earlier one.
 */
function judgeSessions(ops: readonly Operation[]): string[] {
  const wrong: string[] = [];
  const latest = new Map<string, Operation>();
  const seen = new Map<string, { mzxid: Zxid; op: Operation }>();
  for (const op of [...ops].sort((a, b) => a.client - b.client || a.index - b.index)) {
    if (op.outcome !== "ok") continue;
    const who = `${op.client}/${op.session}`;
    const before = latest.get(who);
    if (before !== undefined && op.zxid < before.zxid) {
      wrong.push(`${name(op)} has zxid ${op.zxid}, below ${before.zxid} of ${name(before)}`);
    }
    // A Java leader begins at (epoch, 0), which is the zxid of no transaction.
    if (counterOf(op.zxid) !== 0n) latest.set(who, op);
    if (op.stat === null) continue;
    const key = `${who}${op.path}`;
    const known = seen.get(key);
    if (known !== undefined && op.stat.mzxid < known.mzxid) {
      wrong.push(`${name(op)} saw ${op.path} older than ${name(known.op)} before it`);
    }
    seen.set(key, { mzxid: op.stat.mzxid, op });
  }
  return wrong;
}

const compare = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);
