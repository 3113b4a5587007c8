// How many bytes the snapshots and the logs have, for `dirs` and `conf`. Those answer at once, so a
// server that does not wait for its disk shows what that has told last.

import { isFault } from "../../base/errors.ts";
import { type Ask, Question, sizeOfAll } from "./asking.ts";
import type { DataDirs } from "./data_dirs.ts";
import { join, LOG, SNAPSHOT } from "./names.ts";

export interface DirSizes {
  readonly snapshots: number;
  readonly logs: number;
}

export class FolderSizes {
  /** 0 for a folder that could not be read, as in Java. */
  known: DirSizes = { snapshots: 0, logs: 0 };
  readonly #dirs: DataDirs;
  readonly #question: Question;

  constructor(ask: Ask, dirs: DataDirs) {
    this.#dirs = dirs;
    this.#question = new Question((_, answered) => this.measure(ask, answered));
  }

  renew(): void {
    this.#question.renew();
  }

  measure(ask: Ask, done: () => void = () => {}): void {
    sizeOf(
      ask,
      this.#dirs.snapshots,
      SNAPSHOT,
      (snapshots) =>
        sizeOf(ask, this.#dirs.logs, LOG, (logs) => {
          this.known = { snapshots, logs };
          done();
        }),
    );
  }
}

function sizeOf(ask: Ask, dir: string, prefix: string, done: (bytes: number) => void): void {
  ask("list", [dir], (names) => {
    // For example out of file handles; a size query must not stop the server.
    if (names === null || isFault(names)) return done(0);
    const files = names.filter((name) => name.startsWith(`${prefix}.`));
    sizeOfAll(ask, files.map((name) => join(dir, name)), done);
  });
}
