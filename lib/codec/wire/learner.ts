// The learner port as a stream (quorum.md 4 and 6.6): quorum packets without a length before them.
// After a SNAP packet the stream contains a snapshot, up to its signature; then packets continue.
// SASL packets may come first (quorum.md 10.2). The content of packets is in payloads.ts.
//
// ACK, COMMIT and PING are sent for every write. For them, bare() with `hi` and `lo` creates
// neither a record nor a bigint. Must agree with Java's QuorumPacket and SerializeUtils.

import { Fault } from "../../base/errors.ts";
import { Input } from "../bytes/input.ts";
import { Gauge, type Step, stepsOf } from "../bytes/measure.ts";
import type { Output } from "../bytes/output.ts";
import {
  AclEntryShape,
  readAclEntry,
  readSnapshotNode,
  readSnapshotSession,
  type SnapshotNode,
  SnapshotNodeShape,
  type SnapshotSession,
  SnapshotSessionShape,
  writeAclEntry,
  writeSnapshotNode,
  writeSnapshotSession,
} from "../records/disk.ts";
import type { AclEntry } from "../records/disk.ts";
import {
  type QuorumAuthPacket,
  QuorumAuthPacketShape,
  type QuorumPacket,
  QuorumPacketShape,
  readQuorumAuthPacket,
  readQuorumPacket,
} from "../records/quorum.ts";
import { PacketType } from "../txn/opcodes.ts";
import { ByteQueue } from "./frames.ts";

/** Longest single buffer or string of a packet with default settings (quorum.md 0.1, 3.5.7+). */
export const PACKET_BUFFER_MAX = 2_097_150;

/** The same of every release: until 3.5.6 there was less room beyond `jute.maxbuffer`. */
export const PACKET_BUFFER_LEAST = 1_049_599;

/** First long of a SASL packet, then its two words. */
export const AUTH_MAGIC = 0x5f2435013501edccn;
const AUTH_MAGIC_HI = Number(AUTH_MAGIC >> 32n);
const AUTH_MAGIC_LO = Number(BigInt.asIntN(32, AUTH_MAGIC));
export const AuthStatus = { inProgress: 0, success: 1, error: -1 } as const;

/** The text after a snapshot's last node. It tells both sides that the snapshot is complete. */
export const SNAPSHOT_SIGNATURE = "BenWasHere";
/** The path that marks the end of the nodes. The root itself is sent as the empty path. */
const SNAPSHOT_END = "/";

/** A part of a snapshot stream. Buffers are views: a tree must copy them. */
export type SnapshotPart =
  | { readonly kind: "sessionCount"; readonly count: number }
  | { readonly kind: "session"; readonly session: SnapshotSession }
  | { readonly kind: "aclCount"; readonly count: number }
  | { readonly kind: "acl"; readonly entry: AclEntry }
  | { readonly kind: "node"; readonly node: SnapshotNode }
  /** The nodes have ended and the signature was correct; packets follow. */
  | { readonly kind: "end" };

const PACKET = stepsOf(QuorumPacketShape);
const AUTH = stepsOf(QuorumAuthPacketShape);
const INT: readonly Step[] = [4];
const SESSION = stepsOf(SnapshotSessionShape);
const ACL_ENTRY = stepsOf(AclEntryShape);
const NODE = stepsOf(SnapshotNodeShape);
/** The end mark after the last node, and the signature. */
const END: readonly Step[] = ["blob", "blob"];

/** Size of a packet without data and authinfo, and the offsets of their lengths. */
const BARE_SIZE = 20;
const DATA_AT = 12;
const AUTHINFO_AT = 16;
/** Ids within these limits do not make a packet too long. */
const PLAIN_IDS_MAX = 3;
const PLAIN_TEXT_MAX = 128;

type Stage = "packets" | "sessionCount" | "sessions" | "aclCount" | "acls" | "nodes";

