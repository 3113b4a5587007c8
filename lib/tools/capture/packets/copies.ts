// Lets each segment through once, although `tcpdump -i any` sees it on every interface of its way,
// and NAT changes its addresses between them. Decides which addresses ("views") are one connection:
// NAT keeps sequence numbers, and a proxy does not. progress.ts tells copies from retransmissions.
//
//   veth    client → service  ┐  The first copy has the real sender, and the last the real
//   bridge  client → pod      ├  receiver. So the first segments of a connection are held until
//   uplink  node   → pod      ┘  the other end answers, and then all get the name client → pod.

import { i32, u16 } from "./bytes.ts";
import { ACK, type Ends, type IpReader, type Segment, SYN } from "./ip.ts";
import { COOKED_V1, isCooked } from "./link.ts";
import type { Packet } from "./pcap.ts";
import { COPY_NS, Progress } from "./progress.ts";
import { Recent } from "./recent.ts";
import type { TcpReader } from "./tcp.ts";

const HOLD_NS = 50e6;
/** How many connections may be held, and how many segments of each. */
const HELD_MAX = 256;
const HELD_SEGMENTS_MAX = 8;
const VIEWS_MAX = 1 << 16;
const SEGMENTS_MAX = 1 << 13;
/** Without a sign of copies only so many segments are remembered, which is much cheaper. */
const STARTS_MAX = 512;
/** An answer's numbers are at most this far from those of the segment before it. */
const ANSWER_DISTANCE_MAX = 1 << 16;

/** A connection with all its views. Side 0 sent the first segment. */
interface Group {
  /** The real ends, as side 0 sends. */
  readonly ends: Ends;
  readonly sides: readonly [Progress, Progress];
  /** Segments of side 0 that wait for the real receiver to be known. */
  held: Segment[];
  /** The older group that this one turned out to be part of, with the side that is 0 here. */
  partOf: Sender | null;
}

interface Sender {
  readonly group: Group;
  readonly side: number;
}

interface View extends Sender {
  readonly ends: Ends;
}

/** A segment that was let through. */
interface Seen extends Sender, Readonly<Pick<Segment, "seq" | "ack" | "time">> {
  readonly place: number;
}

export class Copies {
  readonly #ip: IpReader;
  readonly #tcp: TcpReader;
  readonly #onCopy: () => void;
  readonly #views = new Recent<View>(VIEWS_MAX);
  /** By sequence and acknowledgement number. */
  readonly #segments = new Recent<Seen>(SEGMENTS_MAX);
  /** The first segment of each connection, by the client's address and port. */
  readonly #firsts = new Recent<Seen>(SEGMENTS_MAX);
  readonly #held = new Set<Group>();
  /** Until the capture shows that it can have copies, only the start of each flow is looked at. */
  #expectsCopies = false;
  #starts = 0;
  /** With the older cooked header a veth and its bridge look alike, and DNAT lies between them. */
  #isVague = false;

  constructor(ip: IpReader, tcp: TcpReader, onCopy: () => void) {
    this.#ip = ip;
    this.#tcp = tcp;
    this.#onCopy = onCopy;
  }

