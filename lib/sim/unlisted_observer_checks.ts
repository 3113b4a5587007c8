// What must hold for unlisted observers: no quorum contains one, no member takes its configuration
// from one, and no leader keeps bytes for one for long. Their clients hear nothing during a hold.
// The checks read the links, and judge by the rules of the least careful Java release, whichever
// kind of server is at the other end.

import { Deque } from "../base/deque.ts";
import { epochOf, hex, type Sid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { Input } from "../codec/bytes/input.ts";
import { observersOf, parseMembership, votersOf } from "../server/config/dynamic_config.ts";
import type { Notification } from "../codec/records/election.ts";
import { type QuorumPacket, readAckEpoch, readLearnerInfo } from "../codec/records/quorum.ts";
import { PacketType } from "../codec/txn/opcodes.ts";
import { readNotification } from "../codec/wire/election.ts";
import { PacketReader } from "../codec/wire/learner.ts";
import { dataOf } from "../codec/wire/packets.ts";
import type { Checks } from "./checks.ts";
import { CLIENT_NETWORK, CLIENT_PORT, type Cluster, ELECTION_PORT, type Node } from "./cluster.ts";
import type { UnlistedObserverMachine } from "./unlisted_observer_machine.ts";
import { JavaPeer } from "./java/peer.ts";
import type { SimLink } from "./network.ts";

/** What docs/debug/observing.md promises for a sync, and time for the leader to hear of the end. */
const QUEUED_MAX: Millis = 20_000 + 10_000;
/** A member has read a notification by then, unless its link is slow. */
const READ_MS: Millis = 100;
const GREETING_BYTES = 8;

/** What a leader has written to an unlisted observer: in all, and up to each moment. */
interface Backlog {
  written: number;
  readonly marks: Deque<{ readonly at: Millis; readonly upTo: number }>;
}

export class UnlistedObserverChecks {
  readonly #cluster: Cluster;
  readonly #checks: Checks;
  readonly #violation: (what: string) => void;
  /** For each link of an unlisted observer; null if it speaks the protocol of elections. */
  readonly #readers = new WeakMap<SimLink, PacketReader | null>();
  readonly #backlogs = new WeakMap<SimLink, Backlog>();

  constructor(cluster: Cluster, checks: Checks) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#violation = (what) => checks.violation(what);
  }

  watch(observers: readonly UnlistedObserverMachine[]): void {
    const { internet, nodes } = this.#cluster;
    const hosts = new Set(observers.map(({ host }) => host));
    const others = internet.tap;
    internet.tap = (link, bytes) => {
      const isFromUnlisted = hosts.has(link.local.host);
      const isFromClient = link.local.host.startsWith(CLIENT_NETWORK);
      if (isFromClient || (!isFromUnlisted && !hosts.has(link.remote.host))) {
        return others?.(link, bytes);
      }
      const member = isFromUnlisted ? link.remote : link.local;
      const node = nodes.find(({ host }) => host === member.host);
      if (link.local.port === CLIENT_PORT && isFromUnlisted) return this.#answers(link, observers);
      // On a client port, an unlisted observer only asks whether the member serves.
      if (node === undefined || member.port === CLIENT_PORT) return;
      if (isFromUnlisted) this.#said(link, bytes.slice(), node);
      else if (member.port !== ELECTION_PORT) this.#served(link, bytes, node);
    };
  }

  /** Even the answer to a ping would tell a client that its session is safe. */
  #answers({ local }: SimLink, observers: readonly UnlistedObserverMachine[]): void {
    const observer = observers.find(({ host }) => host === local.host);
    const server = observer?.peer?.server ?? null;
    // A Java leader informs its observers of a commit before it has applied that txn itself.
    if (server !== null) this.#checks.served(server.tree.lastZxid);
    if ((observer?.peer?.hold.server ?? null) === null) return;
    this.#violation(`${observer?.name} has no leader, and sends something to a client`);
  }

  #said(link: SimLink, bytes: Uint8Array, to: Node): void {
    if (!this.#readers.has(link)) {
      const isGreeting = bytes.length === GREETING_BYTES;
      this.#readers.set(link, isGreeting ? null : new PacketReader());
      if (isGreeting) return this.#named(new Input(bytes).long(), to);
    }
    const reader = this.#readers.get(link);
    if (!reader) return this.#voted(readNotification(bytes.subarray(4)).notification, to);
    reader.push(bytes);
    for (let packet = reader.next(); packet !== null; packet = reader.next()) {
      this.#sent(packet, to);
      // Old releases count the hello, even if they never answer it. A link that the member has
      // closed belongs to a leadership that is over.
      const isHello = packet.type === PacketType.OBSERVERINFO && link.other.isWritable;
      if (isHello && to.peer?.server === null) this.#cameEarly(to);
    }
  }

  /** Java counts votes, epochs and ACKs by the id on their link. */
  #named(sid: Sid, to: Node): void {
    if (!this.#cluster.voters.some((voter) => voter.sid === sid)) return;
    this.#violation(
      `a quorum of ${to.name} can contain an unlisted observer: it has the id of voter ${sid}`,
    );
  }

  #voted({ leader, config }: Notification, to: Node): void {
    if (leader >= 0n) this.#violation(`an unlisted observer votes for server ${leader}`);
    if (config === null) return;
    const told = parseMembership(config);
    // quorum.md 2.3. Ensembles whose members change have standaloneEnabled=false.
    if (this.#cluster.files === null && votersOf(told).length < 2 && observersOf(told).length > 0) {
      this.#violation(
        `an unlisted observer sends ${to.name} a membership that ends Java's thread for votes`,
      );
    }
    if (to.membership === null || told.version <= to.membership.version) return;
    this.#cluster.world.after(READ_MS, () => {
      if (to.membership?.version !== told.version) return;
      this.#violation(
        `${to.name} has taken the membership ${hex(told.version)} from an unlisted observer`,
      );
    });
  }

  #sent(packet: QuorumPacket, to: Node): void {
    if (packet.type === PacketType.FOLLOWERINFO) {
      this.#violation("an unlisted observer joins as a follower");
    }
    if (packet.type === PacketType.OBSERVERINFO) {
      const { serverid, configVersion } = readLearnerInfo(new Input(dataOf(packet)));
      this.#named(serverid, to);
      if (packet.zxid === 0n && configVersion === 0n) return;
      this.#violation(
        `an unlisted observer tells ${to.name} an epoch or the version of a membership`,
      );
    }
    if (packet.type !== PacketType.ACKEPOCH) return;
    if (readAckEpoch(new Input(dataOf(packet))).currentEpoch === -1) return;
    this.#violation(
      `a quorum of ${to.name} can contain an unlisted observer: its ACKEPOCH has an epoch`,
    );
  }

  #served(link: SimLink, bytes: Uint8Array, leader: Node): void {
    const { now } = this.#cluster.world;
    let backlog = this.#backlogs.get(link);
    if (backlog === undefined) {
      this.#backlogs.set(link, backlog = { written: 0, marks: new Deque() });
      if (leader.peer?.server === null) this.#cameEarly(leader);
    }
    const { marks } = backlog;
    backlog.written += bytes.length;
    marks.push({ at: now, upTo: backlog.written });
    while ((marks.first()?.upTo ?? Infinity) <= backlog.written - link.queued) marks.shift();
    if (now - (marks.first()?.at ?? now) <= QUEUED_MAX) return;
    this.#violation(
      `${leader.name} keeps the writes of more than ${QUEUED_MAX} ms for an unlisted observer`,
    );
  }

  /** In two cases, a vote does not show whether its leader is established (observer.md). */
  #cameEarly({ name, currentEpoch, peer }: Node): void {
    if ((currentEpoch ?? 0n) > epochOf(peer?.tree?.lastZxid ?? 0n)) {
      return this.#cluster.world.count(
        "an unlisted observer came early, after an epoch without a txn",
      );
    }
    // Only the lines of an ensemble whose members change tell an unlisted observer the client
    // ports.
    if (this.#cluster.files === null && peer instanceof JavaPeer && peer.hasOldVote) {
      return this.#cluster.world.count(
        "an unlisted observer came early, to a leader that old votes elected",
      );
    }
    this.#violation(`an unlisted observer goes to ${name}, which is not established`);
  }
}