/** Splits a stream of the quorum port into packets. `quorumCodec` also decodes their data. */
export class PacketReader {
  /** The bytes that were pushed and not yet taken. */
  readonly queue: ByteQueue;
  readonly #gauge: Gauge;
  readonly #where: string;
  readonly #input = new Input(new Uint8Array(0));
  /** The steps of the record that the gauge is measuring; null: none. */
  #measured: readonly Step[] | null = null;
  #stage: Stage = "packets";
  /** Sessions or ACLs of the snapshot that have not been read yet. */
  #left = 0;

  /** Where the last record begins in the bytes of `#input`. */
  #takenAt = 0;

  /** Words of the zxid of the last packet that {@link bare} took; signed. */
  hi = 0;
  /** The low word; see {@link hi}. */
  lo = 0;

  /** `limit`: longest buffer or string accepted. `where` names the link in faults. */
  constructor(
    limit = PACKET_BUFFER_MAX,
    where = "learner port",
    queue: ByteQueue = new ByteQueue(),
  ) {
    this.queue = queue;
    this.#where = where;
    this.#input.limit = limit;
    this.#gauge = new Gauge(limit, 2 * limit + 1024, where);
  }

  /** The bytes of the last result of next(), nextAuth() or nextSnapshotPart(): a view. */
  get taken(): Uint8Array {
    return this.#input.bytes.subarray(this.#takenAt, this.#input.end);
  }

  /** Takes buffers and strings up to this length from now on. */
  believe(limit: number): void {
    this.#input.limit = limit;
    this.#gauge.limit(limit, 2 * limit + 1024);
  }

  /** The reader owns the chunk from here on. */
  push(chunk: Uint8Array): void {
    this.queue.push(chunk);
  }

