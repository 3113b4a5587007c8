// Test harness for the zab machines: transactions by zxid, and machines whose effects are recorded
// and whose disk answers when the test says so.

import type { Zxid } from "../../../lib/base/ids.ts";
import type { Instant } from "../../../lib/base/time.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { type QuorumPacket, writeForwardedHeader } from "../../../lib/codec/records/quorum.ts";
import { OpCode, packetName, PacketType } from "../../../lib/codec/txn/opcodes.ts";
import { makeTxn, type Txn } from "../../../lib/codec/txn/txn.ts";
import {
  CommittedLog,
  type DiskLog,
  planCatchUp,
} from "../../../lib/server/zab/serving/catch_up.ts";
import type { MembershipChange } from "../../../lib/server/zab/changeover.ts";
import { Leader } from "../../../lib/server/zab/leader/leader.ts";
import type {
  LeaderEffect,
  LeaderEvent,
  LeaderOptions,
} from "../../../lib/server/zab/leader/events.ts";
import { Learner } from "../../../lib/server/zab/learner/learner.ts";
import type {
  LearnerEffect,
  LearnerEvent,
  LearnerOptions,
} from "../../../lib/server/zab/learner/events.ts";
import { bare, NO_ZXID, txnPacket, type ZxidRun } from "../../../lib/codec/wire/packets.ts";
import type { Membership } from "../../../lib/server/zab/quorums.ts";

/** `zx(5, 9)` is 0x500000009. */
export const zx = (epoch: number, counter: number): Zxid =>
  (BigInt(epoch) << 32n) | BigInt(counter);

export function txnAt(zxid: Zxid, type: number = OpCode.setData, text = "x"): Txn {
  const header = { clientId: 0x100n, cxid: 7, zxid, time: 1n, type };
  const data = new TextEncoder().encode(text);
  const record = { path: "/a", data, version: 1 };
  return makeTxn(header, { kind: "setData", record }, null);
}

/** A client's request, as a learner forwards it. */
export function requestPacket(header, body, authinfo): QuorumPacket {
  const out = new Output();
  writeForwardedHeader(out, header);
  out.raw(body);
  return { type: PacketType.REQUEST, zxid: NO_ZXID, data: out.take(), authinfo };
}

export const txnsOf = (epoch: number, from: number, to: number): Txn[] =>
  Array.from({ length: to - from + 1 }, (_, i) => txnAt(zx(epoch, from + i)));

export function logOf(...runs: Txn[][]): CommittedLog {
  const log = new CommittedLog();
  for (const txn of runs.flat()) log.push(txn);
  return log;
}

/** A log on disk with these txns. */
export const diskOf = (txns: readonly Txn[]): DiskLog => ({
  open(from) {
    const first = txns.findLastIndex((txn) => txn.header.zxid <= from);
    return first < 0 ? null : txns.slice(first)[Symbol.iterator]();
  },
});

export const voters = (...sids: number[]): Membership => membership(sids, []);

export function membership(participants: number[], observers: number[], version = 0n): Membership {
  const members = new Map<bigint, { readonly role: "participant" | "observer" }>();
  for (const sid of participants) members.set(BigInt(sid), { role: "participant" });
  for (const sid of observers) members.set(BigInt(sid), { role: "observer" });
  return { version, members, groups: null, weights: null };
}

export const at = (mono: number): Instant => ({ mono, wall: 1_700_000_000_000 + mono });

/** A packet as a line: `PROPOSAL 0x500000001`, with the length of its data if it has any. */
export const shown = ({ type, zxid, data }: QuorumPacket): string =>
  `${packetName(type)} 0x${BigInt.asUintN(64, zxid).toString(16)}` +
  (data === null || isTxn(type) ? "" : ` +${data.length}`);

const isTxn = (type: number): boolean => type === 2 || type === 8;

export const LEARNER: LearnerOptions = {
  sid: 3n,
  isObserver: false,
  acceptedEpoch: 5n,
  currentEpoch: 5n,
  lastZxid: zx(5, 7),
  configVersion: 0n,
  tickMs: 100,
  initLimit: 10,
  syncLimit: 5,
  logs: true,
};

export const LEADER: LeaderOptions = {
  sid: 1n,
  acceptedEpoch: 5n,
  currentEpoch: 5n,
  epochFloor: 0n,
  lastZxid: zx(5, 7),
  committed: voters(1, 2, 3),
  lastSeen: null,
  configText: "version=0",
  firstConfigText: null,
  tickMs: 100,
  initLimit: 10,
  syncLimit: 5,
  snapSyncsMax: 10,
  diffSyncsMax: 100,
  maxTimeToWaitForEpochMs: -1,
  backlogBytes: 4 << 20,
  counterMax: 0xfffffffen,
  mayStandAlone: null,
};

