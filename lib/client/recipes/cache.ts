// A copy of a subtree that follows the servers. One recursive watch names the znodes to read again.
// When events may have been missed, the whole subtree is read again and compared.

import { nameOf } from "../../server/tree/paths.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { check, FUNCTION } from "../arguments.ts";
import { onAbort } from "../async/abort.ts";
import { Listeners } from "../async/listeners.ts";
import { pipelined } from "../async/pipeline.ts";
import type { Queue } from "../async/queue.ts";
import { isZkError, nullOn } from "../errors.ts";
import { getChildren, getData, type Read } from "../requests.ts";
import { persistently, retried } from "../retry.ts";
import { levelsOf } from "../subtree.ts";
import { childPath, parentPath, type Znode } from "../values.ts";
import type { WatchEvent } from "../watches.ts";
import type { Context } from "./context.ts";

/** One change of a {@link TreeCache}. */
export interface CacheChange {
  /** What happened to the znode. */
  readonly type: "created" | "changed" | "deleted";
  /** The path of the znode. */
  readonly path: string;
  /** For `deleted`, the last state that the cache had. */
  readonly znode: Znode;
}

/** A copy of a subtree in memory, which watches keep up to date. */
export class TreeCache implements Iterable<[string, Znode]>, AsyncDisposable {
  readonly #context: Context;
  readonly #top: string;
  readonly #events: Queue<WatchEvent>;
  readonly #listeners: Listeners<CacheChange>;
  readonly #znodes = new Map<string, Znode>();
  readonly #children = new Map<string, Set<string>>();
  readonly #unreadable = new Set<string>();
  #hasFollowed = false;

  private constructor(context: Context, top: string, events: Queue<WatchEvent>) {
    this.#context = context;
    this.#top = top;
    this.#events = events;
    this.#listeners = new Listeners(context.connection.report);
  }