  /**
   * Takes the next packet if it is an ACK, COMMIT or PING without data: returns its type and stores
   * its zxid in {@link hi} and {@link lo}. Returns 0 for any other packet and when the packet is
   * not complete in one chunk; then call next().
   */
  bare(): number {
    const { queue } = this;
    if (queue.size < BARE_SIZE || this.#stage !== "packets") return 0;
    const { head, headAt } = queue;
    if (head === null || headAt + BARE_SIZE > head.length) return 0; // next() joins chunks
    const type = intOf(head, headAt);
    if (type < PacketType.ACK || type > PacketType.PING) return 0;
    if (intOf(head, headAt + DATA_AT) !== -1 || intOf(head, headAt + AUTHINFO_AT) !== -1) return 0;
    this.hi = intOf(head, headAt + 4);
    this.lo = intOf(head, headAt + 8);
    queue.skip(BARE_SIZE);
    this.#measured = null;
    return type;
  }

  /**
   * Call this after {@link bare} has returned `type`. Takes the packets of that type that follow in
   * the same chunk, as long as each has the next zxid of the epoch. Returns how many it took.
   */
  bareSuccessors(type: number): number {
    const { queue, hi } = this;
    const { head, headAt } = queue;
    if (head === null) return 0;
    const input = this.#input.reset(head, headAt);
    const view = input.dataView;
    let count = 0;
    for (let lo = (this.lo + 1) | 0; lo !== 0 && input.left >= BARE_SIZE; lo = (lo + 1) | 0) {
      const at = input.run(BARE_SIZE);
      if (view.getInt32(at) !== type) break;
      if (view.getInt32(at + 4) !== hi || view.getInt32(at + 8) !== lo) break;
      if (view.getInt32(at + DATA_AT) !== -1 || view.getInt32(at + AUTHINFO_AT) !== -1) break;
      count += 1;
    }
    queue.skip(count * BARE_SIZE);
    return count;
  }

  /**
   * The next packet, or null while it is incomplete. Its data is a view. After a SNAP packet, call
   * {@link expectSnapshot} before the next call: the bytes alone do not show that a snapshot
   * follows.
   *
   * Faults: LENGTH.
   */
  next(): QuorumPacket | null {
    if (this.#stage !== "packets" || this.queue.size === 0) return null;
    const input = this.#plain() ?? this.#whole(PACKET);
    return input === null ? null : readQuorumPacket(input);
  }

  /** How many bytes the next packet or part is missing, at least; 0 when it is complete. */
  missing(): number {
    return this.#missing(this.#steps());
  }

  // ---- SASL before the first packet -------------------------------------------------------------

  /**
   * Whether a SASL packet comes next; null while fewer than eight bytes are here. Takes nothing.
   */
  hasAuthMagic(): boolean | null {
    return hasAuthMagic(this.queue);
  }

  /** The next SASL packet, or null while it is incomplete. */
  nextAuth(): QuorumAuthPacket | null {
    const input = this.#whole(AUTH);
    return input === null ? null : readQuorumAuthPacket(input);
  }

  // ---- snapshot stream --------------------------------------------------------------------------

  /** Call this after a SNAP packet: the next bytes are a snapshot. */
  expectSnapshot(): void {
    this.#stage = "sessionCount";
    this.#measured = null;
  }

  /** True from {@link expectSnapshot} until the part "end" was taken. */
  get inSnapshot(): boolean {
    return this.#stage !== "packets";
  }

  /**
   * The next part of the snapshot, or null while it is incomplete. After "end", packets follow.
   *
   * Faults: LENGTH; BAD_MAGIC for a wrong signature; PROTOCOL for a node without a path.
   */
  nextSnapshotPart(): SnapshotPart | null {
    if (this.#stage === "packets") return null;
    const steps = this.#steps();
    const input = this.#whole(steps);
    if (input === null) return null;
    switch (this.#stage) {
      case "sessionCount":
        return { kind: "sessionCount", count: this.#begin(input, "sessions", "aclCount") };
      case "sessions":
        this.#countDown("aclCount");
        return { kind: "session", session: readSnapshotSession(input) };
      case "aclCount":
        return { kind: "aclCount", count: this.#begin(input, "acls", "nodes") };
      case "acls":
        this.#countDown("nodes");
        return { kind: "acl", entry: readAclEntry(input) };
      case "nodes":
        return steps === END ? this.#signature(input) : this.#node(input);
    }
  }

  /** The steps of the next record. After the nodes there is only a path. */
  #steps(): readonly Step[] {
    switch (this.#stage) {
      case "packets":
        return PACKET;
      case "sessionCount":
      case "aclCount":
        return INT;
      case "sessions":
        return SESSION;
      case "acls":
        return ACL_ENTRY;
      case "nodes":
        // Java reads a path, and stops if it is "/", before it reads the rest of a node.
        if (this.#measured !== null) return this.#measured;
        if (this.queue.size < 5) return NODE_START;
        return this.queue.intAt(0) === 1 && this.queue.byteAt(4) === 0x2f ? END : NODE;
    }
  }

  #begin(input: Input, items: Stage, next: Stage): number {
    const count = input.int();
    this.#left = Math.max(0, count);
    this.#stage = this.#left > 0 ? items : next;
    return count;
  }

  #countDown(next: Stage): void {
    this.#left -= 1;
    if (this.#left === 0) this.#stage = next;
  }

  #node(input: Input): SnapshotPart {
    const node = readSnapshotNode(input);
    if (node.path === null) {
      throw new Fault("PROTOCOL", "the snapshot contains a node without a path", {
        where: this.#where,
      });
    }
    return { kind: "node", node };
  }

  #signature(input: Input): SnapshotPart {
    input.ustring(); // SNAPSHOT_END, which #steps() has already recognised
    const text = input.ustring();
    if (text !== SNAPSHOT_SIGNATURE) {
      throw new Fault("BAD_MAGIC", `a snapshot ends with '${text?.slice(0, 40)}'`, {
        where: this.#where,
        hint: `it must end with '${SNAPSHOT_SIGNATURE}'`,
      });
    }
    this.#stage = "packets";
    return { kind: "end" };
  }

  // ---- measuring --------------------------------------------------------------------------------

  /**
   * A complete packet with no ids or a few short ones, which is the normal case. It needs no
   * step by step measuring.
   */
  #plain(): Input | null {
    const { queue } = this;
    if (queue.size < BARE_SIZE) return null;
    const length = queue.intAt(DATA_AT);
    if (length < -1 || length > this.#input.limit) return null;
    let size = BARE_SIZE + Math.max(0, length);
    if (queue.size < size) return null;
    const ids = queue.intAt(size - 4);
    if (ids > PLAIN_IDS_MAX) return null;
    for (let texts = 2 * ids; texts > 0; texts--) {
      const text = queue.size < size + 4 ? -1 : queue.intAt(size);
      if (text < 0 || text > Math.min(PLAIN_TEXT_MAX, this.#input.limit)) return null;
      size += 4 + text;
    }
    return queue.size < size ? null : this.#take(size);
  }

  #missing(steps: readonly Step[]): number {
    if (steps === NODE_START) return 5 - this.queue.size;
    if (this.#measured !== steps) {
      this.#gauge.start(steps);
      this.#measured = steps;
    }
    return this.#gauge.missing(this.queue);
  }

  #whole(steps: readonly Step[]): Input | null {
    return this.#missing(steps) > 0 ? null : this.#take(this.#gauge.at);
  }

  /** A record that is in one chunk is read there. */
  #take(size: number): Input {
    const { queue } = this;
    const { head, headAt } = queue;
    this.#measured = null;
    if (head === null || headAt + size > head.length) {
      this.#takenAt = 0;
      return this.#input.reset(queue.take(size));
    }
    queue.skip(size);
    this.#takenAt = headAt;
    return this.#input.reset(head, headAt, headAt + size);
  }
}

const intOf = (bytes: Uint8Array, at: number): number =>
  (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];

/** The bytes that are needed to tell a node from the end of the nodes. */
const NODE_START: readonly Step[] = [5];

/** Whether a SASL packet comes next; null while fewer than eight bytes are here. */
export function hasAuthMagic(queue: ByteQueue): boolean | null {
  if (queue.size < 8) return null;
  return queue.intAt(0) === AUTH_MAGIC_HI && queue.intAt(4) === AUTH_MAGIC_LO;
}

/** Reads SASL packets from a queue that other readers share, as on the election port. */
export class AuthReader {
  readonly #queue: ByteQueue;
  readonly #gauge: Gauge;
  readonly #input = new Input(new Uint8Array(0));
  /** The bytes of the last packet that {@link next} returned: a view. */
  taken: Uint8Array = new Uint8Array(0);

  constructor(queue: ByteQueue, where: string, limit = PACKET_BUFFER_MAX) {
    this.#queue = queue;
    this.#input.limit = limit;
    this.#gauge = new Gauge(limit, limit + 16, where);
    this.#gauge.start(AUTH);
  }

  next(): QuorumAuthPacket | null {
    if (this.#gauge.missing(this.#queue) > 0) return null;
    this.taken = this.#queue.take(this.#gauge.at);
    this.#gauge.start(AUTH);
    return readQuorumAuthPacket(this.#input.reset(this.taken));
  }
}

/**
 * Writes one part of a snapshot stream. "end" writes the end mark of the nodes and the signature.
 */
export function writeSnapshotPart(out: Output, part: SnapshotPart): void {
  switch (part.kind) {
    case "sessionCount":
    case "aclCount":
      return out.int(part.count);
    case "session":
      return writeSnapshotSession(out, part.session);
    case "acl":
      return writeAclEntry(out, part.entry);
    case "node":
      return writeSnapshotNode(out, part.node);
    case "end":
      out.ustring(SNAPSHOT_END);
      out.ustring(SNAPSHOT_SIGNATURE);
  }
}
