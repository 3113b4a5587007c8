// `zkpeer copy-log`: copies a transaction log up to a zxid, or with new checksums. The options and
// the names of the copies are those of Java's TxnLogToolkit (storage.md 11).

import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { dirname } from "node:path";
import { createInterface } from "node:readline";
import { adler32, ADLER32_START } from "../../base/adler32.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import { copyFile, HostDisk } from "../../host/disk/disk.ts";
import { diskFault } from "../../host/system_errors.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import {
  type LogEnd,
  LogReader,
  RECORD_END,
  RECORD_HEAD_SIZE,
} from "../../server/store/log/reader.ts";
import { readable } from "../../base/text/safe.ts";
import { decodeTxn } from "../../codec/txn/txn.ts";
import { refuseJavaServerIn } from "../../host/wiring/java_servers.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { ID } from "../../base/text/kinds.ts";
import { txnText } from "../frame/show.ts";

const CHECKSUM_SIZE = 8;

/** A record whose checksum differs from that of its bytes. */
interface Mismatch {
  readonly at: number;
  readonly checksum: number;
  readonly text: string;
}

export const copyLog = command({
  name: "copy-log",
  words: "FILE",
  wordsMin: 1,
  wordsMax: 1,
  summary: "copy a transaction log up to a zxid, or with new checksums",
  options: {
    recover: { short: "r", excludes: "chop", help: "write FILE.fixed, with new checksums" },
    yes: { short: "y", help: "replace each wrong checksum without a question" },
    verbose: { short: "v", help: "with --recover: also print the undamaged transactions" },
    chop: { short: "c", needs: "zxid", help: "write FILE.choppedZXID" },
    zxid: { short: "z", kind: ID, needs: "chop", help: "the last zxid to keep" },
  },
  more: `
FILE stays unchanged. A new checksum does not undo damage: a server then takes the damaged bytes
for correct ones. See zkpeer repair first.

Exit codes: 0 the copy is written, 1 it is not, 2 wrong arguments.`,
  async run({ recover, yes, verbose, zxid }, io, [name]) {
    if (!recover && zxid === null) throw new Refusal("give --recover, or --chop and --zxid");
    const say = (line: string): void => io.stdout.write(`${readable(line)}\n`);
    const disk = new HostDisk();
    const path = wholePath(io.cwd, name);
    const suffix = recover ? ".fixed" : `.chopped${zxid}`;
    try {
      if (disk.size(path) === null) throw new Refusal(`${name}: there is no such file`);
      if (disk.size(path + suffix) !== null) {
        throw new Fault("DATA_DIR", `${name}${suffix} exists already`, { hint: "move it away" });
      }
      // At its next start, Java would read the copy as a log.
      refuseJavaServerIn(dirname(path));
      if (zxid !== null) {
        const { length, count } = partUpTo(new LogReader(disk, path), zxid);
        writeCopy(disk, path, path + suffix, length, []);
        say(`Chopping at ${zxid.toString(16)} new log has ${count} records`);
        return 0;
      }
      const { end, mismatches } = checkRecords(disk, path, verbose ? say : null);
      const fixes = yes || mismatches.length === 0 ? mismatches : await confirmed(mismatches, io);
      writeCopy(disk, path, path + suffix, end.at, fixes);
      for (const { text } of fixes) say(`CRC FIXED - ${text}`);
      if (end.kind === "torn") say(`The unfinished last record at byte ${end.at} is left out`);
      say(
        `Recovery file ${name}${suffix} has been written with ${fixes.length} fixed CRC error(s)`,
      );
      return 0;
    } catch (error) {
      if (!isFault(error)) throw error;
      io.stderr.write(`zkpeer copy-log: ${readable(error.message)}\n`);
      return 1;
    }
  },
});

const damage = (where: string, { at, why }: LogEnd): Fault =>
  new Fault("CORRUPT", `${why} at byte ${at}`, { where, hint: "see zkpeer repair --help" });

function partUpTo(reader: LogReader, zxid: Zxid): { length: number; count: number } {
  for (let count = 1; reader.end === null; count++) {
    const record = reader.next();
    if (record?.zxid === zxid) return { length: record.end, count };
  }
  if (reader.end.kind === "damaged") throw damage(reader.path, reader.end);
  throw new Fault("DATA_DIR", `this log does not contain zxid ${hex(zxid)}`, {
    where: reader.path,
    hint: "zkpeer inspect log lists its zxids",
  });
}

/** Throws a Fault at damage that a new checksum would leave unreadable. */
function checkRecords(
  disk: HostDisk,
  path: string,
  show: ((line: string) => void) | null,
): { end: LogEnd; mismatches: Mismatch[] } {
  const reader = new LogReader(disk, path);
  const mismatches: Mismatch[] = [];
  while (true) {
    const record = reader.next();
    if (record !== null) show?.(txnText(decodeTxn(record.entry)));
    const { end } = reader;
    if (end === null) continue;
    if (end.at === 0) throw damage(path, end);
    if (end.kind !== "damaged") return { end, mismatches };
    const start = end.at + RECORD_HEAD_SIZE;
    const length = Buffer.from(disk.read(path, end.at, RECORD_HEAD_SIZE)).readInt32BE(
      CHECKSUM_SIZE,
    );
    const stop = start + length;
    const fits = length > 0 && stop < (end.next ?? reader.size);
    if (!fits || disk.read(path, stop, 1)[0] !== RECORD_END) throw damage(path, end);
    const entry = disk.read(path, start, length);
    const checksum = adler32(ADLER32_START, entry);
    mismatches.push({ at: end.at, checksum, text: txnText(decodeTxn(entry)) });
    reader.continueAt(stop + 1);
  }
}

/** Asks about each of the mismatches, of which there is at least one. */
async function confirmed(mismatches: readonly Mismatch[], io: CliIo): Promise<Mismatch[]> {
  const fixes: Mismatch[] = [];
  let index = 0;
  const ask = (): void => {
    io.stdout.write(`CRC ERROR - ${readable(mismatches[index].text)}\n`);
    io.stdout.write("Would you like to fix it (Yes/No/Abort) ? ");
  };
  ask();
  for await (const answer of createInterface({ input: io.stdin(), signal: io.signal })) {
    if (/^a/i.test(answer)) break;
    if (/^y/i.test(answer)) fixes.push(mismatches[index]);
    if (/^[yn]/i.test(answer)) index += 1;
    if (index === mismatches.length) return fixes;
    ask();
  }
  throw new Fault("CORRUPT", "the recovery is aborted", { hint: "--yes fixes every checksum" });
}

function writeCopy(
  disk: HostDisk,
  from: string,
  to: string,
  length: number,
  fixes: readonly Mismatch[],
): void {
  const draft = `${to}.part`;
  try {
    copyFile(from, draft);
    const handle = fs.openSync(draft, "r+");
    try {
      const bytes = Buffer.alloc(CHECKSUM_SIZE);
      for (const { at, checksum } of fixes) {
        bytes.writeBigInt64BE(BigInt(checksum));
        fs.writeSync(handle, bytes, 0, CHECKSUM_SIZE, at);
      }
    } finally {
      fs.closeSync(handle);
    }
    disk.truncate(draft, length);
    disk.move(draft, to);
  } catch (error) {
    if (fs.existsSync(draft)) disk.remove(draft);
    throw isFault(error) ? error : diskFault(error, "writing", to);
  }
}
