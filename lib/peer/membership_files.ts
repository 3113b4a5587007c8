// The files that keep a member's memberships for its next start: the committed one in
// zoo.cfg.dynamic.VERSION, to which zoo.cfg points, and the proposed one in zoo.cfg.dynamic.next.
// A membership is in force even if its files cannot be written. They are written as soon as the
// disk takes them; otherwise the server would start with an older membership next time.

import { isFault } from "../base/errors.ts";
import { type Config, dynamicFileText, type Membership } from "../config/config.ts";
import { plainText } from "../config/encoding.ts";
import { backupFileOf, dynamicFileOf, nextFileOf, staticFileText } from "../config/rewrite.ts";
import type { Disk, Trace } from "../ports.ts";

export class MembershipFiles {
  readonly #config: Config;
  readonly #disk: Disk;
  readonly #note: Trace["note"];
  /** The static file when it was last read. */
  #staticText: string;
  /** What the disk has refused so far. A `proposed` of null: the file must go. */
  #owed: { committed?: Membership; proposed?: Membership | null } = {};
  /** A failure is logged once, not at each new attempt. */
  #isRepeating = false;

  constructor(config: Config, disk: Disk, note: Trace["note"]) {
    this.#config = config;
    this.#disk = disk;
    this.#note = note;
    this.#staticText = config.configFileText;
  }

  committed(membership: Membership): void {
    const { configPath } = this.#config;
    if (configPath === null) return;
    if (this.#writeCommitted(configPath, membership)) delete this.#owed.committed;
    else this.#owed.committed = membership;
  }

  /**
   * Null: no membership is proposed any more. The file stays until the committed one is written: a
   * start without both would bring an older membership back.
   */
  proposed(membership: Membership | null): void {
    const { configPath } = this.#config;
    if (configPath === null) return;
    const path = nextFileOf(configPath);
    const isDone = membership === null
      ? this.#owed.committed === undefined && this.#attempt(path, () => this.#disk.remove(path))
      : this.#write(path, dynamicFileText(membership, true));
    if (isDone) delete this.#owed.proposed;
    else this.#owed.proposed = membership;
  }

  tryAgain(): void {
    const { committed, proposed } = this.#owed;
    if (committed === undefined && proposed === undefined) return;
    this.#isRepeating = true;
    if (committed !== undefined) this.committed(committed);
    if (proposed !== undefined) this.proposed(proposed);
    this.#isRepeating = false;
    if (Object.keys(this.#owed).length > 0) return;
    this.#note("info", "config", "the membership is in its file now");
  }

  #writeCommitted(configPath: string, membership: Membership): boolean {
    const dynamicPath = dynamicFileOf(configPath, membership.version);
    if (!this.#write(dynamicPath, dynamicFileText(membership))) return false;
    this.#readStatic(configPath);
    const backup = backupFileOf(configPath);
    const before = this.#staticText;
    const isKept = this.#attempt(backup, () => {
      if (this.#disk.size(backup) === null) this.#replace(backup, before, configPath);
    });
    const own = membership.members.get(this.#config.sid) ?? null;
    return this.#attempt(configPath, () => {
      const text = staticFileText(before, dynamicPath, own);
      this.#replace(configPath, text, configPath);
      this.#staticText = text;
    }) && isKept;
  }

  /**
   * Reads the file again, to keep an operator's changes since the start. They apply at the next
   * start.
   */
  #readStatic(path: string): void {
    try {
      const units = Array.from(this.#disk.read(path), (byte) => String.fromCharCode(byte));
      this.#staticText = plainText(units.join("")).text;
    } catch (error) {
      if (!isFault(error)) throw error;
      if (this.#isRepeating) return;
      this.#note("warn", "config", "the configuration file cannot be read again", {
        file: path,
        why: error.message,
        hint: "it is written as it was when it was read last",
      });
    }
  }

  #write(path: string, text: string): boolean {
    return this.#attempt(path, () => this.#replace(path, text));
  }

  /** Files of the configuration are ISO-8859-1 (operations.md 1.1). */
  #replace(path: string, text: string, like?: string): void {
    this.#disk.replaceNow(path, Uint8Array.from(text, (unit) => unit.charCodeAt(0) & 0xff), like);
  }

  #attempt(path: string, change: () => void): boolean {
    try {
      change();
      return true;
    } catch (error) {
      if (!isFault(error)) throw error;
      if (this.#isRepeating) return false;
      this.#note("error", "config", "the membership could not be written to its file", {
        file: path,
        why: error.message,
        hint: "it is tried again; until then, a restart would bring an older membership back",
      });
      return false;
    }
  }
}
