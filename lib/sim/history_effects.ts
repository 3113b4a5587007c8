// Checks the result of each operation after a run, when all replies and the whole tree are known.
// An acknowledged write exists and was executed once. A rejected one has left nothing. One whose
// reply was lost was executed in its order within the session, or not at all. Nothing is rejected
// without a reason, and what must be rejected is.

import type { SessionId, Zxid } from "../base/ids.ts";
import type { Stat } from "../codec/records/data.ts";
import { ErrorCode, errorName } from "../codec/txn/opcodes.ts";
import { name, type Operation } from "./operation.ts";

/** A node of the final tree. */
export interface EndNode {
  readonly path: string;
  readonly value: string;
  readonly stat: Stat;
}

/** `nodes`: all nodes that only these ops create. Each op wrote a unique value. */
export function judgeNodes(
  ops: readonly Operation[],
  nodes: Iterable<EndNode>,
  living: ReadonlySet<SessionId>,
): string[] {
  const wrong: string[] = [];
  const held = new Map<string, string>();
  for (const { path, value } of nodes) {
    const other = held.get(value);
    if (other !== undefined) wrong.push(`${path} and ${other} hold the value of one write`);
    held.set(value, path);
  }
  const deletes = new Map<string, Operation[]>();
  for (const op of ops) {
    if (op.kind !== "delete") continue;
    const own = deletes.get(op.path);
    if (own === undefined) deletes.set(op.path, [op]);
    else own.push(op);
  }
  for (const op of ops) {
    if (!MAKES.has(op.kind)) continue;
    const value = op.value ?? "";
    const at = held.get(value);
    held.delete(value);
    const fault = faultOf(op, at, deletes.get(op.path) ?? [], living);
    if (fault !== null) wrong.push(`client ${op.client}'s ${op.kind} ${op.index}: ${fault}`);
  }
  for (const path of held.values()) wrong.push(`${path} holds what nobody wrote`);
  return wrong;
}

const MAKES: ReadonlySet<Operation["kind"]> = new Set(["create", "ephemeral", "sequence", "multi"]);

/**
 * What is wrong with the node that an op created, which is at `at` or does not exist; null if
 * nothing is.
 */
function faultOf(
  op: Operation,
  at: string | undefined,
  deletes: readonly Operation[],
  living: ReadonlySet<SessionId>,
): string | null {
  const made = op.kind === "ephemeral" || op.kind === "create" ? op.path : op.made;
  if (op.outcome === "error") return at === undefined ? null : `was refused, and ${at} is there`;
  if (at !== undefined && made !== null && at !== made) return `made ${made}, but it is at ${at}`;
  const isDeleted = deletes.some(({ outcome }) => outcome === "ok");
  if (isDeleted && at !== undefined) return `${at} was deleted and is there`;
  if (op.kind === "ephemeral" && !living.has(op.session)) {
    return at === undefined ? null : `${at} outlives its session`;
  }
  if (op.outcome !== "ok" || at !== undefined) return null;
  return deletes.some(({ outcome }) => outcome !== "error") ? null : `${made} is lost`;
}

/**
 * Checks that every rejection has a reason. `ops`: those of each client in order. They only request
 * what is possible, delete what they created themselves, and make a multi fail by the version that
 * it checks. A session that is not `living` at the end may have expired.
 */
export function judgeRefusals(ops: readonly Operation[], living: ReadonlySet<SessionId>): string[] {
  const wrong: string[] = [];
  const deleted = new Set<string>();
  const expired = new Set<SessionId>();
  for (const op of ops) {
    if (op.err === ErrorCode.SESSIONEXPIRED && !living.has(op.session)) {
      expired.add(op.session);
      continue;
    }
    if (op.outcome === "ok" && isWrite(op) && expired.has(op.session)) {
      wrong.push(`${name(op)} was done after its session had expired`);
    }
    const isDoomed = op.isDoomed === true;
    const isRefused = op.outcome === "error";
    if (isDoomed && op.outcome === "ok") wrong.push(`${name(op)} was done, and cannot be`);
    const isGone = op.kind === "delete" && deleted.has(op.path);
    const reason = isDoomed ? ErrorCode.BADVERSION : isGone ? ErrorCode.NONODE : 0;
    if (isRefused && op.err !== reason) wrong.push(`${name(op)} was refused: ${errorName(op.err)}`);
    if (op.kind === "delete" && !isRefused) deleted.add(op.path);
  }
  return wrong;
}

