// Stores in a named data folder which transaction was printed last, so that the next start
// continues after it.

import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clearTimeout, setTimeout } from "node:timers";
import { Fault } from "../../base/errors.ts";
import { hex, parseId, type Zxid } from "../../base/ids.ts";

const FILE = "observer.changes";
/** After a kill, the lines of this time may be printed again. */
const SAVE_MS = 100;

export class Position {
  readonly #path: string;
  #zxid: Zxid | null;
  #timer: ReturnType<typeof setTimeout> | null = null;

  /** Faults: DATA_DIR. */
  constructor(dir: string) {
    this.#path = join(dir, FILE);
    this.#zxid = existsSync(this.#path) ? this.#read() : null;
  }

  /** Null: nothing was printed from this folder. */
  get zxid(): Zxid | null {
    return this.#zxid;
  }

  /** Saves the position soon. */
  reach(zxid: Zxid): void {
    this.#zxid = zxid;
    this.#timer ??= setTimeout(() => this.save(), SAVE_MS);
  }

  /** Saves the position now, if it has changed. */
  save(): void {
    if (this.#timer === null || this.#zxid === null) return;
    clearTimeout(this.#timer);
    this.#timer = null;
    writeFileSync(`${this.#path}.tmp`, `${hex(this.#zxid)}\n`);
    renameSync(`${this.#path}.tmp`, this.#path);
  }

  #read(): Zxid {
    const zxid = parseId(readFileSync(this.#path, "latin1").trim());
    if (zxid !== null) return zxid;
    throw new Fault("DATA_DIR", "this file does not name a zxid", {
      where: this.#path,
      hint: "remove it, or say where to go on with --after ZXID",
    });
  }
}
