// Checks that a zkpeer answers no client once syncLimit and one tick have passed since the last packet
// of its leader, or of a quorum (quorum.md 7.15). It takes the times at which the bytes reached the
// machine, which a stalled server does not know.

import type { Millis } from "../base/time.ts";
import type { Peer } from "../server/peer/peer.ts";
import {
  type Cluster,
  MOVED_QUORUM_PORT,
  type Node,
  OBSERVER_PORT,
  QUORUM_PORT,
} from "./cluster.ts";
import { quorumOf } from "./config_files.ts";
import type { SimLink } from "./network.ts";

/** What a leader's machine has received from a learner. */
interface Heard {
  readonly at: Millis;
  /** When the link began on which it is being synced; null when it is synced. */
  readonly syncBeganAt: Millis | null;
}

const isQuorumPort = (port: number): boolean => port === QUORUM_PORT || port === MOVED_QUORUM_PORT;

export class LeaseCheck {
  readonly #cluster: Cluster;
  /** By the learner's host. */
  readonly #leaderHeardAt = new Map<string, Millis>();
  /** By the hosts, as `learner>leader`. */
  readonly #learnerHeard = new Map<string, Heard>();
  readonly #beganAt = new WeakMap<SimLink, Millis>();

  /** `isSynced`: the learner at this end has acknowledged NEWLEADER. */
  constructor(cluster: Cluster, isSynced: (end: SimLink) => boolean) {
    this.#cluster = cluster;
    cluster.internet.arrived = (end) => {
      const { local, remote } = end;
      const at = cluster.world.now;
      if (isQuorumPort(remote.port) || remote.port === OBSERVER_PORT) {
        this.#leaderHeardAt.set(local.host, at);
      }
      if (!isQuorumPort(local.port)) return;
      if (!this.#beganAt.has(end)) this.#beganAt.set(end, at);
      const syncBeganAt = isSynced(end.other) ? null : this.#beganAt.get(end) ?? at;
      this.#learnerHeard.set(`${remote.host}>${local.host}`, { at, syncBeganAt });
    };
  }

  /** Whether this member, which runs `peer`, may write to a client now. */
  mayAnswer(node: Node, { config, server }: Peer): boolean {
    const { world, nodes, files, isQuorum } = this.#cluster;
    const { tickTimeMs, syncLimitTicks, initLimitTicks } = config;
    const oldest = world.now - (syncLimitTicks + 1) * tickTimeMs;
    if (server?.role === "follower" || server?.role === "observer") {
      return (this.#leaderHeardAt.get(node.host) ?? -Infinity) >= oldest;
    }
    if (server?.role !== "leader") return true;
    const sids = nodes.filter((other) => {
      const heard = this.#learnerHeard.get(`${other.host}>${node.host}`);
      if (heard === undefined) return other === node;
      // A follower that stores a snapshot is silent, and counts for that time, as in Java.
      const syncEnd = (heard.syncBeganAt ?? -Infinity) +
        (initLimitTicks + syncLimitTicks) * tickTimeMs;
      return Math.max(heard.at, syncEnd) >= oldest;
    }).map(({ sid }) => sid);
    const { membership } = node;
    return files === null || membership === null ? isQuorum(sids) : quorumOf(membership)(sids);
  }
}
