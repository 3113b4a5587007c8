// Chooses which rows a report keeps when it cannot keep all: those next to certain spots of the
// capture. The spots take turns, so a busy one does not crowd out a quiet one. Memory is bounded.

export interface Spot<Row> {
  readonly time: number;
  /** Without it, every row belongs to the spot. */
  readonly wants?: (row: Row) => boolean;
}

export class Selection<Row extends { readonly time: number }> {
  /** In the order of their arrival, which is nearly that of their times. */
  #kept: { readonly row: Row; readonly index: number }[] = [];
  #added = 0;
  readonly #size: number;
  readonly #spots: () => readonly Spot<Row>[];

  /** Holds up to twice `size` rows. `spots` are those that are known so far. */
  constructor(size: number, spots: () => readonly Spot<Row>[]) {
    this.#size = size;
    this.#spots = spots;
  }

  get rows(): Row[] {
    return this.#kept.map(({ row }) => row);
  }

  /** How many rows were left out. */
  get left(): number {
    return this.#added - this.#kept.length;
  }

  /** Whether all rows that were left out came after those that are kept. */
  get isBeginning(): boolean {
    return (this.#kept.at(-1)?.index ?? -1) === this.#kept.length - 1;
  }

  /** The stretches of time in which rows were left out. */
  gaps(end: number): [from: number, to: number][] {
    const edge = (index: number, time: number) => ({ index, row: { time } });
    const all = [edge(-1, 0), ...this.#kept, edge(this.#added, end)];
    return all.slice(1).flatMap(({ index, row }, i) =>
      index > all[i].index + 1 ? [[all[i].row.time, row.time]] : []
    );
  }

  add(row: Row): void {
    this.#kept.push({ row, index: this.#added++ });
    if (this.#kept.length >= 2 * this.#size) this.narrow(this.#size, this.#spots());
  }

  /** Keeps `size` rows: those next to the spots, and the first ones if room is left. */
  narrow(size: number, spots: readonly Spot<Row>[]): void {
    if (this.#kept.length <= size) return;
    const { rows } = this;
    const chosen = new Set<number>();
    const walks = new Set(spots.map((spot) => outwards(rows, spot)));
    while (walks.size > 0 && chosen.size < size) {
      for (const walk of walks) {
        const next = walk.next();
        if (next.done === true) walks.delete(walk);
        else if (chosen.add(next.value).size === size) break;
      }
    }
    for (let at = 0; chosen.size < size; at++) chosen.add(at);
    this.#kept = this.#kept.filter((_, at) => chosen.has(at));
  }
}

/** The positions of a spot's rows, the nearest in time first. */
function* outwards<Row extends { readonly time: number }>(
  rows: readonly Row[],
  { time, wants }: Spot<Row>,
): Generator<number> {
  const found = rows.findIndex((row) => row.time >= time);
  let after = found === -1 ? rows.length : found;
  let before = after - 1;
  while (before >= 0 || after < rows.length) {
    const isBefore = after === rows.length ||
      (before >= 0 && time - rows[before].time < rows[after].time - time);
    const at = isBefore ? before-- : after++;
    if (wants?.(rows[at]) ?? true) yield at;
  }
}
