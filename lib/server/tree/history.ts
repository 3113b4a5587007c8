// The tree's digest at past zxids (storage.md 5.5), for the four-letter word `hash`.
//
// Must agree with Java's DataTree.logZxidDigest.

import type { Zxid } from "../../base/ids.ts";
import { Deque } from "../../base/deque.ts";
import type { DigestSum } from "./digest.ts";

const INTERVAL_BITS = 7;
export const HISTORY_LIMIT = 1024;

export interface ZxidDigest {
  readonly zxid: Zxid;
  readonly digest: bigint;
}

export class DigestHistory {
  readonly #kept = new Deque<ZxidDigest>();

  /** Keeps every 128th zxid, up to 1024 of them. `gap`: see `LocaleGap`. */
  record(zxid: Zxid, sum: DigestSum, gap = 0n): void {
    if (BigInt.asUintN(INTERVAL_BITS, zxid) !== 0n) return; // `%` would allocate
    this.#kept.push({ zxid, digest: BigInt.asIntN(64, sum.value + gap) });
    if (this.#kept.size > HISTORY_LIMIT) this.#kept.shift();
  }

  /** Oldest first. */
  list(): readonly ZxidDigest[] {
    return [...this.#kept];
  }
}
