// Knows which folders `lost-history-<n>` exist (set_aside.ts), and whether each is a proven loss. A
// small file in the folder says that, so it lasts through restarts and leaves with the folder.
// Releases up to 1.2.0 wrote no such file: only their log tells what they had found.

import { isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import { type Ask, askLater, askNow } from "./asking.ts";
import type { DataDirs } from "./data_dirs.ts";
import { join } from "./names.ts";

/** What the server knew when it kept a history. */
export interface LossRecord {
  /** False: it may have been a tail that was never committed, or a wrong tree. */
  readonly isProven: boolean;
  /** The last txn of that history. */
  readonly zxid: Zxid;
}

export interface LostHistory {
  readonly dirs: DataDirs;
  /** Null: the folder has none that can be read. */
  readonly record: LossRecord | null;
}

const FOLDER = /^lost-history-\d+$/;
const RECORD = "loss";
const RECORD_BYTES = 256;

const textOf = ({ isProven, zxid }: LossRecord): Uint8Array =>
  new TextEncoder().encode(`proven=${isProven}\nzxid=${hex(zxid)}\n`);

function recordIn(bytes: Uint8Array): LossRecord | null {
  const found = /^proven=(true|false)\nzxid=(0x[\da-f]{1,16})\n/.exec(
    new TextDecoder().decode(bytes),
  );
  return found && { isProven: found[1] === "true", zxid: BigInt(found[2]) };
}

export class LostHistories {
  readonly #disk: Disk;
  readonly #dirs: DataDirs;
  readonly #note: Trace["note"];
  /** By the folder of the snapshots. */
  #known = new Map<string, LostHistory>();
  /** The folders whose record the disk has refused so far. */
  readonly #unsaved = new Set<string>();

  constructor(disk: Disk, dirs: DataDirs, note: Trace["note"]) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#note = note;
  }

  /** As of the latest look. */
  get all(): LostHistory[] {
    return [...this.#known.values()];
  }

  get provenCount(): number {
    return this.all.filter(({ record }) => record?.isProven).length;
  }

  /** Waits for the disk, so that a crash after this call cannot hide the loss. */
  record(dirs: DataDirs, record: LossRecord): void {
    this.#known = new Map(this.#known).set(dirs.snapshots, { dirs, record });
    this.#save(askNow(this.#disk), dirs.snapshots, record, (why) => {
      if (why === null) return;
      this.#note("warn", "store", "the record of a loss cannot be written yet", { why });
    });
  }

  /** For a start. */
  lookNow(): void {
    this.#look(askNow(this.#disk), () => {});
  }

  look(done: () => void): void {
    this.#look(askLater(this.#disk), done);
  }

  #look(ask: Ask, done: () => void): void {
    const before = this.#known;
    const found = new Map<string, LostHistory>();
    ask("list", [this.#dirs.snapshots], (names) => {
      if (isFault(names)) return done();
      const left = (names ?? []).filter((name) => FOLDER.test(name));
      const next = (): void => {
        const name = left.shift();
        if (name === undefined) {
          // A loss that was recorded meanwhile is newer than this look.
          if (this.#known === before) this.#replace(found);
          return done();
        }
        const dirs = {
          snapshots: join(this.#dirs.snapshots, name),
          logs: join(this.#dirs.logs, name),
        };
        this.#read(ask, dirs.snapshots, (record) => {
          found.set(dirs.snapshots, { dirs, record });
          next();
        });
      };
      next();
    });
  }

  #replace(found: Map<string, LostHistory>): void {
    this.#known = found;
    for (const dir of this.#unsaved) if (!found.has(dir)) this.#unsaved.delete(dir);
  }

  /** A read that fails changes nothing. */
  #read(ask: Ask, dir: string, done: (record: LossRecord | null) => void): void {
    const known = this.#known.get(dir)?.record ?? null;
    if (known !== null && this.#unsaved.has(dir)) {
      return this.#save(ask, dir, known, () => done(known));
    }
    ask("read", [join(dir, RECORD), 0, RECORD_BYTES], (bytes) => {
      done(isFault(bytes) ? known : recordIn(bytes));
    });
  }

  #save(ask: Ask, dir: string, record: LossRecord, done: (why: string | null) => void): void {
    this.#unsaved.add(dir);
    ask("replaceNow", [join(dir, RECORD), textOf(record)], (result) => {
      if (!isFault(result)) this.#unsaved.delete(dir);
      done(isFault(result) ? result.message : null);
    });
  }
}