  /** Resolves when the whole subtree has been read. */
  static async open(context: Context, top: string, signal?: AbortSignal): Promise<TreeCache> {
    await context.connection.connected(signal);
    const events = context.watches.watch(top, true);
    const cache = new TreeCache(context, top, events);
    try {
      await Promise.all([events.ready, cache.#readAll()])
        .finally(onAbort(signal, (reason) => events.fail(reason)));
    } catch (error) {
      events.close();
      throw error;
    }
    persistently(context.connection, (mended) => cache.#follow(mended), events.ended).catch(
      (error) => {
        const { failure, report } = context.connection;
        if (!events.ended.aborted || failure !== null) report(error);
        events.fail(error);
      },
    );
    return cache;
  }

  /** Aborts when the cache no longer follows the servers. Its reason says why. */
  get signal(): AbortSignal {
    return this.#events.ended;
  }

  /** How many znodes it has. */
  get size(): number {
    return this.#znodes.size;
  }

  /** Znodes that the client may not read. They and their subtrees are missing in the cache. */
  get unreadable(): ReadonlySet<string> {
    return this.#unreadable;
  }

  /** The znode at this path; null if the cache has none. */
  get(path: string): Znode | null {
    return this.#znodes.get(path) ?? null;
  }

  /** Names, sorted. */
  children(path: string): string[] {
    return [...this.#children.get(path) ?? []].sort();
  }

  /** Calls `listener` after each later change. The result removes the listener. */
  onChange(listener: (change: CacheChange) => unknown): () => void {
    check("onChange", "listener", listener, FUNCTION);
    return this.#listeners.add(listener);
  }

  /** Every path with its znode. */
  [Symbol.iterator](): IterableIterator<[string, Znode]> {
    return this.#znodes.entries();
  }

  /** Stops the updates. */
  close(): void {
    this.#events.close();
  }

  /** {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return Promise.resolve(this.close());
  }

  async #follow(mended: () => void): Promise<void> {
    // An earlier call has ended with a refusal, in the middle of its work.
    if (this.#hasFollowed) await this.#readAll();
    this.#hasFollowed = true;
    mended();
    for (let batch; (batch = await this.#events.nextBatch()) !== null;) {
      if (batch.some(({ type }) => type === "missed")) {
        await this.#readAll();
        continue;
      }
      const paths = new Set(batch.map(({ path }) => path));
      for (const { type, path } of batch) {
        // The parent's stat counts its children.
        if (type !== "changed" && path !== this.#top) paths.add(parentPath(path));
      }
      // A znode that has become readable brings a subtree for which no events come.
      await pipelined(
        [...paths].filter((path) => !this.#isBelowUnreadable(path)),
        (path) => this.#unreadable.has(path) ? this.#readSubtree(path) : this.#read(path),
      );
      for (const path of paths) if (this.#unreadable.has(path)) this.#dropBelow(path);
    }
  }

  #isBelowUnreadable(path: string): boolean {
    if (path === this.#top || this.#unreadable.size === 0) return false;
    const parent = parentPath(path);
    return this.#unreadable.has(parent) || this.#isBelowUnreadable(parent);
  }

  async #readAll(): Promise<void> {
    const unseen = new Set([...this.#znodes.keys(), ...this.#unreadable]);
    await this.#readSubtree(this.#top, unseen);
    for (const path of [...unseen].reverse()) this.#drop(path);
  }

  async #readSubtree(top: string, unseen?: Set<string>): Promise<void> {
    await levelsOf(top, async (path) => {
      unseen?.delete(path);
      await this.#read(path);
      if ((this.get(path)?.stat.numChildren ?? 0) === 0) return null;
      return await nullOn(this.#ask(getChildren, path), ErrorCode.NONODE, ErrorCode.NOAUTH);
    });
  }

  #ask<T>(read: Read<T>, path: string): Promise<T> {
    const { connection } = this.#context;
    const options = { signal: this.signal };
    return retried(connection, () => read(connection, path, options), options);
  }

  async #read(path: string): Promise<void> {
    try {
      this.#put(path, await this.#ask(getData, path));
    } catch (error) {
      if (!isZkError(error, ErrorCode.NONODE, ErrorCode.NOAUTH)) throw error;
      this.#drop(path);
      if (error.code !== ErrorCode.NOAUTH) return;
      this.#unreadable.add(path);
      if (path !== this.#top) return;
      this.#dropBelow(path);
      throw error;
    }
  }

  #put(path: string, znode: Znode): void {
    // This read was in flight when the top became unreadable.
    if (path !== this.#top && this.#unreadable.has(this.#top)) return;
    const known = this.get(path)?.stat;
    // Zxids repeat after the servers have lost their data, so the times count too.
    if (known?.czxid !== znode.stat.czxid || known.ctime !== znode.stat.ctime) this.#drop(path);
    const old = this.get(path);
    this.#znodes.set(path, znode);
    if (path !== this.#top) {
      const parent = parentPath(path);
      this.#children.set(
        parent,
        (this.#children.get(parent) ?? new Set<string>()).add(nameOf(path)),
      );
    }
    if (old?.stat.mzxid === znode.stat.mzxid && old.stat.mtime === znode.stat.mtime) return;
    this.#listeners.tell({ type: old === null ? "created" : "changed", path, znode });
  }

  #dropBelow(path: string): void {
    for (const child of this.children(path).map((name) => childPath(path, name))) {
      this.#dropBelow(child);
      this.#drop(child);
    }
  }

  #drop(path: string): void {
    this.#unreadable.delete(path);
    const znode = this.get(path);
    if (znode === null) return;
    this.#znodes.delete(path);
    const siblings = this.#children.get(parentPath(path));
    siblings?.delete(nameOf(path));
    if (siblings?.size === 0) this.#children.delete(parentPath(path));
    this.#listeners.tell({ type: "deleted", path, znode });
  }
}
