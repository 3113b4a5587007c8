// Quotas while transactions are applied (client.md 4.9): which paths have one, and their usage,
// which every server writes into the stats nodes itself. Such a write is not a transaction: it
// changes no stat, fires no watch and is not part of the digest. Of nested quotas, only the deepest
// one counts.
//
// Must agree with Java's PathTrie and with the quota parts of DataTree, except where those halt the
// server (client.md 11): here invalid text counts as no usage, and nothing throws.

import type { Trace } from "../../base/trace.ts";
import type { NodeStore } from "./node_store.ts";
import { Counts } from "./counts.ts";
import type { Znode } from "./nodes.ts";
import { QuotaText } from "./quota_text.ts";
import { type HeapTable, keyBytes, TextMap } from "./text_map.ts";

export const QUOTA_ROOT = "/zookeeper/quota";
export const LIMITS_NAME = "zookeeper_limits";
export const STATS_NAME = "zookeeper_stats";

export const limitsPath = (path: string): string => `${QUOTA_ROOT}${path}/${LIMITS_NAME}`;
export const statsPath = (path: string): string => `${QUOTA_ROOT}${path}/${STATS_NAME}`;

export interface QuotaUsage {
  /** The path that carries the quota. */
  readonly prefix: string;
  /** Null when there is no such node or its text is invalid: no limit. */
  readonly limits: QuotaText | null;
  /** Null when there is no such node; invalid text counts as no usage. */
  readonly used: QuotaText | null;
}

export class Quotas implements HeapTable {
  heapBytes = 0;
  readonly #store: NodeStore;
  readonly #note: Trace["note"];
  readonly #paths = new TextMap<string>();
  /**
   * How many quota paths have each length. It saves most lookups for the prefixes of a deep path.
   */
  readonly #lengths = new Counts();

  constructor(store: NodeStore, note: Trace["note"]) {
    this.#store = store;
    this.#note = note;
  }

  get size(): number {
    return this.#paths.size;
  }

  /** Paths with a quota. */
  paths(): readonly string[] {
    return [...this.#paths.values()];
  }

  /** The deepest path with a quota that is `path` or above it; null when there is none. */
  prefixOf(path: string): string | null {
    if (this.#paths.size === 0) return null;
    for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
      const prefix = this.#lengths.has(end) ? path.slice(0, end) : "";
      if (prefix !== "" && this.#paths.has(prefix)) return prefix;
    }
    return null;
  }

  /** Limits and usage that apply to `path`; null when no quota applies. */
  usageOf(path: string): QuotaUsage | null {
    const prefix = this.prefixOf(path);
    if (prefix === null) return null;
    const limits = this.#store.find(limitsPath(prefix));
    const stats = this.#store.find(statsPath(prefix));
    return {
      prefix,
      limits: limits === 0 ? null : QuotaText.parse(this.#store.nodes.data(limits)),
      used: stats === 0 ? null : this.#parseUsage(stats, prefix),
    };
  }

  created(path: string, length: number): void {
    if (path.startsWith(QUOTA_ROOT)) this.#createdInside(path);
    this.#move(path, 1, length);
  }

  changed(path: string, lengthBefore: number, length: number): void {
    this.#move(path, 0, length - lengthBefore);
  }

  deleted(path: string, length: number): void {
    if (this.#paths.size === 0) return;
    if (path.startsWith(QUOTA_ROOT)) {
      const prefix = prefixOfNode(path, LIMITS_NAME);
      if (prefix !== null) this.#remove(normal(prefix));
    }
    this.#move(path, -1, -length);
  }

  /** Finds the quotas of a tree that was just loaded, and counts their usage again. */
  rebuild(): void {
    this.#paths.clear();
    this.#lengths.clear();
    this.heapBytes = 0;
    const top = this.#store.find(QUOTA_ROOT);
    if (top === 0) return;
    const { nodes } = this.#store;
    for (const node of descendants(this.#store, top)) {
      if (nodes.first(node) !== 0 || nodes.name(node) !== LIMITS_NAME) continue;
      const prefix = prefixOfNode(nodes.path(node), LIMITS_NAME);
      if (prefix === null) continue;
      if (prefix !== "") this.#add(prefix);
      this.#recount(prefix);
    }
  }

  #add(prefix: string): void {
    const path = normal(prefix);
    if (this.#paths.has(path)) return;
    this.#paths.set(path, path);
    this.#lengths.add(path.length);
    this.heapBytes += keyBytes(path);
  }

  #remove(path: string): void {
    if (!this.#paths.delete(path)) return;
    this.#lengths.remove(path.length);
    this.heapBytes -= keyBytes(path);
  }

  #createdInside(path: string): void {
    const limited = prefixOfNode(path, LIMITS_NAME);
    if (limited === "") {
      this.#note("warn", "quota", "a quota on the root is not supported: it is ignored", { path });
    } else if (limited !== null) {
      this.#add(limited);
    }
    const counted = prefixOfNode(path, STATS_NAME);
    if (counted !== null) this.#recount(counted);
  }

  #recount(prefix: string): void {
    const stats = this.#store.find(statsPath(prefix));
    if (stats === 0) {
      this.#note("warn", "quota", "a quota has no stats node", { path: prefix });
      return;
    }
    const { nodes } = this.#store;
    const target = this.#store.find(prefix);
    let count = 0;
    let bytes = 0;
    if (target !== 0) {
      for (const node of descendants(this.#store, target)) {
        count += 1;
        bytes += nodes.dataLength(node);
      }
    }
    this.#store.setData(stats, QuotaText.usage(count, bytes).toBytes());
  }

  #move(path: string, count: number, bytes: number): void {
    const prefix = this.prefixOf(path);
    if (prefix === null) return;
    const stats = this.#store.find(statsPath(prefix));
    if (stats === 0) {
      this.#note("error", "quota", "a quota has no stats node", { path: prefix });
      return;
    }
    const used = this.#parseUsage(stats, prefix);
    used.count += BigInt(count);
    used.bytes += BigInt(bytes);
    this.#store.setData(stats, used.toBytes());
  }

  #parseUsage(stats: Znode, prefix: string): QuotaText {
    const used = QuotaText.parse(this.#store.nodes.data(stats));
    if (used !== null) return used;
    this.#note("warn", "quota", "a stats node has invalid text; its usage counts as 0", {
      path: statsPath(prefix),
    });
    return QuotaText.usage(0, 0);
  }
}

/** The node and everything below it, in pre-order. */
function* descendants(store: NodeStore, top: Znode): Generator<Znode> {
  const { nodes } = store;
  let node = top;
  for (;;) {
    yield node;
    let next = nodes.first(node);
    while (next === 0) {
      if (node === top) return;
      next = nodes.next(node);
      if (next === 0) node = nodes.parent(node);
    }
    node = next;
  }
}

/**
 * The part of the path between `/zookeeper/quota` and `name`; null when the path ends otherwise.
 */
function prefixOfNode(path: string, name: string): string | null {
  if (!path.endsWith(`/${name}`)) return null;
  const end = path.length - name.length - 1;
  return end < QUOTA_ROOT.length ? null : path.slice(QUOTA_ROOT.length, end);
}

/** Drops empty segments. `/zookeeper/quotax/…` limits `/x/…`, as in Java. */
const normal = (prefix: string): string =>
  `/${prefix.split("/").filter((part) => part !== "").join("/")}`;
