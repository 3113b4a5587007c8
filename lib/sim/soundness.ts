// Says whether a member has had any reason to let its clients wait. It knows the roles, the pauses, and
// how long bytes between members have travelled. It never asks a server about its leases.
// answer_check.ts decides what such a member owes to its clients.

import { Deque } from "../base/deque.ts";
import type { Millis } from "../base/time.ts";
import { type Cluster, isLearnerPort, MOVED_QUORUM_PORT, type Node } from "./cluster.ts";
import { quorumOf } from "./config_files.ts";
import type { SimLink } from "./network.ts";

/** Bytes that travel for longer are slow. Those of a link in trouble take longer than any weather. */
const [SLOW_MS, TROUBLED_MS]: readonly Millis[] = [10, 250];
/** Slow bytes are remembered for this long. */
const MEMORY_MS: Millis = 60_000;

const isServerPort = (port: number): boolean => isLearnerPort(port) || port === MOVED_QUORUM_PORT;

export class Soundness {
  readonly #cluster: Cluster;
  /** By the learner's host: its end of the link on which it last heard a leader or a master. */
  readonly #uplinks = new Map<string, SimLink>();
  /** By the learner's end: when bytes last came that had been in trouble, in either direction. */
  readonly #troubledAt = new WeakMap<SimLink, Millis>();
  /** The slow bytes between members, in the order in which they were read. */
  readonly #slow = new Deque<{ readonly writtenAt: Millis; readonly readAt: Millis }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const { internet } = cluster;
    const { read } = internet;
    internet.read = (end, bytes, writtenAt) => {
      read?.(end, bytes, writtenAt);
      if (isServerPort(end.local.port)) return this.#travelled(end.other, writtenAt);
      if (!isServerPort(end.remote.port)) return;
      this.#uplinks.set(end.local.host, end);
      this.#travelled(end, writtenAt);
    };
  }

  /** It has served in its present role since that time, and its process has run. */
  servesSince({ proc, peer, isStopping, establishedAt }: Node, since: Millis): boolean {
    if (proc === null || proc.isPaused || isStopping || !peer?.server) return false;
    return establishedAt <= since && proc.resumedAt <= since;
  }

  /** It has also been in touch with such a leader, and that leader with a quorum of such voters. */
  isSoundSince(node: Node, since: Millis): boolean {
    const leader = this.wayToLeader(node).at(-1) ?? node;
    const isInTouch = (each: Node): boolean => this.#isInTouch(each, since);
    if (!this.servesSince(leader, since) || !isInTouch(leader)) return false;
    if (leader !== node && ![node, ...this.wayToLeader(node)].every(isInTouch)) return false;
    const role = leader.peer?.server?.role;
    if (role !== "leader") return role === "standalone";
    const { nodes, voters, files, isQuorum } = this.#cluster;
    const sids = nodes
      .filter((each) => each === leader || (this.#above(each) === leader && isInTouch(each)))
      .map(({ sid }) => sid);
    // An oracle lets its favourite go on alone only when the other voter has been given up.
    if (voters.length === 2 && voters.some(({ sid }) => !sids.includes(sid))) return false;
    return files === null ? isQuorum(sids) : leader.memberships.every((m) => quorumOf(m)(sids));
  }

  /** Its observer master, if it has one, and its leader. None for a leader. */
  wayToLeader(node: Node): Node[] {
    const first = this.#above(node);
    const second = first === null ? null : this.#above(first);
    return [first, second].filter((each) => each !== null);
  }

  /** For how much of the time since then some bytes between members were slow. */
  slowMsSince(since: Millis): Millis {
    const { now } = this.#cluster.world;
    const ends = [...this.#uplinks.values()].filter(({ isWritable }) => isWritable);
    const unread = ends.map(({ unreadSince, other }) => (
      { writtenAt: Math.min(unreadSince, other.unreadSince), readAt: now }
    ));
    const spans = [...this.#slow, ...unread]
      .filter(({ writtenAt, readAt }) => readAt > since && readAt - writtenAt <= TROUBLED_MS)
      .sort((a, b) => a.writtenAt - b.writtenAt);
    let [sum, end] = [0, since];
    for (const { writtenAt, readAt } of spans) {
      sum += Math.max(0, readAt - Math.max(end, writtenAt));
      end = Math.max(end, readAt);
    }
    return sum;
  }

  #travelled(uplink: SimLink, writtenAt: Millis): void {
    const readAt = this.#cluster.world.now;
    if (readAt - writtenAt <= SLOW_MS) return;
    if (readAt - writtenAt > TROUBLED_MS) return void this.#troubledAt.set(uplink, readAt);
    this.#slow.push({ writtenAt, readAt });
    while ((this.#slow.first()?.readAt ?? readAt) < readAt - MEMORY_MS) this.#slow.shift();
  }

  /** The member at the other end of its open link; null without one. */
  #above({ host }: Node): Node | null {
    const uplink = this.#uplinks.get(host);
    if (uplink === undefined || !uplink.isWritable || !uplink.other.isWritable) return null;
    return this.#cluster.nodes.find(({ proc }) => proc === uplink.other.proc) ?? null;
  }

  #isInTouch(node: Node, since: Millis): boolean {
    if (!this.servesSince(node, since)) return false;
    const uplink = this.#uplinks.get(node.host);
    if (uplink === undefined || this.#above(node) === null) return true;
    const unreadSince = Math.min(uplink.unreadSince, uplink.other.unreadSince);
    return (this.#troubledAt.get(uplink) ?? -Infinity) <= since &&
      this.#cluster.world.now - unreadSince <= TROUBLED_MS;
  }
}
