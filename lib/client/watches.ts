// Shares the watches of one session among any number of readers (client.md 6).
//
// ZooKeeper 3.6 to 3.8 keeps one watch for a path and a connection, and a new one replaces it. So
// the client sets only the widest watch that the readers of a path need, and derives the events of
// the narrower ones. Streams of children are the exception beside a recursive watch: newer servers
// hide from that watch the children that the client may not read. It needs only the server's table
// of data watches, so a watch of children does not harm it.

import { writeAddWatchRequest } from "../codec/records/client.ts";
import { ErrorCode, OpCode } from "../codec/txn/opcodes.ts";
import { Queue, type Stream } from "./async/queue.ts";
import type { Connection } from "./connection.ts";
import { isZkError } from "./errors.ts";
import { RawWatches } from "./raw_watches.ts";
import { PathRoot } from "./root.ts";
import { request, succeeded } from "./requests.ts";
import { retried } from "./retry.ts";
import type { WatchKind } from "./session.ts";
import { parentPath, WatchType } from "./values.ts";

/** What a {@link Watch} reports. */
export interface WatchEvent {
  /** `missed`: events may have been lost, so read again what you need. */
  readonly type: "created" | "deleted" | "changed" | "children" | "missed";
  /** The path of the znode. */
  readonly path: string;
}

/** The events of a lasting watch, for `for await`. */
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
  /** For the readers that are streams of values: the watch that their reads set. */
  readonly streams: Map<Queue<WatchEvent>, WatchType>;
  /** The widest watch that was asked of the server. */
  reach: Reach;
}

