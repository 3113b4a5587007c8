// The model of state: it remembers looks at a tree, and reports the newest with each row's growth.
//
//   const history = new StateHistory();
//   const look = new Look();                     // at the start, every few seconds, and at the end
//   look.queues.add({ path: "/locks/a", … });    // every row that the source knows (look.ts)
//   history.add(look, nowMs);
//   const report = history.report(nowMs);        // plain data (report.ts)
//   stateFindings(report); stateTables(report);  // findings.ts, tables.ts

import type { Kept, Look, Seen } from "./look.ts";
import type { StateReport, StateRow } from "./report.ts";
import { NOTABLE, notableWaiters, notableZnodes, RISE_MS_MIN, RISE_PARTS, riseOf } from "./rule.ts";

/** Beyond this number, looks are thinned out, the old ones most. */
const LOOKS_MAX = 40;
/** So many stay however old they are, because a large tree gets few. */
const LOOKS_MIN = 8;

/** How one table is followed from look to look. */
interface Measure<T> {
  keyOf(row: T): string;
  /** The size of a row that a look lacks although it has room. Null: unknown. */
  readonly absent: number | null;
  /** What must keep growing, if that is not the size. */
  levelOf?(row: T): number;
  notable(now: T, then: T | null): number;
  /** Whether a rise cannot reach back to this earlier row. */
  hasMoved?(now: T, then: T): boolean;
}

interface Page<T> {
  readonly rows: ReadonlyMap<string, T>;
  readonly count: number;
  readonly floor: number;
  readonly sizeOf: (row: T) => number;
}

type RowOf<Table extends keyof Look> = Look[Table] extends Kept<infer T> ? T : never;

const keyOf = ({ path }: Seen): string => path;

