// One connection on a quorum port. It sends packets, correct or not, and hands out those that
// arrive. Packets that come at any time, such as PING, can be answered by a reflex, so that a case
// only sees the others.

import { isFault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Link } from "../../../ports.ts";
import { type QuorumPacket, writeQuorumPacket } from "../../../codec/records/quorum.ts";
import { packetName, PacketType } from "../../../codec/txn/opcodes.ts";
import { PacketReader } from "../../../codec/wire/learner.ts";
import type { Side } from "../../../codec/wire/payloads.ts";
import { javaDoes } from "../sentences.ts";
import type { Awaited, Wrong } from "../wrong.ts";
import type { Bell } from "./bell.ts";
import { broken, Failure } from "./wrong.ts";
import type { SaidLog } from "./log.ts";

/** What a SNAP contained. */
export interface Snapshot {
  readonly sessions: bigint[];
  /** In the order in which they came; the root is the empty path. */
  readonly paths: string[];
}

/** Java closes its side at once. */
const LEAVE_MS = 2_000;

export interface PacketLinkParts {
  readonly link: Link;
  readonly name: string;
  readonly bell: Bell;
  readonly log: SaidLog;
  readonly patienceMs: Millis;
  readonly quietMs: Millis;
  /** The role of the tested server on this connection. */
  readonly server: Side;
}

export class PacketLink {
  readonly name: string;
  isClosed = false;
  /** The last snapshot that came whole. */
  snapshot: Snapshot | null = null;
  /** Sees every packet first. True: the case does not get it. */
  reflex: (packet: QuorumPacket) => boolean = ({ type }) => type === PacketType.PING;
  readonly #parts: PacketLinkParts;
  readonly #reader = new PacketReader();
  readonly #ready: QuorumPacket[] = [];
  #coming: Snapshot | null = null;
  /** The names of the packets that the reflex has taken during the last wait. */
  readonly #meanwhile = new Set<string>();

  constructor(parts: PacketLinkParts) {
    this.#parts = parts;
    this.name = parts.name;
    parts.link.attach({
      bytes: (chunk) => this.bytes(chunk),
      drained: () => {},
      closed: () => {
        if (this.isClosed) return;
        this.isClosed = true;
        parts.log.happened(this.name, "closed");
        parts.bell.ring();
      },
    });
  }

  send(write: (out: Output) => void): void {
    if (this.isClosed) return;
    const out = new Output();
    write(out);
    const bytes = out.take();
    const from = this.#parts.server === "leader" ? "learner" : "leader";
    this.#parts.log.message(this.name, "sent", { of: "packet", from }, bytes);
    this.#parts.link.write(bytes);
  }

  sendPacket(packet: QuorumPacket): void {
    this.send((out) => writeQuorumPacket(out, packet));
  }

  /** Bytes that are not a packet, such as those of a snapshot. */
  sendRaw(write: (out: Output) => void): void {
    const out = new Output();
    write(out);
    const bytes = out.take();
    this.#parts.log.message(this.name, "sent", { of: "raw" }, bytes);
    if (!this.isClosed) this.#parts.link.write(bytes);
  }

  /** The next packet, which must have one of these types. */
  async expect(...types: readonly PacketType[]): Promise<QuorumPacket> {
    const awaited: Awaited = { what: "packet", types };
    const packet = await this.#next(this.#parts.patienceMs);
    if (packet === null) throw new Failure(this.#why(awaited));
    if (types.some((type) => type === packet.type)) return packet;
    throw broken(`${packetName(packet.type)} came`, javaDoes(awaited));
  }

  /** The server must close the connection without another packet. */
  async closes(within = this.#parts.patienceMs): Promise<void> {
    const packet = await this.#next(within);
    if (packet !== null) {
      throw broken(`${packetName(packet.type)} came`, "Java closes the connection");
    }
    if (this.isClosed) return;
    throw new Failure(this.#why({ what: "close" }, within));
  }

  /** No packet may come for a moment. `why` says why Java sends none. */
  async isQuiet(why: string): Promise<void> {
    const packet = await this.#next(this.#parts.quietMs);
    if (packet !== null) throw broken(`${packetName(packet.type)} came`, `Java sends none ${why}`);
  }

  /** The whole snapshot after a SNAP packet. */
  async wholeSnapshot(): Promise<Snapshot> {
    const { bell, patienceMs } = this.#parts;
    const look = (): Snapshot | "closed" | null =>
      this.snapshot ?? (this.isClosed ? "closed" : null);
    const found = await bell.until(look, patienceMs);
    if (found === null || found === "closed") throw broken("the snapshot does not end");
    return found;
  }

  /** Closes, and waits until the server has noticed. Some refuse a second connection before that. */
  async leave(): Promise<void> {
    if (this.isClosed) return;
    this.#parts.link.end();
    await this.#parts.bell.until(() => this.isClosed ? true : null, LEAVE_MS);
    this.cut();
  }

  /** Closes at once. */
  cut(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#parts.log.happened(this.name, "cut");
    this.#parts.link.destroy();
    this.#parts.bell.ring();
  }

  #why(awaited: Awaited, within = this.#parts.patienceMs): Wrong {
    if (this.isClosed) return { kind: "closed", awaited };
    this.#parts.log.happened(this.name, "silent");
    // Their number differs from run to run, so it would keep equal failures apart.
    const others = Array.from(this.#meanwhile).sort().join(" and ");
    return { kind: "timeout", ms: within, others, awaited };
  }

  async #next(within: Millis): Promise<QuorumPacket | null> {
    const look = (): QuorumPacket | "closed" | null =>
      this.#ready.shift() ?? (this.isClosed ? "closed" : null);
    this.#meanwhile.clear();
    const found = await this.#parts.bell.until(look, within);
    const packet = found === "closed" ? null : found;
    this.#parts.log.judge(packet === null ? [] : [packet]);
    return packet;
  }

  bytes(chunk: Uint8Array): void {
    if (this.isClosed) return;
    this.#reader.push(chunk);
    try {
      while (this.#coming === null ? this.#packet() : this.#snapshotPart());
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#parts.log.happened(this.name, "garbage");
      this.cut();
    }
    this.#parts.bell.ring();
  }

  #packet(): boolean {
    const packet = this.#reader.next();
    if (packet === null) return false;
    const { log, server } = this.#parts;
    const layout = { of: "packet", from: server } as const;
    log.read(packet, log.message(this.name, "came", layout, this.#reader.taken));
    if (packet.type === PacketType.SNAP && server === "leader") {
      this.snapshot = null;
      this.#coming = { sessions: [], paths: [] };
      this.#reader.expectSnapshot();
    }
    if (this.reflex(packet)) this.#meanwhile.add(packetName(packet.type));
    else this.#ready.push(packet);
    return true;
  }

  #snapshotPart(): boolean {
    const part = this.#reader.nextSnapshotPart();
    if (part === null) return false;
    if (part.kind === "session") this.#coming?.sessions.push(part.session.id);
    if (part.kind === "node") this.#coming?.paths.push(part.node.path ?? "");
    if (part.kind === "end") {
      this.snapshot = this.#coming;
      this.#coming = null;
    }
    return true;
  }
}
