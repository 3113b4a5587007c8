// A member of an ensemble with one planted fault, for `zkpeer conform peer`: a server of ours in
// this process, whose messages on the election and quorum ports are changed on their way. So tests
// can show that a case finds the fault it is for.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Address } from "../../../lib/base/address.ts";
import { isFault } from "../../../lib/base/errors.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { framed } from "../../../lib/tools/conform/message.ts";
import { ensembleOf } from "../../../lib/tools/conform/peer/ensemble.ts";
import { greetingBytes } from "../../../lib/tools/conform/peer/seat.ts";
import type { PeerRunOptions } from "../../../lib/tools/conform/peer/run.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { HostRandom } from "../../../lib/host/random.ts";
import { Peer } from "../../../lib/server/peer/peer.ts";
import type { Link, LinkHandler, Network } from "../../../lib/ports.ts";
import type { Notification } from "../../../lib/codec/records/election.ts";
import { type QuorumPacket, writeQuorumPacket } from "../../../lib/codec/records/quorum.ts";
import { PacketType } from "../../../lib/codec/txn/opcodes.ts";
import {
  missingOfInitialMessage,
  notificationFrame,
  readInitialMessage,
  readNotification,
} from "../../../lib/codec/wire/election.ts";
import { FrameSplitter } from "../../../lib/codec/wire/frames.ts";
import { PacketReader } from "../../../lib/codec/wire/learner.ts";
import { freePorts } from "../servers/java.ts";
import { within } from "../until.ts";

const STOP_MS = 30_000;

/** `cut`: the server closes the connection. `deaf`: it hears nothing on this port any more. */
type Delivery<T> = readonly T[] | "cut" | "deaf";

/** Each function gets what the server hears or sends, and returns what takes its place. */
export interface MemberFault {
  readonly hears?: (packet: QuorumPacket) => Delivery<QuorumPacket>;
  /** `hear` gives the server a packet that nobody has sent. */
  readonly sends?: (
    packet: QuorumPacket,
    hear: (packet: QuorumPacket) => void,
  ) => Delivery<QuorumPacket>;
  /** Notifications without their length. */
  readonly hearsVote?: (frame: Uint8Array) => Delivery<Uint8Array>;
  readonly sendsVote?: (frame: Uint8Array) => Delivery<Uint8Array>;
  readonly hearsGreeting?: (bytes: Uint8Array) => Delivery<Uint8Array>;
  readonly sendsGreeting?: (bytes: Uint8Array) => Delivery<Uint8Array>;
  /** Everything on a quorum port, as it came. Then `hears` is not called. */
  readonly hearsBytes?: (bytes: Uint8Array) => Uint8Array;
  /** Whether a snapshot contains this node. */
  readonly hasNode?: (path: string) => boolean;
  /** A connection on the election port that says nothing makes the server deaf there. */
  readonly waitsForGreeting?: boolean;
  /** The server never closes an election connection. */
  readonly keepsLinks?: boolean;
  /** The server never closes a connection on a quorum port. */
  readonly keepsLearners?: boolean;
  /** The server does not notice when the other side closes a connection on a quorum port. */
  readonly missesEnds?: boolean;
  /** The server does not dial this port. */
  readonly dials?: (port: number, ensemble: PeerRunOptions["ensemble"]) => boolean;
  /** The server makes further connections to this port all the time. */
  readonly dialsAgain?: (port: number, ensemble: PeerRunOptions["ensemble"]) => boolean;
  /** The disk has lost everything after a restart. */
  readonly forgets?: boolean;
}

/** A fault in the notifications that a server hears or sends. */
export const vote =
  (change: (vote: Notification) => Partial<Notification> | null) =>
  (frame: Uint8Array): readonly Uint8Array[] => {
    const { notification, form } = readNotification(frame);
    const changed = change(notification);
    if (changed === null) return [];
    return [notificationFrame({ ...notification, ...changed }, form).slice(4)];
  };

/** A fault in packets of one type. Null: the packet is lost. */
export const packet = (
  type: PacketType,
  change: (packet: QuorumPacket) => Delivery<QuorumPacket> | Partial<QuorumPacket>,
) =>
(one: QuorumPacket): Delivery<QuorumPacket> => {
  if (one.type !== type) return [one];
  const changed = change(one);
  return typeof changed === "string" || Array.isArray(changed)
    ? changed as Delivery<QuorumPacket>
    : [{ ...one, ...changed }];
};

