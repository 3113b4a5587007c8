// The comparison after a differential test: the tree as clients see it, the digest that the servers
// report, and, after both have ended, the transactions on disk. Our store reads the data folders of
// both servers and checks each digest in the logs.

import { Buffer } from "node:buffer";
import { join } from "node:path";
import { Input } from "../../../lib/codec/bytes/input.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { readGetChildren2Response } from "../../../lib/codec/records/client.ts";
import { LogReader } from "../../../lib/server/store/log/reader.ts";
import { filesOf, LOG } from "../../../lib/server/store/names.ts";
import { atOnce } from "../../../lib/base/steps.ts";
import { type Survey, survey } from "../../../lib/server/store/survey.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { decodeTxn, type Txn } from "../../../lib/codec/txn/txn.ts";
import { Difference, type Pair } from "./differential.ts";
import type { Sessions } from "./replies.ts";
import { plain, type Request } from "./steps.ts";
import { fourLetter, type TestServer } from "../servers/java.ts";

const REPLY_HEADER_SIZE = 16;
/** The word `hash` reports the digest for every 128th transaction (storage.md 5.5). */
const DIGEST_EVERY = 128n;
/** Number of nodes read in one exchange. */
const WALK_BATCH = 50;

/**
 * Compares the running servers, then advances both to a zxid with a reported digest. Faults:
 * Difference.
 */
export async function compareLive(
  pair: Pair,
  both: readonly TestServer[],
): Promise<{ nodes: number; zxid: bigint; digests: readonly string[] }> {
  const nodes = await walk(pair);
  const touch: Request = {
    op: OpCode.setData,
    record: { path: "/", data: new Uint8Array(0), version: -1 },
  };
  while (pair.lastZxid % DIGEST_EVERY !== 0n) await pair.ask([touch]);
  const zxid = pair.lastZxid;
  const words = await Promise.all(
    both.map(({ clientPort, clientHost }) => fourLetter(clientPort, "hash", clientHost)),
  );
  const digests = words.map((word, side) => {
    const line = new RegExp(`^${zxid.toString(16)}: (-?\\d+)$`, "m").exec(word);
    if (line === null) {
      throw new Difference(`server ${side}: hash does not report ${zxid}: ${word.slice(-60)}`);
    }
    return line[1];
  });
  return { nodes, zxid, digests };
}

/** Compares data, lists, children and stats of all nodes as the super user; returns the count. */
async function walk(pair: Pair): Promise<number> {
  let count = 0;
  for (const paths = ["/"]; paths.length > 0;) {
    const batch = paths.splice(0, WALK_BATCH);
    const [frames] = await pair.ask(batch.flatMap((path): Request[] => [
      { op: OpCode.getData, record: { path, watch: false } },
      { op: OpCode.getACL, record: { path } },
      { op: OpCode.getChildren2, record: { path, watch: false } },
    ]));
    // The super user may still have older watches, so there may be events among the frames.
    const replies = frames.filter((frame) => new Input(frame).int() !== -1);
    batch.forEach((path, at) => {
      const { children } = readGetChildren2Response(
        new Input(replies[3 * at + 2], REPLY_HEADER_SIZE),
      );
      for (const name of children ?? []) paths.push(path === "/" ? `/${name}` : `${path}/${name}`);
    });
    count += batch.length;
  }
  return count;
}

/**
 * Compares the files of both servers after they have ended. `isSpoiled`: the digests in Java's log
 * may be wrong because of a known defect. Faults: Difference.
 */
export function compareDisks(
  both: readonly TestServer[],
  sessions: readonly Sessions[],
  live: { readonly zxid: bigint; readonly digests: readonly string[] },
  isSpoiled: boolean,
): { txns: number } {
  const disks = both.map(({ dir }) => join(dir, "data", "version-2"));
  const logs = disks.map((dir) => [...readLogs(dir)]);
  const length = Math.max(logs[0].length, logs[1].length);
  for (let at = 0; at < length; at++) {
    const [theirs, ours] = logs.map((log, side) => txnLine(log[at], sessions[side]));
    if (theirs !== ours) {
      throw new Difference(`logged transaction ${at}:\ntheirs: ${theirs}\nours: ${ours}`);
    }
  }
  disks.forEach((dir, side) => {
    const { tree, lastZxid, digest } = recoverFrom(dir);
    const name = side === 0 ? "theirs" : "ours";
    const told = live.digests[side];
    if (lastZxid === live.zxid && String(tree.digest()) !== told) {
      throw new Difference(`${name}: reported digest ${told}, the disk gives ${tree.digest()}`);
    }
    if (digest.mismatches > 0 && (side === 1 || !isSpoiled)) {
      throw new Difference(
        `${name}: ${digest.mismatches} digests in the log do not match the tree`,
      );
    }
  });
  return { txns: logs[0].length };
}

function recoverFrom(dir: string): Survey {
  const treeOptions = { digest: true, extendedTypes: true, emulate353Ttl: false, note: () => {} };
  const found = atOnce(survey(new HostDisk(), { snapshots: dir, logs: dir }, treeOptions));
  if (found.damage !== null) throw found.damage;
  return found;
}

function* readLogs(dir: string): Generator<Txn> {
  const disk = new HostDisk();
  for (const { path } of filesOf(disk, dir, LOG)) {
    const reader = new LogReader(disk, path);
    for (let record = reader.next(); record !== null; record = reader.next()) {
      yield decodeTxn(record.entry.slice());
    }
  }
}

/** A transaction without time and digest. Sessions are numbered, undefined orders are sorted. */
function txnLine(txn: Txn | undefined, sessions: Sessions): string {
  if (txn === undefined) return "nothing";
  const { clientId, cxid, zxid, type } = txn.header;
  const body = JSON.stringify(txn.body, (key, value) => {
    if (key === "paths" && Array.isArray(value)) return [...value].sort();
    if (key === "acl" && Array.isArray(value)) {
      return value.map((entry) => JSON.stringify(entry, plain)).sort();
    }
    return value instanceof Uint8Array ? Buffer.from(value).toString("hex") : plain(key, value);
  });
  return `${sessions.nameOf(clientId)} ${cxid} ${zxid} ${type} ${body}`;
}
