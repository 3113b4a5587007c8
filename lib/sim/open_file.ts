// An open file of one process: its pending calls, and the file that they use. As with a file
// handle, it stays the same file while it is open, even if its path gets another one. Nobody sees
// what is written to a removed file, and nobody is told.

import type { Fault } from "../base/errors.ts";
import type { Millis } from "../base/time.ts";
import type { Done } from "../ports.ts";
import type { SimFile } from "./file.ts";
import type { Process } from "./world.ts";

/** A call that has begun. */
export interface Begun {
  readonly takes: Millis;
  readonly fault: Fault | null;
  /** Runs at the end of the call, unless a crash comes first. A call with a fault has none. */
  readonly finish?: () => Fault | null;
}

export type Call = (open: OpenFile) => Begun;

export interface CallKind {
  /** Waits while the storage holds back flushes. */
  readonly isFlush?: boolean;
  /** Also runs after a call that failed. */
  readonly always?: boolean;
}

/** What a call asks the storage before it begins. */
interface Gate {
  /** Throws when the process dies at this point. */
  called(): void;
  /** Whether a flush must wait. `look` is called when it no longer must. */
  isHeld(look: () => void): boolean;
}

interface Waiting extends CallKind {
  readonly call: Call;
  readonly done: Done | undefined;
}

export class OpenFile {
  /** Null: not open. The next call opens the file that has the path then. */
  file: SimFile | null = null;
  readonly #proc: Process;
  readonly #gate: Gate;
  readonly #waiting: Waiting[] = [];
  #isBusy = false;
  #fault: Fault | null = null;

  constructor(proc: Process, gate: Gate) {
    this.#proc = proc;
    this.#gate = gate;
  }

  submit(call: Call, done?: Done, kind: CallKind = {}): void {
    this.#waiting.push({ call, done, ...kind });
    this.#next();
  }

  /** Closes the file after the calls so far. */
  release(): void {
    this.submit(
      () => {
        this.#fault = null;
        this.file = null;
        return { takes: 0, fault: null };
      },
      undefined,
      { always: true },
    );
  }

  readonly #next = (): void => {
    const next = this.#waiting[0];
    if (this.#isBusy || next === undefined) return;
    if (next.isFlush && this.#gate.isHeld(this.#next)) return;
    this.#isBusy = true;
    this.#waiting.shift();
    this.#proc.after(0, () => {
      this.#gate.called();
      const { takes, fault, finish }: Begun = next.always || this.#fault === null
        ? next.call(this)
        : { takes: 0, fault: this.#fault };
      this.#proc.after(takes, () => {
        if (finish === undefined) return this.#report(next, fault);
        const late = finish();
        // The report is a later event: as on a real disk, a process can die before it gets it.
        this.#proc.after(0, () => this.#report(next, late));
      });
    });
  };

  #report({ done }: Waiting, fault: Fault | null): void {
    this.#fault ??= fault;
    this.#isBusy = false;
    done?.(fault);
    this.#next();
  }
}
