// Stores in an observer's data folder which transaction its reader got last, so that the next start
// continues after it.
//
//   observer.changes   the zxid
//   observer.stamp     the zxid and its stamp (feed/bookmark.ts), or the zxid and the word "ended".
//                      It counts only if both files name the same zxid.

import { existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { clearTimeout, setTimeout } from "node:timers";
import { Fault } from "../../base/errors.ts";
import { hex, parseId } from "../../base/ids.ts";
import { type Bookmark, markAt } from "../../tools/feed/bookmark.ts";
import { callsOffTheLoop } from "../disk/file_thread.ts";
import { writeClosedFile } from "../disk/modes.ts";
import { call, runLater, withFile } from "../disk/steps.ts";

const ENDED = "ended";
/** After a kill, the lines of this time may be printed again. */
const SAVE_MS = 100;

export class Position {
  readonly #path: string;
  readonly #stampPath: string;
  #mark: Bookmark | null;
  #isEnded = false;
  #timer: ReturnType<typeof setTimeout> | null = null;
  /** The save that another thread is making. */
  #saving: { isOvertaken: boolean } | null = null;

  /** `named` replaces the stored position. Faults: DATA_DIR. */
  constructor(dir: string, named: Bookmark | null) {
    this.#path = join(dir, "observer.changes");
    this.#stampPath = join(dir, "observer.stamp");
    this.#mark = named ?? (existsSync(this.#path) ? this.#read() : null);
  }

  /** Null: nothing was printed from this folder. */
  get mark(): Bookmark | null {
    return this.#mark;
  }

  /** Saves the position soon. */
  reach(mark: Bookmark): void {
    this.#mark = mark;
    this.#timer ??= setTimeout(() => this.#saveLater(), SAVE_MS);
  }

  /** The ensemble continues the position, so a named one is saved too. */
  confirm(): void {
    if (this.#mark !== null) this.reach(this.#mark);
  }

  /** The folder now has data of another history. A restart must not continue with it. */
  end(): void {
    this.#isEnded = true;
    this.save();
    // A wrong `named` position must not replace the stored one.
    if (this.#mark !== null) replace(this.#stampPath, this.#stampOf(this.#mark));
  }

  /** Saves the position now, if it has changed. */
  save(): void {
    if ((this.#timer === null && this.#saving === null) || this.#mark === null) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#saving !== null) {
      // Without its draft, a rename that is under way cannot bring an older line back.
      this.#saving.isOvertaken = true;
      rmSync(this.#draftPath, { force: true });
    }
    for (const [path, line] of this.#linesOf(this.#mark)) replace(path, line);
  }

  /** The observer does not wait for this save, so a frozen folder does not stop it. */
  async #saveLater(): Promise<void> {
    this.#timer = null;
    if (this.#mark === null) return;
    if (this.#saving !== null) return this.reach(this.#mark);
    const saving = this.#saving = { isOvertaken: false };
    const calls = callsOffTheLoop();
    try {
      for (const [path, line] of this.#linesOf(this.#mark)) {
        const bytes = new TextEncoder().encode(`${line}\n`);
        const draft = withFile(
          this.#draftPath,
          "w",
          (file) => call("write", file, bytes, 0, false),
        );
        await runLater(draft, calls);
        if (saving.isOvertaken) break;
        await runLater(call("rename", this.#draftPath, path), calls);
      }
    } catch (error) {
      if (!saving.isOvertaken) throw error;
    } finally {
      this.#saving = null;
    }
  }

  get #draftPath(): string {
    return `${this.#path}.new`;
  }

  #linesOf(mark: Bookmark): (readonly [path: string, line: string])[] {
    return [[this.#stampPath, this.#stampOf(mark)], [this.#path, hex(mark.zxid)]];
  }

  #stampOf({ zxid, stamp }: Bookmark): string {
    const words = stamp === null ? [] : [stamp.before, stamp.time, stamp.session].map(hex);
    return [hex(zxid), ...(this.#isEnded ? [ENDED] : words)].join(" ");
  }

  #read(): Bookmark {
    const zxid = parseId(lineOf(this.#path));
    if (zxid === null) {
      throw new Fault("DATA_DIR", "this file does not name a zxid", {
        where: this.#path,
        hint: "remove it, or say where to go on with --after ZXID",
      });
    }
    const words = existsSync(this.#stampPath) ? lineOf(this.#stampPath).split(" ") : [];
    const [stamped, before = null, time = null, session = null] = words.map(parseId);
    if (stamped !== zxid) return markAt(zxid);
    if (words[1] === ENDED) {
      const text = `the changes ended at ${hex(zxid)}, because the ensemble has another history`;
      throw new Fault("DATA_DIR", text, { where: this.#stampPath, hint: "name a new --data-dir" });
    }
    if (before === null || time === null || session === null) return markAt(zxid);
    return { zxid, stamp: { before, time, session } };
  }
}

const lineOf = (path: string): string => readFileSync(path, "latin1").trim();

function replace(path: string, line: string): void {
  writeClosedFile(`${path}.tmp`, `${line}\n`);
  renameSync(`${path}.tmp`, path);
}