  /** Takes the segment that the IpReader has just found in this packet. */
  take(packet: Packet): void {
    const { segment, tunnels } = this.#ip;
    segment.file = packet.file ?? 0;
    this.#expectsCopies ||= tunnels > 0 || isCooked(packet.linkType);
    if (!this.#expectsCopies) {
      const flow = this.#tcp.flows.find(segment);
      if (flow !== null && flow.packets > 1) return this.#tcp.segment(segment, flow);
      if (++this.#starts % STARTS_MAX === 0) this.#forget();
    }
    this.#isVague = packet.linkType === COOKED_V1;
    this.#sift(segment, placeOf(packet, this.#ip));
  }

  /** Hands on the held segments that were captured up to this time. */
  release(until = Infinity): void {
    for (const group of this.#held) {
      if (group.held[0].time > until && this.#held.size < HELD_MAX) return;
      this.#release(group);
    }
  }

  /** The numbers of IPv6 addresses are given out anew. Returns those that are still needed here. */
  forgetAddresses(): number[] {
    this.#forget();
    return [...this.#held].flatMap(({ ends }) => ends.isV6 ? [ends.source, ends.target] : []);
  }

  #forget(): void {
    for (const table of [this.#views, this.#segments, this.#firsts]) table.clear();
  }

  #sift(segment: Segment, place: number): void {
    const { seq, ack, time } = segment;
    if (this.#held.size > 0) this.release(time - HOLD_NS);
    const { group, side } = this.#senderOf(segment, place);
    const isFirst = group.sides[0].time === -Infinity;
    if (!group.sides[side].accepts(segment, place, digestOf(segment, this.#ip.tcpAt))) {
      this.#expectsCopies = true;
      return this.#onCopy();
    }
    const seen: Seen = { group, side, seq, ack, time, place };
    this.#segments.set(mix(mix(0, seq), ack), seen);
    if (isFirst) this.#firsts.set(clientKey(segment), seen);
    const mayWait = group.held.length > 0 && side === 0 && group.held.length < HELD_SEGMENTS_MAX;
    if (isFirst ? this.#expectsCopies : mayWait) {
      const bytes = segment.bytes.slice(segment.start, segment.end);
      group.held.push({ ...segment, bytes, start: 0, end: bytes.length });
      this.#held.add(group);
      return;
    }
    if (group.held.length > 0) this.#release(group);
    this.#pass(segment, group.ends, side);
  }

  /** The connection of a segment, and the side that sent it. */
  #senderOf(segment: Segment, place: number): Sender {
    const view = this.#views.get(this.#keyOf(segment));
    const known = view === undefined ? null : whole(view);
    if (known === null || isAnother(known, segment)) return this.#addView(segment, place);
    // The capture began between two copies, so that one view was known before the other.
    const twin = this.#held.size > 0 ? this.#original(segment, place) : null;
    if (twin !== null && twin.group !== known.group && this.#held.delete(twin.group)) {
      twin.group.held.splice(0).forEach(this.#onCopy);
      twin.group.partOf = known;
    }
    return known;
  }

  #addView(segment: Segment, place: number): Sender {
    const { source, target, sourcePort, targetPort, isV6 } = segment;
    const ends = { source, target, sourcePort, targetPort, isV6 };
    const back = { ...ends };
    rename(back, ends, 1);
    const found = this.#original(segment, place) ?? this.#answered(segment);
    if (found !== null) this.#expectsCopies = true;
    const { group, side }: Sender = found ?? {
      group: { ends: { ...ends }, sides: [new Progress(), new Progress()], held: [], partOf: null },
      side: 0,
    };
    if (group.held.length > 0 && side === 0 && group.ends.isV6 === isV6) {
      group.ends.target = target;
      group.ends.targetPort = targetPort;
    }
    const view = { group, side, ends };
    this.#views.set(this.#keyOf(back), { group, side: side ^ 1, ends: back });
    this.#views.set(this.#keyOf(ends), view);
    return view;
  }

  /** Who sent a segment with the same numbers a moment ago. */
  #original(segment: Segment, place: number): Sender | null {
    const { seq, ack, time } = segment;
    const seen = this.#segments.get(mix(mix(0, seq), ack));
    // All connections that write.ts makes up begin with 0.
    if (seen === undefined || seen.seq !== seq || seen.ack !== ack || (seq | ack) === 0) {
      return null;
    }
    const isOnItsWay = seen.place !== place ||
      (this.#isVague && clientKey(seen.group.ends) === clientKey(segment));
    return isOnItsWay && Math.abs(time - seen.time) < COPY_NS ? whole(seen) : null;
  }

  /** A bridge or the loopback interface shows requests to the pod, but replies from the service. */
  #answered(segment: Segment): Sender | null {
    const first = this.#firsts.get(clientKey(segment));
    if (first === undefined || (segment.flags & ACK) === 0) return null;
    const isNear = Math.abs((segment.ack - first.seq) | 0) <= ANSWER_DISTANCE_MAX;
    const { group, side } = whole(first);
    if (group.sides[side ^ 1].time !== -Infinity) return null;
    return isNear && Math.abs(segment.time - first.time) < COPY_NS
      ? { group, side: side ^ 1 }
      : null;
  }

  /** The key that these ends have in the table of views, or a free one. */
  #keyOf(ends: Ends): number {
    let key = mix(mix(mix(0, ends.source), ends.target), ends.sourcePort << 16 | ends.targetPort);
    for (;; key++) {
      const other = this.#views.get(key)?.ends;
      if (other === undefined || areSame(other, ends)) return key;
    }
  }

  #release(group: Group): void {
    for (const segment of group.held) this.#pass(segment, group.ends, 0);
    this.#held.delete(group);
    group.held = [];
  }

  #pass(segment: Segment, ends: Ends, side: number): void {
    rename(segment, ends, side);
    this.#tcp.segment(segment);
  }
}

function whole(sender: Sender): Sender {
  const { partOf } = sender.group;
  return partOf === null ? sender : whole({ group: partOf.group, side: partOf.side ^ sender.side });
}

/** Whether a SYN begins another connection on the same ports. */
const isAnother = ({ group, side }: Sender, { flags, seq }: Segment): boolean =>
  (flags & (SYN | ACK)) === SYN && group.sides[side].isn !== seq;

const areSame = (a: Ends, b: Ends): boolean =>
  a.source === b.source && a.target === b.target && a.sourcePort === b.sourcePort &&
  a.targetPort === b.targetPort && a.isV6 === b.isV6;

function rename(segment: Ends, ends: Ends, side: number): void {
  segment.isV6 = ends.isV6;
  segment.source = side === 0 ? ends.source : ends.target;
  segment.target = side === 0 ? ends.target : ends.source;
  segment.sourcePort = side === 0 ? ends.sourcePort : ends.targetPort;
  segment.targetPort = side === 0 ? ends.targetPort : ends.sourcePort;
}

/** A hash of 30 bits, which runtimes keep without an allocation. */
function mix(hash: number, value: number): number {
  const mixed = Math.imul(hash ^ value, 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >> 2;
}

/** The end with the higher port is taken for the client. */
const clientKey = ({ source, target, sourcePort, targetPort }: Ends): number =>
  sourcePort > targetPort ? mix(mix(0, source), sourcePort) : mix(mix(0, target), targetPort);

/** The header of the link names the interface and the way, or at least the last hop. */
function placeOf({ bytes, start, linkType, place = 0, file = 0 }: Packet, ip: IpReader): number {
  // Linux does not clear the two bytes after the Ethernet address in a cooked header.
  const end = isCooked(linkType) ? start + (linkType === COOKED_V1 ? 12 : 18) : ip.networkAt;
  let hash = mix(place | file << 16, ip.tunnels << 24);
  for (let at = start; at + 2 <= end; at += 2) hash = mix(hash, u16(bytes, at));
  return hash;
}

/** The numbers, flags, window and length. NAT changes the ports and the checksum. */
function digestOf({ bytes, seq, ack, wireLength }: Segment, tcpAt: number): number {
  return mix(mix(mix(mix(0, seq), ack), i32(bytes, tcpAt + 12)), wireLength);
}
