// A follower or observer as a state machine: the handshake and the sync (quorum.md 5 and 6).
// traffic.ts continues after UPTODATE. peer/roles/learner.ts has the link, the log, the
// snapshots and the tree.
//
//   greeted → promising → accepted → receiving | truncating | syncing → storing → acked → serving
//
// Must agree with Java's Learner of 3.9.5. On NEWLEADER we use the safe order: the history is made
// durable, then currentEpoch, then NEWLEADER is acknowledged, and nothing before that
// (ZOOKEEPER-3911, 4643, 4646, 4685, 4785, 4823).

import { assert, unreachable } from "../../../base/assert.ts";
import { earlier } from "../../../base/earlier.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import { counterOf, type Epoch, epochOf, hex, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import { decodeText, Input } from "../../../codec/bytes/input.ts";
import {
  type QuorumPacket,
  readActivation,
  readLeaderInfo,
} from "../../../codec/records/quorum.ts";
import { packetName, PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { CUTS_EXACTLY, STORES_FIRST } from "../../../codec/wire/payloads.ts";
import { Beat } from "../beat.ts";
import type { SyncMode } from "../serving/catch_up.ts";
import { judgeEpoch } from "../leader/discovery.ts";
import type { LearnerEffect, LearnerEvent, LearnerOptions } from "./events.ts";
import { LearnerEffects } from "./effects.ts";
import { LearnerHistory } from "./history.ts";
import { LearnerTraffic } from "./traffic.ts";
import {
  ackEpochPacket,
  bare,
  dataOf,
  helloPacket,
  isEmptyTxnAfterCut,
  misplaced,
  PROTOCOL_VERSION,
  txnOf,
  type ZxidRun,
} from "../../../codec/wire/packets.ts";

export type LearnerPhase =
  | "idle"
  | "greeted"
  | "promising"
  | "accepted"
  | "receiving"
  | "truncating"
  | "syncing"
  | "storing"
  | "acked"
  | "serving"
  | "left";

/** Phases in which the leader may be silent: it has nothing to send, or we are writing to disk. */
const UNTIMED: ReadonlySet<LearnerPhase> = new Set(
  ["idle", "promising", "truncating", "storing", "left"],
);

export class Learner {
  readonly #options: LearnerOptions;
  readonly #history: LearnerHistory;
  readonly #traffic: LearnerTraffic;
  #phase: LearnerPhase = "idle";
  readonly #effects = new LearnerEffects();
  #heardAt: Millis = 0;
  /** During the sync, the leader seemed silent once because this process was stalled. */
  #isForgiven = false;
  /** Runs from the ACK of NEWLEADER on. */
  readonly #beat: Beat;
  #provedAt: Millis = -Infinity;
  /** The leader's epoch, from LEADERINFO. */
  #epoch: Epoch = -1n;
  #durable: Zxid;
  /** The log must be durable up to this zxid before NEWLEADER is acknowledged. */
  #mustBeDurable: Zxid;
  /**
   * After a SNAP: txns are applied without being logged, until a snapshot of the tree is on disk.
   */
  #isSnapshotDue = false;
  /** Committed txns of the DIFF that are not in the log yet, newest first. */
  #toStore: Txn[] = [];
  /** The epoch in currentEpoch on disk, and the newest epoch whose txns our log may contain. */
  #stored: Epoch;
  #announced: Epoch;
  /** One of them is being written, and the txns after it wait. */
  #isNamingEpoch = false;
  /** Our history is on disk, and currentEpoch is being written. */
  #isEpochStored = false;
  #truncateTo: Zxid = 0n;
  #syncMode: SyncMode | null = null;
  /** The membership in NEWLEADER. */
  #configText: string | null = null;
  #isLeaderBefore35 = false;
  /** The leader's log has a gap after our last txn; its tree has none (H-R1). */
  #needsSnapshot = false;

  /** `durable`: our log was durable up to this zxid when the role began. */
  constructor(options: LearnerOptions, durable: Zxid = options.lastZxid) {
    assert(options.logs || options.isObserver, "a follower logs");
    this.#options = options;
    this.#beat = new Beat(options.tickMs);
    this.#history = new LearnerHistory(options.lastZxid);
    this.#traffic = new LearnerTraffic(options, this.#history, this.#effects);
    this.#durable = durable;
    this.#mustBeDurable = options.lastZxid;
    this.#stored = options.currentEpoch;
    this.#announced = options.currentEpoch;
  }

  get phase(): LearnerPhase {
    return this.#phase;
  }

  /** How the leader syncs us; null while it is unknown. */
  get syncMode(): SyncMode | null {
    return this.#syncMode;
  }

  get epoch(): Epoch {
    return this.#epoch;
  }

  /** The leader is a 3.4 server: its NEWLEADER has no membership (quorum.md 13.1). */
  get isLeaderBefore35(): boolean {
    return this.#isLeaderBefore35;
  }

  /** Proposals that are in our log but not in the tree, oldest first. */
  get pending(): Iterable<Txn> {
    return this.#traffic.pending;
  }

  get pendingCount(): number {
    return this.#traffic.pendingCount;
  }

  /** When `time` must be stepped next. The leader must have sent something by then. */
  get deadline(): Millis | null {
    const beat = this.#beat;
    if (this.#isLevel) return earlier(beat.deadline, beat.isAfterStall ? null : this.leaseEnd);
    const { silentSince } = this;
    return silentSince === null ? null : silentSince + this.#initMs;
  }

  /** The leader was still there at this time. After a stall, that is before we last heard it. */
  get provedAt(): Millis {
    return this.#provedAt;
  }

  /** No client may be answered from then on, however this process was stalled (quorum.md 7.15). */
  get leaseEnd(): Millis {
    return this.#provedAt + this.#syncMs;
  }

  /** Since when this learner has waited for the leader; null when it does not wait. */
  get silentSince(): Millis | null {
    return this.#phase === "serving" || !UNTIMED.has(this.#phase) ? this.#heardAt : null;
  }

  /** Bytes have arrived from the leader. */
  heard(now: Instant): void {
    this.#heardAt = now.mono;
    this.#isForgiven = false;
    this.#provedAt = Math.max(this.#provedAt, this.#beat.arrivalOf(now.mono));
  }

  /** The leader has answered a question that was sent at this time. */
  answered(askedAt: Millis): void {
    this.#provedAt = Math.max(this.#provedAt, askedAt);
  }

  step(event: LearnerEvent, now: Instant): readonly LearnerEffect[] {
    if (this.#phase === "left") return [];
    try {
      this.#step(event, now);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#leave(error.message);
    }
    return this.#effects.take();
  }

  #step(event: LearnerEvent, now: Instant): void {
    switch (event.type) {
      case "linked":
        this.heard(now);
        return this.#linked();
      case "packet":
        this.heard(now);
        return this.#packet(event.packet);
      case "batch":
        this.heard(now);
        return this.#batch(event.packets);
      case "commits":
        this.heard(now);
        return this.#commits(event.run);
      case "saved":
        this.heard(now);
        return this.#saved(event.file, event.epoch);
      case "announced":
        this.heard(now);
        this.#announced = event.epoch;
        this.#isNamingEpoch = false;
        return this.#store();
      case "snapshotReceived":
        assert(this.#phase === "receiving", "a snapshot ends only after it began");
        this.#phase = "syncing";
        return;
      case "truncated":
        this.heard(now);
        return this.#truncated(event.lastZxid);
      case "snapshotSaved":
        this.heard(now);
        return this.#snapshotSaved();
      case "durable":
        return this.#flushed(event.upTo);
      case "syncAsked":
        return this.#traffic.syncAsked();
      case "revalidate":
        return this.#traffic.revalidate(event);
      case "time":
        return this.#isLevel ? this.#checkLease(now.mono) : this.#checkSync(now);
      default:
        return unreachable(event);
    }
  }

  #checkLease(now: Millis): void {
    const lostMs = this.#beat.ring(now) ?? 0;
    if (now >= this.leaseEnd && !this.#beat.mayRenew(this.#syncMs, now)) {
      const why = this.#beat.isAfterStall
        ? "this process was stalled, and has had no sign of the leader"
        : "the leader was silent";
      return this.#leave(`${why} for ${this.#syncMs} ms`);
    }
    if (lostMs > 0 && this.#phase === "serving") this.#effects.push({ type: "probe" });
  }

  /** No client is served yet, so a stall may be forgiven. */
  #checkSync(now: Instant): void {
    const { deadline } = this;
    if (deadline === null || now.mono < deadline) return;
    const { tickMs } = this.#options;
    if (now.mono > deadline + tickMs && !this.#isForgiven) {
      // This process was late itself, so packets of the leader may be waiting to be read.
      this.#isForgiven = true;
      this.#heardAt = now.mono - this.#initMs + tickMs;
      return;
    }
    this.#leave(`the leader was silent for ${this.#initMs} ms`);
  }

  // ---- handshake (quorum.md 5.3, 5.4) -----------------------------------------------------------

  #linked(): void {
    assert(this.#phase === "idle", "a learner dials once");
    const { isObserver, acceptedEpoch, sid, configVersion } = this.#options;
    this.#phase = "greeted";
    if (this.#options.isUnlisted === true) return this.#send(helloPacket(true, 0n, sid, 0n));
    this.#send(helloPacket(isObserver, acceptedEpoch, sid, configVersion));
  }

  #packet(packet: QuorumPacket): void {
    switch (this.#phase) {
      case "greeted":
        return this.#leaderInfo(packet);
      case "accepted":
        return this.#firstPacket(packet);
      case "syncing":
      case "storing":
      case "acked":
        return this.#syncPacket(packet);
      case "serving":
        return this.#traffic.packet(packet);
      default:
        throw misplaced(packet, `while the learner is ${this.#phase}`);
    }
  }

  #batch(packets: readonly QuorumPacket[]): void {
    for (const packet of packets) {
      if (this.#phase === "left") return;
      this.#packet(packet);
    }
  }

  #commits({ first, count }: ZxidRun): void {
    const isFollowing = this.#phase === "serving" && !this.#options.isObserver;
    for (let zxid = first, left = count; left > 0; zxid += 1n, left--) {
      if (isFollowing) this.#traffic.commit(zxid);
      else this.#packet(bare(PacketType.COMMIT, zxid));
    }
  }

  #leaderInfo(packet: QuorumPacket): void {
    if (packet.type === PacketType.NEWLEADER) {
      throw new Fault("UNSUPPORTED", "the leader uses a protocol older than Zab 1.0", {
        hint: "upgrade it to 3.4 or later",
      });
    }
    if (packet.type !== PacketType.LEADERINFO) throw misplaced(packet, "as the first answer");
    const { protocolVersion } = readLeaderInfo(new Input(dataOf(packet)));
    if (protocolVersion < PROTOCOL_VERSION) {
      const protocol = protocolVersion.toString(16);
      throw new Fault("UNSUPPORTED", `the leader speaks protocol 0x${protocol}`);
    }
    this.#epoch = epochOf(packet.zxid);
    const { acceptedEpoch, currentEpoch } = this.#options;
    const acceptance = judgeEpoch(this.#epoch, acceptedEpoch, currentEpoch);
    switch (acceptance.answer) {
      case "promise":
        this.#phase = "promising";
        this.#effects.push({ type: "save", file: "accepted", epoch: this.#epoch });
        return;
      case "repeat":
        return this.#acceptEpoch(acceptance.reported);
      case "refuse":
        // A quorum has accepted our current epoch, so no leader of that ensemble offers an older one.
        if (this.#epoch < currentEpoch) {
          const text = `this server has data of epoch ${currentEpoch}, and its leader begins ` +
            `epoch ${this.#epoch}: the other members have lost their data, or are another ` +
            "ensemble. Keep this server's data directory, and read docs/operate/ensembles.md";
          this.#effects.push({ type: "warn", text });
        }
        throw new Fault("PROTOCOL", `the leader offers epoch ${this.#epoch}`, {
          hint: `this server has already promised itself to epoch ${acceptedEpoch}`,
        });
    }
  }

  #acceptEpoch(reported: Epoch): void {
    this.#phase = "accepted";
    const { reportedZxid, lastZxid, acceptedEpoch, currentEpoch, isObserver } = this.#options;
    const mayBeCut = acceptedEpoch > currentEpoch && !isObserver;
    const mayBePromoted = this.#options.votesUnder !== undefined;
    const authinfo = mayBeCut ? [CUTS_EXACTLY] : mayBePromoted ? [STORES_FIRST] : null;
    // Java 3.4 and 3.5 count an answer with the zxid −1, but no release counts the epoch −1.
    const epoch = this.#options.isUnlisted === true || reportedZxid === -1n ? -1n : reported;
    this.#send({ ...ackEpochPacket(reportedZxid ?? lastZxid, epoch), authinfo });
  }

  #saved(file: "accepted" | "current", epoch: Epoch): void {
    if (file === "current") this.#stored = epoch;
    this.#isNamingEpoch = false;
    if (this.#toStore.length > 0) return this.#store();
    assert(epoch === this.#epoch, "only the leader's epoch is saved");
    if (file === "accepted") {
      assert(this.#phase === "promising", "an epoch is promised once");
      return this.#acceptEpoch(this.#options.reportedEpoch ?? this.#options.currentEpoch);
    }
    assert(this.#phase === "storing" && this.#isEpochStored, "currentEpoch is saved once");
    this.#phase = "acked";
    this.#beat.start(this.#heardAt);
    this.#send(bare(PacketType.ACK, zxidOf(this.#epoch, 0n)));
  }

  // ---- being brought level (quorum.md 6.7) ------------------------------------------------------

  #firstPacket(packet: QuorumPacket): void {
    const { zxid } = packet;
    switch (packet.type) {
      case PacketType.DIFF:
        this.#refuseEmpty();
        this.#phase = "syncing";
        this.#syncMode = "diff";
        this.#isSnapshotDue = this.#options.isEmpty === true;
        return;
      case PacketType.SNAP:
        this.#phase = "receiving";
        this.#syncMode = "snap";
        this.#isSnapshotDue = true;
        this.#history.restart(zxid);
        this.#history.snapZxid = zxid;
        this.#effects.push({ type: "receiveSnapshot", zxid });
        return;
      case PacketType.TRUNC:
        if (zxid > this.#history.last) throw misplaced(packet, `to ${hex(zxid)}, beyond us`);
        this.#phase = "truncating";
        this.#syncMode = "trunc";
        this.#truncateTo = zxid;
        this.#effects.push({ type: "truncate", to: zxid });
        return;
      default:
        throw misplaced(packet, "where DIFF, TRUNC or SNAP must come");
    }
  }

  /** A leader that is at zxid 0 itself does not send a snapshot when we request one with 0. */
  #refuseEmpty(): void {
    const { reportedZxid, lastZxid } = this.#options;
    if (reportedZxid === undefined || reportedZxid >= lastZxid) return;
    throw new Fault("PROTOCOL", `the leader has no transaction, our log goes to ${hex(lastZxid)}`, {
      hint:
        "the leader has no data but this server has: let this server lead, or move its data away",
    });
  }

  #truncated(lastZxid: Zxid): void {
    assert(this.#phase === "truncating", "a log is truncated once");
    const before = this.#history.last;
    const to = this.#truncateTo;
    assert(lastZxid <= to, "nothing above the target is left");
    this.#history.restart(lastZxid);
    this.#mustBeDurable = lastZxid;
    this.#durable = lastZxid;
    this.#phase = "syncing";
    // The beginning of an epoch that we had joined is not a txn, but we have exactly that position.
    const isEpochStart = counterOf(to) === 0n && epochOf(to) === epochOf(before);
    if (lastZxid === to || isEpochStart) return;
    // We do not have what the leader expects (H-L6): ask again with our new position.
    this.#leave(`asked to truncate to ${hex(to)}, which is not in our log`);
  }

  #syncPacket(packet: QuorumPacket): void {
    switch (packet.type) {
      case PacketType.PROPOSAL:
        return this.#receive(txnOf(packet, 0));
      case PacketType.COMMIT:
        return void this.#decide(packet.zxid);
      case PacketType.COMMITANDACTIVATE: {
        const { designatedLeader } = readActivation(new Input(dataOf(packet)));
        const txn = this.#decide(packet.zxid);
        if (txn !== null) this.#traffic.activate(txn, designatedLeader);
        return;
      }
      case PacketType.INFORM:
        this.#receive(txnOf(packet, 0));
        return void this.#decide(packet.zxid);
      case PacketType.INFORMANDACTIVATE: {
        const { designatedLeader } = readActivation(new Input(dataOf(packet)));
        this.#receive(txnOf(packet, 8));
        const txn = this.#decide(packet.zxid);
        if (txn !== null) this.#traffic.activate(txn, designatedLeader);
        return;
      }
      case PacketType.NEWLEADER:
        return this.#newLeader(packet);
      case PacketType.UPTODATE:
        return this.#upToDate(packet);
      case PacketType.PING:
        return; // Java does not answer here either, and the leader does not expect it
      default:
        this.#effects.push({
          type: "warn",
          text: `${packetName(packet.type)} is ignored while catching up`,
        });
    }
  }

  #receive(txn: Txn): void {
    if (this.#syncMode === "trunc" && isEmptyTxnAfterCut(txn)) {
      // Only the tree of a Java server needs it, and the leader ends this link. Our tree is exact.
      return this.#leave("the log is cut, a snapshot follows on the next link");
    }
    this.#needsSnapshot = !this.#history.joins(txn.header.zxid);
    if (this.#history.receive(txn)) this.#traffic.seen(txn);
  }

  #decide(zxid: Zxid): Txn | null {
    const decided = this.#history.decide(zxid);
    if (decided === null || !this.#isSnapshotDue || this.#phase !== "syncing") return decided;
    for (const txn of this.#history.takeDecided()) this.#apply(txn);
    return decided;
  }

  #newLeader(packet: QuorumPacket): void {
    if (this.#phase !== "syncing") throw misplaced(packet, "for the second time");
    if (epochOf(packet.zxid) !== this.#epoch) {
      throw misplaced(packet, `of ${hex(packet.zxid)} in epoch ${this.#epoch}`);
    }
    const { data } = packet;
    this.#isLeaderBefore35 = data === null;
    if (data !== null && data.length > 1) {
      this.#configText = decodeText(data, 0, data.length);
      this.#effects.push({ type: "configSeen", text: this.#configText });
      if (!this.#options.logs && this.#options.votesUnder?.(this.#configText) === true) {
        // Our ACK counts, so our history must be on disk, and we have no log.
        this.#isSnapshotDue = true;
        for (const txn of this.#history.takeDecided()) this.#apply(txn);
      }
    }
    this.#phase = "storing";
    if (this.#isSnapshotDue) {
      this.#effects.push({ type: "saveSnapshot", zxid: this.#history.applied });
      return;
    }
    // Committed txns go to the log and the tree. The others keep waiting (quorum.md 6.7 step 3d).
    this.#toStore = this.#history.takeDecided().reverse();
    this.#store();
  }

  /**
   * Logs and applies committed txns, up to the beginning of an epoch that must be announced first.
   */
  #store(): void {
    if (this.#isNamingEpoch) return;
    for (let txn = this.#toStore.at(-1); txn !== undefined; txn = this.#toStore.at(-1)) {
      const epoch = epochOf(txn.header.zxid);
      if (this.#options.logs && epoch > this.#announced) return this.#announce(epoch);
      this.#toStore.pop();
      this.#log(txn);
      this.#apply(txn);
    }
    this.#storeEpochWhenDurable();
  }

  /**
   * Java servers refuse a log that ends in a later epoch than currentEpoch, unless the beginning of
   * that epoch was announced (storage.md 9). An announcement has no effect before its epoch is in
   * the log. So the previous epoch is stored first, if our log has reached it.
   */
  #announce(epoch: Epoch): void {
    if (this.#announced > this.#stored) {
      if (this.#durable < this.#mustBeDurable) return;
      this.#effects.push({ type: "save", file: "current", epoch: this.#announced });
    } else {
      this.#effects.push({ type: "announce", epoch });
    }
    this.#isNamingEpoch = true;
  }

  #log(txn: Txn): void {
    if (!this.#options.logs) return;
    this.#mustBeDurable = txn.header.zxid;
    this.#effects.log(txn);
  }

  #apply(txn: Txn): void {
    this.#history.applied = txn.header.zxid;
    this.#effects.commit(txn, false);
  }

  /** The snapshot is on disk. It is our history now, whatever the log contains. */
  #snapshotSaved(): void {
    assert(this.#isSnapshotDue && this.#phase === "storing", "a snapshot is saved when it is due");
    this.#isSnapshotDue = false;
    this.#mustBeDurable = this.#durable;
    this.#storeEpochWhenDurable();
  }

  /** Stores currentEpoch, but only after our history is on disk. */
  #storeEpochWhenDurable(): void {
    if (this.#toStore.length > 0) return this.#store();
    if (this.#isSnapshotDue || this.#isEpochStored) return;
    if (this.#options.logs && this.#durable < this.#mustBeDurable) return;
    this.#isEpochStored = true;
    this.#effects.push({ type: "save", file: "current", epoch: this.#epoch });
  }

  #flushed(upTo: Zxid): void {
    if (upTo > this.#durable) this.#durable = upTo;
    if (this.#phase === "storing") this.#storeEpochWhenDurable();
    else if (this.#phase === "serving") this.#traffic.flushed(upTo);
  }

  #upToDate(packet: QuorumPacket): void {
    // This would be a leader older than Zab 1.0, which the handshake has already refused.
    if (this.#phase !== "acked") throw misplaced(packet, "before NEWLEADER was acknowledged");
    this.#phase = "serving";
    this.#effects.push({ type: "serve", epoch: this.#epoch });
    this.#send(bare(PacketType.ACK, zxidOf(this.#epoch, 0n)));
    const decided = this.#history.takeDecided();
    const undecided = this.#history.takeUndecided();
    if (this.#options.isObserver) {
      for (const txn of decided) {
        this.#log(txn);
        this.#history.applied = txn.header.zxid;
        this.#effects.commit(txn, true);
      }
      // An observer receives the others again by INFORM when they are committed (H-L24).
      if (undecided.length > 0) this.#history.last = this.#history.applied;
    } else {
      for (const txn of decided) this.#traffic.propose(txn);
      for (const txn of undecided) this.#traffic.propose(txn);
      for (const txn of decided) this.#traffic.commit(txn.header.zxid);
    }
    if (this.#configText === null) return;
    const text = this.#configText;
    this.#effects.push({ type: "configCommitted", text, leader: null, zxid: packet.zxid });
  }

  // ---- ends
  // -----------------------------------------------------------------------------------------

  get #isLevel(): boolean {
    return this.#phase === "acked" || this.#phase === "serving";
  }

  get #initMs(): Millis {
    return this.#options.tickMs * this.#options.initLimit;
  }

  get #syncMs(): Millis {
    return this.#options.tickMs * this.#options.syncLimit;
  }

  #send(packet: QuorumPacket): void {
    this.#effects.push({ type: "packet", packet });
  }

  #leave(why: string): void {
    this.#phase = "left";
    this.#effects.push({ type: "leave", why, needsSnapshot: this.#needsSnapshot });
  }
}