/** A learner whose effects are recorded as lines. Its disk answers through {@link answer}. */
export class LearnerHarness {
  readonly learner: Learner;
  now = 0;
  lines: string[] = [];
  /** Effects that wait for the disk, oldest first. */
  waiting: LearnerEffect[] = [];
  logged: Zxid[] = [];

  constructor(options: Partial<LearnerOptions> = {}) {
    this.learner = new Learner({ ...LEARNER, ...options });
  }

  step(event: LearnerEvent): string[] {
    const lines = this.learner.step(event, at(this.now)).flatMap(txnByTxn).flatMap((effect) =>
      effect.type === "acks" ? linesOfRun("", PacketType.ACK, effect.run) : this.#line(effect)
    );
    this.lines.push(...lines);
    return lines;
  }

  hear(...packets: QuorumPacket[]): string[] {
    return packets.flatMap((packet) => this.step({ type: "packet", packet }));
  }

  /** Completes the oldest disk operation. */
  answer(truncatedTo?: Zxid): string[] {
    const effect = this.waiting.shift();
    if (effect === undefined) throw new Error("no disk operation is waiting");
    switch (effect.type) {
      case "save":
        return this.step({ type: "saved", file: effect.file, epoch: effect.epoch });
      case "log":
        return this.step({ type: "durable", upTo: effect.txn.header.zxid });
      case "announce":
        return this.step({ type: "announced", epoch: effect.epoch });
      case "saveSnapshot":
        return this.step({ type: "snapshotSaved" });
      case "receiveSnapshot":
        return this.step({ type: "snapshotReceived" });
      case "truncate":
        return this.step({ type: "truncated", lastZxid: truncatedTo ?? effect.to });
      default:
        throw new Error(`${effect.type} is not a disk operation`);
    }
  }

  /** Completes all disk operations, including those that follow from them. */
  settle(): string[] {
    const lines: string[] = [];
    while (this.waiting.length > 0) lines.push(...this.answer());
    return lines;
  }

  #line(effect: LearnerEffect): string {
    switch (effect.type) {
      case "packet":
        return `> ${shown(effect.packet)}`;
      case "save":
        this.waiting.push(effect);
        return `save ${effect.file} ${effect.epoch}`;
      case "announce":
        this.waiting.push(effect);
        return `announce ${effect.epoch}`;
      case "log":
        this.waiting.push(effect);
        this.logged.push(effect.txn.header.zxid);
        return `log 0x${effect.txn.header.zxid.toString(16)}`;
      case "commit":
        return `${effect.isServing ? "commit" : "apply"} 0x${effect.txn.header.zxid.toString(16)}`;
      case "saveSnapshot":
      case "receiveSnapshot":
        this.waiting.push(effect);
        return `${effect.type} 0x${effect.zxid.toString(16)}`;
      case "truncate":
        this.waiting.push(effect);
        return `truncate 0x${effect.to.toString(16)}`;
      case "pong":
        return `pong 0x${effect.zxid.toString(16)}`;
      case "serve":
        return `serve ${effect.epoch}`;
      case "revalidated":
        return `revalidated 0x${effect.sessionId.toString(16)} ${effect.valid}`;
      case "configSeen":
        return `configSeen ${effect.text}`;
      case "configCommitted":
        return `configCommitted ${effect.text} by ${effect.leader}`;
      case "warn":
        return `warn ${effect.text}`;
      case "leave":
        return `leave ${effect.needsSnapshot ? "for a snapshot: " : ""}${effect.why}`;
      default:
        return effect.type;
    }
  }
}

/**
 * A leader whose effects are recorded. With `isQuick`, epoch files and sync plans are answered at
 * once.
 */
export class LeaderHarness {
  readonly leader: Leader;
  now = 0;
  lines: string[] = [];
  committed: Zxid[] = [];
  log = logOf(txnsOf(5, 1, 7));
  disk: DiskLog | null = null;
  lastProcessed: Zxid;
  /** Not null: every learner gets a SNAP, and had come to this zxid before. */
  snapshotDue: Zxid | null = null;
  /** Answers `save`, `catchUp` and `stream` automatically. */
  isQuick: boolean;

  constructor(options: Partial<LeaderOptions> = {}, isQuick = true) {
    this.leader = new Leader({ ...LEADER, ...options });
    this.lastProcessed = options.lastZxid ?? LEADER.lastZxid;
    this.isQuick = isQuick;
  }

