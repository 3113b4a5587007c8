// Broken or hostile connections at every port of a running ensemble: only these connections may be
// closed. No member starts an election, clients continue to write, and memory use stays the same.
//

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import type { ZkClient } from "../../lib/client/client.ts";
import {
  type Attack,
  clientAttacks,
  electionAttacks,
  quorumAttacks,
  strike,
  type Struck,
} from "../support/clients/hostile.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const SIDS = [1, 2, 3];
/** No port waits more than ten seconds for the first bytes. Links that may stay, stay that long. */
const STAY_MS = 20_000;
/** Links that must be closed get more time, because the machine may be busy. */
const PATIENCE_MS = 90_000;
/** Longest time for a write during an attack, generous for busy machines. */
const WRITE_MS = 20_000;
const MIB = 2 ** 20;
/** The heap varies by a hundred or two under load. Attacks claim or send much more. */
const GROWTH_MAX = 256 * MIB;

/** Three members, each with a client whose session must survive every attack. */
class Scene {
  readonly mixed: MixedEnsemble;
  readonly dir: string;
  leader = 0;
  #clients: ZkClient[] = [];
  #turns = 0;
  #rounds: string[] = [];
  #resident: number[] = [];

  private constructor(mixed: MixedEnsemble, dir: string) {
    this.mixed = mixed;
    this.dir = dir;
  }

  static async open(): Promise<Scene> {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-hostile-"));
    const mixed = await MixedEnsemble.lay(SIDS.map(() => OURS), {
      host: "127.0.0.1",
      dir,
      settings: {
        tickTime: "1000",
        initLimit: "10",
        syncLimit: "8",
        quorumCnxnTimeoutMs: "8000",
        maxSessionTimeout: "60000",
      },
    });
    const scene = new Scene(mixed, dir);
    await mixed.start(...SIDS);
    const roles = await mixed.serving(SIDS);
    scene.leader = SIDS[roles.indexOf("leader")];
    for (const sid of SIDS) scene.#clients.push(mixed.client([sid], { timeoutMs: 60_000 }));
    await scene.#clients[0].create("/big", new Uint8Array(500_000));
    await scene.#clients[0].create("/n", null);
    scene.#rounds = await scene.#lookings();
    await scene.isWell();
    scene.#resident = scene.#memory();
    return scene;
  }

  async close(): Promise<void> {
    for (const client of this.#clients) await client.close();
    await this.mixed.close();
    rmSync(this.dir, { recursive: true, force: true });
  }

  /** Every member takes writes, has the same role as before, and has not started an election. */
  async isWell(): Promise<void> {
    const data = new TextEncoder().encode(String(this.#turns++));
    for (const [i, client] of this.#clients.entries()) {
      const begun = performance.now();
      await client.set("/n", data);
      const took = performance.now() - begun;
      assert.ok(took < WRITE_MS, `a write at member ${SIDS[i]} took ${Math.round(took)} ms`);
    }
    const roles = await this.mixed.serving(SIDS);
    assert.equal(SIDS[roles.indexOf("leader")], this.leader);
    assert.deepEqual(await this.#lookings(), this.#rounds, "no member has started an election");
    const gauges = await this.mixed.gauges(this.leader);
    assert.equal(gauges.get("synced_followers"), "2");
  }

  async #lookings(): Promise<string[]> {
    const all = await Promise.all(SIDS.map((sid) => this.mixed.gauges(sid)));
    return all.map((gauges) =>
      gauges.get("cnt_looking_count") ?? gauges.get("looking_count") ?? ""
    );
  }

  /** Runs all attacks at once, and checks the members while the links are open and afterwards. */
  async endures(port: number, attacks: readonly Attack[]): Promise<void> {
    const struck: Struck[] = [];
    try {
      struck.push(
        ...await Promise.all(
          attacks.map((attack) => strike(port, attack, attack.mayStay ? STAY_MS : PATIENCE_MS)),
        ),
      );
      await this.isWell();
      const kept = attacks.filter((attack, i) => !struck[i].isClosed && attack.mayStay !== true);
      assert.deepEqual(kept.map(({ name }) => name), [], "these links are still open");
    } finally {
      for (const { end } of struck) end();
    }
    await this.isWell();
    for (const [i, size] of this.#memory().entries()) {
      const growth = Math.round((size - this.#resident[i]) / MIB);
      assert.ok(growth * MIB < GROWTH_MAX, `member ${SIDS[i]} has grown by ${growth} MiB`);
    }
  }

  #memory(): number[] {
    return SIDS.map((sid) => {
      const text = readFileSync(`/proc/${this.mixed.server(sid).pid}/status`, "latin1");
      return Number(/^VmRSS:\s+(\d+) kB/m.exec(text)?.[1] ?? NaN) * 1024;
    });
  }

  get follower(): number {
    return this.leader === 1 ? 2 : 1;
  }
}

describe("hostile connections to an ensemble of ours", () => {
  let scene: Scene;
  before(async () => {
    scene = await Scene.open();
  });
  after(() => scene.close());

  it("lose only their own links at a follower's election port", async () => {
    const { follower, leader, mixed } = scene;
    const { electionPort } = mixed.seat(follower);
    await scene.endures(electionPort, electionAttacks(BigInt(follower), BigInt(leader)));
  });

  it("lose only their own links at the leader's election port", async () => {
    const { follower, leader, mixed } = scene;
    const { electionPort } = mixed.seat(leader);
    await scene.endures(electionPort, electionAttacks(BigInt(leader), BigInt(follower)));
  });

  it("lose only their own links at the leader's quorum port", async () => {
    const { follower, leader, mixed } = scene;
    const { quorumPort } = mixed.seat(leader);
    await scene.endures(quorumPort, quorumAttacks(BigInt(leader), BigInt(follower), 1n));
  });

  for (const role of ["follower", "leader"] as const) {
    it(`lose only their own links at a ${role}'s client port`, async () => {
      const { clientPort } = scene.mixed.seat(scene[role]);
      await scene.endures(clientPort, clientAttacks("/big"));
    });
  }

  for (
    const [name, portOf] of [
      ["election", (sid: number) => scene.mixed.seat(sid).electionPort],
      ["quorum", (sid: number) => scene.mixed.seat(sid).quorumPort],
      ["client", (sid: number) => scene.mixed.seat(sid).clientPort],
    ] as const
  ) {
    it(`in large numbers keep nobody out of the leader's ${name} port`, async () => {
      const flood = Array.from({ length: 400 }, (_, i): Attack => ({
        name: `link ${i}`,
        bytes: [],
        mayStay: name === "client", // the operator sets its limits
      }));
      await scene.endures(portOf(scene.leader), flood);
    });
  }
});
