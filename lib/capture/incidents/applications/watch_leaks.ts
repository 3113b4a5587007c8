// Counts the watches of each connection, and finds hosts whose watches only grow. The capture lacks
// the watches from before it, so an event for an unknown watch also counts as one less.

import { EventType } from "../../../tree/watches.ts";
import { ErrorCode, OpCode } from "../../../txn/opcodes.ts";
import { hostOf } from "../../members.ts";
import { OTHER_PATH, type PathTable } from "../../paths.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Exchange } from "../../state.ts";
import { added, type Draft, span } from "../findings/finding.ts";
import { Growth } from "./growth.ts";
import { usualPattern } from "./patterns.ts";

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

interface Host {
  readonly growth: Growth;
  set: number;
  missing: number;
  following: number;
  /** The numbers of the paths that it has watched last. */
  readonly samples: number[];
}

interface Watcher {
  readonly host: Host;
  /** The number of a path times {@link KINDS}, plus the kind. */
  readonly watches: Set<number>;
  hasPersistent: boolean;
  woken: number;
}

export class WatchLeaks {
  readonly #hosts = new Map<string, Host>();
  readonly #watchers = new Map<ClientConnection, Watcher>();
  #count = 0;

  /** A request that asks for a watch was answered. */
  asked(client: ClientConnection, { op, error, path, time }: Exchange): void {
    const isMissing = op === OpCode.exists && error === ErrorCode.NONODE;
    if ((error !== 0 && !isMissing) || path <= OTHER_PATH || this.#count >= WATCHES_MAX) return;
    const watcher = this.#watcherOf(client);
    const { host, watches } = watcher;
    const watch = path * KINDS + kindOf(op);
    if (watches.has(watch)) return;
    watches.add(watch);
    watcher.hasPersistent ||= op === OpCode.addWatch;
    client.tally.watches = watches.size;
    this.#count += 1;
    host.growth.add(time, 1);
    host.samples[host.set++ % SAMPLES_MAX] = path;
    if (isMissing) host.missing += 1;
    else if (time - watcher.woken < FOLLOW_NS) host.following += 1;
  }

  fired(client: ClientConnection, type: number, path: number, time: number): void {
    const watcher = this.#watcherOf(client);
    const isOfChildren = type === EventType.NodeChildrenChanged;
    if (isOfChildren || type === EventType.NodeCreated) watcher.woken = time;
    const kinds = type === EventType.NodeDeleted
      ? [Kind.data, Kind.children]
      : [isOfChildren ? Kind.children : Kind.data];
    const isKnown = this.#remove(client, watcher, path, kinds, time);
    if (!isKnown && !watcher.hasPersistent) watcher.host.growth.add(time, -1);
  }

  /** The client has removed watches from this path. */
  removed(client: ClientConnection, path: number, time: number): void {
    this.#remove(client, this.#watcherOf(client), path, Object.values(Kind), time);
  }

  left(client: ClientConnection): void {
    const watcher = this.#watchers.get(client);
    if (watcher === undefined) return;
    this.#watchers.delete(client);
    this.#count -= watcher.watches.size;
    watcher.host.growth.add(client.conn.flow.closeTime, -watcher.watches.size);
  }

  #remove(
    { tally }: ClientConnection,
    { host, watches }: Watcher,
    path: number,
    kinds: readonly number[],
    time: number,
  ): boolean {
    const count = kinds.filter((kind) => watches.delete(path * KINDS + kind)).length;
    this.#count -= count;
    tally.watches = watches.size;
    host.growth.add(time, -count);
    return count > 0;
  }

  #watcherOf(client: ClientConnection): Watcher {
    let watcher = this.#watchers.get(client);
    if (watcher !== undefined) return watcher;
    const name = hostOf(client.conn.client);
    const fresh = { growth: new Growth(), set: 0, missing: 0, following: 0, samples: [] };
    const host = this.#hosts.get(name) ?? added(this.#hosts, name, fresh, ({ set }) => set);
    watcher = { host, watches: new Set(), hasPersistent: false, woken: -Infinity };
    this.#watchers.set(client, watcher);
    return watcher;
  }

  findings(end: number, paths: PathTable): Draft[] {
    return [...this.#hosts].flatMap(([address, host]): Draft[] => {
      const { growth, set, missing, following, samples } = host;
      const cause = missing * 2 > set ? "missing" : following * 2 > set ? "following" : "existing";
      const rise = growth.rise(LEAK_MIN[cause], end, cause === "missing");
      if (rise === null) return [];
      const { from, until, gain } = rise;
      const path = usualPattern(samples.map((number) => paths.text(number)));
      return [{
        ...{ what: "watch leak", cause, severity: "warning", from, until, address, path },
        hosts: [address],
        text: `the watches of ${address} only grow: by ${gain} in ${span(until - from)}, most of ` +
          `them on ${path}${cause === "missing" ? ", which do not exist" : ""}`,
        guess: cause === "missing"
          ? "it waits for znodes that never come, and does not remove the watch when it gives up"
          : "it watches each znode that it reads and removes no watch, or it fills a cache slowly",
        check: "wchs for the number by now, and whether the application calls removeWatches",
      }];
    });
  }
}

const kindOf = (op: number): number =>
  op === OpCode.addWatch
    ? Kind.persistent
    : op === OpCode.getChildren || op === OpCode.getChildren2
    ? Kind.children
    : Kind.data;
