// Notices reads that one connection repeats. Every reply comes through here, so it has a few slots
// and makes no objects once they are full. Of the reads that share a slot, the most frequent keeps it.

import { i32 } from "../packets/bytes.ts";
import type { Piece } from "../packets/piece.ts";
import type { Exchange } from "../state.ts";

const SLOTS = 32;
const OP_BITS = 4;
/** A longer pause ends a row of reads. */
const PAUSE_NS = 2e9;
/** Shorter rows are not reported. */
const COUNT_MIN = 5;
/** From the end of a Stat back to the lower halves of its pzxid and its mzxid. */
const [PZXID_BACK, MZXID_BACK] = [4, 56];
/** Length, xid and zxid differ between equal replies. */
const ANSWER_START = 16;

/** A row of reads with the same op and path. It lacks the first ones. */
export interface Repeat {
  op: number;
  path: number;
  from: number;
  until: number;
  count: number;
  /** How many replies differed from the one before. */
  changes: number;
  bytes: number;
  /** The writes of its connection when it began. */
  writesBefore: number;
  /** Stands for the last reply. */
  answer: number;
  /** How many other reads it takes to lose the slot. */
  lead: number;
}

export class Repeats {
  readonly #slots = new Array<Repeat | null>(SLOTS).fill(null);
  /** For each slot two keys: that of its row, and that of the last other read. */
  readonly #keys = new Array<number>(2 * SLOTS).fill(0);
  readonly #report: (repeat: Readonly<Repeat>) => void;

  /** `report` gets each row when it is over, and must copy it. */
  constructor(report: (repeat: Readonly<Repeat>) => void) {
    this.#report = report;
  }

  read({ op, path, time }: Exchange, reply: Piece, writes: number): void {
    const at = (path + 11 * op) & (SLOTS - 1);
    const keys = this.#keys;
    const key = path << OP_BITS | op;
    // Most reads do not come twice in a row, and need not touch the slot.
    if (key !== keys[2 * at] && key !== keys[2 * at + 1]) return void (keys[2 * at + 1] = key);
    const row = this.#slots[at] ??= newRepeat();
    const isGoingOn = time - row.until < PAUSE_NS;
    if (row.path === path && row.op === op && isGoingOn) {
      const answer = answerOf(reply);
      if (answer !== row.answer) row.changes += 1;
      row.answer = answer;
      row.until = time;
      row.count += 1;
      row.lead += 1;
      row.bytes += reply.size;
    } else if (!isGoingOn || --row.lead < 0) {
      if (row.count >= COUNT_MIN) this.#report(row);
      keys[2 * at] = key;
      row.op = op;
      row.path = path;
      row.from = row.until = time;
      row.count = 1;
      row.changes = row.lead = 0;
      row.bytes = reply.size;
      row.writesBefore = writes;
      row.answer = answerOf(reply);
    }
  }

  end(): void {
    for (const row of this.#slots) if (row !== null && row.count >= COUNT_MIN) this.#report(row);
    this.#slots.fill(null);
  }
}

/** The size and the last bytes of a reply change with its data, its children or its error. */
function answerOf({ bytes, start, end, size }: Piece): number {
  const hasStat = end - MZXID_BACK >= start + ANSWER_START;
  const mzxid = hasStat ? i32(bytes, end - MZXID_BACK) : 0;
  return (Math.imul(Math.imul(size, 31) + mzxid, 31) + i32(bytes, end - PZXID_BACK)) & 0x3fffffff;
}

const newRepeat = (): Repeat => ({
  op: 0,
  path: 0,
  from: NaN,
  until: NaN,
  count: 0,
  changes: 0,
  bytes: 0,
  writesBefore: 0,
  answer: 0,
  lead: 0,
});
