// What a source knows of the tree at one moment. The source offers every row that it has, and the
// look keeps a bounded number: the largest, and those with the most new znodes, so that a small leak
// is seen beside large neighbours. All times are in ms on one clock, which the source chooses.

/** Whom a row concerns. Null: the source does not know. */
export interface Who {
  /** As `0x…`. */
  readonly session: string | null;
  /** The host, with its login where there is one. */
  readonly client: string | null;
}

export interface Seen extends Who {
  readonly path: string;
  /** How many of its znodes were created lately. It only decides which rows are kept. */
  readonly fresh?: number;
  /**
   * For a source without the whole tree: how many of the row's znodes it has ever learnt of without
   * seeing their creation. They are not growth.
   */
  readonly found?: number;
}

/** The session that has the most znodes in a queue. */
export interface Most extends Who {
  readonly znodes: number;
}

/** A parent of ephemeral sequential znodes. Who: the owner of the first in line. */
export interface SeenQueue extends Seen {
  /** The name of the first in line. */
  readonly first: string;
  readonly waiting: number;
  /** Null: the source does not know the owners. */
  readonly most: Most | null;
  /** When the first and the second in line were created. Null: unknown, or there is none. */
  readonly firstAt: number | null;
  readonly secondAt: number | null;
}

/** A session with ephemerals. `path`: the parent of its newest one. */
export interface SeenOwner extends Seen {
  readonly session: string;
  readonly ephemerals: number;
}

/** A znode with children, the root too. Who: a session that lately created persistent ones in it. */
export interface SeenSubtree extends Seen {
  /** With the znode itself. */
  readonly znodes: number;
  readonly bytes: number;
  /**
   * Of the next three, only the change between looks counts. So a source without the whole tree
   * begins at 0, and counts the creates and deletes that it sees.
   *
   * The plain persistent znodes below it, at any depth.
   */
  readonly persistent: number;
  /** Those of them that have no data. */
  readonly empty: number;
  /** The persistent children ever deleted from those of its znodes that still have one. */
  readonly removed: number;
  /** Whether multis have lately created persistent znodes in it. */
  readonly isBatched: boolean;
}

/** The data of a znode. Who: its last writer. */
export interface SeenData extends Seen {
  readonly bytes: number;
}

/** The children of a znode. Who: a session that creates or lists them. */
export interface SeenList extends Seen {
  readonly children: number;
  /** See `listBytes`. */
  readonly bytes: number;
}

/** Less data than this gets no row. */
export const DATA_BYTES_MIN = 1024;
/** So many rows of a table are kept for their size, and so many for their new znodes. */
export const ROWS_KEPT = 100;

/** A queue in which one session has several znodes is kept like one with new znodes. */
export const queueInterest = (fresh: number, most: number): number => fresh + most - 1;

export class Look {
  readonly queues: Kept<SeenQueue>;
  readonly owners: Kept<SeenOwner>;
  readonly subtrees: Kept<SeenSubtree>;
  readonly data: Kept<SeenData>;
  readonly lists: Kept<SeenList>;

  constructor(rowsMax: number = ROWS_KEPT) {
    this.queues = new Kept(
      rowsMax,
      0,
      ({ waiting }) => waiting,
      ({ fresh, most }) => queueInterest(fresh ?? 0, most?.znodes ?? 1),
    );
    this.owners = new Kept(rowsMax, 1, ({ ephemerals }) => ephemerals);
    this.subtrees = new Kept(rowsMax, 2, ({ znodes }) => znodes);
    this.data = new Kept(rowsMax, DATA_BYTES_MIN, ({ bytes }) => bytes);
    this.lists = new Kept(rowsMax, 5, ({ bytes }) => bytes);
  }
}

export class Kept<T extends Seen> {
  readonly sizeOf: (row: T) => number;
  readonly #sizeMin: number;
  readonly #freshOf: (row: T) => number;
  readonly #largest: Greatest<T>;
  readonly #freshest: Greatest<T>;
  #offered = 0;

  constructor(
    rowsMax: number,
    sizeMin: number,
    sizeOf: (row: T) => number,
    freshOf: (row: T) => number = ({ fresh }) => fresh ?? 0,
  ) {
    this.sizeOf = sizeOf;
    this.#freshOf = freshOf;
    this.#sizeMin = sizeMin;
    this.#largest = new Greatest(rowsMax, -1, sizeOf);
    this.#freshest = new Greatest(rowsMax, 0, freshOf);
  }

  /** How many rows there are, with those that were not kept. */
  get count(): number {
    return this.#offered;
  }

  /** No row that was left out is larger. −1: none was left out. */
  get floor(): number {
    return this.#largest.floor;
  }

  /** The largest first. */
  rows(): T[] {
    return [...new Set([...this.#largest.rows, ...this.#freshest.rows])]
      .sort((a, b) => this.sizeOf(b) - this.sizeOf(a));
  }

  /** True: such a row would not be kept. It is counted, and the caller need not make it. */
  skips(size: number, fresh: number): boolean {
    if (size < this.#sizeMin) return true;
    if (size > this.#largest.floor || fresh > this.#freshest.floor) return false;
    this.#offered += 1;
    return true;
  }

  add(row: T): void {
    if (this.skips(this.sizeOf(row), this.#freshOf(row))) return;
    this.#offered += 1;
    this.#largest.add(row);
    this.#freshest.add(row);
  }
}

/** The rows with the greatest weight, in that order. */
class Greatest<T> {
  readonly rows: T[] = [];
  /** A row must weigh more than this. */
  floor: number;
  readonly #rowsMax: number;
  readonly #weightOf: (row: T) => number;

  constructor(rowsMax: number, floor: number, weightOf: (row: T) => number) {
    this.#rowsMax = rowsMax;
    this.floor = floor;
    this.#weightOf = weightOf;
  }

  add(row: T): void {
    const weight = this.#weightOf(row);
    if (weight <= this.floor) return;
    const { rows } = this;
    rows.splice(rows.findLastIndex((one) => this.#weightOf(one) >= weight) + 1, 0, row);
    if (rows.length <= this.#rowsMax) return;
    this.floor = this.#weightOf(rows[this.#rowsMax]);
    rows.pop();
  }
}
