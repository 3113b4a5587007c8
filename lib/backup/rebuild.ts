// Builds the tree of a state from a snapshot and the logs after it, and writes it as a data
// directory. The digests that the ensemble recorded in its transactions (since 3.6) must match this
// tree. If a snapshot cannot be used, an older one leads to the same state.

import { Fault, isFault } from "../base/errors.ts";
import { type Epoch, epochOf, hex, type Zxid } from "../base/ids.ts";
import type { Disk, Trace } from "../ports.ts";
import { LogHistory } from "../store/log/history.ts";
import { type DataFile, filesFrom, join, TEMPORARY } from "../store/names.ts";
import { readSnapshotSteps } from "../store/snapshot/reader.ts";
import { type SnapshotInfo, SnapshotWriter } from "../store/snapshot/writer.ts";
import { TreeLoader } from "../tree/loader.ts";
import { charsetOfDigest } from "../tree/locale_digest.ts";
import type { Tree, TreeOptions } from "../tree/tree.ts";
import { copyTxn } from "../txn/txn.ts";
import { type HistoryFolder, logsOf, snapshotsOf } from "./histories.ts";

/** Transactions that are applied in one step. */
const STEP = 1000;

/** Works in steps, so that the caller can stop it. Faults: CORRUPT, DISK. */
export function* rebuildSteps(
  disk: Disk,
  history: HistoryFolder,
  zxid: Zxid,
  note: Trace["note"],
): Generator<void, Tree, void> {
  const candidates = snapshotsOf(disk, history.files).filter((file) => file.zxid <= zxid);
  let fault: Fault | null = null;
  for (const snapshot of candidates.reverse()) {
    try {
      const tree = yield* replay(disk, history, snapshot, zxid);
      if (tree !== null) return tree;
    } catch (error) {
      if (!isFault(error) || error.code === "DISK") throw error;
      fault ??= error;
      note("warn", "backup", "trying an older snapshot", { why: error.message });
    }
  }
  throw fault ?? new Fault("CORRUPT", `no snapshot leads to ${hex(zxid)}`, {
    where: history.files,
  });
}

/** Null: the snapshot was still being written at `zxid`, so it shows later transactions. */
function* replay(
  disk: Disk,
  history: HistoryFolder,
  snapshot: DataFile,
  zxid: Zxid,
): Generator<void, Tree | null, void> {
  const options: TreeOptions = {
    digest: true,
    extendedTypes: true,
    emulate353Ttl: false,
    note: () => {},
  };
  const loader = new TreeLoader(options);
  let reach = snapshot.zxid;
  const reached = (other: Zxid | null | undefined): void => {
    if (typeof other === "bigint" && other > reach) reach = other;
  };
  const steps = readSnapshotSteps(disk, snapshot.path, loader);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) yield;
  const { digest, lastZxid } = step.value;
  reached(digest?.zxid);
  reached(lastZxid);
  if (reach > zxid) return null;
  const tree = loader.finish();
  tree.lastZxid = snapshot.zxid;
  tree.check.isReplaying = true;
  if (digest !== null) {
    tree.check.loadedWith(snapshot.zxid, digest.zxid, digest.digestVersion, digest.digest);
  }
  const logs = filesFrom(logsOf(disk, history.files), snapshot.zxid + 1n);
  const records = new LogHistory(disk, logs, snapshot.zxid, { allowGaps: false, note: () => {} });
  let count = 0;
  while (tree.lastZxid < zxid) {
    const record = records.next();
    if (record === null || record.zxid > zxid) break;
    tree.apply(copyTxn(record.entry), false);
    if (++count % STEP === 0) yield;
  }
  if (tree.lastZxid !== zxid) {
    throw new Fault("CORRUPT", `the logs do not lead to ${hex(zxid)}`, { where: history.files });
  }
  const { missed } = tree.check;
  if (missed !== null && charsetOfDigest(tree, missed) === null) {
    throw new Fault("CORRUPT", "the tree is not the one that the ensemble had", {
      where: snapshot.path,
      expected: hex(missed),
      found: hex(tree.digest()),
    });
  }
  return tree;
}

/**
 * Writes a data directory with this tree: `files` is its folder `version-2`. `promised` is an epoch
 * that the ensemble has reached. Its next leader then takes a later one, so that no zxid is used
 * twice, and clients that have seen later zxids can connect.
 */
export function writeDataDir(
  disk: Disk,
  files: string,
  tree: Tree,
  promised: Epoch,
  done: (result: SnapshotInfo | Fault) => void,
): void {
  try {
    const found = (disk.list(files) ?? []).filter((name) => !name.endsWith(TEMPORARY));
    if (found.length > 0) {
      throw new Fault("DATA_DIR", `this folder has data already: ${found[0]}`, {
        where: files,
        hint: "name a new folder; nothing is overwritten",
      });
    }
    disk.makeDir(files);
  } catch (error) {
    if (!isFault(error)) throw error;
    return done(error);
  }
  const options = {
    compression: "none",
    digest: true,
    lastZxid: true,
    afterDurable: (_zxid: Zxid, go: () => void) => go(),
  } as const;
  new SnapshotWriter(disk, files, tree, options, (result) => {
    if (isFault(result)) return done(result);
    try {
      const current = epochOf(tree.lastZxid);
      const accepted = promised > current ? promised : current;
      const encoder = new TextEncoder();
      disk.replaceNow(join(files, "currentEpoch"), encoder.encode(String(current)));
      disk.replaceNow(join(files, "acceptedEpoch"), encoder.encode(String(accepted)));
    } catch (error) {
      if (!isFault(error)) throw error;
      return done(error);
    }
    done(result);
  }).start();
}