export interface FaultyMember {
  readonly options: Omit<PeerRunOptions, "release">;
  clear(): void;
}

export async function faultyMember(
  fault: MemberFault,
  times: { readonly patienceMs: number; readonly quietMs: number; readonly limitTicks: number },
): Promise<FaultyMember> {
  const { limitTicks, patienceMs, quietMs } = times;
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-member-"));
  const host = "127.0.0.1";
  const ports = await freePorts(7, host);
  const overrides = [
    ...[1, 2, 3].map((sid) => `server.${sid}=${host}:${ports[2 * sid - 2]}:${ports[2 * sid - 1]}`),
    // A short session would lose its lease before a planted fault shows.
    "maxSessionTimeout=60000",
    ...["tickTime=200", `initLimit=${limitTicks}`, `syncLimit=${limitTicks}`],
    "admin.enableServer=false",
    ...[`dataDir=${join(dir, "data")}`, `clientPort=${ports[6]}`, `clientPortAddress=${host}`],
  ];
  const loaded = loadConfig({ path: null, readFile: () => null, overrides, myid: "2" });
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.complaints));
  const { config } = loaded;
  const ensemble = ensembleOf(config);
  let peer: Peer | null = null;
  const start = (isFresh: boolean): Promise<void> => {
    if (isFresh || fault.forgets === true) {
      rmSync(join(dir, "data"), { recursive: true, force: true });
    }
    mkdirSync(join(dir, "data"), { recursive: true });
    writeFileSync(join(dir, "data", "initialize"), ""); // as the command does
    peer = new Peer(
      config,
      {
        newClock: () => new HostClock(),
        network: new FaultyNetwork(fault, ensemble),
        disk: new HostDisk(),
        random: new HostRandom(),
        note: () => {},
      },
      { failed: () => {}, role: () => {}, bound: () => {} },
    );
    peer.start();
    return Promise.resolve();
  };
  const end = (): Promise<void> => {
    const stopped = new Promise<void>((done) => {
      if (peer === null) done();
      else peer.stop(done);
    });
    return within(stopped, STOP_MS, () => "the server to stop");
  };
  return {
    options: {
      ports: { network: new HostNetwork(), newClock: () => new HostClock() },
      ensemble,
      subject: { start, end, ended: () => null },
      patienceMs,
      quietMs,
      startMs: 60_000,
    },
    clear: () => rmSync(dir, { recursive: true, force: true }),
  };
}

type Kind = "election" | "quorum" | null;

class FaultyNetwork implements Network {
  readonly #network = new HostNetwork();
  readonly #fault: MemberFault;
  readonly #ensemble: PeerRunOptions["ensemble"];
  readonly #deaf = new Set<Kind>();

  constructor(fault: MemberFault, ensemble: PeerRunOptions["ensemble"]) {
    this.#fault = fault;
    this.#ensemble = ensemble;
  }