/**
 * A write whose reply was lost was executed after every write that its session had seen before.
 * Later requests of the session come after it: writes in any case, and reads at a zkpeer. A Java
 * server need not know the write yet, unless it has received it itself.
 */
export function judgeLost(ops: readonly Operation[], nodes: Iterable<EndNode>): string[] {
  const done = timesOf(ops, nodes);
  const wrong: string[] = [];
  const sessions = new Map<string, SessionOrder>();
  for (const op of [...ops].sort((a, b) => a.client - b.client || a.index - b.index)) {
    const who = `${op.client}/${op.session}`;
    let order = sessions.get(who);
    if (order === undefined) sessions.set(who, order = new SessionOrder());
    const isAnswered = op.outcome === "ok" || op.outcome === "error" && op.zxid > 0n;
    if (isAnswered) wrong.push(...order.told(op));
    if (op.outcome !== "lost" && op.outcome !== "open") continue;
    const zxid = op.value === null || !WRITES.has(op.kind) ? undefined : done.get(op.value);
    if (zxid !== undefined) wrong.push(...order.lost(op, zxid));
  }
  return wrong;
}

const WRITES: ReadonlySet<Operation["kind"]> = new Set([...MAKES, "set"]);

const isWrite = ({ kind }: Operation): boolean => WRITES.has(kind) || kind === "delete";

/** When each value was written, if a node or a read shows it; only for values of a single op. */
function timesOf(ops: readonly Operation[], nodes: Iterable<EndNode>): Map<string, Zxid> {
  const done = new Map<string, Zxid>();
  for (const { value, stat } of nodes) done.set(value, stat.mzxid);
  for (const { kind, outcome, value, stat } of ops) {
    if (kind === "get" && outcome === "ok" && value !== null && stat !== null) {
      done.set(value, stat.mzxid);
    }
  }
  const written = new Set<string>();
  for (const { kind, value } of ops) {
    if (value === null || !WRITES.has(kind)) continue;
    if (written.has(value)) done.delete(value);
    written.add(value);
  }
  return done;
}

/** What is known about the order within one session so far. */
class SessionOrder {
  #latest: { op: Operation; zxid: Zxid } | null = null;
  /** The newest lost write, and the newest one that each server received. */
  #lost: { op: Operation; zxid: Zxid } | null = null;
  readonly #lostAt = new Map<object, { op: Operation; zxid: Zxid }>();

  told(op: Operation): string[] {
    const before = isWrite(op) || op.isAtZkpeer === true
      ? this.#lost
      : op.server && this.#lostAt.get(op.server);
    if (this.#latest === null || op.zxid > this.#latest.zxid) this.#latest = { op, zxid: op.zxid };
    if (!before || op.zxid >= before.zxid) return [];
    return [`${name(op)} was answered at ${op.zxid}, before ${of(before)}, whose answer was lost`];
  }

  lost(op: Operation, zxid: Zxid): string[] {
    const wrong: string[] = [];
    for (const before of [this.#latest, this.#lost]) {
      if (before === null || zxid > before.zxid) continue;
      wrong.push(`${of({ op, zxid })}, whose answer was lost, is before ${of(before)}`);
    }
    if (this.#lost === null || zxid > this.#lost.zxid) this.#lost = { op, zxid };
    if (op.server !== null) this.#lostAt.set(op.server, { op, zxid });
    return wrong;
  }
}

const of = ({ op, zxid }: { op: Operation; zxid: Zxid }): string => `${name(op)} of ${zxid}`;
