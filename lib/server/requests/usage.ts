// What counts against the limits of memory. It counts what the server holds, and does not ask the
// system. So garbage refuses nothing, and a deletion makes room at once.

import type { Tree } from "../tree/tree.ts";
import { CLIENT_SHARE, type Limits } from "./limits.ts";

/** What each member keeps of a session, and what a connection needs on its own member. */
export const SESSION_BYTES = 300;
export const CONNECTION_BYTES = 7200;
/** The part of a connection that is in V8's heap. */
const CONNECTION_HEAP_SHARE = 0.6;
/** Idle records up to this share of the budget are not counted. */
const IDLE_SHARE = 1 / 32;
/** Watches beyond this share do not stop the tree, so a client that leaks them stops no writer. */
const WATCHES_FIRM_SHARE = 1 / 2;

export type DataLimit = "dataBytes" | "pagedBytes" | "budgetBytes";

export class Usage {
  readonly #tree: Tree;
  readonly #limits: Limits;
  readonly #ownBytes: () => number;

  /** `ownBytes`: of the connections and local sessions of this server. */
  constructor(tree: Tree, limits: Limits, ownBytes: () => number = () => 0) {
    this.#tree = tree;
    this.#limits = limits;
    this.#ownBytes = ownBytes;
  }

  /** All that counts against the budget. */
  get bytes(): number {
    return this.#treeBytes + this.#clientBytes;
  }

  get heapBytes(): number {
    return this.#tree.heapBytes + this.#clientHeapBytes;
  }

  /** How full a limit is for clients, from 0 to 1. The tree cannot take their share of it. */
  shareForClients(limit: "budgetBytes" | "heapBytes"): number {
    const all = limit === "heapBytes" ? this.#limits.heapBytes : this.#limits.budgetBytes;
    const tree = limit === "heapBytes" ? this.#tree.heapBytes : this.#treeBytes;
    const clients = limit === "heapBytes" ? this.#clientHeapBytes : this.#clientBytes;
    return Math.min(tree / all, 1 - CLIENT_SHARE) + clients / all;
  }

  /** By how many bytes the tree may grow before it reaches this limit. */
  roomBelow(limit: DataLimit): number {
    const { dataBytes, pagedBytes, budgetBytes } = this.#limits;
    const tree = this.#tree;
    if (limit === "budgetBytes") {
      const yielding = Math.max(0, tree.watches.usedBytes - WATCHES_FIRM_SHARE * budgetBytes);
      return budgetBytes - this.bytes + yielding;
    }
    return limit === "dataBytes" ? dataBytes - tree.usedBytes : pagedBytes - tree.memory.paged;
  }

  /** The limit that a growing tree reaches first. */
  get nearest(): DataLimit {
    const key = this.roomBelow("dataBytes") < this.roomBelow("pagedBytes")
      ? "dataBytes"
      : "pagedBytes";
    return this.roomBelow(key) < this.roomBelow("budgetBytes") ? key : "budgetBytes";
  }

  /** Frees some watches of ended connections. False: there are none. */
  reclaim(): boolean {
    const { watches } = this.#tree;
    if (!watches.needsSweep) return false;
    watches.sweep();
    return true;
  }

  get #treeBytes(): number {
    return this.#tree.usedBytes + this.#counted(this.#tree.memory.idle);
  }

  get #clientBytes(): number {
    const { watches, sessions } = this.#tree;
    return watches.usedBytes + this.#counted(watches.idleBytes) + SESSION_BYTES * sessions.size +
      this.#ownBytes();
  }

  get #clientHeapBytes(): number {
    const { watches, sessions } = this.#tree;
    return watches.heapBytes + SESSION_BYTES * sessions.size +
      CONNECTION_HEAP_SHARE * this.#ownBytes();
  }

  #counted(idleBytes: number): number {
    return Math.max(0, idleBytes - IDLE_SHARE * this.#limits.budgetBytes);
  }
}