export class Watches {
  readonly #connection: Connection;
  readonly #paths = new Map<string, Watched>();
  /** Paths of `addWatch`. Their watches stay when the last reader leaves. */
  readonly #kept = new Set<string>();
  readonly #raw: RawWatches;
  /** Paths where the server keeps more than is needed, until the user's own watch has fired. */
  readonly #unswept = new Set<string>();
  /** True once a server has closed the connection because of removeWatches. */
  #wasRefused = false;
  /** The last event gave this path a derived `children`. The server's own may follow at once. */
  #derivedFor: string | null = null;
  #wasConnected = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#raw = new RawWatches((path, type) =>
      connection.session.isWatching(connection.root.outer(path), KINDS_OF_TYPE[type])
    );
    connection.events.add(({ type, path }) => {
      this.#fired(EVENT_TYPES[type], path);
      if (path !== null && this.#raw.review(path)) this.#rawEnded(path);
    });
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
   * true. `look` passes `watch()` to its reads, and is repeated when the connection fails. With
   * `streamed`, the watch of that type is taken from the server at the end. The watches of other
   * callers end with their znodes.
   */
  async until(
    path: string,
    look: (watch: () => boolean) => Promise<boolean>,
    signal?: AbortSignal,
    streamed?: WatchType,
  ): Promise<void> {
    const reader = this.#join(path, "once", signal);
    if (streamed !== undefined && !reader.ended.aborted) {
      this.#paths.get(path)?.streams.set(reader, streamed);
    }
    const watch = (): boolean => {
      const reach = this.#paths.get(path)?.reach;
      return reach === "once" ||
        (reach === "persistentRecursive" && streamed === WatchType.children);
    };
    try {
      while (!await retried(this.#connection, () => look(watch), { signal })) {
        if (await reader.nextBatch() === null) throw this.#connection.closedError(path, null);
      }
    } finally {
      reader.close();
    }
  }

  /** Notes a read with which the user sets a watch, so that no reader removes or loses one. */
  readWithWatch(path: string, type: WatchType, read: Promise<unknown>): void {
    this.#raw.add(path, type, read).then(() => this.#rawEnded(path));
    this.restore(path);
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
    if (this.#raw.review(path)) this.#rawEnded(path);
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
    const watched = this.#paths.get(path) ?? { readers: new Map(), streams: new Map(), reach };
    this.#paths.set(path, watched);
    watched.readers.set(reader, reach);
    if (watched.reach === "once" || reach === "persistentRecursive") watched.reach = reach;
    reader.onEnd(() => this.#leave(path, watched, reader));
    return reader;
  }

  #leave(path: string, watched: Watched, reader: Queue<WatchEvent>): void {
    watched.readers.delete(reader);
    if (watched.readers.size === 0) this.#paths.delete(path);
    const type = watched.streams.get(reader);
    watched.streams.delete(reader);
    if (watched.reach === "once") {
      if (type === undefined || [...watched.streams.values()].includes(type)) return;
      return void this.#sweepOnce(path).catch(this.#connection.report);
    }
    for (const reach of watched.readers.values()) if (reach !== "once") return;
    watched.reach = "once";
    if (this.#kept.has(path)) this.#missed(path);
    else this.#sweep(path, true);
  }

  #set(path: string): Promise<void> {
    return retried(this.#connection, async (isRepeat) => {
      const reach = this.#paths.get(path)?.reach ?? "once";
      if (reach === "once") return;
      await this.#send(path, reach);
      if (isRepeat) this.#missed(path);
      else if (reach === "persistentRecursive") this.#wakeChildStreams(path);
    });
  }

  /** They must set their own watch, which a recursive one replaces before 3.9. */
  #wakeChildStreams(path: string): void {
    for (const [reader, type] of this.#paths.get(path)?.streams ?? []) {
      if (type === WatchType.children) reader.push({ type: "missed", path });
    }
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

  #rawEnded(path: string): void {
    if (this.#unswept.delete(path)) this.#sweepOnce(path).catch(this.#connection.report);
  }

  /**
   * ZooKeeper 3.4 closes the connection for removeWatches. It also lacks the znode of the
   * membership, so the client asks for that first. By its reply, all earlier reads have set their
   * watches.
   */
  async #sweepOnce(path: string): Promise<void> {
    const connection = this.#connection;
    const { linkEnded } = connection;
    const record = { path: "/zookeeper/config", watch: false };
    const asked = request(connection, OpCode.exists, record, linkEnded, new PathRoot(""));
    const isNew = await asked.then(() => true, (error) => isZkError(error, ErrorCode.NOAUTH));
    this.#sweep(path, isNew && !this.#wasRefused);
  }

  /**
   * Ends the watches of a path that are not the user's own. Before 3.9, the server cannot tell a
   * persistent watch from others, so nothing is removed while one is needed.
   */
  #sweep(path: string, asksServer: boolean): void {
    const connection = this.#connection;
    if (this.#kept.has(path) || (this.#paths.get(path)?.reach ?? "once") !== "once") return;
    const free = [WatchType.data, WatchType.children].filter((type) => !this.#raw.has(path, type));
    const [type] = free.length === 2 ? [WatchType.any] : free;
    if (type !== WatchType.any) this.#unswept.add(path);
    const kinds = free.flatMap((type) => KINDS_OF_TYPE[type]);
    for (const kind of [...kinds, "persistent", "persistentRecursive"] as const) {
      connection.session.disarm(kind, connection.root.outer(path));
    }
    if (asksServer && type !== undefined) {
      // After an error reply or a lost link the server does not have the watch either.
      request(connection, OpCode.removeWatches, { path, type }, connection.linkEnded).catch(
        (error) => {
          if (isZkError(error, ErrorCode.UNIMPLEMENTED)) this.#wasRefused = true;
          if (!isZkError(error)) connection.report(error);
        },
      );
    }
    this.#missed(path); // the remaining readers must set their own watches again
  }

  #fired(type: WatchEvent["type"] | undefined, path: string | null): void {
    if (type === undefined || path === null || this.#paths.size === 0) return;
    const isDerived = (at: string): boolean => this.#paths.get(at)?.reach === "persistentRecursive";
    const isNarrow = (reach: Reach): boolean => reach !== "persistentRecursive";
    const isEcho = this.#derivedFor === path;
    this.#derivedFor = null;
    if (type === "children") {
      return this.#tell(path, { type, path }, isEcho ? (reach) => reach === "once" : isNarrow);
    }
    this.#tell(path, { type, path }, () => true);
    for (let above = path; above !== "/";) {
      above = parentPath(above);
      this.#tell(above, { type, path }, (reach) => !isNarrow(reach));
    }
    const parent = parentPath(path);
    if (type !== "changed" && parent !== path && isDerived(parent)) {
      this.#tell(parent, { type: "children", path: parent }, isNarrow);
      this.#derivedFor = parent;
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
