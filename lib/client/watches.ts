// Shares the watches of one session among any number of readers (client.md 6).
//
// ZooKeeper 3.6 to 3.8 keeps one watch for a path and a connection, and a new one replaces it. So
// the client sets only the widest watch that the readers of a path need, and derives the events of
// the narrower ones.

import { writeAddWatchRequest } from "../records/client.ts";
import { OpCode } from "../txn/opcodes.ts";
import { Queue, type Stream } from "./async/queue.ts";
import type { Connection } from "./connection.ts";
import { isZkError } from "./errors.ts";
import { request, succeeded } from "./requests.ts";
import { retried } from "./retry.ts";
import type { WatchKind } from "./session.ts";
import { parentPath, WatchType } from "./values.ts";

export interface WatchEvent {
  /** `missed`: events may have been lost, so read again what you need. */
  readonly type: "created" | "deleted" | "changed" | "children" | "missed";
  readonly path: string;
}

export interface Watch extends Stream<WatchEvent> {
  /** Resolves when the server has set the watch. */
  readonly ready: Promise<void>;
}

/** By the numbers of the protocol. */
const EVENT_TYPES = [undefined, "created", "deleted", "changed", "children"] as const;

export const KINDS_OF_TYPE: Readonly<Record<WatchType, readonly WatchKind[]>> = {
  [WatchType.children]: ["child"],
  [WatchType.data]: ["data", "exist"],
  [WatchType.any]: ["child", "data", "exist", "persistent", "persistentRecursive"],
  [WatchType.persistent]: ["persistent"],
  [WatchType.persistentRecursive]: ["persistentRecursive"],
};

/** A reader with more unread events gets one `missed` in their place. */
export const UNREAD_EVENTS_MAX = 65_536;

/** `once`: the reader sets watches with its own reads. */
type Reach = "once" | "persistent" | "persistentRecursive";

interface Watched {
  readonly readers: Map<Queue<WatchEvent>, Reach>;
  /** The widest watch that was asked of the server. */
  reach: Reach;
}

export class Watches {
  readonly #connection: Connection;
  readonly #paths = new Map<string, Watched>();
  /** Paths of `addWatch`. Their watches stay when the last reader leaves. */
  readonly #kept = new Set<string>();
  #wasConnected = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    connection.events.add(({ type, path }) => this.#fired(EVENT_TYPES[type], path));
    connection.states.add((state) => {
      if (state === "closed") return this.#endAll();
      if (state !== "connected") return;
      if (this.#wasConnected) { for (const path of this.#paths.keys()) this.#missed(path); }
      this.#wasConnected = true;
    });
  }

