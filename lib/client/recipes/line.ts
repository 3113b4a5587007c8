// The line in which contenders wait for a lock or for leadership. Each has an ephemeral sequential
// znode, and watches only the nearest one that blocks it.
//
// Names and order must agree with Curator's InterProcessMutex, InterProcessReadWriteLock and
// LeaderLatch.

import { present } from "../../base/assert.ts";
import { nameOf } from "../../server/tree/paths.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { Connection } from "../connection.ts";
import { nullOn, ZkError } from "../errors.ts";
import { getChildren, getData, remove } from "../requests.ts";
import { cleanUp, retried } from "../retry.ts";
import { type Acl, childPath, type Data, textOf } from "../values.ts";
import type { Context } from "./context.ts";
import { hold, type HoldOptions, type Lock } from "./hold.ts";

/** The options of a lock or an election. */
export interface LockOptions extends HoldOptions {
  /** The data of the contender's znode. It tells others who holds the lock, or who leads. */
  readonly data?: Data;
  /** For the contender's znode and for missing parents. Default: `OPEN_ACL`. */
  readonly acl?: readonly Acl[];
}

/** What stands before the number in a contender's name. */
export const Mark = {
  lock: "lock-",
  read: "__READ__",
  write: "__WRIT__",
  leader: "latch-",
} as const;
export type Mark = (typeof Mark)[keyof typeof Mark];

type IfBlocked = "wait" | "leave";

const DIGITS = 10;
const NUMBERED = /\d{10}$/;
const SEQUENCE_MAX = 0x7fffffff;

const numberOf = (name: string): number => Number(name.slice(-DIGITS));

/** The contenders in order. Every numbered child counts, whichever library has made it. */
async function lineAt(
  connection: Connection,
  path: string,
  signal?: AbortSignal,
): Promise<string[]> {
  const names = await nullOn(getChildren(connection, path, { signal }), ErrorCode.NONODE) ?? [];
  return names.filter((name) => NUMBERED.test(name)).sort((a, b) => numberOf(a) - numberOf(b));
}

/** Waits until it is this contender's turn. */
export async function acquire(
  context: Context,
  path: string,
  mark: Mark,
  options: LockOptions,
): Promise<Lock> {
  const lock = await contend(context, path, mark, options, "wait");
  return present(lock, "a contender that waits gets the lock");
}

/** Null if an earlier contender blocks this one. */
export const tryAcquire = (
  context: Context,
  path: string,
  mark: Mark,
  options: LockOptions,
): Promise<Lock | null> => contend(context, path, mark, options, "leave");

/** A contender that loses its znode joins the line again. */
async function contend(
  context: Context,
  path: string,
  mark: Mark,
  options: LockOptions,
  ifBlocked: IfBlocked,
): Promise<Lock | null> {
  const { connection, creator } = context;
  const { data = "", acl, signal } = options;
  for (;;) {
    const { path: own } = await creator.create(childPath(path, mark), data, {
      ephemeral: true,
      sequential: true,
      protect: true,
      parents: "containers",
      acl,
      parentAcl: acl,
      signal,
    });
    let lock: Lock | null = null;
    try {
      checkNumber(path, own.slice(own.lastIndexOf(mark) + mark.length));
      const place = await waitForTurn(context, path, nameOf(own), ifBlocked, signal);
      if (place === "blocked") return null;
      if (place === "gone") continue;
      const held = retried(connection, () => hold(context, own, options), { signal });
      lock = await nullOn(held, ErrorCode.NONODE);
      if (lock !== null) return lock;
    } finally {
      if (lock === null) {
        cleanUp(connection, () => remove(connection, own)).catch(connection.report);
      }
    }
  }
}

/** At its end the parent's counter repeats itself or turns negative, and gives no order. */
function checkNumber(path: string, suffix: string): void {
  if (Number(suffix) >= 0 && Number(suffix) < SEQUENCE_MAX) return;
  const why = "its sequence numbers are used up; delete this znode while nobody holds the lock";
  throw new ZkError(ErrorCode.BADARGUMENTS, path, why, "create");
}

async function waitForTurn(
  { connection, watches }: Context,
  path: string,
  own: string,
  ifBlocked: IfBlocked,
  signal?: AbortSignal,
): Promise<"first" | "blocked" | "gone"> {
  const isReader = (name: string): boolean => name.slice(0, -DIGITS).endsWith(Mark.read);
  for (;;) {
    const line = await retried(connection, () => lineAt(connection, path, signal), { signal });
    const place = line.indexOf(own);
    if (place < 0) return "gone";
    const blocker = line.slice(0, place).findLast((name) => !(isReader(own) && isReader(name)));
    if (blocker === undefined) return "first";
    if (ifBlocked === "leave") return "blocked";
    const awaited = childPath(path, blocker);
    let looks = 0;
    // After any event or reconnect the line is read again. `exists` would leave a watch behind.
    await watches.until(awaited, async (watch) => {
      if (looks++ > 0) return true;
      const read = getData(connection, awaited, { watch: watch(), signal });
      return await nullOn(read, ErrorCode.NONODE) === null;
    }, signal);
  }
}

/** The data of the first contender, or null if there is none. */
export async function firstInLine(
  connection: Connection,
  path: string,
  signal?: AbortSignal,
): Promise<string | null> {
  for (;;) {
    const [first] = await lineAt(connection, path, signal);
    if (first === undefined) return null;
    const read = getData(connection, childPath(path, first), { signal });
    const znode = await nullOn(read, ErrorCode.NONODE);
    if (znode !== null) return textOf(znode.data);
  }
}
