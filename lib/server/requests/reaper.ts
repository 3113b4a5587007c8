// Removes empty containers and TTL nodes whose time is over. The leader or a standalone server
// looks for them from time to time, and posts one internal request for each. The number of requests
// per minute is limited (client.md 4.10).
//
// Must agree with ContainerManager.

import type { Millis } from "../../base/time.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { Tree, Znode } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { Buffer } from "node:buffer";
import { LOCAL, type Request } from "./request.ts";

export interface ReaperOptions {
  readonly reapIntervalMs: number;
  readonly reapsPerMinute: number;
  /** A container that never had a child is removed after this time; 0: never. */
  readonly neverUsedContainerMs: number;
}

/** Znodes that are examined in one turn: a few milliseconds. */
const EXAMINED_MAX = 10_000;

export class Reaper {
  readonly #tree: Tree;
  readonly #options: ReaperOptions;
  #nextRound: Millis;
  /** Candidates of this round, last first. */
  #found: string[] = [];
  /** For each kind: how many znodes this round has not examined yet. */
  #unexamined: number[] = [];
  #nextReap: Millis = 0;

  constructor(tree: Tree, options: ReaperOptions, nowMono: Millis) {
    this.#tree = tree;
    this.#options = options;
    this.#nextRound = nowMono + options.reapIntervalMs;
  }

  get deadline(): Millis {
    return this.#isInRound ? this.#nextReap : this.#nextRound;
  }

  /** The requests that are due. */
  due(nowMono: Millis, nowWall: Millis): Request[] {
    if (!this.#isInRound && nowMono >= this.#nextRound) {
      this.#nextRound = nowMono + this.#options.reapIntervalMs;
      this.#unexamined = this.#tree.expirable.map(({ size }) => size);
      this.#nextReap = nowMono;
    }
    if (this.#found.length === 0) {
      this.#found = this.#examine(nowWall).reverse();
      this.#nextReap = Math.max(this.#nextReap, nowMono);
    }
    const apart = Math.max(60_000 / this.#options.reapsPerMinute, 1);
    const requests: Request[] = [];
    while (this.#found.length > 0 && nowMono >= this.#nextReap) {
      const path = this.#found.pop() ?? "";
      // With many candidates a round takes long, and a znode that was found earlier may be in use
      // again.
      const node = this.#tree.get(path);
      if (node === undefined || !this.#mayGo(node, nowWall)) continue;
      requests.push(reap(path));
      this.#nextReap += apart;
    }
    return requests;
  }

  get #isInRound(): boolean {
    return this.#found.length > 0 || this.#unexamined.some((count) => count > 0);
  }

  /** The paths that may be removed now, among the next znodes of the round. */
  #examine(nowWall: Millis): string[] {
    const paths: string[] = [];
    for (const [kind, left] of this.#unexamined.entries()) {
      const ring = this.#tree.expirable[kind];
      const count = Math.min(left, ring.size, EXAMINED_MAX);
      this.#unexamined[kind] = Math.min(left, ring.size) - count;
      for (let i = 0; i < count; i++) {
        const node = ring.rotate();
        if (this.#mayGo(node, nowWall)) paths.push(this.#tree.pathOf(node));
      }
    }
    return paths;
  }

  #mayGo(node: Znode, nowWall: Millis): boolean {
    const tree = this.#tree;
    if (tree.childCount(node) > 0) return false;
    const age = nowWall - tree.mtimeOf(node);
    switch (tree.kindOf(node)) {
      case "ttl":
        return age > tree.ttlOf(node);
      case "container": {
        if (tree.createdChildren(node) > 0) return true; // it had a child once
        const limit = this.#options.neverUsedContainerMs;
        return limit !== 0 && age > limit;
      }
      default:
        return false;
    }
  }
}

function reap(path: string): Request {
  const body = new Output();
  body.buffer(Buffer.from(path, "utf8"));
  return {
    sessionId: 0n,
    cxid: 0,
    op: OpCode.deleteContainer,
    body: body.take(),
    auth: [],
    owner: LOCAL,
  };
}
