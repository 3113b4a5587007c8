// Keeps typed commands from one run of the shell to the next. Several shells may append at once.

import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { CliIo } from "../frame/io.ts";
import { failureOf } from "./failure.ts";

export const HISTORY_MAX = 1000;
/** Lines that may have a password, and lines that the user hides with a space. */
const PRIVATE = /^\s|^$|addauth|digest|auth:/i;

export class HistoryFile {
  /** Empty if no history is kept. */
  #path: string;
  readonly #warn: (text: string) => void;

  constructor({ ZK_SHELL_HISTORY, HOME }: CliIo["env"], warn: (text: string) => void) {
    this.#path = ZK_SHELL_HISTORY ?? (HOME ? join(HOME, ".zkpeer_history") : "");
    this.#warn = warn;
  }

  /** The newest line comes first. */
  load(): string[] {
    return this.#use((path) => {
      const all = existsSync(path) ? readFileSync(path, "utf8").split("\n").filter(Boolean) : [];
      const kept = all.slice(-HISTORY_MAX);
      if (all.length > 2 * HISTORY_MAX) writeFileSync(path, `${kept.join("\n")}\n`);
      return kept.reverse();
    }) ?? [];
  }

  add(line: string): void {
    if (PRIVATE.test(line)) return;
    this.#use((path) => appendFileSync(path, `${line}\n`, { mode: 0o600 }));
  }

  #use<T>(work: (path: string) => T): T | null {
    try {
      return this.#path === "" ? null : work(this.#path);
    } catch (error) {
      this.#warn(`the history is not saved: ${failureOf(error).message}`);
      this.#path = "";
      return null;
    }
  }
}
