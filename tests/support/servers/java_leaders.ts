// Errors that Java servers cause among themselves. A Java leader sends its tree while the tree
// changes. Right after such a snapshot, a learner applies some txns again and may compute digests
// that do not match, until the first txn that the snapshot did not contain. A learner of 3.6 fails
// on a COMMIT that its Java leader sends before UPTODATE (ZOOKEEPER-4394); from then on its log
// contains some transactions twice, with digests that do not match. After a sync by a leader of
// ours, these errors are not acceptable.

import { readFileSync } from "node:fs";
import { maxOf } from "../../../lib/base/ids.ts";
import { type MixedEnsemble, OURS, type Seat } from "./mixed_ensemble.ts";

const LOGGED_AGAIN = /FileTxnLog - Current zxid (\d+) is <= /;
const STAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}/;

/** Those of a Java server's `records` that were caused by the Java leader that it followed. */
export function excusedByJavaLeader(made: MixedEnsemble, records: readonly string[]): Set<string> {
  const excused = new Set<string>();
  let leaderRole = 0;
  let isFuzzy = false;
  let isSpoilt = false;
  const isLedByJava = (record: string): boolean => {
    const leader = made.seats.find((seat) => made.quorumPortsOf(seat.sid).includes(leaderRole));
    return leader !== undefined && leadingKind(leader, record) !== OURS;
  };
  for (const record of records) {
    const port = /Successfully connected to leader, using address: \S+:(\d+)/.exec(record)?.[1];
    if (port !== undefined) {
      leaderRole = Number(port);
      isFuzzy = false;
    }
    if (/Getting a snapshot from leader/.test(record)) isFuzzy = isLedByJava(record);
    if (/ Learner - Exception when following the leader/.test(record) && isLedByJava(record)) {
      excused.add(record);
      isSpoilt ||= /NullPointerException/.test(record);
    }
    if (isSpoilt && LOGGED_AGAIN.test(record)) excused.add(record);
    if (/Learner received (UPTODATE|NEWLEADER)/.test(record)) isFuzzy = false;
    if ((isFuzzy || isSpoilt) && /Digests are not matching|First digest mismatch/.test(record)) {
      excused.add(record);
    }
  }
  return excused;
}

/**
 * The zxids, as `hash` prints them, that these excused records show to be in the log twice. The next
 * start applies them twice, and `hash` then lists a second digest for each.
 */
export function zxidsLoggedTwice(excused: ReadonlySet<string>): Set<string> {
  const zxids = [...excused].flatMap((record) => LOGGED_AGAIN.exec(record)?.[1] ?? []);
  return new Set(zxids.map((zxid) => BigInt(zxid).toString(16)));
}

/**
 * The zxids, as `hash` prints them, that a Java member applied to a copied tree before it saved it.
 * A leader of any kind sends a tree that mixes states, and Java lists its digests all the same.
 */
export function zxidsOnCopies(records: readonly string[]): Set<string> {
  const zxids = new Set<string>();
  let copied: string | undefined;
  for (const record of records) {
    if (/ QuorumPeer - LOOKING/.test(record)) copied = undefined;
    copied = /Getting a snapshot from leader (0x\w+)/.exec(record)?.[1] ?? copied;
    const saved = /Snapshotting: (0x\w+)/.exec(record)?.[1];
    if (copied === undefined || saved === undefined) continue;
    const [from, to] = [BigInt(copied), BigInt(saved)];
    // An epoch's last zxid is unknown, so only the epoch of the saved tree counts.
    const first = maxOf(from, to >> 32n << 32n) + 1n;
    for (let zxid = first; zxid < to; zxid++) zxids.add(zxid.toString(16));
    copied = undefined;
  }
  return zxids;
}

/** The kind of the leader that a member followed when it logged `record`. */
function leadingKind(seat: Seat, record: string): string {
  const until = STAMP.exec(record)?.[0] ?? "";
  let [latest, found] = ["", seat.kind];
  for (const { kind, file } of seat.logs) {
    for (const line of readFileSync(file, "utf8").split("\n")) {
      const at = / LEADING\b/.test(line) ? STAMP.exec(line)?.[0] ?? "" : "";
      if (at > latest && at <= until) [latest, found] = [at, kind];
    }
  }
  return found;
}
