// The names of the files in a `version-2` folder, which contain kind, zxid and compression
// (storage.md 1). Must agree with Util.getZxidFromName and SnapStream of Java, which only read the
// first two parts of a name. So Java also takes `log.1.bak` for a log; here that is a copy.

import type { Zxid } from "../../base/ids.ts";
import type { ReadingDisk } from "./reading_disk.ts";

export const LOG = "log";
export const SNAPSHOT = "snapshot";
/** The end of the names of files that are being written. */
export const TEMPORARY = ".tmp";

export type Compression = "none" | "gz" | "snappy";
const ENDINGS: Readonly<Record<Compression, string>> = { none: "", gz: ".gz", snappy: ".snappy" };

export interface DataFile {
  readonly path: string;
  readonly name: string;
  readonly zxid: Zxid;
}

export const join = (dir: string, name: string): string =>
  dir.endsWith("/") ? dir + name : `${dir}/${name}`;

export const logName = (zxid: Zxid): string => `${LOG}.${hexOf(zxid)}`;
export const snapshotName = (zxid: Zxid, compression: Compression): string =>
  `${SNAPSHOT}.${hexOf(zxid)}${ENDINGS[compression]}`;

/** A zxid as it is written in names. */
export const hexOf = (zxid: Zxid): string => BigInt.asUintN(64, zxid).toString(16);

/** The zxid in a file name of this kind, or −1 for other names. */
export function zxidOfName(name: string, prefix: string): Zxid {
  const parts = name.split(".");
  return parts.length < 2 || parts[0] !== prefix ? -1n : zxidOfHex(parts[1]);
}

/** The zxid in a part of a name, or −1. */
export function zxidOfHex(text: string): Zxid {
  if (!/^[+-]?[0-9a-fA-F]{1,16}$/.test(text)) return -1n;
  const sign = text.startsWith("-") ? -1n : 1n;
  const zxid = sign * BigInt(`0x${text.replace(/^[+-]/, "")}`);
  return zxid === BigInt.asIntN(64, zxid) ? zxid : -1n; // Java rejects numbers that overflow
}

/** How a file is compressed, from the last part of its name. */
export function compressionOf(name: string): Compression {
  const ending = name.slice(name.lastIndexOf(".") + 1).toLowerCase();
  return ending === "gz" || ending === "snappy" ? ending : "none";
}

/** The file under the name that it has when it is finished. */
export function finalOf(file: DataFile): DataFile {
  if (!file.name.endsWith(TEMPORARY)) return file;
  const [path, name] = [file.path, file.name].map((text) => text.slice(0, -TEMPORARY.length));
  return { path, name, zxid: file.zxid };
}

type Lister = Pick<ReadingDisk, "list">;

/**
 * The files of one kind that a server or a backup has written into a folder, sorted by zxid. Empty
 * when the folder does not exist.
 */
export function filesOf(disk: Lister, dir: string, prefix: string): DataFile[] {
  const files = filesAndCopiesOf(disk, dir, prefix);
  return files.filter(isOriginalAmong(files));
}

/** The other files that Java takes for this kind (copies.ts). */
export function copiesOf(disk: Lister, dir: string, prefix: string): DataFile[] {
  const files = filesAndCopiesOf(disk, dir, prefix);
  const isOriginal = isOriginalAmong(files);
  return files.filter((file) => !isOriginal(file));
}

function isOriginalAmong(files: readonly DataFile[]): (file: DataFile) => boolean {
  const names = new Set(files.map(({ name }) => name));
  return (file) => {
    const { name, zxid } = finalOf(file);
    // A tool that copies a backup twice leaves a log under both of its names.
    if (name === logName(zxid)) return name === file.name || !names.has(name);
    return name === snapshotName(zxid, compressionOf(name));
  };
}

/** Whether Java takes this name for that of a snapshot, although no server writes it. */
export function isCopyOfSnapshot(name: string): boolean {
  const file = { path: name, name, zxid: zxidOfName(name, SNAPSHOT) };
  return file.zxid !== -1n && !isOriginalAmong([file])(file);
}

/** Whatever leaves the history must take its copies along, or a Java server would read them. */
export function filesAndCopiesOf(disk: Lister, dir: string, prefix: string): DataFile[] {
  const files: DataFile[] = [];
  for (const name of disk.list(dir) ?? []) {
    const zxid = zxidOfName(name, prefix);
    if (zxid !== -1n) files.push({ path: join(dir, name), name, zxid });
  }
  return files.sort((a, b) => (a.zxid < b.zxid ? -1 : a.zxid > b.zxid ? 1 : 0));
}

/**
 * The files that may contain transactions from `zxid` on: those whose name is at or above it, and
 * the newest one below (storage.md 7.3). `files` are sorted by zxid.
 */
export function filesFrom(files: readonly DataFile[], zxid: Zxid): DataFile[] {
  let first = 0;
  for (let i = 0; i < files.length; i++) if (files[i].zxid <= zxid) first = i;
  return files.slice(first);
}
