// What work for clients costs, estimated from operations and sizes alone. turns.ts shares the time
// by these figures. They need not be exact: a factor of two changes only how long a turn is.

import { OpCode } from "../../codec/txn/opcodes.ts";

/** An estimate of processor time, in microseconds. */
export type Micros = number;

export const Cost = {
  /** To read from a socket or to write to it, with the system's part. */
  socket: 8,
  accept: 40,
  read: 2,
  /** To make or forward the txn. The reply costs as much as a read. */
  write: 4,
  session: 20,
  /** A four-letter word with a short answer. */
  word: 20,
  /** A step of SASL, or a digest. */
  login: 20,
} as const;

/** To receive, copy or send these bytes. */
export const costOfBytes = (bytes: number): Micros => bytes >>> 11;

/** To visit these znodes, as for a list of children. */
export const costOfVisits = (znodes: number): Micros => znodes >>> 4;

/** To take in a request of this length. A long reply costs more (reads.ts). */
export function costOfRequest(op: number, length: number): Micros {
  switch (op) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
    case OpCode.delete:
    case OpCode.setData:
      return Cost.write + (length >>> 9);
    case OpCode.multi:
    case OpCode.multiRead:
    case OpCode.setACL:
    case OpCode.setWatches:
    case OpCode.setWatches2:
      return Cost.write + (length >>> 5); // they consist of many short parts
    case OpCode.auth:
    case OpCode.sasl:
      return Cost.login + (length >>> 7);
    default:
      return Cost.read + (length >>> 7);
  }
}
