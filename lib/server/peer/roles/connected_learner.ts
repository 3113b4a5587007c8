// One learner as the leader's role knows it: its link, the sync that is being sent to it, and the
// owner of the sessions that came over it.
//
// Must agree with the part of Java's LearnerHandler that is a session's owner (quorum.md 7.10).

import type { Sid, Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock } from "../../../ports.ts";
import type { Owner } from "../../requests/request.ts";
import type { Tally } from "../../requests/stats.ts";
import type { TreeDump } from "../../tree/dump.ts";
import type { LearnerView } from "../../zab/leader/events.ts";
import type { Membership } from "../../zab/quorums.ts";
import type { LogSource, LogStream } from "../links/log_stream.ts";
import type { PacketLink } from "../links/packet_link.ts";
import type { AckSample } from "./own_acks.ts";
import type { SyncStream } from "../links/sync_stream.ts";

/** The metrics of one learner, by its sid. */
export interface LearnerMeters {
  readonly queueSize: Tally;
  readonly queueTime: Tally;
  readonly acks: AckSample;
}

export class ConnectedLearner implements Owner {
  readonly name: string;
  readonly link: number;
  readonly packets: PacketLink;
  /** Wall-clock ms at which it connected. */
  readonly established: number;
  stream: SyncStream | LogStream | null = null;
  /** Its place in our log, once it has needed txns from there. */
  log: LogSource | null = null;
  /** From the planning of a SNAP until it is sent. */
  dump: TreeDump | null = null;
  sid: Sid | null = null;
  /** The zxid that it had when its sync was planned. */
  syncedFrom: Zxid = 0n;
  /** How the learner is being synced; null before and after. */
  syncedBy: "diff" | "snap" | null = null;
  meters: LearnerMeters | null = null;
  /** The zxid of the latest write that this learner has forwarded. */
  lastRequested: Zxid = 0n;
  /** Since when packets wait because the learner does not read; null while none wait. */
  #waitsSince: Millis | null = null;
  #counted = 0;
  #taken = 0;
  #hadBacklog = false;

  constructor(link: number, packets: PacketLink, established: number) {
    this.link = link;
    this.packets = packets;
    this.established = established;
    this.name = `learner ${packets.remote}`;
  }

  /** Sends the packets of this turn. */
  flush(clock: Clock): void {
    const { packets, meters } = this;
    if (meters === null || packets.out.size === 0) return void packets.flush();
    // As in Java, each packet is one sample, which is 0 while the learner keeps up.
    const fresh = Math.max(1, packets.counts.sent - this.#counted);
    this.#counted = packets.counts.sent;
    meters.queueSize.add(Math.max(0, packets.queuedPackets - fresh), fresh);
    if (!packets.flush()) this.#waitsSince ??= clock.now().mono;
    else meters.queueTime.add(0);
  }

  /** The learner has received all packets after some had to wait. */
  drained(now: Millis): void {
    if (this.#waitsSince !== null) this.meters?.queueTime.add(now - this.#waitsSince);
    this.#waitsSince = null;
  }

  /** Gives up the sync that is being sent, if there is one. */
  cancelSync(): void {
    this.dump?.cancel();
  }

  /**
   * Whether it has read a part of its backlog since the last call: then it is slow, but not stuck.
   */
  isTaking(now: Millis): boolean {
    const { backlog, taken } = this.packets;
    const isTaking = this.#hadBacklog && taken > this.#taken;
    this.#hadBacklog = backlog > 0;
    this.#taken = taken;
    if (isTaking && this.stream !== null) this.stream.movedAt = now;
    return isTaking;
  }
}

/**
 * Chooses the learner whose link is closed when there are too many: the oldest whose role differs
 * from what the membership says of its sid, else the oldest observer. So a flood of strangers
 * cannot keep a voter out.
 */
export function leastWanted(
  learners: readonly LearnerView[],
  { members }: Membership,
): LearnerView | undefined {
  const roleOf = ({ isObserver }: LearnerView): string => isObserver ? "observer" : "participant";
  return learners.find((learner) => members.get(learner.sid)?.role !== roleOf(learner)) ??
    learners.find(({ isObserver }) => isObserver);
}
