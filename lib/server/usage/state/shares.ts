// Finds the session that has the most znodes in one queue. That shows a leak where nobody waits, as
// among the leases of a semaphore.

/** Sessions that come after so many others in one queue are not counted. */
export const SHARES_MAX = 10_000;

export interface Share<Owner> {
  readonly owner: Owner;
  readonly znodes: number;
}

export class Shares<Owner> {
  readonly #counts = new Map<Owner, number>();
  #most: Share<Owner> | null = null;

  add(owner: Owner): void {
    const znodes = (this.#counts.get(owner) ?? 0) + 1;
    if (znodes === 1 && this.#counts.size >= SHARES_MAX) return;
    this.#counts.set(owner, znodes);
    if (znodes > (this.#most?.znodes ?? 0)) this.#most = { owner, znodes };
  }

  /** The owner of the first in line wins a tie, and has one znode even if it was not added. */
  most(first: Owner): Share<Owner> {
    const znodes = this.#counts.get(first) ?? 1;
    return this.#most !== null && this.#most.znodes > znodes
      ? this.#most
      : { owner: first, znodes };
  }
}

/**
 * For a source that does not know each owner. `owners`: in the order of the line. Null: no known
 * owner has two znodes, but the unknown ones may.
 */
export function largestShare<Owner>(owners: readonly (Owner | null)[]): Share<Owner> | null {
  const known = owners.filter((owner) => owner !== null);
  if (known.length === 0) return null;
  const shares = new Shares<Owner>();
  for (const owner of known) shares.add(owner);
  const most = shares.most(known[0]);
  return most.znodes > 1 || known.length === owners.length ? most : null;
}
