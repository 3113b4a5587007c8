// The files of a backup. A history is an unbroken series of transactions with the snapshots that
// lead to them. Each has its own folder, which is a data directory in Java's format. A new history
// begins where transactions are missing, or where the ensemble went back to an earlier state.
//
//   history-001/version-2/snapshot.100000107    complete, never changed again
//   history-001/version-2/log.100000108         the same
//   history-001/version-2/log.1000001f3.tmp     being written
//   history-001/covers.json                     times, by the clock of the observer

import * as z from "zod/mini";
import { type Epoch, hex, parseId, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Disk } from "../../ports.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import type { DataDirs } from "../../server/store/data_dirs.ts";
import {
  type DataFile,
  filesOf,
  join,
  LOG,
  SNAPSHOT,
  TEMPORARY,
} from "../../server/store/names.ts";
import { looksWhole } from "../../server/store/snapshot/reader.ts";
import { readJson } from "../../base/text/json.ts";

const FOLDER = /^history-(\d{3,9})$/;
const FILES_IN_BACKUP = /^(.*[\\/])history-(\d{3,9})[\\/]version-2$/;
export const BACKUP_PID = "backup.pid";
export const COVERS = "covers.json";
const VERSION_DIR = "version-2";

export interface HistoryFolder {
  /** The data directory. */
  readonly path: string;
  /** Its folder `version-2`. */
  readonly files: string;
  /** The folder with its logs, if a person has named one. Otherwise they are in `files`. */
  readonly logs: string | null;
  /** 0 for the data directory of a server. */
  readonly number: number;
}

/** When the ensemble was observed, which the other files do not show. */
export interface Covers {
  /** When the first snapshot was complete; null before that. */
  readonly from: Millis | null;
  /** Every transaction up to this time is in the files. */
  readonly to: Millis | null;
  /** `to` holds only for files that reach this zxid. Older backups do not name it. */
  readonly toZxid: Zxid | null;
  /** When each snapshot was complete, by name. */
  readonly snapshots: ReadonlyMap<string, Millis>;
  /** The newest epoch of a leader that the observer has joined. */
  readonly epoch: Epoch | null;
}

const NOTHING: Covers = { from: null, to: null, toZxid: null, snapshots: new Map(), epoch: null };

/** The histories of a backup, oldest first. */
export function historiesOf(disk: ReadingDisk, backup: string): HistoryFolder[] {
  return (disk.list(backup) ?? []).flatMap((name) => {
    const number = Number(FOLDER.exec(name)?.[1] ?? 0);
    return number === 0 ? [] : [historyFolder(backup, number)];
  }).sort((a, b) => a.number - b.number);
}

export function historyFolder(backup: string, number: number): HistoryFolder {
  const path = join(backup, `history-${String(number).padStart(3, "0")}`);
  return { path, files: join(path, VERSION_DIR), logs: null, number };
}

/**
 * The histories in a folder that a person names: a backup, one of its histories, or the data
 * directory of a server.
 */
export function historiesIn(disk: ReadingDisk, path: string): HistoryFolder[] {
  const histories = historiesOf(disk, path);
  if (histories.length > 0) return histories;
  const files = join(path, VERSION_DIR);
  if (disk.list(files) !== null) return [{ path, files, logs: null, number: 0 }];
  const hasData = [SNAPSHOT, LOG].some((kind) => filesOf(disk, path, kind).length > 0);
  return hasData ? [{ path, files: path, logs: null, number: 0 }] : [];
}

/** All histories of a backup, if a person has named only this one. */
export const historiesBeside = (disk: ReadingDisk, history: HistoryFolder): HistoryFolder[] =>
  history.number > 0 ? [] : historiesAround(disk, history);

/** All histories of the backup that has this one. */
export function historiesAround(disk: ReadingDisk, { files }: HistoryFolder): HistoryFolder[] {
  const backup = FILES_IN_BACKUP.exec(files)?.[1];
  return backup === undefined ? [] : historiesOf(disk, backup);
}

/** The number of a history, also if a person has named only this one. */
export const numberInName = ({ files }: HistoryFolder): number =>
  Number(FILES_IN_BACKUP.exec(files)?.[2] ?? 0);

export const dirsOf = ({ files, logs }: HistoryFolder): DataDirs => ({
  snapshots: files,
  logs: logs ?? files,
});

/** False for the data directory of a server. */
export const isBackup = (disk: ReadingDisk, history: HistoryFolder): boolean =>
  history.number > 0 || disk.size(coversPath(history)) !== null;

/** Complete snapshots, oldest first. */
export const snapshotsOf = (disk: ReadingDisk, files: string): DataFile[] =>
  filesOf(disk, files, SNAPSHOT).filter(({ name, path }) =>
    !name.endsWith(TEMPORARY) && looksWhole(disk, path)
  );

/** False for a history of a backup whose first snapshot was never complete. */
export const hasBegun = (disk: ReadingDisk, history: HistoryFolder): boolean =>
  history.number === 0 || readCovers(disk, history).from !== null ||
  filesOf(disk, history.files, SNAPSHOT).some(({ name }) => !name.endsWith(TEMPORARY));

export const logsOf = (disk: ReadingDisk, files: string): DataFile[] => filesOf(disk, files, LOG);

export const coversPath = ({ path }: HistoryFolder): string => join(path, COVERS);

const TIME = z.catch(z.nullable(z.number()), null);
const COVERS_FORM = z.object({
  from: TIME,
  to: TIME,
  toZxid: z.catch(z.string(), ""),
  snapshots: z.catch(z.record(z.string(), TIME), {}),
  epoch: z.catch(z.nullable(z.int()), null),
});

/** If the file is missing or unreadable, the times are unknown. */
export function readCovers(disk: ReadingDisk, history: HistoryFolder): Covers {
  const path = coversPath(history);
  if (disk.size(path) === null) return NOTHING;
  const read = readJson(COVERS_FORM, new TextDecoder().decode(disk.read(path)));
  if (read === undefined) return NOTHING;
  const times = Object.entries(read.snapshots);
  const snapshots = new Map(times.flatMap(([name, time]) => time === null ? [] : [[name, time]]));
  const toZxid = parseId(read.toZxid);
  return { ...read, toZxid, snapshots, epoch: read.epoch === null ? null : BigInt(read.epoch) };
}

export function writeCovers(disk: Disk, history: HistoryFolder, covers: Covers): void {
  const epoch = covers.epoch === null ? null : Number(covers.epoch);
  const toZxid = covers.toZxid === null ? null : hex(covers.toZxid);
  const value = { ...covers, toZxid, epoch, snapshots: Object.fromEntries(covers.snapshots) };
  const bytes = new TextEncoder().encode(`${JSON.stringify(value, null, 2)}\n`);
  disk.replaceNow(coversPath(history), bytes);
}
