// How a Java leader syncs a learner: LearnerHandler.syncFollower and queueCommittedProposals
// (quorum.md 6.2 and 6.3). It looks at the learner's last zxid and at its own committed log. It
// does not check the log on disk for holes.

import { counterOf, epochOf, type Zxid } from "../../base/ids.ts";
import type { QuorumPacket } from "../../codec/records/quorum.ts";
import { PacketType } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { bare, txnPacket } from "../../codec/wire/packets.ts";
import type { JavaDatabase } from "./database.ts";
import type { Release } from "./release.ts";

export interface SyncPlan {
  /** DIFF or TRUNC and what follows it; null: a snapshot. */
  readonly packets: readonly QuorumPacket[] | null;
  /** Proposals above this are still to be sent. */
  readonly upTo: Zxid;
}

/** The queue of LearnerHandler while a sync is planned. */
class Queue {
  packets: QuorumPacket[] = [];
  readonly #max: Zxid;

  constructor(max: Zxid) {
    this.#max = max;
  }

  /** Queues `txns` up to `limit`. Returns the last zxid queued. */
  add(txns: Iterable<Txn>, peer: Zxid, limit: Zxid | null): Zxid {
    const isNewEpoch = counterOf(peer) === 0n;
    let queued = peer;
    let previous: Zxid = -1n;
    for (const txn of txns) {
      const { zxid } = txn.header;
      if (limit !== null && zxid > limit) break;
      if (zxid < peer) {
        previous = zxid;
        continue;
      }
      if (this.packets.length === 0) {
        if (zxid === peer) {
          this.packets.push(bare(PacketType.DIFF, this.#max));
          continue;
        }
        if (isNewEpoch) this.packets.push(bare(PacketType.DIFF, this.#max));
        else if (epochOf(zxid) !== epochOf(peer)) return queued; // a TRUNC across epochs: SNAP
        else this.packets.push(bare(PacketType.TRUNC, previous));
      }
      if (zxid <= queued) continue;
      this.packets.push(txnPacket(PacketType.PROPOSAL, txn), bare(PacketType.COMMIT, zxid));
      queued = zxid;
    }
    if (this.packets.length === 0 && isNewEpoch) {
      this.packets.push(bare(PacketType.DIFF, this.#max));
    }
    return queued;
  }

  /** Without a first packet, only a snapshot can be sent. */
  plan(upTo: Zxid, last: Zxid): SyncPlan {
    return this.packets.length === 0
      ? { packets: null, upTo: last }
      : { packets: this.packets, upTo };
  }
}

export function planSync(
  peer: Zxid,
  database: JavaDatabase,
  release: Release,
  readsLog: boolean,
): SyncPlan {
  const { lastZxid: last, minCommitted: min, maxCommitted: max } = database;
  const snap: SyncPlan = { packets: null, upTo: last };
  if (peer === last) return { packets: [bare(PacketType.DIFF, peer)], upTo: peer };
  if (release.name === "3.4") return planAs34(peer, database) ?? snap;
  if (peer > max && counterOf(peer) !== 0n) {
    return { packets: [bare(PacketType.TRUNC, max)], upTo: max };
  }
  const queue = new Queue(max);
  if (peer >= min && peer <= max) {
    return queue.plan(queue.add(database.committed, peer, null), last);
  }
  const log = readsLog && peer < min ? database.logFrom(peer) : null;
  if (log === null) return snap;
  const reached = queue.add(log.rest(), peer, min);
  if (reached < min) return snap;
  return queue.plan(queue.add(database.committed, reached, null), last);
}

/** 3.4 does not read its log on disk for learners, and does not compare epochs. */
function planAs34(peer: Zxid, database: JavaDatabase): SyncPlan | null {
  const { minCommitted: min, maxCommitted: max } = database;
  if (!database.hasCommitted || peer < min) return null;
  if (peer > max) return { packets: [bare(PacketType.TRUNC, max)], upTo: max };
  const packets: QuorumPacket[] = [];
  let previous = min;
  let first = bare(PacketType.DIFF, max);
  for (const txn of database.committed) {
    const { zxid } = txn.header;
    if (zxid <= peer) {
      previous = zxid;
      continue;
    }
    if (packets.length === 0 && previous < peer) first = bare(PacketType.TRUNC, previous);
    packets.push(txnPacket(PacketType.PROPOSAL, txn), bare(PacketType.COMMIT, zxid));
  }
  return { packets: [first, ...packets], upTo: max };
}
