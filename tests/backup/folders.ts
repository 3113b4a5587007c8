// Makes saved data from a line of words. All files show one ensemble, whose transaction N has the
// time 10 × N. The tens of N are its epoch, so 11 follows 9, and 10 is the beginning of an epoch.
//
//   1-4  1-4.tmp  a log          :cut  lacks its end  :bad2  is damaged in 2  :empty  has no record
//                                :old  has no digests :other2  has wrong ones from 2 on
//   s3  s3.tmp    a snapshot     :cut  lacks its end  :bad   is damaged       :old    is of 3.5
//   s3-5          ended at 5     :other  has another tree     @35  was complete at this time
//   to=50  acceptedEpoch=2       a field of covers.json; an epoch file

import assert from "node:assert/strict";
import { historiesIn } from "../../lib/tools/backup/histories.ts";
import { Fault } from "../../lib/base/errors.ts";
import { hex } from "../../lib/base/ids.ts";
import { LOG_HEADER_SIZE } from "../../lib/server/store/log/reader.ts";
import { LogWriter } from "../../lib/server/store/log/writer.ts";
import { hexOf } from "../../lib/server/store/names.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/codec/txn/txn.ts";
import { newDisk, treeAfter } from "../support/data/store_open.ts";
import { bytes, createPart, txnOf } from "../support/data/tree_txns.ts";

export const zxidOf = (n) => (BigInt(n) / 10n << 32n) + BigInt(n) % 10n;
export const numberOf = (zxid) => Number((zxid >> 32n) * 10n + (zxid & 0xffffffffn));

const TXNS = [];
for (const n of [1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12, 13, 14]) {
  const part = createPart(`/${n}`, { cversion: TXNS.length + 1 });
  const txn = txnOf(part, { zxid: zxidOf(n), time: BigInt(10 * n) });
  const treeDigest = treeAfter([...TXNS, txn]).digest();
  TXNS.push(makeTxn(txn.header, txn.body, { version: DIGEST_VERSION, treeDigest }));
}

export const txnsOf = (first, last) =>
  TXNS.filter(({ header }) => zxidOf(first) <= header.zxid && header.zxid <= zxidOf(last));
export const treeAt = (n) => Object.assign(treeAfter(txnsOf(1, n)), { lastZxid: zxidOf(n) });

/** The number of a tree's state. The ensemble must have had that tree. */
export function stateOf(tree): number {
  const n = numberOf(tree.lastZxid);
  assert.equal(tree.digest(), treeAt(n).digest());
  return n;
}

export function logOf(txns): Uint8Array {
  const disk = newDisk();
  disk.makeDir("/logs");
  const log = new LogWriter(disk, "/logs", { preallocate: 0, sizeLimit: 0, flushes: true });
  for (const txn of txns) log.append(txn);
  log.commit(assert.ifError);
  disk.run();
  return disk.get(log.path);
}

function withDigests(txns, damage, from) {
  return txns.map(({ header, body, digest }) => {
    if (damage === "other" && header.zxid >= zxidOf(from)) digest = { ...digest, treeDigest: 1n };
    return makeTxn(header, body, damage === "old" ? null : digest);
  });
}

function snapshotOf(n, damage): Uint8Array {
  const [disk, tree, hasEnd] = [newDisk(), treeAt(n), damage !== "old"];
  if (damage === "other") tree.apply(txnOf(createPart("/other"), { zxid: tree.lastZxid }), false);
  SnapshotWriter.writeNow(disk, "/", tree, { digest: hasEnd, lastZxid: hasEnd });
  return disk.get(`/snapshot.${hexOf(tree.lastZxid)}`);
}

const FILE = /^(s?)(\d+)(?:-(\d+))?(\.\w+|~)?(?::([a-z]+)(\d+)?)?(?:@(\d+))?$/;

/** `/saved` is the data directory of a server, or with a list a backup with these histories. */
export function saved(lines: string | string[]) {
  const [disk, words, isBackup] = [newDisk(), new Map(), Array.isArray(lines)];
  const list = disk.list.bind(disk);
  disk.list = (dir) => list(dir.replace(/\/$/, "")); // a real disk ignores a last slash
  for (const [index, line] of [lines].flat().entries()) {
    const dir = isBackup ? `/saved/history-00${index + 1}` : "/saved";
    const covers = { snapshots: {}, toZxid: "0x0" };
    disk.makeDir(`${dir}/version-2`);
    for (const word of line.match(/\S+/g) ?? []) {
      const [key, value] = word.split("=");
      if (key.endsWith("Epoch")) disk.put(`${dir}/version-2/${key}`, bytes(value));
      else if (value === "none") delete covers[key];
      else if (value) covers[key] = key === "toZxid" ? hex(zxidOf(value)) : Number(value);
      if (value) continue;
      const [, isSnapshot, first, last = first, ending = "", damage, at, time] = FILE.exec(word);
      const name = `${isSnapshot ? "snapshot" : "log"}.${hexOf(zxidOf(first))}${ending}`;
      const data = isSnapshot
        ? snapshotOf(last, damage)
        : logOf(withDigests(txnsOf(first, last), damage, at));
      if (damage === "bad") data[at ? logOf(txnsOf(first, at)).length - 2 : 10] ^= 1;
      const path = `${dir}/version-2/${name}`;
      disk.put(path, data.slice(0, { cut: -3, empty: LOG_HEADER_SIZE }[damage]));
      words.set(path, word);
      if (time) covers.snapshots[name] = Number(time);
    }
    if (/@|(?<!Epoch)=/.test(line)) disk.put(`${dir}/covers.json`, bytes(JSON.stringify(covers)));
  }
  return { disk, words, histories: historiesIn(disk, "/saved"), ...notebook() };
}

/** `notes()` gives the backup's log lines since its last call. */
export function notebook() {
  const lines = [];
  const note = (level, area, text, facts = {}) => {
    if (area === "backup") lines.push([`${level}:`, text, ...Object.values(facts)].join(" "));
  };
  return { note, notes: () => lines.splice(0).join("\n") };
}

export const DISK_FAULT = new Fault("DISK", "input/output error");
/** A mistake of the program, which nobody may take for a fault of the disk. */
export const BUG = new TypeError("a bug");

/** Makes one method of a disk throw for matching paths. */
export function breakDisk(disk, method: string, paths: RegExp, error: Error): void {
  const real = disk[method].bind(disk);
  disk[method] = (path, ...rest) => {
    if (paths.test(path)) throw error;
    return real(path, ...rest);
  };
}
