// The status lines of `zkpeer observe`: how many writes a second an ensemble commits, by kind.

import { clearInterval, setInterval } from "node:timers";
import { WriteCounter } from "../../tools/observe/write_counter.ts";
import type { Peer } from "../../server/peer/peer.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { View, ViewContext } from "./observation.ts";

export class StatusView implements View {
  readonly ownsOutput = false;
  readonly #counter = new WriteCounter();
  readonly #timer: ReturnType<typeof setInterval>;
  /** Null while the observer has no leader. */
  #peer: Peer | null = null;

  constructor({ io }: ViewContext, everySeconds: number) {
    this.#timer = setInterval(() => {
      if (this.#peer === null) return;
      const line = this.#counter.line(this.#peer.tree?.lastZxid ?? 0n, everySeconds);
      if (line !== null) io.stdout.write(`${line}\n`);
    }, everySeconds * 1000);
  }

  joined(peer: Peer): void {
    this.#peer = peer;
  }

  left(): void {
    this.#peer = null;
  }

  committed(txn: Txn): void {
    if (this.#peer !== null) this.#counter.count(txn);
  }

  finish(): Promise<void> {
    clearInterval(this.#timer);
    return Promise.resolve();
  }
}