  /** Every event of a znode, or of a subtree. */
  watch(path: string, isRecursive: boolean, signal?: AbortSignal): Queue<WatchEvent> & Watch {
    const reader = this.#join(path, isRecursive ? "persistentRecursive" : "persistent", signal);
    const ready = Promise.all([this.#connection.connected(signal), this.#set(path)]).then(() => {});
    ready.catch((error) => reader.fail(error));
    return Object.assign(reader, { ready });
  }

  /**
   * Calls `look` now, after each event of the znode, and after each reconnect, until it returns
   * true. `look` passes `watch()` to its reads, and is repeated when the connection fails.
   */
  async until(
    path: string,
    look: (watch: () => boolean) => Promise<boolean>,
    signal?: AbortSignal,
  ): Promise<void> {
    const reader = this.#join(path, "once", signal);
    const watch = (): boolean => this.#paths.get(path)?.reach === "once";
    try {
      while (!await retried(this.#connection, () => look(watch), { signal })) {
        if (await reader.nextBatch() === null) throw this.#connection.closedError(path, null);
      }
    } finally {
      reader.close();
    }
  }

  /** A watch without a reader. Its events go to `onEvent`. */
  async add(path: string, isRecursive: boolean, signal?: AbortSignal): Promise<void> {
    this.#kept.add(path);
    const added = this.#send(path, isRecursive ? "persistentRecursive" : "persistent", signal);
    this.restore(path);
    await added;
  }

  async remove(path: string, type: WatchType, signal?: AbortSignal): Promise<void> {
    const { session, root } = this.#connection;
    await request(this.#connection, OpCode.removeWatches, { path, type }, signal);
    for (const kind of KINDS_OF_TYPE[type]) session.disarm(kind, root.outer(path));
    if (type === WatchType.any) this.#kept.delete(path);
    if (this.#paths.get(path)?.reach === "once") this.#missed(path);
    else this.restore(path);
  }

  /** Sets the readers' watch again after a user's request that may have replaced it. */
  restore(path: string): void {
    const watched = this.#paths.get(path);
    if (watched === undefined || watched.reach === "once") return;
    this.#set(path).then(
      () => this.#missed(path),
      (error) => watched.readers.forEach((_, reader) => reader.fail(error)),
    );
  }

  #join(path: string, reach: Reach, signal?: AbortSignal): Queue<WatchEvent> {
    const reader = new Queue<WatchEvent>(signal);
    if (this.#connection.isClosed) reader.fail(this.#connection.closedError(path, null));
    if (reader.ended.aborted) return reader;
    const watched = this.#paths.get(path) ?? { readers: new Map(), reach };
    this.#paths.set(path, watched);
    watched.readers.set(reader, reach);
    if (watched.reach === "once" || reach === "persistentRecursive") watched.reach = reach;
    reader.onEnd(() => this.#leave(path, watched, reader));
    return reader;
  }

  #leave(path: string, watched: Watched, reader: Queue<WatchEvent>): void {
    watched.readers.delete(reader);
    if (watched.readers.size === 0) this.#paths.delete(path);
    if (watched.reach === "once") return;
    for (const reach of watched.readers.values()) if (reach !== "once") return;
    watched.reach = "once";
    if (!this.#kept.has(path)) this.#unset(path);
    this.#missed(path); // the remaining readers must set their own watches again
  }

  #set(path: string): Promise<void> {
    return retried(this.#connection, async (isRepeat) => {
      const reach = this.#paths.get(path)?.reach ?? "once";
      if (reach === "once") return;
      await this.#send(path, reach);
      if (isRepeat) this.#missed(path);
    });
  }

  #send(path: string, kind: WatchKind, signal?: AbortSignal): Promise<void> {
    const connection = this.#connection;
    const record = { path: connection.root.outer(path), mode: kind === "persistent" ? 0 : 1 };
    return connection.call(
      OpCode.addWatch,
      path,
      (out) => writeAddWatchRequest(out, record),
      (reply) => {
        succeeded(reply, OpCode.addWatch, path);
        const hasReaders = (this.#paths.get(path)?.reach ?? "once") !== "once";
        if (hasReaders || this.#kept.has(path)) connection.session.arm(kind, record.path);
      },
      signal,
    );
  }

  /** Only "any" removes a persistent watch before 3.9, so it stays while the user has another. */
  #unset(path: string): void {
    const connection = this.#connection;
    const outer = connection.root.outer(path);
    connection.session.disarm("persistent", outer);
    connection.session.disarm("persistentRecursive", outer);
    if (connection.session.isWatching(outer)) return;
    // After an error reply or a lost link the server does not have the watch either.
    request(connection, OpCode.removeWatches, { path, type: WatchType.any }, connection.linkEnded)
      .catch((error) => isZkError(error) || connection.report(error));
  }

  #fired(type: WatchEvent["type"] | undefined, path: string | null): void {
    if (type === undefined || path === null || this.#paths.size === 0) return;
    const isDerived = (at: string): boolean => this.#paths.get(at)?.reach === "persistentRecursive";
    const isNarrow = (reach: Reach): boolean => reach !== "persistentRecursive";
    if (type === "children") return this.#tell(path, { type, path }, isNarrow);
    this.#tell(path, { type, path }, () => true);
    for (let above = path; above !== "/";) {
      above = parentPath(above);
      this.#tell(above, { type, path }, (reach) => !isNarrow(reach));
    }
    const parent = parentPath(path);
    if (type !== "changed" && parent !== path && isDerived(parent)) {
      this.#tell(parent, { type: "children", path: parent }, isNarrow);
    }
  }

  #missed(path: string): void {
    this.#tell(path, { type: "missed", path }, () => true);
  }

  #tell(path: string, event: WatchEvent, isFor: (reach: Reach) => boolean): void {
    for (const [reader, reach] of this.#paths.get(path)?.readers ?? []) {
      if (!isFor(reach)) continue;
      if (reader.size < UNREAD_EVENTS_MAX) reader.push(event);
      else reader.replaceAll({ type: "missed", path });
    }
  }

  #endAll(): void {
    const { failure } = this.#connection;
    for (const { readers } of this.#paths.values()) {
      for (const reader of readers.keys()) {
        failure === null ? reader.finish() : reader.fail(failure);
      }
    }
  }
}
