// What is counted for each row of an account, and what a request costs. The cost follows from the
// operation and the sizes alone, so a server and a capture of its traffic rank clients alike. Times
// would not do: the requests that take longest are often those of the victims.

import { isWrite, OpCode } from "../../codec/txn/opcodes.ts";

export interface Counts {
  /** In small reads: see {@link costOf}. */
  cost: number;
  reads: number;
  writes: number;
  /** Reads and writes that were answered with an error. */
  errors: number;
  /** Of requests, replies and watch events, without the length in front of each. */
  bytes: number;
  /** The longest request or reply. */
  largest: number;
  /** The sum of the times from request to reply, in microseconds. */
  micros: number;
  /** Sessions that began, and that ended. */
  opened: number;
  closed: number;
  /** Requests that set a watch, and watch events that were sent. */
  watchesSet: number;
  events: number;
  /** New znodes that stay until they are deleted. 0 if the source does not see their kind. */
  created: number;
}

export const noCounts = (): Counts => ({
  cost: 0,
  reads: 0,
  writes: 0,
  errors: 0,
  bytes: 0,
  largest: 0,
  micros: 0,
  opened: 0,
  closed: 0,
  watchesSet: 0,
  events: 0,
  created: 0,
});

export function addCounts(sum: Counts, more: Readonly<Counts>): Counts {
  sum.cost += more.cost;
  sum.reads += more.reads;
  sum.writes += more.writes;
  sum.errors += more.errors;
  sum.bytes += more.bytes;
  if (more.largest > sum.largest) sum.largest = more.largest;
  sum.micros += more.micros;
  sum.opened += more.opened;
  sum.closed += more.closed;
  sum.watchesSet += more.watchesSet;
  sum.events += more.events;
  sum.created += more.created;
  return sum;
}

/** Whether it counts as a write. A `check` is a part of a txn, but it only reads a version. */
export const isChange = (op: number): boolean => isWrite(op) && op !== OpCode.check;

/** Every member logs and applies a write. A session also needs a connection. */
export const WRITE_COST = 10;
const SESSION_COST = 50;

/**
 * The work that a request makes, where a small read is 1. `bytes`: of request and reply together.
 * Data is copied in one piece, while a list is put together name by name.
 */
export function costOf(op: number, bytes: number): number {
  if (isListing(op)) return 1 + (bytes >>> 7);
  if (!isChange(op)) return 1 + (bytes >>> 10);
  return (op === OpCode.createSession ? SESSION_COST : WRITE_COST) + (bytes >>> 8);
}

/** Whether the request or its reply is a list of names. */
export const isListing = (op: number): boolean =>
  op === OpCode.getChildren || op === OpCode.getChildren2 || op === OpCode.getEphemerals ||
  op === OpCode.setWatches || op === OpCode.setWatches2;
