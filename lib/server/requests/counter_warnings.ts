// Warns of znodes whose sequence counter nears its end or has reached it. It reads the tree's own
// list, so it also names a counter that came with a snapshot and gets no further create.

import { earlier } from "../../base/earlier.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { CounterLevel } from "../tree/high_counters.ts";
import type { Tree } from "../tree/tree.ts";
import { counterAdvice, counterRows } from "../usage/state/counters.ts";

/** The lines of a level are repeated after the first pause, or after the second if it has news. */
const PAUSE = { usual: 3_600_000, news: 60_000 };
const LINES_MAX = 5;

export interface CounterWarningsDeps {
  readonly tree: Tree;
  readonly note: Trace["note"];
  readonly mono: Millis;
}

interface Warning {
  readonly level: CounterLevel;
  readonly text: string;
  /** When it was last written, and the arrivals of its level at that time. */
  at: Millis;
  arrivals: number;
}

export class CounterWarnings {
  readonly #state: CounterWarningsDeps;
  readonly #full: Warning;
  readonly #near: Warning;

  constructor(state: CounterWarningsDeps) {
    this.#state = state;
    const { full, near } = state.tree.highCounters;
    const never = { at: -Infinity, arrivals: 0 };
    const isFull = "a sequence counter is full, so sequential creates fail, or repeat a number " +
      "under a Java leader";
    this.#full = { level: full, text: isFull, ...never };
    this.#near = { level: near, text: "a sequence counter nears its end", ...never };
  }

  /** Null while no counter is high. */
  get deadline(): Millis | null {
    if (this.#state.tree.highCounters.size === 0) return null;
    return earlier(this.#dueAt(this.#full), this.#dueAt(this.#near));
  }

  tick(): void {
    if (this.deadline === null) return;
    for (const warning of [this.#full, this.#near]) {
      if (this.#state.mono >= (this.#dueAt(warning) ?? Infinity)) this.#write(warning);
    }
  }

  #dueAt({ level, at, arrivals }: Warning): Millis | null {
    if (level.counters.size === 0) return null;
    return Math.max(this.#state.mono, at + (level.arrivals > arrivals ? PAUSE.news : PAUSE.usual));
  }

  #write(warning: Warning): void {
    const { tree, note, mono } = this.#state;
    const { level, text } = warning;
    [warning.at, warning.arrivals] = [mono, level.arrivals];
    const rows = counterRows(tree, level, LINES_MAX);
    const omitted = level.counters.size - rows.length;
    for (const row of rows) {
      note("warn", "server", text, {
        ...row,
        ...omitted > 0 && row === rows.at(-1) ? { omitted } : {},
        hint: counterAdvice(row.path),
      });
    }
  }
}
