// TCP reassembly: gives the bytes of both sides of every connection in the order in which its ends
// saw them. A segment that acknowledges bytes of the other side waits for those bytes, so a reply
// never comes before its request, even where the capture has them the other way round. A gap in a
// stream is reported as a loss, with its length, when holes.ts decides that it is final.

import { ACK, FIN, type Payload, RST, type Segment, SYN } from "./ip.ts";
import { type Flow, FlowTable, type Half, type Held, sideOf } from "./flows.ts";
import {
  isHolding,
  isHopeless,
  isNewConnection,
  isReusedPort,
  oldest,
  REORDER_NS,
  sideOfOldest,
  startOf,
} from "./holes.ts";
import { newPiece, type Piece, type Side } from "./piece.ts";
import { COPY_NS, troubleOf } from "./trouble.ts";

/**
 * Why bytes are missing: not in the capture at all, or cut off by its snap length.
 * @internal
 */
export type LossReason = "not captured" | "cut";

/** @internal */
export type CloseReason = "fin" | "reset" | "replaced" | "idle" | "end of capture";

/**
 * Receives the streams of all connections.
 * @internal
 */
export interface TcpSink {
  /** The first packet of a flow; `flow.opener` is not yet settled. */
  opened(flow: Flow): void;
  /** The next bytes of one side. */
  data(flow: Flow, piece: Piece): void;
  /** The next `length` bytes of one side are missing. */
  lost(flow: Flow, side: Side, length: number, why: LossReason, time: number): void;
  /** One side will send no more. */
  ended(flow: Flow, side: Side, time: number): void;
  closed(flow: Flow, why: CloseReason, time: number): void;
}

export interface TcpLimits {
  /** How many bytes may wait after gaps: of one flow, and of all. */
  readonly flowBytes: number;
  readonly allBytes: number;
  readonly flows: number;
  /** Nanoseconds of silence after which an open flow is forgotten. */
  readonly idle: number;
}

export const TCP_LIMITS: TcpLimits = {
  flowBytes: 8 << 20,
  allBytes: 64 << 20,
  flows: 50_000,
  idle: 2 * 3600e9,
};

/** How much of a connection that began before the capture is held until it is put in order. */
const SETTLE_PACKETS = 8;
const SETTLE_NS = 50e6;
/** A jump of more than this is another connection on the same ports. */
const JUMP = 1 << 28;
const SWEEP_NS = 50e6;
const FORGET_NS = 60e9;
/** What a held segment costs besides its bytes: small ones, cut ones and FINs are not free. */
const HELD_COST = 1024;

export class TcpReader {
  readonly flows = new FlowTable();
  readonly #sink: TcpSink;
  readonly #limits: TcpLimits;
  readonly #waiting = new Set<Flow>();
  #waitingBytes = 0;
  #nextSweep = Number.NEGATIVE_INFINITY;
  #nextForget = Number.NEGATIVE_INFINITY;
  #packets = 0;
  /** Where the current segment comes from. */
  #file = 0;
  readonly #piece = newPiece(0);

  constructor(sink: TcpSink, limits: TcpLimits = TCP_LIMITS) {
    this.#sink = sink;
    this.#limits = limits;
  }

  /** `found`: its flow, if the caller has just looked it up. */
  segment(segment: Segment, found: Flow | null = null): void {
    const { time, flags } = segment;
    this.#packets += 1;
    this.#file = segment.file;
    const isSwept = time >= this.#nextSweep;
    if (isSwept) this.#sweep(time); // that may remove a flow
    let flow = (isSwept ? null : found) ?? this.flows.find(segment) ?? this.#open(segment);
    let side = sideOf(flow, segment) ?? 0;
    if ((flags & SYN) !== 0) {
      if (isNewConnection(flow, side, segment)) {
        this.#finish(flow, "replaced", time);
        this.flows.remove(flow);
        flow = this.#open(segment);
        side = 0;
      }
      this.#start(flow, side, segment);
    }
    flow.lastTime = time;
    flow.packets += 1;
    if (flow.state !== "closed") this.#receive(flow, side, segment);
    else if (isReusedPort(flow, side, segment)) this.#jumped(flow, segment);
  }

