// Turns the bytes of a capture into messages and incidents, by connecting the layers of this
// folder. Packets become the byte streams of connections, protocols read messages from these
// streams, and the correlator finds incidents in the messages of several connections. It only calls
// a listener, and has no other effect.

import type { SessionId, Sid } from "../../base/ids.ts";
import { Connection } from "./connection.ts";
import { Hosts } from "./hosts/hosts.ts";
import type { HostTable } from "./host_rows.ts";
import { Correlator } from "./incidents/correlator.ts";
import type { CaptureFacts, Finding, Protocol } from "./message.ts";
import { Copies } from "./packets/copies.ts";
import type { Flow } from "./packets/flows.ts";
import { beginsAfterGap } from "./packets/holes.ts";
import { readIcmp } from "./packets/icmp.ts";
import { IpReader } from "./packets/ip.ts";
import type { Skipped } from "./packets/link.ts";
import { CaptureReader, type Packet, type PacketSink } from "./packets/pcap.ts";
import type { Piece, Side } from "./packets/piece.ts";
import { type CloseReason, type LossReason, TcpReader, type TcpSink } from "./packets/tcp.ts";
import { Detector, type DetectorContext } from "./protocols/detector.ts";
import { KNOWN_PROTOCOLS } from "./protocols/recognise.ts";
import { UndecidedConnections } from "./protocols/undecided.ts";
import { CaptureState, type Counter, type Listener } from "./state.ts";

export type { CaptureFacts } from "./message.ts";

/** What the decoder may be told in advance. */
export interface DecoderOptions {
  /** Ports whose protocol is a hint, besides the usual ones. */
  readonly ports?: ReadonlyMap<number, Protocol>;
  /** What a first pass over the same capture has found, for each connection in order. */
  readonly ends?: readonly KnownEnds[];
}

/** Who is at the ends of one connection. */
export interface KnownEnds {
  /** The server ids of the two ends; null where none is known. */
  readonly sids: readonly [Sid | null, Sid | null];
  /** The session of a client's connection. */
  readonly session: SessionId | null;
  /** A connection with only a server id is otherwise recognised long after its end. */
  readonly isElection: boolean;
}

const USUAL_PORTS: readonly [number, Protocol][] = KNOWN_PROTOCOLS
  .flatMap(({ name, port }) => port === undefined ? [] : [[port, name]]);

/** At most this many IPv6 addresses are known at a time: twice as many as all flows can have. */
const ADDRESSES_MAX = 1 << 18;
/** At most this many closed connections wait to be recognised. */
const UNDECIDED_MAX = 256;
/** Enough to name a foreign protocol. */
const FIRST_BYTES = 16;

/** A closed connection whose protocol may still be recognised. */
interface Closed {
  readonly conn: Connection;
  readonly detector: Detector;
  readonly why: CloseReason;
  readonly time: number;
}

/** Decodes a capture that is pushed to it piece by piece. {@link decodeCapture} is simpler. */
export class Decoder implements TcpSink {
  /** What is known so far; `summaryText` and `Report` need its `members` and `paths`. */
  readonly state: CaptureState;
  /** Finds the incidents. */
  readonly correlator: Correlator;
  /** The connections whose protocol is not known yet. */
  readonly undecided: UndecidedConnections = new UndecidedConnections();
  readonly #context: DetectorContext;
  readonly #reader: CaptureReader;
  readonly #ip = new IpReader();
  readonly #tcp: TcpReader;
  readonly #copies: Copies;
  readonly #hosts: Hosts;
  readonly #conns = new Map<Flow, Connection>();
  readonly #ports: ReadonlyMap<number, Protocol>;
  readonly #skipped = new Map<Skipped, number>();
  readonly #closed: Closed[] = [];
  #lastFlow: Flow | null = null;
  #lastConn: Connection | null = null;
  #connections = 0;
  #bytes = 0;
  #now = 0;
  #backwards = 0;
  /** No packet is known to be missing. One of several files may end before the others. */
  #isWhole = true;
  #packets = 0;
  #payload = 0;
  #lost = 0;
  #unreadable = 0;
  #unknown = 0;
  #unrecognised = 0;
  #leftOver = 0;
  #encrypted = 0;
  #quorumLinks = 0;
  #clientConnections = 0;
  #findings: readonly Finding[] = [];
  #hostTable: HostTable = { rows: [], ports: [], isPartial: false };
  readonly #ends: readonly KnownEnds[];

