// For how long a holder believes in its lock, in virtual time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Connection } from "../../lib/client/connection.ts";
import { Creator } from "../../lib/client/create.ts";
import { hold } from "../../lib/client/recipes/hold.ts";
import { firstInLine } from "../../lib/client/recipes/line.ts";
import { Watches } from "../../lib/client/watches.ts";
import { ErrorCode } from "../../lib/host/wiring/client.ts";
import { simulated, TIMEOUT_MS } from "./sim_clients.ts";

const LEASE_MS = TIMEOUT_MS / 2;
const OUTLIVE = { outliveBreaks: true };

const lost = ({ signal }) =>
  new Promise((done) => signal.addEventListener("abort", () => done(signal.reason)));

/** The parts of a client without the line, so that a test chooses the znode. */
class Parts {
  constructor(network, clock, options) {
    this.connection = new Connection(network, clock, options);
    this.creator = new Creator(this.connection);
    this.watches = new Watches(this.connection);
  }

  async create(path) {
    await this.creator.create(path, null, { ephemeral: true });
  }
}

describe("a holder", () => {
  it(
    "counts its lease from the sending of a check, however late the reply is",
    simulated(async (sim) => {
      const parts = sim.client();
      await parts.create("/own");
      const sentAt = sim.world.now;
      const held = hold(parts, "/own", {});
      await sim.sleep(0.01);
      sim.procOf(parts).pause();
      await sim.sleep(LEASE_MS - 200);
      sim.procOf(parts).resume();
      const lock = await held;
      sim.cutOff(parts);
      assert.equal((await lost(lock)).code, ErrorCode.OPERATIONTIMEOUT);
      assert.equal(Math.round(sim.world.now - sentAt), LEASE_MS);
    }, { Client: Parts }),
  );

  it(
    "gets no lock from a reply that comes after the lease",
    simulated(async (sim) => {
      const parts = sim.client();
      await parts.create("/own");
      const refused = assert.rejects(hold(parts, "/own", {}), { code: ErrorCode.OPERATIONTIMEOUT });
      await sim.sleep(0.01);
      sim.procOf(parts).pause();
      await sim.sleep(LEASE_MS + 1);
      sim.procOf(parts).resume();
      await refused;
    }, { Client: Parts }),
  );

  it(
    "gets no lock on the znode of the session that it had before a renewal",
    simulated(async (sim) => {
      const parts = sim.client({ renewSession: true });
      const { session } = parts.connection;
      await parts.create("/own");
      // A server also reports an expiry for a wrong password, and then the znode still exists.
      const old = session.id;
      session.password = new Uint8Array(16);
      sim.reconnect(parts);
      while (session.id === old || !session.isUsable) await sim.sleep(10);
      const refusal = { code: ErrorCode.NONODE };
      await assert.rejects(parts.create("/own"), { code: ErrorCode.NODEEXISTS });
      await assert.rejects(hold(parts, "/own", {}), refusal);
    }, { Client: Parts }),
  );
});

describe("a lock with outliveBreaks", () => {
  it(
    "is kept through short breaks, and keeps others out",
    simulated(async (sim) => {
      const zk = sim.client();
      const [lock, plain] = [await zk.lock("/l", OUTLIVE), await zk.lock("/plain")];
      for (let breaks = 0; breaks < 5; breaks++) {
        sim.reconnect(zk);
        await sim.sleep(TIMEOUT_MS);
      }
      assert.deepEqual([lock.isHeld, plain.isHeld], [true, false]);
      assert.equal(await sim.client().tryLock("/l"), null);
      await sim.client().delete(lock.path);
      await sim.sleep(100);
      assert.equal(lock.signal.reason.code, ErrorCode.NONODE);
    }),
  );

  it(
    "is lost at the end of its lease in a long break",
    simulated(async (sim) => {
      const zk = sim.client();
      const lock = await zk.lock("/l", OUTLIVE);
      const began = sim.world.now;
      sim.reconnect(zk);
      sim.cutOff(zk);
      assert.equal((await lost(lock)).code, ErrorCode.OPERATIONTIMEOUT);
      assert.ok(sim.world.now - began <= LEASE_MS);
    }),
  );

  it(
    "is lost as soon as its client closes",
    simulated(async (sim) => {
      const zk = sim.client();
      const { signal } = await zk.lock("/l", OUTLIVE);
      const closed = zk.close();
      assert.equal(signal.aborted, true);
      await closed;
    }),
  );

  it(
    "is lost when a server reports an expiry, although a new session could confirm its znode",
    simulated(async (sim) => {
      const zk = sim.client({ renewSession: true });
      const lock = await zk.lock("/l", OUTLIVE);
      zk.session.password = new Uint8Array(16);
      sim.reconnect(zk);
      assert.equal((await lost(lock)).code, ErrorCode.SESSIONEXPIRED);
    }),
  );
});

it(
  "tryLock takes a free lock, and leaves no znode at one that is held",
  simulated(async (sim) => {
    const [first, second] = [sim.client(), sim.client()];
    const lock = await first.tryLock("/l");
    assert.equal(lock.isHeld, true);
    assert.equal(await second.tryLock("/l"), null);
    assert.equal((await second.children("/l")).length, 1);
    await lock.release();
    assert.equal((await second.tryLock("/l")).isHeld, true);
  }),
);

it(
  "a look at the first in line ends with its signal, at whichever request it is",
  simulated(async (sim) => {
    const parts = sim.client();
    await parts.creator.create("/line/a-lock-", "first", { sequential: true, parents: true });
    for (let ms = 0, outcome = null; outcome !== "first"; ms += 0.05) {
      const stop = new AbortController();
      const looked = firstInLine(parts.connection, "/line", stop.signal).catch((why) => why);
      outcome = await Promise.race([looked, sim.sleep(ms).then(() => "stopped")]);
      stop.abort("stopped");
      assert.equal(await looked, outcome);
    }
  }, { Client: Parts }),
);
