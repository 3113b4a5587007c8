// What the sources of findings share: the draft of a finding, its words, and bounded tables.

import type { Finding, Protocol } from "../../message.ts";
import type { Cause, What } from "./codes.ts";

/**
 * Something that went wrong, in codes and numbers. explanations.ts sees no more than this. Its code
 * is `what: cause`.
 */
export interface Sign {
  readonly what: What;
  readonly cause?: Cause | null;
  readonly from: number;
  readonly until: number;
  /** The names of the servers that have failed. */
  readonly subjects?: readonly string[];
  /** The hosts of the clients that it is about. */
  readonly hosts?: readonly string[];
  readonly path?: string | null;
  /** The ensemble has got over it at `until`. */
  readonly isOver?: boolean;
  /** Of a link: since when its learner has served. */
  readonly serving?: number;
  /** Of a connection failure: what its port is for. */
  readonly port?: Protocol | null;
  /** Of a connection failure: what had happened to its own session or host before the close. */
  readonly after?: "large packet" | "expired session" | null;
}

/** Asks the table of explanations. A rule that joins many signs leaves out the explained ones. */
export type IsExplained = (sign: Sign) => boolean;

/** A sign with its words. */
export type Draft =
  & Sign
  & Pick<Finding, "what" | "severity" | "text">
  & Partial<Pick<Finding, "guess" | "check" | "sid" | "session" | "address">>
  & {
    /** The filter begins here, to show what has led to it. */
    readonly since?: number;
  };

/** The likely cause, and what to look at. */
export interface Advice {
  readonly guess: string;
  readonly check: string;
}

/** Clients and members are back this long after an election. */
export const RECOVERY_NS = 10e9;

/** A reset names an end as its sender, but another machine may have sent it. */
export const FOREIGN_RESET = {
  more: ", by a packet with another time to live or hardware address than that end's others",
  guess: "a firewall, NAT or balancer sent the reset, or another machine has the same IP address",
  check: "the rules, timeouts and connection tables of those on the way, and ARP with arping -D",
} as const;

export const counted = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;

/** "a, b, c and 2 more". */
export function listed(
  items: readonly string[],
  between: string = ", ",
  last: string = " and ",
  most: number = 3,
): string {
  const more = items.length - most;
  const shown = more > 1 ? [...items.slice(0, most), `${more} more`] : items;
  return [shown.slice(0, -1).join(between), shown.at(-1)].filter(Boolean).join(last);
}

/** 4 ms, 0.37 s. */
export const span = (ns: number): string =>
  ns < 100e6 ? `${Math.max(1, Math.round(ns / 1e6))} ms` : `${(ns / 1e9).toFixed(2)} s`;

export const ROWS_MAX = 8192;

/** Adds a row. A full table first forgets the half that weighs least, of equals the oldest. */
export function added<K, V>(table: Map<K, V>, key: K, row: V, weight: (row: V) => number): V {
  if (table.size >= ROWS_MAX) {
    const rows = [...table].sort(([, a], [, b]) => weight(a) - weight(b));
    for (const [light] of rows.slice(0, ROWS_MAX / 2)) table.delete(light);
  }
  table.set(key, row);
  return row;
}
