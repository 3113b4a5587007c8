// One table of an account: counts by name, for each of the last periods and in total. It has a limit
// on its rows. At the limit, the cheaper half gives its counts to rows with wider names, such as
// `/jobs/**`. So nothing is lost from the sums, and a costly name keeps its row.

import { addCounts, type Counts, noCounts } from "./counts.ts";

/** A row at one moment. */
export interface Entry {
  readonly name: string;
  /** Of the periods that were asked for. */
  readonly recent: Counts;
  /** Since the name got its row. */
  readonly total: Counts;
  /** The last note that was not empty. */
  note: string;
}

interface Period {
  readonly number: number;
  readonly counts: Counts;
}

class Row {
  /** Oldest first. Only those in which something happened. */
  periods: Period[] = [];
  /** The sum of the periods that are no longer kept. */
  earlier: Counts | null = null;
  note = "";

  add(number: number, counts: Readonly<Counts>, kept: number): void {
    const { periods } = this;
    let at = periods.length;
    while (at > 0 && periods[at - 1].number > number) at -= 1;
    if (at > 0 && periods[at - 1].number === number) addCounts(periods[at - 1].counts, counts);
    else periods.splice(at, 0, { number, counts: addCounts(noCounts(), counts) });
    if (periods.length <= kept) return;
    this.earlier = addCounts(this.earlier ?? noCounts(), periods[0].counts);
    periods.shift();
  }

  take(other: Row, kept: number): void {
    for (const { number, counts } of other.periods) this.add(number, counts, kept);
    if (other.earlier !== null) this.earlier = addCounts(this.earlier ?? noCounts(), other.earlier);
    this.note ||= other.note;
  }

  since(first: number): Counts {
    const sum = noCounts();
    for (const { number, counts } of this.periods) if (number >= first) addCounts(sum, counts);
    return sum;
  }

  costSince(first: number): number {
    return this.periods.reduce((sum, one) => one.number >= first ? sum + one.counts.cost : sum, 0);
  }
}

export class Ledger {
  readonly #rowsMax: number;
  readonly #kept: number;
  readonly #wider: (name: string) => string;
  readonly #rows = new Map<string, Row>();
  /** Its cost grows by that of the costliest row, each time that rows are given up. */
  readonly #slack = new Row();

  /**
   * `kept`: how many periods can be asked for. `wider` names the row that takes the counts of
   * another. Repeated, it must lead to a few names that it leaves as they are.
   */
  constructor(rowsMax: number, kept: number, wider: (name: string) => string) {
    this.#rowsMax = rowsMax;
    this.#kept = kept;
    this.#wider = wider;
  }

  get size(): number {
    return this.#rows.size;
  }

  add(name: string, period: number, counts: Readonly<Counts>, note = ""): void {
    if (this.#rows.size >= this.#rowsMax && !this.#rows.has(name)) this.#makeRoom(period);
    const row = rowIn(this.#rows, name);
    row.add(period, counts, this.#kept);
    if (note !== "") row.note = note;
  }

  /**
   * The rows with a cost since the period `first`, the costliest first. Beyond about `rowsMax`,
   * they are added up under wider names. `slack`: the most cost that one name may have left to those.
   */
  read(first: number, rowsMax = Infinity): { entries: Entry[]; slack: number } {
    const ranked = this.#ranked(first).filter(({ cost }) => cost > 0);
    const own = Math.ceil(rowsMax * 3 / 4);
    const rest = ranked.length > rowsMax ? ranked.splice(own) : [];
    const rows = this.#widened(rest, rowsMax - own);
    for (const { name, row } of ranked) {
      if (rows.has(name)) rows.get(name)?.take(row, this.#kept);
      else rows.set(name, row);
    }
    const entries = Array.from(rows, ([name, row]) => ({
      name,
      recent: row.since(first),
      total: addCounts(row.since(-Infinity), row.earlier ?? noCounts()),
      note: row.note,
    })).sort((a, b) => b.recent.cost - a.recent.cost);
    return { entries, slack: this.#slack.costSince(first) + (rest.at(0)?.cost ?? 0) };
  }

  #ranked(first: number): Ranked[] {
    return Array.from(this.#rows, ([name, row]) => ({ name, row, cost: row.costSince(first) }))
      .sort((a, b) => b.cost - a.cost);
  }

  /** Frees half of the rows. A smaller part would make this happen more often. */
  #makeRoom(period: number): void {
    const cheap = this.#ranked(period - this.#kept + 1).slice(this.#rowsMax >> 1);
    this.#slack.add(period, { ...noCounts(), cost: cheap[0].cost }, this.#kept);
    for (const { name } of cheap) this.#rows.delete(name);
    for (const [name, row] of this.#widened(cheap, this.#rowsMax >> 3)) {
      rowIn(this.#rows, name).take(row, this.#kept);
    }
  }

  /** New rows with the same counts, under names that are wide enough to need at most `rowsMax`. */
  #widened(rows: readonly Named[], rowsMax: number): Map<string, Row> {
    let names = rows.map(({ name }) => this.#wider(name));
    for (let distinct = new Set(names); distinct.size > rowsMax; distinct = new Set(names)) {
      const wider = new Map(Array.from(distinct, (name) => [name, this.#wider(name)]));
      if (names.every((name) => wider.get(name) === name)) break;
      names = names.map((name) => wider.get(name) ?? name);
    }
    const sums = new Map<string, Row>();
    rows.forEach(({ row }, i) => rowIn(sums, names[i]).take(row, this.#kept));
    return sums;
  }
}

interface Named {
  readonly name: string;
  readonly row: Row;
}

interface Ranked extends Named {
  readonly cost: number;
}

function rowIn(rows: Map<string, Row>, name: string): Row {
  let row = rows.get(name);
  if (row === undefined) rows.set(name, row = new Row());
  return row;
}
