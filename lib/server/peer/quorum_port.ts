// Whether a member could lead. A leader listens on its quorum port. If another program has that
// port, followers would wait for that program, give up, and elect this member again. So the port is
// tried before the first vote. While it is in use, this member does not stand for election.
//
// Java finds out only when it leads.

import { type Address, listenerText } from "../../base/address.ts";
import type { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Clock, Closable, Network } from "../../ports.ts";
import { listenAtAny } from "./links/listen_any.ts";

const TRY_AGAIN: Millis = 5000;

export class QuorumPort {
  readonly #network: Network;
  readonly #clock: Clock;
  readonly #note: Trace["note"];
  /** Null: not known. */
  #isFree: boolean | null = null;
  #isStopped = false;
  /** Ends the test that is in progress. */
  #endTest: (() => void) | null = null;

  constructor(network: Network, clock: Clock, note: Trace["note"]) {
    this.#network = network;
    this.#clock = clock;
    this.#note = note;
  }

  get isTaken(): boolean {
    return this.#isFree === false;
  }

  /** A leadership has ended because of its port: the port must be tried again. */
  forget(): void {
    this.#isFree = null;
  }

  stop(): void {
    this.#isStopped = true;
    this.endTest();
    this.#clock.wakeAt(null, () => {});
  }

  /** Calls `known` when it is known whether the port is free; at once when that is known already. */
  whenKnown(at: readonly Address[], known: () => void): void {
    if (this.#isFree !== null || at.length === 0) return known();
    this.#try(at, (fault) => {
      this.#isFree = fault === null;
      if (fault !== null) {
        this.#note("error", "peer", "this server cannot lead: it cannot open its quorum port", {
          at: at.map(listenerText).join(","),
          why: fault.message,
          hint: "free the port or correct the address; until then another member leads",
        });
        this.#tryLater(at, known);
      }
      known();
    });
  }

  /** Tries the port while this member follows. The next election uses the result. */
  test(at: readonly Address[], done: (fault: Fault | null) => void): void {
    const end = (fault: Fault | null): void => {
      if (this.#endTest !== cancel) return;
      this.#endTest = null;
      for (const listener of listeners) listener.close();
      if (fault !== null && !this.isTaken) this.forget();
      done(fault);
    };
    const cancel = (): void => end(null);
    this.#endTest = cancel;
    const listeners = listenAtAny(
      this.#network,
      at,
      {},
      {
        accepted: (link) => link.destroy(),
        missed: () => {},
        settled: (fault) => this.#clock.soon(() => end(fault)),
      },
    );
  }

  /** This member may need the port now. */
  endTest(): void {
    this.#endTest?.();
  }

  #tryLater(at: readonly Address[], changed: () => void): void {
    this.#clock.wakeAt(this.#clock.now().mono + TRY_AGAIN, () => {
      this.#try(at, (fault) => {
        if (fault !== null) return this.#tryLater(at, changed);
        this.#isFree = true;
        this.#note("info", "peer", "the quorum port is open: this server may lead again");
        changed();
      });
    });
  }

  #try(at: readonly Address[], done: (fault: Fault | null) => void): void {
    const listeners: Closable[] = listenAtAny(
      this.#network,
      at,
      {},
      {
        accepted: (link) => link.destroy(),
        missed: () => {},
        settled: (fault) =>
          this.#clock.soon(() => {
            for (const listener of listeners) listener.close();
            if (!this.#isStopped) done(fault);
          }),
      },
    );
  }
}
