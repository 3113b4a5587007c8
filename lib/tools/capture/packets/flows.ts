// Connections by their addresses and ports: one hash chain serves both directions of a flow.
// Bounded in number: the caller removes flows that are closed or have been silent for long.

import type { IcmpError } from "./icmp.ts";
import type { Ends, Payload, Segment } from "./ip.ts";
import type { Side } from "./piece.ts";
import type { Trouble } from "./trouble.ts";

/** A segment kept because bytes before it are still missing; its payload is a copy. */
export interface Held extends Payload {
  readonly seq: number;
  readonly ack: number;
  readonly hasAck: boolean;
  readonly isFin: boolean;
  /** The number of packets of its flow, and of the whole capture, when this one arrived. */
  readonly order: number;
  readonly overall: number;
}

/** The stream of one end: its position, and segments that wait. */
export interface Half {
  /** Sequence number of the next byte to hand on; meaningless until `isKnown`. */
  next: number;
  isKnown: boolean;
  /** Initial sequence number, if the start of the connection was seen. */
  isn: number | null;
  /** Highest acknowledgement the other end has sent for this half. */
  acked: number;
  isAckKnown: boolean;
  /** Lowest acknowledgement that came before the first captured bytes of this half. */
  firstAcked: number;
  /** Sequence number of its last packet, which may have had no payload. */
  lastSeq: number;
  pending: Held[];
  pendingBytes: number;
  /** A byte was acknowledged but not seen: a lost FIN if nothing follows, lost data otherwise. */
  debt: number;
  isEnded: boolean;
  /** Payload bytes handed on, and bytes the capture lacks. */
  bytes: number;
  lostBytes: number;
  packets: number;
  retransmitted: number;
  /** When the last retransmission was seen. */
  resentTime: number;
  outOfOrder: number;
  /** How often it has sent its SYN. */
  syns: number;
  /** When it last sent a SYN, bytes or a FIN. */
  sentTime: number;
  /** How many packets the other end had sent by then. */
  packetsHeard: number;
  /** The file that had its newest bytes. */
  file: number;
  /** Of its first packet: the time to live, the last hop, and the file. */
  hopsLeft: number;
  lastHop: number;
  firstFile: number;
  trouble: Trouble | null;
}

/** @internal */
export interface Flow extends Readonly<Ends> {
  /** Counts from 1 in order of appearance. */
  readonly id: number;
  /** The same ends by their side. The source is side 0. */
  readonly addresses: readonly [number, number];
  readonly ports: readonly [number, number];
  readonly halves: readonly [Half, Half];
  readonly firstTime: number;
  lastTime: number;
  packets: number;
  /** The side that sent the SYN; null when the capture began later. */
  opener: Side | null;
  /** `settling`: the capture began in mid-connection and the first packets may be out of order. */
  state: "settling" | "open" | "closed";
  /** When it was reset, or null. Packets that were captured out of order may still follow. */
  resetTime: number | null;
  resetter: Side | null;
  /** A reset has closed it. That reset came another way than the other packets of its side. */
  isResetForeign: boolean;
  /** Its bytes continue those of an earlier flow, whose reset their sender has not got. */
  isContinued: boolean;
  icmp: IcmpError | null;
  /** The side that sent the first FIN or RST, and when; Infinity while none did. */
  closer: Side | null;
  closeTime: number;
  /** The first packet of the other side after that. */
  answerTime: number;
  chained: Flow | null;
}

function newHalf(): Half {
  return {
    next: 0,
    isKnown: false,
    isn: null,
    acked: 0,
    isAckKnown: false,
    firstAcked: 0,
    lastSeq: 0,
    pending: [],
    pendingBytes: 0,
    debt: 0,
    isEnded: false,
    bytes: 0,
    lostBytes: 0,
    packets: 0,
    retransmitted: 0,
    resentTime: -Infinity,
    outOfOrder: 0,
    syns: 0,
    sentTime: -Infinity,
    packetsHeard: 0,
    file: 0,
    hopsLeft: 0,
    lastHop: 0,
    firstFile: 0,
    trouble: null,
  };
}

/** About as many as there may be flows. */
const BUCKETS = 1 << 15;

export class FlowTable {
  readonly #buckets: (Flow | null)[] = new Array(BUCKETS).fill(null);
  #last: Flow | null = null;
  #count = 0;
  #ids = 0;

  get size(): number {
    return this.#count;
  }

  find(segment: Ends): Flow | null {
    const last = this.#last;
    if (last !== null && matches(last, segment)) return last;
    let flow = this.#buckets[bucketOf(segment)];
    while (flow !== null && !matches(flow, segment)) flow = flow.chained;
    this.#last = flow;
    return flow;
  }

  make(segment: Segment): Flow {
    const bucket = bucketOf(segment);
    const flow: Flow = {
      id: ++this.#ids,
      isV6: segment.isV6,
      source: segment.source,
      target: segment.target,
      sourcePort: segment.sourcePort,
      targetPort: segment.targetPort,
      addresses: [segment.source, segment.target],
      ports: [segment.sourcePort, segment.targetPort],
      halves: [newHalf(), newHalf()],
      firstTime: segment.time,
      lastTime: segment.time,
      packets: 0,
      opener: null,
      state: "settling",
      resetTime: null,
      resetter: null,
      isResetForeign: false,
      isContinued: false,
      icmp: null,
      closer: null,
      closeTime: Infinity,
      answerTime: Infinity,
      chained: this.#buckets[bucket],
    };
    this.#buckets[bucket] = flow;
    this.#count += 1;
    this.#last = flow;
    return flow;
  }

  /** Removes a flow that the caller has finished. */
  remove(flow: Flow): void {
    const bucket = bucketOf(flow);
    let before: Flow | null = null;
    for (let at = this.#buckets[bucket]; at !== null; before = at, at = at.chained) {
      if (at !== flow) continue;
      if (before === null) this.#buckets[bucket] = flow.chained;
      else before.chained = flow.chained;
      this.#count -= 1;
      break;
    }
    if (this.#last === flow) this.#last = null;
  }

  /** All flows, in no order. */
  all(): Flow[] {
    const flows: Flow[] = [];
    for (let i = 0; flows.length < this.#count; i++) {
      for (let flow = this.#buckets[i]; flow !== null; flow = flow.chained) flows.push(flow);
    }
    return flows;
  }
}

/** The same for both directions. */
function bucketOf({ source, target, sourcePort, targetPort }: Ends): number {
  const mixed = Math.imul(source ^ target, 0x9e3779b1) ^
    Math.imul((sourcePort + targetPort) | ((sourcePort ^ targetPort) << 16), 0x85ebca6b);
  return (mixed ^ (mixed >>> 15)) & (BUCKETS - 1);
}

function matches(flow: Flow, segment: Ends): boolean {
  return sideOf(flow, segment) !== null && flow.isV6 === segment.isV6;
}

/** Which end of the flow sent the segment; null when it belongs to another flow. */
export function sideOf(flow: Flow, segment: Ends): Side | null {
  if (
    flow.sourcePort === segment.sourcePort && flow.targetPort === segment.targetPort &&
    flow.source === segment.source && flow.target === segment.target
  ) return 0;
  if (
    flow.targetPort === segment.sourcePort && flow.sourcePort === segment.targetPort &&
    flow.target === segment.source && flow.source === segment.target
  ) return 1;
  return null;
}
