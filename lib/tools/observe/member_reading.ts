// Reads the znodes of one member as a client, and compares each with the observer's tree. It walks
// that tree and not the member's, so it also gets below a znode that it may not read.

import type { Address } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { counterOf, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { OPEN_ACL, type ZkClient, ZkError } from "../../client/client.ts";
import { Input } from "../../codec/bytes/input.ts";
import { Output } from "../../codec/bytes/output.ts";
import { LAG_MAX } from "../../server/peer/unlisted_observer/pace.ts";
import type { Clock } from "../../ports.ts";
import { type ACL, readStat, type Stat } from "../../codec/records/data.ts";
import { openSession, type Remote } from "../remote/remote.ts";
import { sameMember } from "../remote/turns.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { isSameAcl, judge, type Seen } from "./compare.ts";
import { CONNECT_MS } from "./members.ts";

/** Znodes that are read between two syncs. */
const BATCH = 100;
const TRIES = 5;
const AGAIN_MS = 200;
const CATCH_UP_MS = 5;
/** The search stops after this many differences. */
const DIFFERENCES_MAX = 1000;
/** How many differences are printed for a member. */
export const SHOWN = 5;
/** Each member writes these znodes for itself. */
const OWN = /^\/zookeeper\/config$|\/zookeeper_stats$/;

export interface ReadingOptions {
  /** It follows the leader until `signal` is aborted. */
  readonly tree: Tree;
  readonly signal: AbortSignal;
  /** The most znodes that are read from one member. */
  readonly znodesMax: number;
}

export interface Reading {
  readonly different: Map<string, string>;
  read: number;
  /** Znodes that we may not read. */
  hidden: number;
  /** Znodes that changed at every attempt. */
  changing: number;
  /** False: a limit was reached before the end. */
  isWhole: boolean;
}

interface Reader extends ReadingOptions {
  readonly client: ZkClient;
  readonly clock: Clock;
  readonly reading: Reading;
}

/** Rejects with a `ZkError` or a `Fault` if the member cannot be read. */
export async function readMember(
  remote: Remote,
  at: Address,
  options: ReadingOptions,
): Promise<Reading> {
  const { signal } = options;
  const member = { ...sameMember(at), connectWithinMs: CONNECT_MS };
  const client = await openSession(remote, member, signal);
  const abandon = (): void => client.abandon();
  const reading: Reading = { different: new Map(), read: 0, hidden: 0, changing: 0, isWhole: true };
  signal.addEventListener("abort", abandon);
  try {
    await readAll({ ...options, client, clock: remote.newClock(), reading });
    await client.close();
  } finally {
    signal.removeEventListener("abort", abandon);
    abandon();
  }
  if (reading.hidden < reading.read) return reading;
  throw new Fault("CONFIG", "no znode may be read", { hint: "log in with --sasl or --auth" });
}

const childOf = (path: string, name: string): string => `${path === "/" ? "" : path}/${name}`;

const sleep = (clock: Clock, ms: Millis): Promise<void> =>
  new Promise((done) => clock.wakeAt(clock.now().mono + ms, done));

/** Reads from the root down. */
async function readAll(reader: Reader): Promise<void> {
  const { tree, reading, znodesMax } = reader;
  const queue = ["/"];
  while (reading.read < queue.length && reading.different.size < DIFFERENCES_MAX) {
    const batch = queue.slice(reading.read, reading.read + BATCH);
    reading.read += batch.length;
    const since = tree.lastZxid;
    let left = batch;
    for (let tries = 0; tries < TRIES && left.length > 0; tries++) {
      if (tries > 0) await sleep(reader.clock, AGAIN_MS);
      left = await compareOnce(reader, left, since);
    }
    reading.changing += left.length;
    for (const path of batch) {
      const node = tree.get(path);
      if (node === undefined) continue;
      tree.forEachChild(node, (name) => {
        const child = childOf(path, name);
        if (OWN.test(child)) return;
        if (queue.length < znodesMax) queue.push(child);
        else reading.isWhole = false;
      });
    }
  }
  reading.isWhole &&= reading.read === queue.length;
}

/**
 * Returns the paths that have changed meanwhile. A znode that was created after `since` is not the
 * listed one, and counts as absent. Otherwise a lock that is taken all the time would stay open.
 */
async function compareOnce(
  reader: Reader,
  paths: readonly string[],
  since: Zxid,
): Promise<string[]> {
  const { tree, client, reading } = reader;
  const listed = (seen: Seen): Seen => seen !== null && seen.stat.czxid <= since ? seen : null;
  const ours = (path: string): Seen => listed(seenIn(tree, path));
  const before = paths.map(ours);
  await client.sync();
  const [answers, lists] = await Promise.all([
    Promise.all(paths.map((path) => answerTo(client.get(path)))),
    Promise.all(paths.map((path) => answerTo(client.getAcl(path)))),
  ]);
  await catchUp(reader);
  const changing: string[] = [];
  for (const [i, path] of paths.entries()) {
    const theirs = answers[i];
    const verdict = theirs === "hidden" ? null : judge(before[i], listed(theirs), ours(path));
    if (verdict === null) reading.hidden += 1;
    else if (verdict.kind === "changing") changing.push(path);
    else if (verdict.kind === "different") reading.different.set(path, verdict.how);
    // A 3.4 server has no /zookeeper/config.
    else if (verdict.kind === "children" && path !== "/zookeeper") {
      const names = await client.children(path).catch(() => []);
      const extra = names.filter((name) => tree.get(childOf(path, name)) === undefined);
      const only = extra.length === 0 ? "" : `; only there: ${extra.slice(0, SHOWN).join(", ")}`;
      reading.different.set(path, verdict.how + only);
    } else if (hasOtherAcl(tree, path, lists[i])) {
      reading.different.set(path, "has another access list");
    }
  }
  return changing;
}

/** Waits until our tree is as new as the member's. Before that, a deleted znode seems to be lost. */
async function catchUp({ tree, client, clock, signal }: Reader): Promise<void> {
  const { lastZxid } = client.session;
  const end = clock.now().mono + LAG_MAX;
  while (tree.lastZxid < lastZxid && counterOf(lastZxid) > 0n) {
    if (signal.aborted || clock.now().mono > end) {
      throw new Fault("TIMEOUT", "it is ahead of the leader, or a member of another ensemble");
    }
    await sleep(clock, CATCH_UP_MS);
  }
}

function seenIn(tree: Tree, path: string): Seen {
  const node = tree.get(path);
  if (node === undefined) return null;
  const out = new Output(128);
  tree.writeStat(node, out);
  return { data: tree.dataOf(node)?.slice() ?? null, stat: readStat(new Input(out.take())) };
}

/** Only lists of the same version are compared. `judge` has compared the versions. */
function hasOtherAcl(
  tree: Tree,
  path: string,
  theirs: { acl: readonly ACL[]; stat: Stat } | "hidden" | null,
): boolean {
  const [node, stat] = [tree.get(path), seenIn(tree, path)?.stat];
  if (theirs === null || theirs === "hidden" || node === undefined) return false;
  return theirs.stat.czxid === stat?.czxid && theirs.stat.aversion === stat.aversion &&
    !isSameAcl(theirs.acl, tree.acl(node) ?? OPEN_ACL);
}

async function answerTo<T>(read: Promise<T>): Promise<T | "hidden" | null> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof ZkError && error.code === ErrorCode.NONODE) return null;
    if (error instanceof ZkError && error.code === ErrorCode.NOAUTH) return "hidden";
    throw error;
  }
}