  /** Without a `listener` messages are only counted, which is several times faster. */
  constructor(
    listener: Listener | null,
    counter: Counter | null,
    options: DecoderOptions = {},
  ) {
    this.state = new CaptureState(listener, counter);
    this.#ports = new Map([...USUAL_PORTS, ...(options.ports ?? [])]);
    this.correlator = new Correlator(this.state, this.#ports);
    this.#context = { state: this.state, handler: this.correlator, undecided: this.undecided };
    const { correlator } = this;
    this.#hosts = new Hosts(this.state.members, correlator.ports, () => correlator.expiredByHost());
    this.#ends = options.ends ?? [];
    this.#tcp = new TcpReader(this);
    this.#copies = new Copies(this.#ip, this.#tcp, () => this.#skip("copy"));
    this.#reader = new CaptureReader({ packet: (packet) => this.packet(packet) });
  }

  /** Wall clock of the first packet, nanoseconds since 1970; null before it. */
  get origin(): bigint | null {
    return this.#reader.origin;
  }

  /** How many packets were read so far. */
  get packets(): number {
    return this.#packets;
  }

  /** How many closed connections may still be recognised. */
  get undecidedClosed(): number {
    return this.#closed.length;
  }

  /** Decodes the packets that end in this piece of the capture file. Faults: BAD_MAGIC, CORRUPT. */
  push(chunk: Uint8Array): void {
    // Not as a Buffer, whose slice() does not copy.
    this.#reader.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
  }

  /** A reader for one of several files that are open at once. Its sink calls {@link packet}. */
  newReader(sink: PacketSink): CaptureReader {
    return new CaptureReader(sink, this.#reader);
  }

  /** One file of the capture is over; another may follow. */
  endFile(reader: CaptureReader = this.#reader): void {
    this.#leftOver += reader.end();
  }

  /** One packet, for captures that do not come from a file. */
  packet(packet: Packet): void {
    const { time } = packet;
    this.#bytes += packet.end - packet.start;
    this.#packets += 1;
    if (packet.file) this.#isWhole = false;
    if (time > this.#now) {
      this.#now = time;
      this.correlator.tick(time);
    } else if (packet.end > packet.start) {
      // Zeros at the end of a file read as empty packets of 1970.
      this.#backwards = Math.max(this.#backwards, this.#now - time);
    }
    const why = this.#ip.read(packet);
    if (why === null) return this.#copies.take(packet);
    this.#skip(why);
    if (why === "not tcp") this.#icmp(packet);
  }

  #skip(why: Skipped): void {
    this.#skipped.set(why, (this.#skipped.get(why) ?? 0) + 1);
  }

  #icmp(packet: Packet): void {
    if (this.#ip.addresses.size > ADDRESSES_MAX) this.#forgetAddresses();
    const found = readIcmp(packet, this.#ip.addresses);
    if (found === null) return;
    this.#copies.release(); // the SYN that it answers may be held
    // A SYN never leaves its machine if no neighbour has that address. Only the error shows it.
    const isUnseen = found.syn !== null && this.#tcp.flows.find(found.ends) === null;
    if (isUnseen && this.#ip.read(found.syn) === null) this.#tcp.segment(this.#ip.segment);
    const flow = this.#tcp.flows.find(found.ends);
    if (flow !== null) flow.icmp = found.error;
  }

  /** The capture is over: reports everything that still waits for more packets. */
  end(): void {
    this.endFile();
    this.#copies.release();
    this.#tcp.end();
    while (this.#closed.length > 0) this.#decideOldest();
    const originMs = this.origin === null ? null : Number(this.origin / 1_000_000n);
    this.#findings = this.correlator.end(this.#now, originMs);
    this.#hostTable = this.#hosts.table(this.#isWhole ? this.#now : 0);
    for (const finding of this.#findings) this.state.tell(finding);
  }

  /** The counts so far. The findings and the hosts are there after {@link end}. */
  facts(): CaptureFacts {
    let [lost, unreadable] = [this.#lost, this.#unreadable];
    for (const conn of this.#conns.values()) {
      lost += conn.lost;
      unreadable += conn.unreadable;
    }
    return {
      origin: this.#reader.origin ?? 0n,
      end: this.#now,
      backwards: this.#backwards,
      packets: this.#packets,
      bytes: this.#bytes,
      connections: this.#connections,
      messages: this.state.messages,
      payload: this.#payload,
      lost,
      unreadable,
      unknown: this.#unknown,
      unrecognised: this.#unrecognised,
      skipped: this.#skipped,
      leftOver: this.#leftOver,
      encrypted: this.#encrypted,
      hasQuorum: this.#quorumLinks > 0,
      quorumLinks: this.#quorumLinks,
      isStandalone: this.correlator.isStandalone,
      clientConnections: this.#clientConnections,
      isPartial: this.#leftOver > 0,
      ...this.correlator.treeFacts,
      findings: this.#findings,
      hosts: this.#hostTable,
    };
  }

  // ---- TcpSink ------------------------------------------------------------------------------------

  opened(flow: Flow): void {
    this.#connections += 1;
    if (this.#ip.addresses.size > ADDRESSES_MAX) this.#forgetAddresses();
    const conn = new Connection(this.#connections, flow, this.#ip.addresses);
    const hint = this.#ends.at(conn.id - 1)?.isElection === true
      ? "election"
      : this.#ports.get(flow.ports[1]) ?? this.#ports.get(flow.ports[0]) ?? null;
    conn.conversation = new Detector(conn, this.#context, hint);
    this.#conns.set(flow, conn);
    this.introduce(conn);
  }

  /** Gives a new connection the ends that the options name. */
  protected introduce(conn: Connection): void {
    const known = this.#ends.at(conn.id - 1);
    if (known === undefined) return;
    [conn.sids[0], conn.sids[1]] = known.sids;
    conn.knownSession = known.session;
  }

  #forgetAddresses(): void {
    const used = new Set(this.#copies.forgetAddresses());
    for (const { isV6, addresses } of this.#tcp.flows.all()) {
      if (isV6) used.add(addresses[0]).add(addresses[1]);
    }
    this.#ip.addresses.keep(used);
  }

  #conn(flow: Flow): Connection | null {
    if (flow !== this.#lastFlow) {
      this.#lastFlow = flow;
      this.#lastConn = this.#conns.get(flow) ?? null;
    }
    return this.#lastConn;
  }

  data(flow: Flow, piece: Piece): void {
    const conn = this.#conn(flow);
    if (conn === null) return;
    if (conn.heard[piece.side] === -Infinity) {
      keepFirst(conn, piece);
      if (beginsAfterGap(flow.halves[piece.side])) conn.traffic.missed(piece.side);
    }
    conn.bytes += piece.size;
    if (piece.time <= flow.closeTime) conn.heard[piece.side] = piece.time;
    this.#payload += piece.size;
    conn.traffic.bytes(piece.side, piece.time);
    conn.conversation?.data(piece);
  }

  lost(flow: Flow, side: Side, length: number, why: LossReason, time: number): void {
    const conn = this.#conn(flow);
    // A packet that the snap length has cut still has its time.
    if (why === "cut") conn?.traffic.bytes(side, time);
    else conn?.traffic.missed(side);
    this.#isWhole &&= why === "cut";
    conn?.conversation?.lost(side, length, why, time);
  }

  ended(): void {}

  /** The TCP layer reports that a connection has ended. */
  closed(flow: Flow, why: CloseReason, time: number): void {
    const conn = this.#conn(flow);
    if (conn === null) return;
    conn.conversation?.close(time, why);
    const { conversation } = conn;
    if (conversation instanceof Detector) {
      this.#closed.push({ conn, detector: conversation, why, time });
      if (this.#closed.length > UNDECIDED_MAX) this.#decideOldest();
    } else this.#over(conn, why, time);
    this.#conns.delete(flow);
    this.#lastFlow = null;
    this.#lastConn = null;
  }

  /** Decides the protocol of the connection that has waited longest, with what is known now. */
  #decideOldest(): void {
    const oldest = this.#closed.shift();
    if (oldest === undefined) return;
    const { conn, detector, why, time } = oldest;
    if (!detector.resolve(time, why)) detector.giveUp();
    this.#over(conn, why, time);
  }

  #countUnknown({ bytes, flow }: Connection): void {
    this.#unknown += bytes;
    const hints = flow.ports.map((port) => this.#ports.get(port));
    const isOurs = hints.includes("client") || hints.includes("quorum");
    if (isOurs && flow.opener === null) this.#unrecognised += bytes;
  }

  #over(conn: Connection, why: CloseReason, time: number): void {
    if (conn.protocol === "unknown") this.#countUnknown(conn);
    if (conn.protocol === "tls") this.#encrypted += conn.bytes;
    if (conn.protocol === "quorum") this.#quorumLinks += 1;
    if (conn.protocol === "client") this.#clientConnections += 1;
    this.#lost += conn.lost;
    this.#unreadable += conn.unreadable;
    const failure = this.correlator.over(conn, this.#now);
    this.#hosts.over(conn, why, time);
    if (conn.bytes === 0 && conn.lost === 0 && failure === null) return;
    this.state.tell({
      type: "connection",
      time: why === "end of capture" ? this.#now : time,
      what: "closed",
      connection: conn.id,
      protocol: conn.protocol,
      from: conn.client,
      to: conn.server,
      why,
      fate: failure,
      messages: conn.messages,
      bytes: conn.bytes,
      lost: conn.lost,
      ...conn.flow.isContinued ? { isContinued: true } : {},
    });
  }
}

function keepFirst({ first, flow }: Connection, { side, bytes, start, end }: Piece): void {
  if (flow.opener === null || flow.halves[side].lostBytes > 0) return;
  first[side] ??= bytes.slice(start, Math.min(end, start + FIRST_BYTES));
}
