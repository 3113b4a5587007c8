// Closes the gaps that freed cells leave in a slab. Only the owner of a cell knows where its number
// is stored, so a round walks over all owners, and each moves its cells out of the emptiest pages.
//
// Each freed byte pays for a part of the walk. So there is no long pause and no timer, and the gaps
// stay below about a twentieth of the memory in use, however fast cells are freed.

import { MIB } from "../../base/memory.ts";
import type { Slab } from "./slab.ts";

/** A round takes as long as it takes to free this share of the memory. */
const ROUND_SHARE = 1 / 64;
const ROUND_BYTES_MIN = MIB;
/** Owners count as memory, so that few freed bytes never pay for a long walk. */
const OWNER_BYTES = 32;

export interface CellOwners {
  /** Greater than the number of every owner. */
  readonly bound: number;
  /** Calls {@link Slab.settle} for each cell of this owner. The number may be unused. */
  settle(owner: number): void;
}

export class GapCloser {
  readonly #slab: Slab;
  readonly #owners: CellOwners;
  #roundBytes = ROUND_BYTES_MIN;
  /** The round ends when {@link Slab.freed} reaches this. */
  #roundEnd = ROUND_BYTES_MIN;
  /** The owners at the beginning of the round, and those that it has not visited. */
  #all = 0;
  #left = 0;

  constructor(slab: Slab, owners: CellOwners) {
    this.#slab = slab;
    this.#owners = owners;
  }

  /** Call this after cells were freed, when nobody keeps a cell's number or memory. */
  work(): void {
    const slab = this.#slab;
    const share = Math.max(0, this.#roundEnd - slab.freed) / this.#roundBytes;
    while (this.#left > share * this.#all) this.#owners.settle(--this.#left);
    if (share > 0) return;
    const { bound } = this.#owners;
    this.#roundBytes = Math.max(ROUND_BYTES_MIN, ROUND_SHARE * (slab.used + OWNER_BYTES * bound));
    this.#roundEnd = slab.freed + this.#roundBytes;
    this.#all = this.#left = slab.vacate(this.#roundBytes / 2) ? bound : 0;
  }
}
