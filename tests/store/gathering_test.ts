// When a flush waits for the sessions that the previous one has answered, and when it does not.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { newDisk, open } from "../support/data/store_open.ts";

const [A, B, C, D] = [1n, 2n, 3n, 4n];

/** A store whose flushes take `flushMs`. */
class Log {
  flushMs = 2;
  zxid = 0n;

  constructor(options = {}) {
    Object.assign(this, open(newDisk(), options));
    this.store.tick(0);
  }

  /** The writes of one turn. */
  write(sessions, type = OpCode.error) {
    const body = { kind: "error", record: { err: -101 } };
    for (const clientId of sessions) {
      const txn = makeTxn({ clientId, cxid: 1, zxid: ++this.zxid, time: 1n, type }, body, null);
      this.store.append(txn);
    }
    this.store.commitTurn();
  }

  get isFlushing() {
    return this.disk.waiting > 0;
  }

  /** Ends the flush that is under way. Returns how many txns it has made durable. */
  endFlush() {
    const before = this.store.durable;
    assert.ok(this.isFlushing, "a flush is under way");
    this.clock.mono += this.flushMs;
    while (this.store.durable === before) assert.equal(this.disk.run(1), 1);
    return Number(this.store.durable - (before < 0n ? 0n : before));
  }

  /** Moves the clock from deadline to deadline until a flush begins. Returns how long that took. */
  sleep() {
    const begun = this.clock.mono;
    while (!this.isFlushing) {
      this.clock.mono = Math.max(this.clock.mono, this.store.deadline);
      this.store.tick(this.clock.mono);
      assert.ok(this.clock.mono - begun < 1000, "the wait ends");
    }
    return this.clock.mono - begun;
  }

  /** The sessions share three flushes. */
  withRegulars(sessions) {
    for (let i = 0; i < 3; i++) {
      this.write(sessions);
      this.endFlush();
    }
    return this;
  }

  /** B writes beside A, and then stays away. Returns how long A has waited for it. */
  disappoint() {
    this.withRegulars([A, B]).write([A]);
    const waited = this.sleep();
    this.endFlush();
    return waited;
  }
}

describe("a flush waits", () => {
  it("until the last regular of the previous flush has written again", () => {
    const log = new Log().withRegulars([A, B, C]);
    log.write([A]);
    log.write([D, C]);
    assert.equal(log.isFlushing, false);
    log.write([B]);
    assert.equal(log.endFlush(), 4);
  });

  it("for a regular although a newcomer has written again", () => {
    const log = new Log().withRegulars([A, B]);
    log.write([A, B, C]);
    log.endFlush();
    log.write([A, C]);
    assert.equal(log.isFlushing, false);
  });

  it("so that two groups that took turns share their flushes", () => {
    const log = new Log();
    const sizes = [];
    let [flushing, waiting] = [[A, B], [C, D]];
    log.write(flushing);
    log.write(waiting);
    for (let i = 0; i < 8; i++) {
      const size = log.endFlush();
      sizes.push(size);
      const answered = size === 4 ? [A, B, C, D] : flushing;
      [flushing, waiting] = [waiting, flushing];
      log.clock.mono += 0.1;
      for (const session of answered) log.write([session]);
    }
    assert.deepEqual(sizes, [2, 2, 2, 4, 4, 4, 4, 4]);
  });

  it("less than a flush takes for a session that stays away, and only once", () => {
    const log = new Log();
    const waited = log.disappoint();
    assert.ok(waited > 0 && waited < log.flushMs, `waited ${waited} ms`);
    log.write([A]);
    assert.equal(log.isFlushing, true);
  });

  it("no longer after one slow flush", () => {
    const log = new Log().withRegulars([A, B]);
    log.flushMs = 500;
    log.write([A, B]);
    log.endFlush();
    log.write([A]);
    assert.ok(log.sleep() < 2);
  });

  it("at most 10 ms on a slow disk", () => {
    const log = new Log();
    log.flushMs = 500;
    assert.equal(log.disappoint(), 10);
  });

  it("at most as long as four flushes, however many sessions there are", () => {
    const log = new Log();
    log.flushMs = 0.25;
    log.withRegulars(Array.from({ length: 500 }, (_, i) => BigInt(i + 1))).write([A]);
    assert.equal(log.sleep(), 1);
  });

  it("in vain for 20 ms and a 500th of the time", () => {
    const log = new Log();
    log.flushMs = 10;
    let waited = 0;
    while (log.clock.mono < 20_000) waited += log.disappoint();
    assert.ok(Math.abs(waited - 60) < log.flushMs, `waited ${waited} ms`);
  });

  it("each time while most waits succeed", () => {
    const log = new Log();
    for (let round = 0; round < 40; round++) {
      assert.ok(log.disappoint() > 0, `round ${round}`);
      log.withRegulars([A, B]);
      for (let i = 0; i < 5; i++) {
        log.write([A]);
        log.write([B]);
        assert.equal(log.endFlush(), 2);
      }
    }
  });

  it("again after the process has stalled during a wait", () => {
    const log = new Log().withRegulars([A, B]);
    log.write([A]);
    log.clock.mono += 1000;
    log.store.tick(log.clock.mono);
    log.endFlush();
    assert.ok(log.disappoint() > 0);
  });
});

describe("a flush starts at once", () => {
  const cases = {
    "for a session that writes alone": (log) => log.withRegulars([A]).write([A]),
    "after the first write of another session": (log) => {
      log.withRegulars([A]).write([A, B]);
      log.endFlush();
      log.write([A]);
    },
    "after a write of a session that writes rarely": (log) => {
      log.write([B]);
      log.endFlush();
      log.withRegulars([A]).write([A, B]);
      log.endFlush();
      log.write([A]);
    },
    "after a session has ended": (log) => {
      log.withRegulars([A, B]).write([A]);
      log.write([B], OpCode.closeSession);
      log.endFlush();
      log.write([A]);
    },
    "when the previous flush was long ago": (log) => {
      log.withRegulars([A, B]).clock.mono += log.flushMs;
      log.write([A]);
    },
    "when a session has two writes in it": (log) => log.withRegulars([A, B]).write([A, A]),
    "when a session had two writes in the previous one": (log) => {
      log.withRegulars([A, B]).write([A, B, A]);
      log.endFlush();
      log.write([A]);
    },
    "when the log is closed": (log) => {
      log.withRegulars([A, B]).write([A]);
      log.store.settle(() => {});
    },
  };
  for (const [title, act] of Object.entries(cases)) {
    it(title, () => {
      const log = new Log();
      act(log);
      assert.equal(log.isFlushing, true);
    });
  }

  for (const options of [{ maxBatchSize: 1 }, { forceSync: false }]) {
    it(`with ${Object.entries(options)[0].join("=")}`, () => {
      assert.equal(new Log(options).disappoint(), 0);
    });
  }
});
