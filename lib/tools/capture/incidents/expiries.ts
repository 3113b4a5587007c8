// Decides when a session has expired: when the proposal that closes it is committed. A deposed
// leader proposes to close sessions that live on.

import { longOf, type SessionId, type Zxid } from "../../../base/ids.ts";
import { added } from "./findings/finding.ts";

export interface Expiry {
  readonly session: SessionId;
  readonly zxid: Zxid;
  /** When it was proposed. */
  readonly time: number;
  /** The address of the leader. */
  readonly leader: string;
}

export class Expiries {
  readonly #proposed = new Map<Zxid, Expiry>();
  /** Each member gets the same proposal and the same commit. */
  readonly #reported = new Map<Zxid, null>();
  readonly #report: (expiry: Expiry) => void;

  constructor(report: (expiry: Expiry) => void) {
    this.#report = report;
  }

  proposed(expiry: Expiry, isCommitted: boolean): void {
    const { zxid } = expiry;
    if (this.#reported.has(zxid)) return;
    if (!this.#proposed.has(zxid)) added(this.#proposed, zxid, expiry, () => 0);
    if (isCommitted) this.#confirm(zxid);
  }

  committed(high: number, low: number): void {
    if (this.#proposed.size > 0) this.#confirm(longOf(high, low));
  }

  #confirm(zxid: Zxid): void {
    const expiry = this.#proposed.get(zxid);
    if (expiry === undefined) return;
    this.#proposed.delete(zxid);
    added(this.#reported, zxid, null, () => 0);
    this.#report(expiry);
  }
}
