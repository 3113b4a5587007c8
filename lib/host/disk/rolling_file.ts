// A text file that grows line by line. A full file is renamed to number 1, the numbers of older
// ones go up by one, and the oldest is removed. Another program may rename the file at any time.

import { statSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { Rarely } from "../../base/rarely.ts";
import type { FileCalls } from "./file_calls.ts";
import { unlessMissing } from "./operations.ts";
import { checkWritable } from "./ownership.ts";
import { call, type FileSteps, runLater, runNow, withFile } from "./steps.ts";
import { diskFault } from "../system_errors.ts";

/** So many characters may wait for a disk that hangs. Further lines are lost. */
const WAITING_MAX = 8 << 20;

export interface RollingOptions {
  readonly calls: FileCalls;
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
  #waiting = 0;
  #isWriting = false;

  constructor(path: string, options: RollingOptions) {
    this.#path = path;
    this.#options = options;
  }

  /** Never waits for the disk. Lines that come during a write share the next one. */
  add(line: string): void {
    if (this.#waiting > WAITING_MAX) return this.#lose("too many lines wait for the disk");
    this.#lines.push(line);
    this.#waiting += line.length;
    if (!this.#isWriting) this.#writeLater(this.#options.calls);
  }

  /** Writes the waiting lines now. */
  flush(): void {
    if (this.#lines.length > 0) runNow(this.#write());
  }

  async #writeLater(calls: FileCalls): Promise<void> {
    this.#isWriting = true;
    unfinished.add(this);
    if (!process.listeners("exit").includes(flushAll)) process.on("exit", flushAll);
    do await runLater(this.#write(), calls); while (this.#lines.length > 0);
    unfinished.delete(this);
    this.#isWriting = false;
  }

  *#write(): FileSteps<void> {
    try {
      const size = yield* withFile(this.#path, "a", (handle) => this.#append(handle));
      if (size < this.#options.bytesMax) return;
      // There may be fewer older files so far.
      for (let number = this.#options.kept; number > 0; number--) {
        const older = number === 1 ? this.#path : `${this.#path}.${number - 1}`;
        yield* unlessMissing(call("rename", older, `${this.#path}.${number}`));
      }
    } catch (error) {
      this.#take();
      this.#lose(diskFault(error, "writing", this.#path).message);
    }
  }

  /** Returns the new size of the file. */
  *#append(handle: number): FileSteps<number> {
    yield* call("write", handle, new TextEncoder().encode(this.#take()), null, false);
    return (yield* call("fstat", handle)).size;
  }

  #take(): string {
    this.#waiting = 0;
    return this.#lines.splice(0).map((line) => `${line}\n`).join("");
  }

  #lose(why: string): void {
    const times = this.#failures.happened(this.#path, Date.now());
    if (times > 0) this.#options.lost(why, times);
  }
}

/** The files whose lines wait for another thread. The process writes them itself when it exits. */
const unfinished = new Set<RollingFile>();
const flushAll = (): void => unfinished.forEach((file) => file.flush());

/** Why lines cannot be added to this file, or null. Changes nothing. */
export function whyNotWritable(path: string): string | null {
  try {
    checkWritable(statSync(path, { throwIfNoEntry: false }) === undefined ? dirname(path) : path);
    return null;
  } catch (error) {
    return diskFault(error, "writing", path).message;
  }
}
