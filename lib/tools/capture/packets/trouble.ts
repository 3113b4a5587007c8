// Notes the trouble that TCP itself shows in one direction of a connection: bytes that are sent again
// and again, and a receiver whose window stays closed. tcp.ts calls this only for such packets.

import type { Payload } from "./ip.ts";

/** A packet that was captured twice follows sooner. A sender waits longer before it repeats one. */
export const COPY_NS = 2e6;

const STALL_COUNT = 3;
const STALL_NS = 1e9;

/** The repetitions of one segment. */
export interface Stall {
  readonly seq: number;
  readonly size: number;
  readonly from: number;
  until: number;
  count: number;
  /** Packets of the other end before the first repetition. */
  readonly packetsBefore: number;
  /** The other end has sent something between the repetitions. */
  isHeard: boolean;
  /** The acknowledgement had passed the point of capture before the last repetition. */
  isAcked: boolean;
}

/** A time in which one end could take no more bytes. */
export interface Closure {
  readonly from: number;
  until: number;
}

export class Trouble {
  /** Segments that were sent again. */
  repeats = 0;
  /** Those of them that the other end has got twice. */
  needless = 0;
  longestStall: Stall | null = null;
  longestClosure: Closure | null = null;
  #stall: Stall | null = null;
  #closure: Closure | null = null;

  /** This end has sent these bytes before. The other end has sent `heard` packets so far. */
  repeated(seq: number, payload: Payload, heard: number, isAcked: boolean): void {
    const { wireLength: size, time } = payload;
    this.repeats += 1;
    const fresh = { seq, size, from: time, until: time, count: 0, isHeard: false, isAcked: false };
    if (this.#stall?.seq !== seq) this.#stall = { ...fresh, packetsBefore: heard };
    const stall = this.#stall;
    stall.until = time;
    stall.count += 1;
    stall.isHeard = heard > stall.packetsBefore;
    stall.isAcked = isAcked;
    if (lengthOf(stall) >= lengthOf(this.longestStall)) this.longestStall = stall;
  }

  /** This end has announced its window. */
  window(isClosed: boolean, time: number): void {
    const closure = this.#closure ??= isClosed ? { from: time, until: time } : null;
    if (closure === null) return;
    closure.until = time;
    if (lengthOf(closure) >= lengthOf(this.longestClosure)) this.longestClosure = closure;
    if (!isClosed) this.#closure = null;
  }
}

/** One direction of a connection. */
interface Direction {
  trouble: Trouble | null;
}

export const lengthOf = (time: Closure | null): number =>
  time === null ? 0 : time.until - time.from;

/** The longest stall of one side, if that is more than the loss of a packet or two. */
export function stallOf({ trouble }: Direction): Stall | null {
  const stall = trouble?.longestStall ?? null;
  return stall !== null && stall.count >= STALL_COUNT && lengthOf(stall) >= STALL_NS ? stall : null;
}

/** A silence on such a connection says nothing about the programs at its ends. */
export const hasStalled = ({ halves }: { readonly halves: readonly Direction[] }): boolean =>
  halves.some((half) => stallOf(half) !== null);

export const troubleOf = (half: Direction): Trouble => half.trouble ??= new Trouble();