export class StateHistory {
  readonly #keptMs: number;
  readonly #growthMs: number;
  /** Of the looks, the oldest first. */
  readonly #times: number[] = [];
  readonly #tables = {
    queues: new TableHistory<RowOf<"queues">>({
      keyOf,
      absent: 0,
      notable: notableWaiters,
      hasMoved: (now, then) => now.first !== then.first,
    }),
    owners: new TableHistory<RowOf<"owners">>({
      keyOf: ({ session }) => session,
      absent: 0,
      notable: () => NOTABLE.ephemerals,
    }),
    subtrees: new TableHistory<RowOf<"subtrees">>({
      keyOf,
      absent: 1,
      levelOf: ({ persistent }) => persistent,
      notable: notableZnodes,
    }),
    data: new TableHistory<RowOf<"data">>({
      keyOf,
      absent: null,
      notable: () => NOTABLE.dataBytes,
    }),
    // A list that keeps growing is named as a queue, a session or a subtree.
    lists: new TableHistory<RowOf<"lists">>({ keyOf, absent: null, notable: () => Infinity }),
  };

  /** A rise reaches back for `keptMs` at most, and `growth` for about `growthMs`. */
  constructor(keptMs: number = Infinity, growthMs: number = Infinity) {
    this.#keptMs = keptMs;
    this.#growthMs = growthMs;
  }

  /** The same look may be added again, if nothing has changed. */
  add(look: Look, at: number): void {
    const [times, tables] = [this.#times, this.#tables];
    times.push(Math.max(at, times.at(-1) ?? at));
    tables.queues.add(look.queues);
    tables.owners.add(look.owners);
    tables.subtrees.add(look.subtrees);
    tables.data.add(look.data);
    tables.lists.add(look.lists);
    while (times.length > LOOKS_MIN && times[1] <= at - this.#keptMs) this.#forget(0);
    if (times.length <= LOOKS_MAX) return;
    const gaps = times.slice(2).map((next, i) => (next - times[i]) / (at - next + RISE_MS_MIN));
    this.#forget(1 + gaps.indexOf(Math.min(...gaps)));
  }

  #forget(index: number): void {
    this.#times.splice(index, 1);
    for (const table of Object.values(this.#tables)) table.forget(index);
  }

  /** Null before the first look. */
  report(now: number): StateReport | null {
    const times = this.#times;
    if (times.length === 0) return null;
    const at = times[times.length - 1];
    const base = Math.max(0, times.findLastIndex((time) => time <= at - this.#growthMs));
    const seconds = (ms: number): number => Math.max(0, Math.round(ms / 1000));
    const ageOf = (time: number | null): number | null => time === null ? null : seconds(at - time);
    const { queues, owners, subtrees, data, lists } = this.#tables;
    return {
      ageSeconds: seconds(now - at),
      seconds: seconds(at - times[0]),
      growthSeconds: seconds(at - times[base]),
      knowsRises: times.length > RISE_PARTS && at - times[0] >= RISE_MS_MIN,
      counts: {
        queues: queues.count,
        owners: owners.count,
        subtrees: subtrees.count,
        data: data.count,
        lists: lists.count,
      },
      queues: queues.rows(times, base, ({ first, waiting, most, firstAt, secondAt }) => ({
        first,
        waiting,
        most,
        ageSeconds: ageOf(firstAt),
        waitSeconds: ageOf(secondAt),
      })),
      owners: owners.rows(times, base, ({ ephemerals }) => ({ ephemerals })),
      subtrees: subtrees.rows(times, base, ({ znodes, bytes }) => ({ znodes, bytes })),
      data: data.rows(times, base, ({ bytes }) => ({ bytes })),
      lists: lists.rows(times, base, ({ children, bytes }) => ({ children, bytes })),
    };
  }
}

/** One table of each look. */
class TableHistory<T extends Seen> {
  readonly #measure: Measure<T>;
  readonly #pages: Page<T>[] = [];
  #added: Kept<T> | null = null;

  constructor(measure: Measure<T>) {
    this.#measure = measure;
  }

  get count(): number {
    return this.#newest.count;
  }

  get #newest(): Page<T> {
    return this.#pages[this.#pages.length - 1];
  }

  add(kept: Kept<T>): void {
    if (kept === this.#added) return void this.#pages.push(this.#newest);
    this.#added = kept;
    const rows = new Map(kept.rows().map((row) => [this.#measure.keyOf(row), row]));
    this.#pages.push({ rows, count: kept.count, floor: kept.floor, sizeOf: kept.sizeOf });
  }

  forget(index: number): void {
    this.#pages.splice(index, 1);
  }

  /** `base`: the look that growth is counted from. */
  rows<More>(times: readonly number[], base: number, more: (row: T) => More): (StateRow & More)[] {
    return [...this.#newest.rows].map(([key, row]) => ({
      path: row.path,
      session: row.session,
      client: row.client,
      growth: this.#growthOf(key, row, base),
      rise: this.#riseOf(key, row, times),
      ...more(row),
    }));
  }

  #sizeOf(row: T): number {
    return this.#newest.sizeOf(row) - (row.found ?? 0);
  }

  #growthOf(key: string, row: T, base: number): number {
    const { absent } = this.#measure;
    const { rows, floor } = this.#pages[base];
    const size = this.#sizeOf(row);
    const earliest = this.#pages.find((page, i) => i >= base && page.rows.has(key))?.rows.get(key);
    const seen = size - this.#sizeOf(earliest ?? row);
    if (rows.has(key) || absent === null) return seen;
    return floor < 0 ? size - absent : Math.max(seen, size - floor);
  }

  #riseOf(key: string, row: T, times: readonly number[]): StateRow["rise"] {
    const { absent, levelOf, notable, hasMoved } = this.#measure;
    const levels = [];
    for (let i = times.length - 1; i >= 0; i--) {
      const then = this.#pages[i].rows.get(key) ?? null;
      if (then === null && (absent === null || this.#pages[i].floor >= 0)) continue;
      if (then !== null && hasMoved?.(row, then)) break;
      const level = then === null ? 0 : levelOf?.(then) ?? this.#sizeOf(then);
      levels.push({ at: times[i], level, then });
      if (then === null && hasMoved !== undefined) break;
    }
    const past = levels.reverse();
    return riseOf(past, (start) => notable(row, past[start].then));
  }
}
