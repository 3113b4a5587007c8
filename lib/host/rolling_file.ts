// A text file that grows line by line. A full file is renamed to number 1, the numbers of older
// ones go up by one, and the oldest is removed. Another program may rename the file at any time.

import { closeSync, fstatSync, openSync, renameSync, statSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { setImmediate } from "node:timers";
import { Rarely } from "../base/rarely.ts";
import { checkWritable } from "./ownership.ts";
import { diskFault, systemCode } from "./system_errors.ts";

export interface RollingOptions {
  readonly bytesMax: number;
  /** How many older files are kept. */
  readonly kept: number;
  /**
   * Called when lines could not be written and are lost: once a minute, with the number of times.
   */
  readonly lost: (why: string, times: number) => void;
}

export class RollingFile {
  readonly #path: string;
  readonly #options: RollingOptions;
  readonly #failures = new Rarely(60_000);
  #lines: string[] = [];

  constructor(path: string, options: RollingOptions) {
    this.#path = path;
    this.#options = options;
  }

  /** All lines of one turn are written together, at its end. */
  add(line: string): void {
    if (this.#lines.length === 0) setImmediate(() => this.flush());
    this.#lines.push(line);
  }

  /** Writes the waiting lines now. */
  flush(): void {
    if (this.#lines.length === 0) return;
    const text = this.#lines.map((line) => `${line}\n`).join("");
    this.#lines = [];
    try {
      const file = openSync(this.#path, "a");
      let isFull = false;
      try {
        writeSync(file, text);
        isFull = fstatSync(file).size >= this.#options.bytesMax;
      } finally {
        closeSync(file);
      }
      if (isFull) this.#roll();
    } catch (error) {
      const times = this.#failures.happened(this.#path, Date.now());
      if (times > 0) this.#options.lost(diskFault(error, "writing", this.#path).message, times);
    }
  }

  #roll(): void {
    for (let number = this.#options.kept; number > 0; number--) {
      const older = number === 1 ? this.#path : `${this.#path}.${number - 1}`;
      try {
        renameSync(older, `${this.#path}.${number}`);
      } catch (error) {
        if (systemCode(error) !== "ENOENT") throw error; // there are fewer older files so far
      }
    }
  }
}

/** Why lines cannot be added to this file, or null. Changes nothing. */
export function whyNotWritable(path: string): string | null {
  try {
    checkWritable(statSync(path, { throwIfNoEntry: false }) === undefined ? dirname(path) : path);
    return null;
  } catch (error) {
    return diskFault(error, "writing", path).message;
  }
}
