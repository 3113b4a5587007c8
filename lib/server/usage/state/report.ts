// The state of a tree at one moment, as plain data. This is the field `state` of the page `usage`
// and of `zkpeer top --json`.

import type { Most, Who } from "./look.ts";

/** A steady rise that goes on until now (rule.ts). */
export interface Rise {
  readonly gain: number;
  readonly seconds: number;
}

export interface StateRow extends Who {
  readonly path: string;
  /** By how much its size has changed in the report's `growthSeconds`. */
  readonly growth: number;
  /** Null: the row does not keep growing. */
  readonly rise: Rise | null;
}

/** Its size is `waiting`. */
export interface QueueRow extends StateRow {
  readonly first: string;
  readonly waiting: number;
  /** Null: unknown. */
  readonly most: Most | null;
  /** The ages of the first and the second in line. Null: unknown, or there is none. */
  readonly ageSeconds: number | null;
  readonly waitSeconds: number | null;
}

export interface OwnerRow extends StateRow {
  readonly ephemerals: number;
}

/** Its size is `znodes`. Its rise counts only persistent ones. */
export interface SubtreeRow extends StateRow {
  readonly znodes: number;
  readonly bytes: number;
}

export interface DataRow extends StateRow {
  readonly bytes: number;
}

export interface ListRow extends DataRow {
  readonly children: number;
}

/** A znode that has used nine tenths of its sequence numbers, or more. */
export interface CounterRow {
  readonly path: string;
  /** The number of its next sequential child. */
  readonly counter: number;
  /** How many more children it can get before the counter is full. */
  readonly left: number;
}

export interface Counters {
  /** With those that have no row. */
  readonly count: number;
  /** The fewest numbers left come first. */
  readonly rows: readonly CounterRow[];
}

export const STATE_TABLES = ["queues", "owners", "subtrees", "data", "lists"] as const;
export type StateTable = typeof STATE_TABLES[number];

/**
 * Each list has the largest row first.
 * @internal
 */
export interface StateReport {
  /** The report may lack the changes of this many seconds. 0 while the tree is unchanged. */
  readonly ageSeconds: number;
  /** The time that all looks cover, and the time that `growth` covers. */
  readonly seconds: number;
  readonly growthSeconds: number;
  /** False: there are too few looks to tell whether a row keeps growing. */
  readonly knowsRises: boolean;
  /** How many rows each table has, with those that were left out. */
  readonly counts: Readonly<Record<StateTable, number>>;
  readonly queues: readonly QueueRow[];
  readonly owners: readonly OwnerRow[];
  readonly subtrees: readonly SubtreeRow[];
  readonly data: readonly DataRow[];
  readonly lists: readonly ListRow[];
  /** Absent: the source is a capture. */
  readonly counters?: Counters;
}

/** Fills in the clients that the report lacks. */
export function withClients(
  report: StateReport,
  clientOf: (session: string) => string | null | undefined,
): StateReport {
  const withClient = <T extends Who>(who: T): T => {
    const client = who.client === null && who.session !== null ? clientOf(who.session) : null;
    return client ? { ...who, client } : who;
  };
  const named = <T extends StateRow>(rows: readonly T[]): T[] => rows.map(withClient);
  return {
    ...report,
    queues: named(report.queues).map((row) =>
      row.most ? { ...row, most: withClient(row.most) } : row
    ),
    owners: named(report.owners),
    subtrees: named(report.subtrees),
    data: named(report.data),
    lists: named(report.lists),
  };
}

/** Everybody whom the report names. */
export const namedIn = (report: StateReport): Who[] => [
  ...STATE_TABLES.flatMap((table): readonly StateRow[] => report[table]),
  ...report.queues.flatMap(({ most }) => most ?? []),
];

export const isBelow = (path: string, top: string): boolean =>
  path.length > top.length && (top === "/" || (path[top.length] === "/" && path.startsWith(top)));
