// Decides when a gap in a TCP stream is final, and when a packet belongs to a later connection on
// the same ports. The limits follow from how packets are captured: packets of two queues may be in
// the wrong order for a fraction of a second, while a sender repeats lost data within seconds.

import { ACK, type Segment } from "./ip.ts";
import type { Flow, Half } from "./flows.ts";
import type { Side } from "./piece.ts";

/**
 * How long, and for how many packets of the flow, a hole known to be a loss may still be filled.
 */
export const REORDER_NS = 100e6;
const REORDER_PACKETS = 64;
const REORDER_OVERALL = 16;
/** How long any other hole may last: a sender repeats an unacknowledged segment before that. */
const HOLE_NS = 5e9;

/** When the earliest of the held segments was seen; infinite when there is none. */
export const oldest = (half: Half): number =>
  half.pending.reduce((least, held) => Math.min(least, held.time), Number.POSITIVE_INFINITY);

/** True while segments of either side are held. */
export const isHolding = (flow: Flow): boolean =>
  flow.halves[0].pending.length + flow.halves[1].pending.length > 0;

/** The side of the segment that has been held longest; one of them holds something. */
export function sideOfOldest(flow: Flow): Side {
  const [a, b] = flow.halves;
  if (a.pending.length === 0 || b.pending.length === 0) return a.pending.length > 0 ? 0 : 1;
  return oldest(a) <= oldest(b) ? 0 : 1;
}

/** True when the oldest held segment has waited long enough for what is missing before it. */
export function isHopeless(flow: Flow, time: number, packets: number): boolean {
  for (const half of flow.halves) {
    const first = half.pending[0];
    if (first === undefined) continue;
    const waited = time - first.time;
    if (waited > HOLE_NS) return true;
    // Time alone proves nothing: a packet out of place may carry a time far from its neighbours'.
    const isLate = waited > REORDER_NS && packets - first.overall >= REORDER_OVERALL;
    if (!isLate && flow.packets - first.order < REORDER_PACKETS) continue;
    const isHole = half.isKnown && ((first.seq - half.next) | 0) > 0;
    if (!isHole) return true;
    if (half.isAckKnown && ((half.acked - first.seq) | 0) >= 0) return true;
  }
  return false;
}

/**
 * Where a stream starts whose SYN was not captured: at the first byte held, or where the other
 * side's first acknowledgement says; null when neither is there.
 */
export function startOf(half: Half, other: Half): number | null {
  const [first] = half.pending;
  if (first !== undefined) return first.seq;
  if (half.isKnown) return half.next;
  const [answer] = other.pending;
  if (answer !== undefined && answer.hasAck) return answer.ack;
  return half.isAckKnown ? half.acked : null;
}

/** The other end still waited for bytes that came before the first captured ones of this half. */
export const beginsAfterGap = ({ isAckKnown, next, bytes, lostBytes, firstAcked }: Half): boolean =>
  isAckKnown && ((next - bytes - lostBytes - firstAcked) | 0) > 0;

/** True when a SYN belongs to a later connection than the one the flow holds. */
export function isNewConnection(flow: Flow, side: Side, segment: Segment): boolean {
  const half = flow.halves[side];
  if (half.isn !== null) return half.isn !== segment.seq;
  // The answer to a SYN names it.
  const { isn } = flow.halves[side ^ 1];
  if ((segment.flags & ACK) !== 0 && isn !== null) return segment.ack !== ((isn + 1) | 0);
  if (flow.packets === 0) return false;
  if (flow.state === "closed") return true;
  const first = half.pending[0];
  const start = (segment.seq + 1) | 0;
  if (flow.state === "settling" && first !== undefined) {
    const ahead = (first.seq - start) | 0;
    return ahead < 0 || ahead > 1 << 20;
  }
  if (flow.state === "settling") return false;
  return half.isKnown && ((half.next - half.bytes - half.lostBytes) | 0) !== start;
}

/** True when data on a closed flow is new: the reset was not one, or the ports are used again. */
export function isReusedPort(flow: Flow, side: Side, segment: Segment): boolean {
  const half = flow.halves[side];
  if (segment.wireLength === 0) return false;
  const distance = (segment.seq - half.next) | 0;
  return !half.isKnown || distance >= 0 || distance < -(1 << 24);
}
