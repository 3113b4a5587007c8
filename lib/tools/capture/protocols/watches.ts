// Finds the request that set the watch of an event (client.md 6), by path and by the rules of each
// kind of watch. Kept for each connection, as on the server, and only when messages are wanted.

import { isFault } from "../../../base/errors.ts";
import { Input } from "../../../codec/bytes/input.ts";
import {
  readAddWatchRequest,
  readRemoveWatchesRequest,
  readSetWatches,
  readSetWatches2,
} from "../../../codec/records/client.ts";
import { AddWatchMode, EventType, WatcherType } from "../../../server/tree/watches.ts";
import { ErrorCode, OpCode } from "../../../codec/txn/opcodes.ts";
import { REQUEST_HEADER } from "./client_messages.ts";
import type { Asked } from "./pending.ts";

/** The request that set a watch. */
export interface Armed {
  readonly op: string;
  readonly message: number;
  readonly time: number;
}

type WatchKind = "data" | "exists" | "child" | "persistent" | "recursive";

const WATCHES_MAX = 100_000;

export class Watches {
  readonly #armed: Record<WatchKind, Map<string, Armed>> = {
    data: new Map(),
    exists: new Map(),
    child: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  };
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Nothing is watched any more. */
  clear(): void {
    for (const armed of Object.values(this.#armed)) armed.clear();
    this.#size = 0;
  }

  /** A request was answered, so its watches are now set or removed. */
  answered(request: Asked, op: number, error: number, time: number): void {
    if (op === OpCode.removeWatches) {
      if (error !== ErrorCode.OK) return;
      for (const { kind, path } of removedBy(request)) {
        if (this.#armed[kind].delete(path)) this.#size -= 1;
      }
      return;
    }
    if (error !== ErrorCode.OK && !(op === OpCode.exists && error === ErrorCode.NONODE)) return;
    for (const { kind, path } of watchesOf(request, op, error)) {
      const armed = this.#armed[kind];
      if (!armed.has(path)) {
        if (this.#size >= WATCHES_MAX) return;
        this.#size += 1;
      }
      armed.set(path, { op: request.name, message: request.n, time });
    }
  }

  /** The request that set the watch of an event; null if it was not captured. */
  fired(type: number, path: string): Armed | null {
    const kinds: WatchKind[] = type === EventType.NodeChildrenChanged
      ? ["child"]
      : type === EventType.NodeDeleted
      ? ["data", "exists", "child"]
      : type === EventType.NodeCreated
      ? ["exists", "data"]
      : ["data", "exists"];
    let found: Armed | null = null;
    for (const kind of kinds) {
      const armed = this.#armed[kind].get(path);
      if (armed === undefined) continue;
      // One event uses up all standard watches that it is about.
      this.#armed[kind].delete(path);
      this.#size -= 1;
      found ??= armed;
    }
    // A recursive watch gets an event for each child, but none for a changed list of children.
    const wider = type === EventType.NodeChildrenChanged ? null : this.#recursive(path);
    return found ?? this.#armed.persistent.get(path) ?? wider;
  }

  #recursive(path: string): Armed | null {
    for (let at = path; at !== "";) {
      const armed = this.#armed.recursive.get(at);
      if (armed !== undefined) return armed;
      if (at === "/") return null;
      const slash = at.lastIndexOf("/");
      at = slash <= 0 ? "/" : at.slice(0, slash);
    }
    return null;
  }
}

/** A watch that a request is about. */
interface WatchRequest {
  readonly kind: WatchKind;
  readonly path: string;
}

/** Requests whose last byte says whether a watch is wanted, and the kind of that watch. */
const BY_FLAG: ReadonlyMap<number, WatchKind> = new Map([
  [OpCode.exists, "data"],
  [OpCode.getData, "data"],
  [OpCode.getChildren, "child"],
  [OpCode.getChildren2, "child"],
]);
/** Requests that are about nothing but watches. */
const BY_BODY: ReadonlySet<number> = new Set([
  OpCode.addWatch,
  OpCode.setWatches,
  OpCode.setWatches2,
]);

/** What removeWatches removes, by its type (client.md 6.5). */
const BY_TYPE: ReadonlyMap<number, readonly WatchKind[]> = new Map([
  [WatcherType.children, ["child"]],
  [WatcherType.data, ["data", "exists"]],
  [WatcherType.any, ["data", "exists", "child", "persistent", "recursive"]],
  [WatcherType.persistent, ["persistent"]],
  [WatcherType.persistentRecursive, ["recursive"]],
]);

/** Whether a request with this op and this last byte asks for a watch on its path. */
export const asksForWatch = (op: number, last: number): boolean =>
  op === OpCode.addWatch || (last === 1 && BY_FLAG.has(op));

/** True when a request may arm or remove watches; the bytes of others need not be kept. */
export const isArming = (op: number): boolean =>
  BY_FLAG.has(op) || BY_BODY.has(op) || op === OpCode.removeWatches;

/** The watches that a removeWatches asks to remove. */
function removedBy({ bytes, lost }: Asked): WatchRequest[] {
  if (lost > 0) return [];
  try {
    const { path, type } = readRemoveWatchesRequest(new Input(bytes, REQUEST_HEADER));
    return path === null ? [] : (BY_TYPE.get(type) ?? []).map((kind) => ({ kind, path }));
  } catch (error) {
    if (isFault(error)) return [];
    throw error;
  }
}

/**
 * The watches that a request arms. `error` is its reply's: exists on a missing node arms another
 * kind.
 */
function watchesOf(request: Asked, op: number, error: number): WatchRequest[] {
  const { bytes, path } = request;
  if (request.lost > 0) return [];
  if (BY_BODY.has(op)) return fromBody(bytes, op);
  const kind = BY_FLAG.get(op);
  const isAsked = bytes[bytes.length - 1] === 1;
  if (kind === undefined || !isAsked || path === null) return [];
  const isMissing = op === OpCode.exists && error === ErrorCode.NONODE;
  return [{ kind: isMissing ? "exists" : kind, path }];
}

function fromBody(bytes: Uint8Array, op: number): WatchRequest[] {
  const input = new Input(bytes, REQUEST_HEADER);
  try {
    if (op === OpCode.addWatch) {
      const { path, mode } = readAddWatchRequest(input);
      return path === null
        ? []
        : [{ kind: mode === AddWatchMode.persistentRecursive ? "recursive" : "persistent", path }];
    }
    const lists = op === OpCode.setWatches
      ? { ...readSetWatches(input), persistentWatches: null, persistentRecursiveWatches: null }
      : readSetWatches2(input);
    const all = (kind: WatchKind, paths: readonly (string | null)[] | null): WatchRequest[] =>
      (paths ?? []).flatMap((path) => path === null ? [] : [{ kind, path }]);
    return [
      ...all("data", lists.dataWatches),
      ...all("exists", lists.existWatches),
      ...all("child", lists.childWatches),
      ...all("persistent", lists.persistentWatches),
      ...all("recursive", lists.persistentRecursiveWatches),
    ];
  } catch (error) {
    if (isFault(error)) return []; // no server accepts this body either
    throw error;
  }
}
