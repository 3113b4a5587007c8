// Builds the exact tree of a state from a survey of its folder, and writes it as a data directory.
// A server may start on a tree that mixes states or misses its digest, but a restore must not give
// one. If a snapshot cannot be used, an older one leads to the same state.

import { Fault, isFault, plainReason } from "../../base/errors.ts";
import { type Epoch, epochOf, hex, type Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import { type DataFile, join, TEMPORARY } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { type SnapshotInfo, SnapshotWriter } from "../../server/store/snapshot/writer.ts";
import { type Survey, survey } from "../../server/store/survey.ts";
import { CONFIG_PATH, type Tree, type TreeOptions } from "../../server/tree/tree.ts";
import { fuzzinessOf } from "./fuzziness.ts";
import { dirsOf, type HistoryFolder, isBackup } from "./histories.ts";

/** For a tree that serves nobody. It keeps every kind of znode, whatever the server's settings. */
export const offlineTreeOptions = (note: Trace["note"]): TreeOptions => ({
  digest: true,
  extendedTypes: true,
  emulate353Ttl: false,
  note,
});

/** The tree at `zxid`, or with null the newest one. Faults: CORRUPT, DISK. */
export function* rebuildSteps(
  disk: ReadingDisk,
  history: HistoryFolder,
  zxid: Zxid | null,
  note: Trace["note"],
): Steps<Tree> {
  const dirs = dirsOf(history);
  const without = new Set<string>();
  let upTo = zxid;
  /** Why the newest snapshot was not used. */
  let refusal: Fault | null = null;
  let unsure: { readonly tree: Tree; readonly file: string } | null = null;
  for (;;) {
    const options = upTo === null ? { without } : { without, upTo };
    const found: Survey = yield* survey(disk, dirs, offlineTreeOptions(note), options);
    const { tree, snapshot } = found;
    const fault = damageIn(disk, history, found) ?? shortfall(found, upTo, dirs.logs, without);
    if (fault !== null || snapshot === null) {
      if (unsure === null) throw refusal ?? fault ?? noSnapshot(dirs.snapshots);
      const text = "a snapshot does not say when it ended, and no older one can replace it; " +
        "sessions that were closed soon after this state may lack their ephemerals";
      note("warn", "backup", text, { file: unsure.file });
      return unsure.tree;
    }
    without.add(snapshot.path);
    const fuzziness = yield* fuzzinessOf(disk, dirs, snapshot, tree);
    if (fuzziness === "ahead") {
      refusal ??= ahead(snapshot, tree.lastZxid);
      // The copy of a running backup lacks the newest log. The survey has warned of that.
      if (upTo === null && !isBackup(disk, history)) throw refusal;
      continue;
    }
    upTo = tree.lastZxid;
    if (tree.check.missed !== null && found.digest.charset === null) {
      refusal ??= new Fault("CORRUPT", "the tree is not the one that the ensemble had", {
        where: snapshot.path,
        hint: "a log after this snapshot is missing, or files of two servers are mixed",
      });
      note("warn", "backup", "trying an older snapshot", { insteadOf: snapshot.path });
    } else if (fuzziness === "exact") return tree;
    else unsure ??= { tree, file: snapshot.path };
  }
}

/** The hints of a survey are for a server, which can copy from its leader. A backup cannot. */
export function damageIn(disk: ReadingDisk, history: HistoryFolder, found: Survey): Fault | null {
  const { damage, lastZxid } = found;
  if (damage === null) return cutLogOf(disk, history, found);
  if (!isBackup(disk, history)) return damage;
  const rest = lastZxid === null ? "" : `, or try the state before the damage: ${hex(lastZxid)}`;
  const hint = `take the files from another copy of the backup${rest}`;
  return new Fault(damage.code, plainReason(damage), { ...damage.detail, hint });
}

/** A backup gives a log its final name when it is complete. So no crash explains a torn end. */
function cutLogOf(disk: ReadingDisk, history: HistoryFolder, found: Survey): Fault | null {
  const torn = found.repairs.find(({ kind, file }) =>
    (kind === "cut" || kind === "remove") && !file.name.endsWith(TEMPORARY)
  );
  if (torn === undefined || !isBackup(disk, history)) return null;
  return new Fault("CORRUPT", "a finished log of the backup has lost its end", {
    where: torn.file.path,
    hint: `copy the file again, or restore what is left with --to ${hex(found.tree.lastZxid)}`,
  });
}

/** Why the logs do not give the whole state. The newest state need not reach `without`. */
function shortfall(
  { tree, unreached }: Survey,
  upTo: Zxid | null,
  logs: string,
  without: ReadonlySet<string>,
): Fault | null {
  const file = unreached.find(({ path }) => upTo !== null || !without.has(path));
  if (file !== undefined) {
    return new Fault("CORRUPT", "a newer snapshot cannot be used, and the logs do not reach it", {
      where: file.path,
      hint: `restore the file, or move it to another folder to get the state ${hex(tree.lastZxid)}`,
    });
  }
  if (upTo === null || tree.lastZxid === upTo) return null;
  return new Fault("CORRUPT", `the logs do not lead to ${hex(upTo)}`, { where: logs });
}

const noSnapshot = (where: string): Fault =>
  new Fault("CORRUPT", "there is no snapshot in this folder", { where });

const ahead = ({ path }: DataFile, zxid: Zxid): Fault =>
  new Fault("CORRUPT", `a snapshot already shows transactions after ${hex(zxid)}`, {
    where: path,
    hint:
      "this state needs an older snapshot; this snapshot gives only later states, with their logs",
  });

/**
 * Empties /zookeeper/config, which each member fills from its own files. A restored state must not
 * tell another ensemble where its source runs. The digest does not cover this znode.
 */
export function forgetMembership(tree: Tree): void {
  const node = tree.get(CONFIG_PATH);
  if (node !== undefined && tree.dataOf(node)?.length) tree.setConfigNode(new Uint8Array(0), 0n, 0);
}

/**
 * A client could resume its session on a restored state, and believe that it holds a lock which it
 * took later. Without the session, every server tells it that it has expired. Returns the number of
 * deleted ephemerals.
 */
export function endSessions(tree: Tree): number {
  tree.sessions.clear();
  return tree.killOrphanEphemerals().length;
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
