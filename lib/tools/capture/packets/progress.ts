// How far one direction of a connection has come, and so whether a segment is a copy. A "place" is
// where the capture saw a packet: an interface, a way in or out, a tunnel. A segment without news
// is a retransmission at the place that has the news first, and a copy at every other. Bytes are
// compared by their numbers, because offloading cuts and joins segments between two places.

import { ACK, FIN, RST, type Segment, SYN } from "./ip.ts";

/** Two interfaces may look like one place. No sender repeats a whole packet as soon as this. */
const SAME_PLACE_NS = 10e6;
/** No copy is later than this, although queues and the clocks of two machines delay it. */
export const COPY_NS = 1e9;
/** A segment that is further back belongs to another connection on the same ports. */
const BEHIND_MAX = 1 << 28;

export class Progress {
  /** The place and the time of the last segment that was not a copy. */
  place = 0;
  time = -Infinity;
  /** The sequence number of the SYN, if it was captured. */
  isn: number | null = null;
  #digest = 0;
  #next: number | null = null;
  #acked: number | null = null;
  #isReset = false;
  /** All bytes that no place has seen yet lie between these numbers; equal if there are none. */
  #holeFrom = 0;
  #holeTo = 0;

  /** False for a copy. `digest` is equal for equal TCP headers and lengths. */
  accepts(segment: Segment, place: number, digest: number): boolean {
    const age = segment.time - this.time;
    const isAtLead = place === this.place;
    if (digest === this.#digest && age < (isAtLead ? SAME_PLACE_NS : COPY_NS)) return false;
    if (!this.#advance(segment) && !isAtLead && age < COPY_NS) return false;
    this.place = place;
    this.time = segment.time;
    this.#digest = digest;
    return true;
  }

  /** Returns whether the segment has news. */
  #advance({ seq, ack, flags, wireLength }: Segment): boolean {
    if ((flags & RST) !== 0) {
      const isFirst = !this.#isReset;
      this.#isReset = true;
      return isFirst;
    }
    if ((flags & SYN) !== 0) this.isn = seq;
    const acksMore = (flags & ACK) !== 0 && isAhead(ack, this.#acked);
    if (acksMore) this.#acked = ack;
    const end = (seq + wireLength + ((flags & (SYN | FIN)) === 0 ? 0 : 1)) | 0;
    const hasHole = this.#holeFrom !== this.#holeTo;
    if (isAhead(end, this.#next)) {
      if (this.#next !== null && isAfter(seq, this.#next)) {
        if (!hasHole) this.#holeFrom = this.#next;
        this.#holeTo = seq;
      }
      this.#next = end;
      return true;
    }
    const fills = hasHole && end !== seq && isAfter(end, this.#holeFrom) &&
      isAfter(this.#holeTo, seq);
    if (fills && !isAfter(seq, this.#holeFrom)) {
      this.#holeFrom = isAfter(end, this.#holeTo) ? this.#holeTo : end;
    }
    return fills || acksMore;
  }
}

const isAfter = (a: number, b: number): boolean => ((a - b) | 0) > 0;

const isAhead = (number: number, highest: number | null): boolean =>
  highest === null || isAfter(number, highest) || ((number - highest) | 0) < -BEHIND_MAX;