  #kindOf({ port }: Address): Kind {
    const { server, lower, higher } = this.#ensemble;
    const places = [server, lower, higher];
    if (places.some(({ election }) => election.port === port)) return "election";
    return places.some(({ quorum }) => quorum.port === port) ? "quorum" : null;
  }

  #wrap(link: Link, kind: Kind, isDialled: boolean): Link {
    if (kind === "election") return new FaultyElection(link, this.#fault, this.#deaf, isDialled);
    return kind === "quorum" ? new FaultyQuorum(link, this.#fault, this.#deaf) : link;
  }

  listen(
    at: Address,
    accepted: (link: Link) => void,
    ready: Parameters<Network["listen"]>[2],
    options?: Parameters<Network["listen"]>[3],
  ) {
    const kind = this.#kindOf(at);
    return this.#network.listen(
      at,
      (link) => accepted(this.#wrap(link, kind, false)),
      ready,
      options,
    );
  }

  #dialAgain(to: Address, times: number): void {
    if (times === DIALS_MAX) return;
    setTimeout(() => this.#dialAgain(to, times + 1), DIAL_MS).unref();
    this.#network.dial(to, 1_000, (link) => {
      if (isFault(link)) return;
      link.attach({ bytes: () => {}, drained: () => {}, closed: () => {} });
      const { sid, election } = this.#ensemble.server;
      link.write(greetingBytes(sid, election));
    });
  }

  dial(to: Address, within: number, done: Parameters<Network["dial"]>[2]) {
    if (this.#fault.dials?.(to.port, this.#ensemble) === false) return { close: () => {} };
    const kind = this.#kindOf(to);
    if (this.#fault.dialsAgain?.(to.port, this.#ensemble) === true) this.#dialAgain(to, 0);
    return this.#network.dial(
      to,
      within,
      (link) => done(isFault(link) ? link : this.#wrap(link, kind, true)),
    );
  }
}

/** How often, and with which pause, a server dials that has a connection. */
const DIALS_MAX = 100;
const DIAL_MS = 50;
/** A correct member sends its greeting at once. */
const GREETING_MS = 100;

/** A connection whose bytes are replaced in both directions. */
abstract class FaultyLink implements Link {
  readonly releasesBytes = false;
  readonly #link: Link;
  readonly #deaf: Set<Kind>;
  readonly #kind: Kind;
  #handler: LinkHandler | null = null;
  protected isOver = false;

  constructor(link: Link, deaf: Set<Kind>, kind: Kind) {
    this.#link = link;
    this.#deaf = deaf;
    this.#kind = kind;
  }

  /** What takes the place of these bytes, or null when the server closes the connection. */
  protected abstract heard(bytes: Uint8Array): readonly Delivery<Uint8Array>[];
  protected abstract sent(bytes: Uint8Array): readonly Delivery<Uint8Array>[];

  protected missesEnds(): boolean {
    return false;
  }

  get remote(): Address {
    return this.#link.remote;
  }
  get local(): Address {
    return this.#link.local;
  }
  get queued(): number {
    return this.#link.queued;
  }

  attach(handler: LinkHandler): void {
    const isFirst = this.#handler === null;
    this.#handler = handler;
    if (!isFirst) return;
    this.#link.attach({
      bytes: (chunk) => {
        if (this.#deaf.has(this.#kind)) return;
        this.#carry(this.heard(chunk), (bytes) => this.#handler?.bytes(bytes));
      },
      drained: () => this.#handler?.drained(),
      closed: (why) => {
        this.isOver = true;
        if (!this.missesEnds()) this.#handler?.closed(why);
      },
      ...(this.missesEnds() ? { ended: () => {} } : {}),
    });
  }

  write(bytes: Uint8Array): boolean {
    this.#carry(this.sent(bytes), (changed) => this.#link.write(changed));
    return true;
  }

  #carry(deliveries: readonly Delivery<Uint8Array>[], pass: (bytes: Uint8Array) => void): void {
    for (const delivery of deliveries) {
      if (delivery === "deaf") {
        this.#deaf.add(this.#kind);
        return;
      }
      if (delivery === "cut") {
        this.#link.destroy();
        this.#handler?.closed(null);
        return;
      }
      for (const bytes of delivery) pass(bytes.slice());
    }
  }

  /** The server gets these bytes after its current work. */
  protected hear(bytes: Uint8Array): void {
    setImmediate(() => this.#handler?.bytes(bytes));
  }

  hold(on: boolean): void {
    this.#link.hold(on);
  }
  end(): void {
    this.#link.end();
  }
  destroy(): void {
    this.#link.destroy();
  }
}

class FaultyElection extends FaultyLink {
  readonly #fault: MemberFault;
  readonly #in = new FrameSplitter(0x7fffffff);
  readonly #out = new FrameSplitter(0x7fffffff);
  #isGreeted: { in: boolean; out: boolean };

