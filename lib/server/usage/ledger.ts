// One table of an account: counts by name, for each of the last periods. It has a limit
// on its rows. At the limit, the cheaper half gives its counts to rows with wider names, such as
// `/jobs/**`. So nothing is lost from the sums, and a costly name keeps its row. Names with
// errors or watches have room of their own, because they matter even if they cost little.

import { addCounts, type Counts, noCounts } from "./counts.ts";
import { foldedNames } from "./folding.ts";

/** A row at one moment. */
export interface Entry {
  readonly name: string;
  /** Of the periods that were asked for. */
  readonly recent: Counts;
  /** The writes since the name got its row. */
  totalWrites: number;
  /** The last note that was not empty. */
  note: string;
}

interface Period {
  readonly number: number;
  readonly counts: Counts;
}

/** The counts that decide whether a row keeps its name. */
type Sums = Pick<Counts, "cost" | "errors" | "watchesSet">;

class Row {
  /** Oldest first. Only those in which something happened. */
  periods: Period[] = [];
  totalWrites = 0;
  note = "";

  add(number: number, counts: Readonly<Counts>, kept: number): void {
    const { periods } = this;
    let at = periods.length;
    while (at > 0 && periods[at - 1].number > number) at -= 1;
    if (at > 0 && periods[at - 1].number === number) addCounts(periods[at - 1].counts, counts);
    else if (at === periods.length) periods.push({ number, counts: { ...counts } });
    else periods.splice(at, 0, { number, counts: { ...counts } });
    if (periods.length > kept) periods.shift();
  }

  take(other: Row, kept: number): void {
    for (const { number, counts } of other.periods) this.add(number, counts, kept);
    this.totalWrites += other.totalWrites;
    this.note ||= other.note;
  }

  /** This and the next go from the end, so that they do not touch older periods. */
  addTo(entry: Entry, first: number): void {
    const { periods } = this;
    for (let i = periods.length - 1; i >= 0 && periods[i].number >= first; i--) {
      addCounts(entry.recent, periods[i].counts);
    }
    entry.totalWrites += this.totalWrites;
    entry.note ||= this.note;
  }

  sumsSince(first: number): Sums {
    const { periods } = this;
    const sums = { cost: 0, errors: 0, watchesSet: 0 };
    for (let i = periods.length - 1; i >= 0 && periods[i].number >= first; i--) {
      const { cost, errors, watchesSet } = periods[i].counts;
      sums.cost += cost;
      sums.errors += errors;
      sums.watchesSet += watchesSet;
    }
    return sums;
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
    let row = this.#rows.get(name);
    if (row === undefined && this.#rows.size >= this.#rowsMax) this.#makeRoom(period);
    row ??= rowIn(this.#rows, name);
    row.add(period, counts, this.#kept);
    row.totalWrites += counts.writes;
    if (note !== "") row.note = note;
  }

  /** This much cost was added under wider names than its own. */
  addSlack(period: number, cost: number): void {
    this.#slack.add(period, { ...noCounts(), cost }, this.#kept);
  }

  /**
   * The rows with a cost since the period `first`, the costliest first. Beyond about `rowsMax`,
   * they are added up under wider names. `slack`: the most cost that one name may have left to those.
   */
  read(first: number, rowsMax = Infinity): { entries: Entry[]; slack: number } {
    const all = this.#ranked(first).filter(({ cost }) => cost > 0);
    const room = all.length > rowsMax ? Math.ceil(rowsMax * 3 / 4) : all.length;
    const { own, rest } = divided(all, room);
    const ranked = [...own, ...rest];
    const names = [...own.map(({ name }) => name), ...this.#widerNames(rest, rowsMax - room)];
    const sums = new Map<string, Entry>();
    names.forEach((name, i) => {
      const entry = sums.get(name) ?? { name, recent: noCounts(), totalWrites: 0, note: "" };
      sums.set(name, entry);
      ranked[i].row.addTo(entry, first);
    });
    const entries = [...sums.values()].sort((a, b) => b.recent.cost - a.recent.cost);
    return { entries, slack: this.#slack.sumsSince(first).cost + (rest.at(0)?.cost ?? 0) };
  }

  /** The names without a cost since the period `first`, each with its earlier writes. */
  *idleSince(first: number): Iterable<[name: string, totalWrites: number]> {
    for (const [name, row] of this.#rows) {
      if (row.sumsSince(first).cost === 0) yield [name, row.totalWrites];
    }
  }

  #ranked(first: number): Ranked[] {
    const ranked: Ranked[] = [];
    this.#rows.forEach((row, name) => {
      const { cost, errors, watchesSet } = row.sumsSince(first);
      ranked.push({ name, row, cost, errors, watchesSet });
    });
    return ranked.sort((a, b) => b.cost - a.cost);
  }

  /** Frees half of the rows. A smaller part would make this happen more often. */
  #makeRoom(period: number): void {
    const first = period - this.#kept + 1;
    const cheap = divided(this.#ranked(first), this.#rowsMax >> 1).rest;
    this.addSlack(period, cheap[0].cost);
    for (const { name } of cheap) this.#rows.delete(name);
    this.#widerNames(cheap, this.#rowsMax >> 3)
      .forEach((name, i) => rowIn(this.#rows, name).take(cheap[i].row, this.#kept));
  }

  #widerNames(rows: readonly Ranked[], rowsMax: number): string[] {
    return foldedNames(rows.map(({ name }) => name), rowsMax, this.#wider);
  }
}

/** Of the rows that keep their names, this share is for errors, and as much for watches. */
const RESERVED_SHARE = 1 / 5;

/** Chooses `room` rows that keep their names. Both lists stay in the order of `ranked`. */
function divided(
  ranked: readonly Ranked[],
  room: number,
): { own: readonly Ranked[]; rest: readonly Ranked[] } {
  if (ranked.length <= room) return { own: ranked, rest: [] };
  const most = (countOf: (one: Ranked) => number): Ranked[] =>
    ranked.filter((one) => countOf(one) > 0).sort((a, b) => countOf(b) - countOf(a))
      .slice(0, Math.floor(room * RESERVED_SHARE));
  const reserved = new Set([...most((one) => one.errors), ...most((one) => one.watchesSet)]);
  let left = room - reserved.size;
  const [own, rest]: Ranked[][] = [[], []];
  for (const one of ranked) (reserved.has(one) || left-- > 0 ? own : rest).push(one);
  return { own, rest };
}

interface Ranked extends Readonly<Sums> {
  readonly name: string;
  readonly row: Row;
}

function rowIn(rows: Map<string, Row>, name: string): Row {
  let row = rows.get(name);
  if (row === undefined) rows.set(name, row = new Row());
  return row;
}
