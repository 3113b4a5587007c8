// The files that keep a member's memberships for its next start: the committed one in
// zoo.cfg.dynamic.VERSION, to which zoo.cfg points, and the proposed one in zoo.cfg.dynamic.next.
// A membership is in force even if its files cannot be written. They are written as soon as the
// disk takes them; otherwise the server would start with an older membership next time.
//
// A member does not wait for these files, but its log does: it acknowledges nothing that came after
// a membership until the disk has taken or refused the files.

import { isFault, orFault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import { type Config, dynamicFileText, type Member, type Membership } from "../config/config.ts";
import { plainText } from "../config/encoding.ts";
import { backupFileOf, dynamicFileOf, nextFileOf, staticFileText } from "../config/rewrite.ts";
import type { Disk } from "../../ports.ts";
import { type Ask, askNow } from "../store/asking.ts";
import type { Store } from "../store/store.ts";

export type MemberStore = Pick<Store, "ask" | "holdBack">;

/** A `proposed` of null: the file must go. */
interface Changes {
  committed?: Membership;
  proposed?: Membership | null;
}

type Tried = (isDone: boolean) => void;

export class MembershipFiles {
  readonly #config: Config;
  readonly #ask: Ask;
  readonly #store: MemberStore | undefined;
  readonly #note: Trace["note"];
  /** The static file when it was last read. */
  #staticText: string;
  /** What waits for its turn, and what the disk has refused so far. */
  #due: Changes = {};
  readonly #owed: Changes = {};
  #isWriting = false;
  /** Lets the log go on; null while it does. */
  #release: (() => void) | null = null;
  /** A failure is logged once, not at each new attempt. */
  #isRepeating = false;

  constructor(config: Config, disk: Disk, note: Trace["note"], store?: MemberStore) {
    this.#config = config;
    this.#ask = store?.ask ?? askNow(disk);
    this.#store = store;
    this.#note = note;
    this.#staticText = config.configFileText;
  }

  committed(membership: Membership): void {
    this.#change({ committed: membership });
  }

  /**
   * Null: no membership is proposed any more. The file stays until the committed one is written: a
   * start without both would bring an older membership back.
   */
  proposed(membership: Membership | null): void {
    this.#change({ proposed: membership });
  }

  tryAgain(): void {
    const { configPath } = this.#config;
    if (configPath === null || this.#isWriting || Object.keys(this.#owed).length === 0) return;
    this.#isRepeating = true;
    this.#due = { ...this.#owed };
    this.#writeDue(configPath);
  }

  #change(change: Changes): void {
    const { configPath } = this.#config;
    if (configPath === null) return;
    this.#isRepeating = false;
    this.#due = { ...this.#due, ...change };
    this.#release ??= this.#store?.holdBack() ?? null;
    if (!this.#isWriting) this.#writeDue(configPath);
  }

  #writeDue(configPath: string): void {
    this.#isWriting = true;
    const { committed, proposed } = this.#due;
    const which = committed === undefined ? "proposed" : "committed";
    const change = { [which]: this.#due[which] };
    delete this.#due[which];
    const tried: Tried = (isDone) => {
      if (isDone) delete this.#owed[which];
      else Object.assign(this.#owed, change);
      this.#writeDue(configPath);
    };
    if (committed !== undefined) this.#writeCommitted(configPath, committed, tried);
    else if (proposed !== undefined) this.#writeProposed(nextFileOf(configPath), proposed, tried);
    else this.#rest();
  }

  #rest(): void {
    const release = this.#release;
    this.#isWriting = false;
    this.#release = null;
    if (this.#isRepeating && Object.keys(this.#owed).length === 0) {
      this.#note("info", "config", "the membership is in its file now");
    }
    release?.();
  }

  #writeProposed(path: string, membership: Membership | null, tried: Tried): void {
    if (membership !== null) this.#replace(path, dynamicFileText(membership, true), tried);
    else if (this.#owed.committed !== undefined) tried(false);
    else this.#ask("remove", [path], (result) => tried(this.#isDone(path, result)));
  }

  #writeCommitted(configPath: string, membership: Membership, tried: Tried): void {
    const dynamicPath = dynamicFileOf(configPath, membership.version);
    this.#replace(dynamicPath, dynamicFileText(membership), (isDone) => {
      if (!isDone) return tried(false);
      this.#readStatic(configPath, () =>
        this.#backUp(configPath, (isKept) => {
          const own = membership.members.get(this.#config.sid) ?? null;
          this.#rewriteStatic(configPath, dynamicPath, own, (isDone) => tried(isDone && isKept));
        }));
    });
  }

  /**
   * Reads the file again, to keep an operator's changes since the start. They apply at the next
   * start.
   */
  #readStatic(path: string, done: () => void): void {
    this.#ask("read", [path], (bytes) => {
      const text = isFault(bytes) ? bytes : orFault(() => {
        const units = Array.from(bytes, (byte) => String.fromCharCode(byte));
        return plainText(units.join("")).text;
      });
      if (!isFault(text)) this.#staticText = text;
      else if (!this.#isRepeating) {
        this.#note("warn", "config", "the configuration file cannot be read again", {
          file: path,
          why: text.message,
          hint: "it is written as it was when it was read last",
        });
      }
      done();
    });
  }

  #backUp(configPath: string, tried: Tried): void {
    const backup = backupFileOf(configPath);
    this.#ask("size", [backup], (size) => {
      if (size === null) this.#replace(backup, this.#staticText, tried);
      else tried(this.#isDone(backup, size));
    });
  }

  #rewriteStatic(path: string, dynamicPath: string, own: Member | null, tried: Tried): void {
    const text = orFault(() => staticFileText(this.#staticText, dynamicPath, own));
    if (isFault(text)) return tried(this.#isDone(path, text));
    this.#replace(path, text, (isDone) => {
      if (isDone) this.#staticText = text;
      tried(isDone);
    });
  }

  /** Files of the configuration are ISO-8859-1 (operations.md 1.1), with the rights of zoo.cfg. */
  #replace(path: string, text: string, tried: Tried): void {
    const like = this.#config.configPath ?? undefined;
    const bytes = Uint8Array.from(text, (unit) => unit.charCodeAt(0) & 0xff);
    this.#ask("replaceNow", [path, bytes, like], (result) => tried(this.#isDone(path, result)));
  }

  /** Logs the result of a change if it is a fault. */
  #isDone(path: string, result: unknown): boolean {
    if (!isFault(result)) return true;
    if (this.#isRepeating) return false;
    this.#note("error", "config", "the membership could not be written to its file", {
      file: path,
      why: result.message,
      hint: "it is tried again; until then, a restart would bring an older membership back",
    });
    return false;
  }
}
