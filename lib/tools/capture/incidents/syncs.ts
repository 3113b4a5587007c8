// How a leader synced one learner: what the learner had, what the leader chose, how much was sent,
// and how long each step took (quorum.md 5 and 6). One incident for each connection of a learner.

import { PacketType } from "../../../codec/txn/opcodes.ts";
import type { Connection } from "../connection.ts";
import type { SnapshotPartName, SyncIncident } from "../message.ts";
import { i32, i64 } from "../packets/bytes.ts";
import type { Piece } from "../packets/piece.ts";
import type { LearnerProgress } from "../protocols/handler.ts";
import { PACKET_HEADER } from "../protocols/quorum_packets.ts";
import type { CaptureState } from "../state.ts";
import type { Link } from "./findings/link.ts";

const SYNC_KINDS: ReadonlyMap<number, SyncIncident["kind"]> = new Map([
  [PacketType.DIFF, "DIFF"],
  [PacketType.TRUNC, "TRUNC"],
  [PacketType.SNAP, "SNAP"],
]);

export class LearnerSync implements LearnerProgress {
  readonly #conn: Connection;
  readonly #link: Link;
  readonly #state: CaptureState;
  readonly #onClose: () => void;
  sid: bigint | null = null;
  epoch: bigint | null = null;
  #started = NaN;
  #role: "follower" | "observer" = "follower";
  #kind: SyncIncident["kind"] = null;
  #learnerZxid: bigint | null = null;
  #zxid: bigint | null = null;
  #first: bigint | null = null;
  #last: bigint | null = null;
  #proposals = 0;
  #bytes = 0;
  #nodes = 0;
  #sessions = 0;
  #lost = 0;
  #synced = NaN;
  #newLeader = NaN;
  #acked = NaN;
  #isOver = false;

  constructor(link: Link, state: CaptureState, onClose: () => void) {
    this.#link = link;
    this.#conn = link.conn;
    this.#state = state;
    this.#onClose = onClose;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** False also if bytes of the sync are missing, because then it is unknown. */
  get isReplaying(): boolean {
    return this.#isBegun && !this.#isOver && Number.isNaN(this.#newLeader) && this.#lost === 0;
  }

  get #isBegun(): boolean {
    return !Number.isNaN(this.#started) || this.#kind !== null;
  }

  lost(bytes: number): void {
    if (!this.#isOver) this.#lost += bytes;
  }

  snapshot(part: SnapshotPartName, size: number): void {
    this.#bytes += size;
    if (part === "node") this.#nodes += 1;
    if (part === "session") this.#sessions += 1;
  }

  packet(isLearner: boolean, type: number, piece: Piece): void {
    this.#link.packet(isLearner, type, piece);
    if (this.#isOver) return;
    const { bytes, start, time } = piece;
    const size = piece.size - piece.unsent;
    switch (type) {
      case PacketType.FOLLOWERINFO:
      case PacketType.OBSERVERINFO:
        this.#started = time;
        this.#role = type === PacketType.OBSERVERINFO ? "observer" : "follower";
        this.#learnerInfo(piece);
        return;
      case PacketType.LEADERINFO:
        this.epoch = BigInt(i32(bytes, start + 4));
        return;
      case PacketType.ACKEPOCH:
        this.#learnerZxid = i64(bytes, start + 4);
        return;
      case PacketType.DIFF:
      case PacketType.TRUNC:
      case PacketType.SNAP:
        this.#kind = SYNC_KINDS.get(type) ?? null;
        this.#zxid = i64(bytes, start + 4);
        this.#synced = time;
        this.#bytes += size;
        return;
      case PacketType.PROPOSAL:
        if (!Number.isNaN(this.#newLeader)) return;
        this.#proposals += 1;
        this.#bytes += size;
        this.#last = i64(bytes, start + 4);
        this.#first ??= this.#last;
        return;
      case PacketType.COMMIT:
        if (Number.isNaN(this.#newLeader)) this.#bytes += size;
        return;
      case PacketType.NEWLEADER:
        this.#newLeader = time;
        this.epoch = BigInt(i32(bytes, start + 4));
        return;
      case PacketType.ACK:
        if (isLearner && Number.isNaN(this.#acked) && !Number.isNaN(this.#newLeader)) {
          this.#acked = time;
        }
        return;
      case PacketType.UPTODATE:
        this.#tell(time, time, "complete");
    }
  }

  /** The learner has sent its sid. */
  #learnerInfo({ bytes, start, end }: Piece): void {
    const data = start + PACKET_HEADER;
    if (end - data < 8 || i32(bytes, start + 12) < 8) return;
    this.sid = i64(bytes, data);
    this.#conn.sids[this.#conn.clientSide] = this.sid;
    const { members } = this.#state;
    members.runsAt(this.#conn.client, this.sid);
    if (this.#role === "observer") members.observers.add(this.sid);
  }

  close(time: number): void {
    const { closer, closeTime } = this.#conn.flow;
    if (!this.#isOver && this.#isBegun) {
      this.#tell(Math.min(time, closeTime), null, closer === null ? "under way" : "broken off");
    }
    this.#onClose();
  }

  #tell(time: number, upToDate: number | null, outcome: SyncIncident["outcome"]): void {
    this.#isOver = true;
    const seen = (at: number): number | null => Number.isNaN(at) ? null : at;
    this.#state.tell({
      type: "sync",
      time,
      connection: this.#conn.id,
      sid: this.sid ?? this.#state.members.sidOf(this.#conn, this.#conn.clientSide),
      role: this.#role,
      leader: this.#conn.server,
      kind: this.#kind,
      learnerZxid: this.#learnerZxid,
      zxid: this.#zxid,
      epoch: this.epoch,
      proposals: this.#proposals,
      firstZxid: this.#first,
      lastZxid: this.#last,
      bytes: this.#bytes,
      snapshotNodes: this.#nodes,
      snapshotSessions: this.#sessions,
      lost: this.#lost,
      started: seen(this.#started) ?? seen(this.#synced) ?? time,
      synced: seen(this.#synced),
      newLeader: seen(this.#newLeader),
      acked: seen(this.#acked),
      upToDate,
      outcome,
    });
  }
}
