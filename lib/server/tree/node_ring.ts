// A set of znodes in the order of their arrival: the ephemerals of one session, the containers, or
// the TTL nodes. The links are in the znodes' records, so a ring has no table that could grow or
// fill up. A znode is in one ring at most.

import type { Records, Znode } from "./records.ts";

export class NodeRing {
  readonly #records: Records;
  #first: Znode = 0;
  #size = 0;

  constructor(records: Records) {
    this.#records = records;
  }

  get size(): number {
    return this.#size;
  }

  /** 0 in an empty ring. */
  get last(): Znode {
    return this.#records.beforeInRing(this.#first);
  }

  add(node: Znode): void {
    const records = this.#records;
    if (this.#size === 0) this.#first = node;
    else records.joinInRing(records.beforeInRing(this.#first), node);
    records.joinInRing(node, this.#first);
    this.#size += 1;
  }

  /** The node must be in this ring. */
  delete(node: Znode): void {
    const records = this.#records;
    const after = records.afterInRing(node);
    records.joinInRing(records.beforeInRing(node), after);
    this.#size -= 1;
    if (node === this.#first) this.#first = this.#size === 0 ? 0 : after;
  }

  /** Makes the first node the last, and returns it. A walk by this may pause for changes. */
  rotate(): Znode {
    const node = this.#first;
    if (node !== 0) this.#first = this.#records.afterInRing(node);
    return node;
  }

  /** A copy. */
  list(): Int32Array {
    const nodes = new Int32Array(this.#size);
    for (let i = 0; i < nodes.length; i++) nodes[i] = this.rotate();
    return nodes;
  }
}