  constructor(link: Link, fault: MemberFault, deaf: Set<Kind>, isDialled: boolean) {
    super(link, deaf, "election");
    this.#fault = fault;
    this.#isGreeted = { in: isDialled, out: !isDialled };
    if (fault.waitsForGreeting !== true) return;
    setTimeout(() => {
      if (!this.#isGreeted.in && !this.isOver) deaf.add("election");
    }, GREETING_MS).unref();
  }

  protected heard(bytes: Uint8Array): readonly Delivery<Uint8Array>[] {
    const { hearsVote, hearsGreeting } = this.#fault;
    return this.#pass("in", bytes, this.#in, hearsVote, hearsGreeting);
  }

  protected sent(bytes: Uint8Array): readonly Delivery<Uint8Array>[] {
    const { sendsVote, sendsGreeting } = this.#fault;
    return this.#pass("out", bytes, this.#out, sendsVote, sendsGreeting);
  }

  #pass(
    way: "in" | "out",
    bytes: Uint8Array,
    frames: FrameSplitter,
    onVote: ((frame: Uint8Array) => Delivery<Uint8Array>) | undefined,
    onGreeting: ((bytes: Uint8Array) => Delivery<Uint8Array>) | undefined,
  ): readonly Delivery<Uint8Array>[] {
    const deliveries: Delivery<Uint8Array>[] = [];
    let rest = bytes;
    if (!this.#isGreeted[way]) {
      this.#isGreeted[way] = true;
      const size = sizeOfGreeting(bytes);
      deliveries.push(onGreeting?.(bytes.subarray(0, size)) ?? [bytes.subarray(0, size)]);
      rest = bytes.subarray(size);
    }
    if (rest.length === 0) return deliveries;
    if (onVote === undefined) return [...deliveries, [rest]];
    frames.push(rest.slice());
    for (let frame = frames.next(); frame !== null; frame = frames.next()) {
      const delivery = onVote(frame.slice());
      deliveries.push(typeof delivery === "string" ? delivery : delivery.map(framed));
    }
    return deliveries;
  }

  override end(): void {
    if (this.#fault.keepsLinks !== true) super.end();
  }
  override destroy(): void {
    if (this.#fault.keepsLinks !== true) super.destroy();
  }
}

function sizeOfGreeting(bytes: Uint8Array): number {
  try {
    if (missingOfInitialMessage(bytes) > 0) return bytes.length;
    const greeting = readInitialMessage(bytes);
    return typeof greeting === "number" ? bytes.length : greeting.size;
  } catch (error) {
    if (!isFault(error)) throw error;
    return bytes.length;
  }
}

class FaultyQuorum extends FaultyLink {
  readonly #fault: MemberFault;
  readonly #in = new PacketReader();
  readonly #out = new PacketReader();

  constructor(link: Link, fault: MemberFault, deaf: Set<Kind>) {
    super(link, deaf, "quorum");
    this.#fault = fault;
  }

  protected heard(bytes: Uint8Array): readonly Delivery<Uint8Array>[] {
    const { hears, hearsBytes } = this.#fault;
    if (hearsBytes !== undefined) return [[hearsBytes(bytes)]];
    return hears === undefined ? [[bytes]] : this.#pass(this.#in, bytes, hears);
  }

  protected override missesEnds(): boolean {
    return this.#fault.missesEnds === true;
  }

  override end(): void {
    if (this.#fault.keepsLearners !== true) super.end();
  }
  override destroy(): void {
    if (this.#fault.keepsLearners !== true) super.destroy();
  }

  protected sent(bytes: Uint8Array): readonly Delivery<Uint8Array>[] {
    const { sends, hasNode } = this.#fault;
    if (sends === undefined && hasNode === undefined) return [[bytes]];
    return this.#pass(this.#out, bytes, sends ?? ((one) => [one]));
  }

  #pass(
    reader: PacketReader,
    bytes: Uint8Array,
    change: NonNullable<MemberFault["sends"]>,
  ): readonly Delivery<Uint8Array>[] {
    const deliveries: Delivery<Uint8Array>[] = [];
    reader.push(bytes.slice());
    for (;;) {
      if (reader.inSnapshot) {
        const part = reader.nextSnapshotPart();
        if (part === null) return deliveries;
        const isLost = part.kind === "node" &&
          this.#fault.hasNode?.(part.node.path ?? "") === false;
        if (!isLost) deliveries.push([reader.taken.slice()]);
        continue;
      }
      const one = reader.next();
      if (one === null) return deliveries;
      if (one.type === PacketType.SNAP) reader.expectSnapshot();
      const delivery = change(one, (packet) => this.hear(packetBytes(packet)));
      deliveries.push(typeof delivery === "string" ? delivery : delivery.map(packetBytes));
    }
  }
}

const packetBytes = (one: QuorumPacket): Uint8Array => {
  const out = new Output();
  writeQuorumPacket(out, one);
  return out.take();
};