  step(event: LeaderEvent): string[] {
    const lines: string[] = [];
    const effects = this.leader.step(event, at(this.now)).flatMap(txnByTxn);
    for (let effect = effects.shift(); effect !== undefined; effect = effects.shift()) {
      lines.push(...this.#lines(effect));
      const answer = this.#answer(effect);
      if (answer !== null) effects.push(...this.leader.step(answer, at(this.now)));
    }
    this.lines.push(...lines);
    return lines;
  }

  hear(link: number, ...packets: QuorumPacket[]): string[] {
    return packets.flatMap((packet) => this.step({ type: "packet", link, packet }));
  }

  propose(txn: Txn, change: MembershipChange | null = null): string[] {
    return this.step({ type: "proposed", txns: [txn], change });
  }

  /** The packets sent to one link as lines, in order. */
  to(link: number): string[] {
    return this.lines.filter((line) => line.startsWith(`${link}> `)).map((l) => l.slice(3));
  }

  #answer(effect: LeaderEffect): LeaderEvent | null {
    if (effect.type === "commit") {
      this.committed.push(effect.txn.header.zxid);
      this.log.push(effect.txn);
      this.lastProcessed = effect.txn.header.zxid;
      return null;
    }
    if (effect.type === "requests" && effect.requests[0].op === OpCode.sync) {
      return { type: "syncAsked", link: effect.link };
    }
    if (!this.isQuick) return null;
    switch (effect.type) {
      case "save":
        return { type: "saved", file: effect.file, epoch: effect.epoch };
      case "catchUp": {
        const { log, disk, lastProcessed } = this;
        const { link, peerLastZxid, epoch } = effect;
        const plan = planCatchUp({
          mayHaveMore: effect.mayHaveMore,
          mayDropDiff: effect.mayDropDiff,
          peerLastZxid,
          lastProcessed,
          epoch,
          log,
          disk,
          forceSnapshot: false,
          snapshotDue: this.snapshotDue,
          mayCut: true,
        });
        return { type: "planned", link, plan };
      }
      case "stream":
        return { type: "streamed", link: effect.link };
      default:
        return null;
    }
  }

  /** One line for each packet, also where an effect stands for several. */
  #lines(effect: LeaderEffect): string[] {
    if (effect.type === "commits") return linesOfRun(effect.link, PacketType.COMMIT, effect.run);
    if (effect.type === "requests") {
      return effect.requests.filter(({ op }) => op !== OpCode.sync).map(({ op, body }) =>
        `request ${effect.link} op ${op} +${body.length}`
      );
    }
    if (effect.type !== "propose") return [this.#line(effect)];
    const { txn, to } = effect;
    const proposal = shown(txnPacket(PacketType.PROPOSAL, txn));
    return [
      ...to.map(({ link }) => `${link}> ${proposal}`),
      `log 0x${txn.header.zxid.toString(16)}`,
    ];
  }

  #line(effect: LeaderEffect): string {
    switch (effect.type) {
      case "packet":
        return `${effect.link}> ${shown(effect.packet)}`;
      case "save":
        return `save ${effect.file} ${effect.epoch}`;
      case "commit":
        return `${effect.type} 0x${effect.txn.header.zxid.toString(16)}`;
      case "stream":
        return `${effect.link}> (${effect.plan.syncMode} to 0x${effect.plan.upTo.toString(16)})`;
      case "catchUp":
        return `catchUp ${effect.link} 0x${BigInt.asUintN(64, effect.peerLastZxid).toString(16)}`;
      case "streamLog":
        return `${effect.link}> (log 0x${effect.first.toString(16)} to 0x${
          effect.last.toString(16)
        })`;
      case "covered":
        return `covered ${effect.link}`;
      case "drop":
      case "dismiss":
        return `${effect.type} ${effect.link} ${effect.why}`;
      case "warn":
        return `warn ${effect.link} ${effect.text}`;
      case "resign":
        return `resign ${effect.why}`;
      case "established":
        return `established ${effect.epoch}`;
      case "named":
      case "activate":
        return `${effect.type} ${effect.configText}`;
      case "revalidate":
        return `revalidate ${effect.link} 0x${effect.sessionId.toString(16)} ${effect.timeoutMs}`;
      case "measured":
      case "synced":
        return effect.type;
      case "touch":
        return `touch ${effect.link} ${effect.sessions.map((s) => s.sessionId.toString(16))}`;
    }
  }
}

/** Splits an effect with several txns into one for each, which has the field `txn`. */
const txnByTxn = (effect) => effect.txns?.map((txn) => ({ ...effect, txn })) ?? [effect];

function linesOfRun(link: number | "", type: PacketType, { first, count }: ZxidRun): string[] {
  return Array.from(
    { length: count },
    (_, i) => `${link}> ${shown(bare(type, first + BigInt(i)))}`,
  );
}
