// Asks whether a start would give this tree again, and which lost histories the folders have. The
// store does the work (store/file_keeper.ts, lost_histories.ts); this file decides when.

import type { Millis } from "../../../base/time.ts";
import type { SelfTestFailure } from "../../admin/self_test_report.ts";
import type { Clock } from "../../../ports.ts";
import type { Store } from "../../store/store.ts";
import { EVERY, type Result, type Test } from "./routine.ts";

export type TestedFiles = Pick<
  Store,
  "keeper" | "lostHistories" | "emptiness" | "drain" | "cancelSnapshot"
>;

/** The pause before the second attempt to write the files. Each further one is twice as long. */
const RETRY: Millis = 500;
/** An operator who has removed the record of a loss waits for the verdict to change. */
const WHILE_LOST: Millis = 500;
/** A folder that hangs may delay a stop by this time. */
const LAST_LOOK: Millis = 1000;

export class FilesTest implements Test {
  readonly about = { code: "files-missing", other: null } as const;
  readonly #store: TestedFiles;

  constructor(store: TestedFiles) {
    this.#store = store;
  }

  /** A missing file is certain, so it counts at once, and not as the result of several runs. */
  get failure(): SelfTestFailure | null {
    const why = this.#store.keeper.problem;
    return why === null ? null : { ...this.about, why };
  }

  run(done: (result: Result) => void): void {
    const { keeper, lostHistories, emptiness } = this.#store;
    keeper.look(() =>
      lostHistories.look(() => {
        const restMs = this.#restMs;
        emptiness.removeInitialize(() => done({ failure: null, restMs }));
      })
    );
  }

  get #restMs(): Millis {
    const { keeper, lostHistories } = this.#store;
    if (keeper.problem !== null) return Math.min(RETRY * 2 ** (keeper.attempts - 1), EVERY);
    return lostHistories.provenCount > 0 ? WHILE_LOST : EVERY;
  }

  /** Files that were removed since the last run must be written before the tree is gone. */
  runLast(clock: Clock, done: () => void): void {
    const store = this.#store;
    let isOver = false;
    const over = (): void => {
      if (isOver) return;
      isOver = true;
      clock.wakeAt(null, () => {});
      store.keeper.interrupt();
      done();
    };
    // No role is left that could apply a txn.
    const watch = (): void =>
      clock.wakeAt(clock.now().mono + LAST_LOOK, () => store.keeper.awaitsTree ? over() : watch());
    store.keeper.interrupt();
    store.cancelSnapshot("the server ends");
    store.drain((fault) => {
      if (fault !== null) return over();
      clock.wakeAt(clock.now().mono + LAST_LOOK, over);
      store.keeper.look(() => isOver || watch(), over);
    });
  }
}
