// Finds connections whose watches only grow. A host's sum would also grow in a deploy, where each new
// instance sets its watches once. The capture lacks the watches from before it, so an event for an
// unknown watch also counts as one less.

import { grouped } from "../../../../base/grouped.ts";
import { EventType } from "../../../../server/tree/watches.ts";
import { ErrorCode, OpCode } from "../../../../codec/txn/opcodes.ts";
import { hostOf } from "../../members.ts";
import { OTHER_PATH, type PathTable } from "../../paths.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Exchange } from "../../state.ts";
import { added, type Draft, span } from "../findings/finding.ts";
import { Growth } from "./growth.ts";
import { mostFrequent, usualPattern } from "./patterns.ts";

/**
 * A watch on a missing znode may never fire, so few of them make a leak. A cache that follows
 * events watches each new znode, and needs many more.
 */
const LEAK_MIN = { missing: 50, existing: 100, following: 2000 };
/** A watch that is set this soon after an event about new znodes follows that event. */
const FOLLOW_NS = 1e9;
/** Of all connections together. Further watches are not counted. */
const WATCHES_MAX = 1 << 20;
const SAMPLES_MAX = 64;

/** A connection has at most one watch of each kind on a path. */
const Kind = { data: 0, children: 1, persistent: 2 } as const;
const KINDS = 3;

type Reason = keyof typeof LEAK_MIN;

/** A connection that has many watches when the capture ends. */
interface Suspect {
  readonly address: string;
  readonly growth: Growth;
  readonly count: number;
  /** Of its newest watches. */
  readonly reason: Reason;
  readonly paths: readonly number[];
}

interface Watcher {
  readonly growth: Growth;
  /** By the number of the path times {@link KINDS}, plus the kind. */
  readonly watches: Map<number, Reason>;
  hasPersistent: boolean;
  woken: number;
}

export class WatchLeaks {
  readonly #suspects = new Map<number, Suspect>();
  readonly #watchers = new Map<ClientConnection, Watcher>();
  #count = 0;

  /** A request that asks for a watch was answered. */
  asked(client: ClientConnection, { op, error, path, time }: Exchange): void {
    const isMissing = op === OpCode.exists && error === ErrorCode.NONODE;
    if ((error !== 0 && !isMissing) || path <= OTHER_PATH || this.#count >= WATCHES_MAX) return;
    const watcher = this.#watcherOf(client);
    const { growth, watches } = watcher;
    const watch = path * KINDS + kindOf(op);
    if (watches.has(watch)) return;
    const isFollowing = time - watcher.woken < FOLLOW_NS;
    watches.set(watch, isMissing ? "missing" : isFollowing ? "following" : "existing");
    watcher.hasPersistent ||= op === OpCode.addWatch;
    client.tally.watches = watches.size;
    this.#count += 1;
    growth.add(time, 1);
  }

  fired(client: ClientConnection, type: number, path: number, time: number): void {
    const watcher = this.#watcherOf(client);
    const isOfChildren = type === EventType.NodeChildrenChanged;
    if (isOfChildren || type === EventType.NodeCreated) watcher.woken = time;
    const kinds = type === EventType.NodeDeleted
      ? [Kind.data, Kind.children]
      : [isOfChildren ? Kind.children : Kind.data];
    const isKnown = this.#remove(client, watcher, path, kinds, time);
    const isOld = client.tally.asked !== 0n;
    if (!isKnown && isOld && !watcher.hasPersistent) watcher.growth.add(time, -1);
  }

  /** The client has removed watches from this path. */
  removed(client: ClientConnection, path: number, time: number): void {
    this.#remove(client, this.#watcherOf(client), path, Object.values(Kind), time);
  }

  left(client: ClientConnection): void {
    const watcher = this.#watchers.get(client);
    if (watcher === undefined) return;
    this.#watchers.delete(client);
    const { growth, watches } = watcher;
    const { id, flow, client: address } = client.conn;
    this.#count -= watches.size;
    if (flow.closer !== null || watches.size < LEAK_MIN.missing) return;
    const newest = [...watches].slice(-SAMPLES_MAX);
    const [reason] = mostFrequent(newest.map(([, reason]) => reason));
    const paths = newest.map(([watch]) => Math.floor(watch / KINDS));
    const suspect = { address: hostOf(address), growth, count: watches.size, reason, paths };
    added(this.#suspects, id, suspect, ({ count }) => count);
  }

  #remove(
    { tally }: ClientConnection,
    { growth, watches }: Watcher,
    path: number,
    kinds: readonly number[],
    time: number,
  ): boolean {
    const count = kinds.filter((kind) => watches.delete(path * KINDS + kind)).length;
    this.#count -= count;
    tally.watches = watches.size;
    growth.add(time, -count);
    return count > 0;
  }

  #watcherOf(client: ClientConnection): Watcher {
    let watcher = this.#watchers.get(client);
    if (watcher !== undefined) return watcher;
    watcher = { growth: new Growth(), watches: new Map(), hasPersistent: false, woken: -Infinity };
    this.#watchers.set(client, watcher);
    return watcher;
  }

  /** One finding for each host. */
  findings(end: number, paths: PathTable): Draft[] {
    const leaks = [...this.#suspects.values()].flatMap((one) => {
      const rise = one.growth.rise(LEAK_MIN[one.reason], end, one.reason === "missing");
      return rise === null ? [] : [{ ...one, ...rise }];
    });
    return [...grouped(leaks, ({ address }) => address)].map(([address, all]): Draft => {
      const worst = all.reduce((a, b) => b.gain > a.gain ? b : a);
      const { from, until, reason: cause } = worst;
      const gain = all.reduce((sum, one) => sum + one.gain, 0);
      const path = usualPattern(worst.paths.map((number) => paths.text(number)));
      return {
        ...{ what: "watch leak", cause, severity: "warning", from, until, address, path },
        hosts: [address],
        text: `the watches of ${address} only grow: by ${gain} in ${span(until - from)}, most of ` +
          `them on ${path}${cause === "missing" ? ", which do not exist" : ""}`,
        guess: cause === "missing"
          ? "it waits for znodes that never come, and does not remove the watch when it gives up"
          : "it watches each znode that it reads and removes no watch, or it fills a cache slowly",
        check: "wchs for the number by now, and whether the application calls removeWatches",
      };
    });
  }
}

const kindOf = (op: number): number =>
  op === OpCode.addWatch
    ? Kind.persistent
    : op === OpCode.getChildren || op === OpCode.getChildren2
    ? Kind.children
    : Kind.data;