  /**
   * The capture is over: hands on everything that is held, and reports what is missing before it.
   */
  end(): void {
    for (const flow of this.flows.all()) {
      if (flow.state !== "closed") this.#finish(flow, "end of capture", flow.lastTime);
      this.flows.remove(flow);
    }
  }

  #open(segment: Segment): Flow {
    if (this.flows.size >= this.#limits.flows) this.#evict(segment.time);
    const flow = this.flows.make(segment);
    this.#sink.opened(flow);
    return flow;
  }

  /** A SYN, with or without ACK, shows where streams begin. */
  #start(flow: Flow, side: Side, segment: Segment): void {
    const half = flow.halves[side];
    const other = flow.halves[side ^ 1];
    const isAnswer = (segment.flags & ACK) !== 0;
    if (segment.time - half.sentTime > COPY_NS && ++half.syns > 1) troubleOf(half).repeats += 1;
    if (half.bytes === 0) half.sentTime = segment.time;
    if (half.isn === null) {
      half.isn = segment.seq;
      if (half.bytes === 0) half.next = (segment.seq + 1) | 0;
      half.isKnown = true;
    }
    flow.opener ??= isAnswer ? (side ^ 1) as Side : side;
    if (isAnswer && other.isn === null) {
      other.isn = (segment.ack - 1) | 0;
      if (other.bytes === 0) other.next = segment.ack;
      other.isKnown = true;
    }
    if (flow.state === "settling") this.#settle(flow, segment.time);
  }

  #receive(flow: Flow, side: Side, segment: Segment): void {
    const half = flow.halves[side];
    const other = flow.halves[side ^ 1];
    if (half.packets++ === 0) {
      half.hopsLeft = segment.hopsLeft;
      half.lastHop = segment.lastHop;
      half.firstFile = segment.file;
    }
    half.lastSeq = segment.seq;
    const { flags, time } = segment;
    const hasAck = (flags & ACK) !== 0;
    if ((flags & (FIN | RST)) !== 0 && time < flow.closeTime) {
      flow.closer = side;
      flow.closeTime = time;
    } else if (flow.closer !== null && side !== flow.closer && time < flow.answerTime) {
      flow.answerTime = time;
    }
    if ((flags & RST) !== 0) return this.#reset(flow, side, segment);
    if (segment.window === 0 || half.trouble !== null) {
      troubleOf(half).window(segment.window === 0, time);
    }
    if (segment.reportsDuplicate && other.trouble !== null) other.trouble.needless += 1;
    if (hasAck && other.bytes === 0) {
      const isLower = !other.isAckKnown || ((segment.ack - other.firstAcked) | 0) < 0;
      if (isLower) other.firstAcked = segment.ack;
    }
    if (hasAck && (!other.isAckKnown || ((segment.ack - other.acked) | 0) > 0)) {
      other.acked = segment.ack;
      other.isAckKnown = true;
      // If nothing else does, the opener's first acknowledgement says where the other stream
      // begins.
      if (!other.isKnown && flow.opener === side) {
        const [first] = other.pending;
        const isBefore = first !== undefined && ((first.seq - segment.ack) | 0) < 0;
        other.next = isBefore ? first.seq : segment.ack;
        other.isKnown = true;
      }
    }
    const isFin = (flags & FIN) !== 0;
    if (segment.wireLength === 0 && !isFin) {
      this.#bare(flow, half, segment);
      return;
    }
    const seq = (flags & SYN) !== 0 ? (segment.seq + 1) | 0 : segment.seq;
    if (flow.state === "settling") {
      this.#hold(flow, half, segment, seq);
      const first = Math.min(oldest(flow.halves[0]), oldest(flow.halves[1]));
      if (flow.packets >= SETTLE_PACKETS || time - first > SETTLE_NS) this.#settle(flow, time);
      return;
    }
    const isUntouched = half.bytes === 0 && half.isn === null && half.lostBytes === 0;
    if (isUntouched && (half.isKnown ? ((seq - half.next) | 0) < 0 : flow.opener === null)) {
      half.next = seq;
      half.isKnown = true;
    }
    const distance = half.isKnown ? (seq - half.next) | 0 : 1;
    if (distance > JUMP || distance < -JUMP) {
      this.#jumped(flow, segment);
      return;
    }
    const waits = hasAck && other.isKnown && ((segment.ack - other.next) | 0) > 0;
    if (distance <= 0 && half.pending.length === 0 && !waits) {
      this.#deliver(flow, side, segment, seq, isFin);
      if (other.pending.length === 0 || flow.state !== "open") return;
    } else {
      this.#hold(flow, half, segment, seq);
    }
    this.#drain(flow);
    if (this.#waiting.has(flow)) this.#giveUp(flow, time);
  }

  #reset(flow: Flow, side: Side, { time, hopsLeft, lastHop, file }: Segment): void {
    this.#waiting.add(flow);
    if (flow.resetTime !== null) return;
    flow.resetTime = time;
    flow.resetter = side;
    const half = flow.halves[side];
    // Another file may be of another link.
    const isOfOtherHop = lastHop !== half.lastHop && file === half.firstFile;
    flow.isResetForeign = time === flow.closeTime && (hopsLeft !== half.hopsLeft || isOfOtherHop);
  }

  /** A segment without payload: it may say where its half stands, and that a hole is a loss. */
  #bare(flow: Flow, half: Half, segment: Segment): void {
    if (!half.isKnown && flow.state === "open") {
      half.next = segment.seq;
      half.isKnown = true;
    }
    if (!this.#waiting.has(flow) || flow.state !== "open") return;
    this.#drain(flow);
    this.#giveUp(flow, segment.time);
  }

  /** A new connection whose SYN was not captured: its numbers are nowhere near the old ones. */
  #jumped(flow: Flow, segment: Segment): void {
    this.#finish(flow, "replaced", segment.time);
    this.flows.remove(flow);
    const fresh = this.#open(segment);
    fresh.packets = 1;
    fresh.isContinued = flow.halves.some(({ isKnown, next }) =>
      isKnown && next === (segment.seq | 0)
    );
    this.#receive(fresh, 0, segment);
  }

  #hold(flow: Flow, half: Half, segment: Segment, seq: number): void {
    const held: Held = {
      seq,
      ack: segment.ack,
      hasAck: (segment.flags & ACK) !== 0,
      isFin: (segment.flags & FIN) !== 0,
      bytes: segment.bytes.slice(segment.start, segment.end),
      start: 0,
      end: segment.end - segment.start,
      wireLength: segment.wireLength,
      time: segment.time,
      order: flow.packets,
      overall: this.#packets,
    };
    const { pending } = half;
    let at = pending.length;
    while (at > 0 && ((pending[at - 1].seq - seq) | 0) > 0) at -= 1;
    if (at < pending.length) half.outOfOrder += 1;
    // It was lost before the point of capture, and sent again.
    const isLate = at < pending.length && segment.time - pending[at].time > COPY_NS;
    if (isLate) troubleOf(half).repeats += 1;
    pending.splice(at, 0, held);
    half.pendingBytes += held.bytes.length + HELD_COST;
    this.#waitingBytes += held.bytes.length + HELD_COST;
    this.#waiting.add(flow);
  }

  #take(half: Half): Held {
    const [held] = half.pending.splice(0, 1);
    half.pendingBytes -= held.bytes.length + HELD_COST;
    this.#waitingBytes -= held.bytes.length + HELD_COST;
    return held;
  }

  /**
   * Puts the first packets of a flow in order that began before the capture: the lowest is first.
   */
  #settle(flow: Flow, time: number): void {
    flow.state = "open";
    for (const side of [0, 1] as const) {
      const half = flow.halves[side];
      if (half.isn !== null) continue;
      const start = startOf(half, flow.halves[side ^ 1]);
      // The SYN of the other side was captured, so a later packet may say where this one began.
      if (start === null || (flow.opener !== null && half.pending.length > 0)) continue;
      half.next = start;
      half.isKnown = true;
    }
    this.#drain(flow);
    if (this.#waiting.has(flow)) this.#giveUp(flow, time);
  }

  /**
   * Passes on the segments that are in order on both sides, until each side waits for bytes or for
   * the other.
   */
  #drain(flow: Flow): void {
    for (let moved = true; moved && flow.state === "open";) {
      moved = false;
      for (const side of [0, 1] as const) {
        const half = flow.halves[side];
        while (half.pending.length > 0 && this.#isReady(flow, side)) {
          this.#deliverHeld(flow, side);
          moved = true;
        }
      }
    }
    if (!isHolding(flow) && flow.resetTime === null) this.#waiting.delete(flow);
  }

  #isReady(flow: Flow, side: Side): boolean {
    const half = flow.halves[side];
    const other = flow.halves[side ^ 1];
    const first = half.pending[0];
    if (!half.isKnown || ((first.seq - half.next) | 0) > 0) return false;
    return !first.hasAck || !other.isKnown || ((first.ack - other.next) | 0) <= 0;
  }

  #deliverHeld(flow: Flow, side: Side): void {
    const held = this.#take(flow.halves[side]);
    this.#deliver(flow, side, held, held.seq, held.isFin);
  }

  /** Hands on the part of a segment that is new; `seq` is at or before the half's `next`. */
  #deliver(flow: Flow, side: Side, payload: Payload, seq: number, isFin: boolean): void {
    const { start, end, wireLength, time } = payload;
    const half = flow.halves[side];
    const known = (half.next - seq) | 0;
    const other = flow.halves[side ^ 1];
    // A sender repeats bytes after a timeout, or at once when the other end asks for them.
    // The same bytes in another file are a copy from a machine whose clock differs.
    if (known <= 0) half.file = this.#file;
    const isRepeat = known > 0 && half.file === this.#file && (time - half.sentTime > COPY_NS ||
      (other.packets > half.packetsHeard && seq === half.acked));
    if (time > half.sentTime) half.sentTime = time;
    half.packetsHeard = other.packets;
    if (known >= wireLength + (isFin && !half.isEnded ? 1 : 0)) {
      half.retransmitted += 1;
      half.resentTime = time;
      // One byte alone only asks whether the other end is there, or has room again.
      if (isRepeat && (isFin || wireLength > 1)) {
        const isAcked = half.isAckKnown && ((half.acked - seq) | 0) > 0;
        troubleOf(half).repeated(seq, payload, other.packets, isAcked);
      }
      return;
    }
    if (isRepeat) troubleOf(half).repeats += 1;
    if (half.debt > 0 && wireLength > known) this.#lose(flow, side, 0, time);
    const from = start + known;
    if (from < end) {
      half.bytes += end - from;
      half.next = (half.next + end - from) | 0;
      const piece = this.#piece;
      piece.side = side;
      piece.bytes = payload.bytes;
      piece.start = from;
      piece.end = end;
      piece.size = end - from;
      piece.time = time;
      this.#sink.data(flow, piece);
    }
    const missing = wireLength - Math.max(end - start, known);
    if (missing > 0) {
      half.next = (half.next + missing) | 0;
      half.lostBytes += missing;
      this.#sink.lost(flow, side, missing, "cut", time);
    }
    if (!isFin || half.isEnded) return;
    half.next = (seq + wireLength + 1) | 0;
    half.isEnded = true;
    this.#sink.ended(flow, side, time);
    if (other.isEnded) this.#finish(flow, "fin", time);
  }

  /**
   * Reports the bytes before the half's new `next` as lost, with any debt, which was one after all.
   */
  #lose(flow: Flow, side: Side, length: number, time: number): void {
    const half = flow.halves[side];
    const whole = length + half.debt;
    half.debt = 0;
    half.next = (half.next + length) | 0;
    half.lostBytes += whole;
    this.#sink.lost(flow, side, whole, "not captured", time);
  }

  /** Reports the gaps that are final. */
  #giveUp(flow: Flow, time: number): void {
    while (isHolding(flow) && flow.state === "open") {
      const [a, b] = flow.halves;
      const isFull = a.pendingBytes + b.pendingBytes > this.#limits.flowBytes ||
        this.#waitingBytes > this.#limits.allBytes;
      if (!isFull && !isHopeless(flow, time, this.#packets)) return;
      this.#skipHole(flow, time);
      this.#drain(flow);
    }
  }

  /** Skips the gap before the oldest held segment. */
  #skipHole(flow: Flow, time: number): void {
    const side = sideOfOldest(flow);
    const half = flow.halves[side];
    const first = half.pending[0];
    if (!half.isKnown) {
      half.next = first.seq;
      half.isKnown = true;
      return;
    }
    const hole = (first.seq - half.next) | 0;
    if (hole > 0) {
      this.#lose(flow, side, hole, time);
      return;
    }
    // In order itself, but it acknowledges bytes of the other side that never came.
    const blocking = (side ^ 1) as Side;
    const other = flow.halves[blocking];
    let missing = first.hasAck ? (first.ack - other.next) | 0 : 0;
    if (other.pending.length > 0) {
      missing = Math.min(missing, (other.pending[0].seq - other.next) | 0);
    }
    if (missing <= 0) {
      this.#deliverHeld(flow, side);
    } else if (missing === 1 && other.pending.length === 0) {
      other.debt += 1;
      other.next = (other.next + 1) | 0;
    } else {
      this.#lose(flow, blocking, missing, time);
    }
  }

  #finish(flow: Flow, reason: CloseReason, time: number): void {
    if (flow.state === "closed") return;
    const why = flow.resetTime === null ? reason : "reset";
    if (flow.state === "settling") this.#settle(flow, time);
    while (isHolding(flow) && flow.state === "open") {
      this.#skipHole(flow, time);
      this.#drain(flow);
    }
    // Draining closes the flow by itself when it finds both FINs.
    if ((flow.state as Flow["state"]) === "closed") return;
    flow.state = "closed";
    for (const side of [0, 1] as const) {
      const half = flow.halves[side];
      const missing = half.isAckKnown && half.isKnown ? (half.acked - half.next) | 0 : 0;
      const isOver = why !== "end of capture" || flow.halves[side ^ 1].isEnded;
      const isFin = isOver && !half.isEnded ? 1 : 0;
      if (missing > isFin && missing < JUMP) this.#lose(flow, side, missing - isFin, time);
    }
    this.#waiting.delete(flow);
    this.#sink.closed(flow, why, time);
  }

  #sweep(time: number): void {
    this.#nextSweep = time + SWEEP_NS;
    for (const flow of this.#waiting) {
      if (flow.resetTime !== null && time - flow.resetTime > REORDER_NS) {
        this.#finish(flow, "reset", time);
      } else if (flow.state === "settling") {
        const since = Math.min(oldest(flow.halves[0]), oldest(flow.halves[1]));
        if (time - since > SETTLE_NS) this.#settle(flow, time);
      } else {
        this.#giveUp(flow, time);
      }
    }
    if (time < this.#nextForget) return;
    this.#nextForget = time + FORGET_NS;
    for (const flow of this.flows.all()) {
      const silence = time - flow.lastTime;
      if (silence < FORGET_NS || (flow.state !== "closed" && silence < this.#limits.idle)) continue;
      this.#finish(flow, "idle", time);
      this.flows.remove(flow);
    }
  }

  /** There are too many flows: forgets the quarter that has been silent longest. */
  #evict(time: number): void {
    const flows = this.flows.all().sort((a, b) => a.lastTime - b.lastTime);
    for (const flow of flows.slice(0, Math.ceil(flows.length / 4))) {
      this.#finish(flow, "idle", time);
      this.flows.remove(flow);
    }
  }
}
