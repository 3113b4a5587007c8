// Long lists of children, encoded once for all who ask. Only the names are kept: each reader gets
// its own header and stat, has its access checked, and sets its own watch (reads.ts). The tree
// reports each child that comes or goes, so a kept list is never old.
//
// Long data needs nothing like this, because it is sent from the tree's own memory.
//
// Java keeps whole replies in its ResponseCache, and compares their stats.

import type { Millis } from "../../base/time.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { Tree, Znode } from "../tree/tree.ts";

/** Beside the newest list, the others have this share of the memory for clients at most. */
const SHARE_MAX = 1 / 4;
const BYTES_MAX = 64 * 1024 * 1024;
/** A list that nobody has asked for in this time is dropped. */
const UNUSED_MAX: Millis = 10_000;

export interface SharedListsDeps {
  readonly tree: Tree;
  readonly limits: { readonly listBytes: number };
  readonly memory: { readonly limit: number };
  /** Monotonic time of the turn. */
  readonly mono: Millis;
}

interface Kept {
  readonly bytes: Uint8Array;
  usedAt: Millis;
}

export class SharedLists {
  bytes = 0;
  readonly #state: SharedListsDeps;
  /** The least recently used is first. */
  readonly #lists = new Map<Znode, Kept>();

  constructor(state: SharedListsDeps) {
    this.#state = state;
    state.tree.onChildrenChanged((parent) => {
      if (this.bytes > 0) this.#drop(parent);
    });
  }

  /** When {@link dropUnused} is due; null when never. */
  get deadline(): Millis | null {
    if (this.bytes === 0) return null;
    const [oldest] = this.#lists.values();
    return oldest.usedAt + UNUSED_MAX;
  }

  find(node: Znode): Uint8Array | undefined {
    const kept = this.bytes > 0 ? this.#lists.get(node) : undefined;
    if (kept === undefined) return undefined;
    kept.usedAt = this.#state.mono;
    this.#lists.delete(node);
    this.#lists.set(node, kept);
    return kept.bytes;
  }

  /** Encodes and keeps a list that {@link find} has not found. Null: it is too long. */
  make(node: Znode): Uint8Array | null {
    const { tree, limits, memory, mono } = this.#state;
    const out = new Output(Math.min(limits.listBytes, tree.guessListBytes(node)));
    if (!tree.writeChildren(node, out, limits.listBytes)) return null;
    const { size } = out;
    const bytes = out.capacity > size * 9 / 8 ? out.take() : out.view();
    const bytesMax = Math.min(BYTES_MAX, SHARE_MAX * memory.limit);
    for (const other of this.#lists.keys()) {
      if (this.bytes + size <= bytesMax) break;
      this.#drop(other);
    }
    this.#lists.set(node, { bytes, usedAt: mono });
    this.bytes += size;
    return bytes;
  }

  dropUnused(): void {
    for (const [node, { usedAt }] of this.#lists) {
      if (usedAt + UNUSED_MAX > this.#state.mono) return;
      this.#drop(node);
    }
  }

  #drop(node: Znode): void {
    this.bytes -= this.#lists.get(node)?.bytes.length ?? 0;
    this.#lists.delete(node);
  }
}
