// Counts the writes of an ensemble by kind, and makes a status line of them.

import { hex, type Zxid } from "../../base/ids.ts";
import { opName } from "../../codec/txn/opcodes.ts";
import { isMove, type Txn } from "../../codec/txn/txn.ts";

export class WriteCounter {
  readonly #counts = new Map<string, number>();
  #isQuiet = false;

  /** A multi counts as its parts. A move of a session is no write. */
  count(txn: Txn): void {
    if (isMove(txn)) return;
    const { header, body } = txn;
    for (const { type } of body.kind === "multi" && body.parts.length > 0 ? body.parts : [header]) {
      const kind = opName(type);
      this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
    }
  }

  /**
   * Returns the line for the last `seconds` and resets the counts. Null when neither this period
   * nor the one before had a write.
   */
  line(zxid: Zxid, seconds: number): string | null {
    const kinds = [...this.#counts].sort(([a, n], [b, m]) => m - n || (a < b ? -1 : 1));
    const total = kinds.reduce((sum, [, count]) => sum + count, 0);
    this.#counts.clear();
    const wasQuiet = this.#isQuiet;
    this.#isQuiet = total === 0;
    if (total === 0) return wasQuiet ? null : `zxid ${hex(zxid)}  no writes`;
    const parts = kinds.map(([kind, count]) => `${kind} ${rate(count, seconds)}`).join(", ");
    return `zxid ${hex(zxid)}  ${rate(total, seconds)} writes/s: ${parts}`;
  }
}

/** One decimal; a write that happened is never shown as none. */
function rate(count: number, seconds: number): string {
  const each = count / seconds;
  return each < 0.05 ? "<0.1" : each.toFixed(1);
}
