// Clocks that the test moves, for one part of a server or a command without a whole ensemble.

import assert from "node:assert/strict";
import { setImmediate as settled } from "node:timers/promises";
import { Process, SimClock, World } from "../../../lib/sim/world.ts";

export class FakeTime {
  readonly #world = new World(1);
  readonly proc = new Process(this.#world, "test");
  readonly newClock = (): SimClock => new SimClock(this.proc, { offset: 0 });

  get now(): number {
    return this.#world.now;
  }

  pass(ms: number): void {
    this.#world.runUntil(this.now + ms);
  }

  /** Moves the time until `claim` is true, for an hour at most. */
  until(claim: () => boolean): void {
    assert.ok(this.#world.runFor(3_600_000, claim), `it never happens: ${claim}`);
  }

  /** Moves the time until `work` has settled. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    work.finally(() => (isOver = true)).catch(() => {});
    for (await settled(); !isOver; await settled()) {
      assert.ok(this.#world.step() && this.now < 3_600_000, "the work does not end");
    }
    return work;
  }
}
