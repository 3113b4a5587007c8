// Rolling replacement: the members of a loaded ensemble of three Java servers are replaced by ours
// one by one, on the same data directories, and then by Java's again. Clients write and read all
// the time and notice only reconnects.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { soundness } from "../support/chaos/chaos.ts";
import { furnish, LiveClient } from "../support/chaos/history_live.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const LOAD = 3000;
const CLIENTS = 5;
/** No session may expire, however long a member takes to restart and a client to find another. */
const PACE = { thinkMs: 12, sessionMs: 50_000 };
/** Errors that the clients' own requests may get: a node deleted twice, a multi that must fail. */
const EXPECTED: readonly number[] = [ErrorCode.NONODE, ErrorCode.BADVERSION];

/** Replaces the followers first and the leader last, as an operator would. */
async function replaceAll(made: MixedEnsemble, kind: string): Promise<void> {
  const leader = await made.leader();
  for (const sid of [...made.sids.filter((one) => one !== leader), leader]) {
    await made.become(sid, kind);
    await made.serving([sid]);
    await wait(1500); // load on this mixture of members
  }
}

async function preload(made: MixedEnsemble): Promise<void> {
  await made.persist(made.sids, "/load");
  const client = made.client(made.sids);
  const data = new Uint8Array(200).fill(120);
  const paths = Array.from({ length: LOAD }, (_, i) => `/load/n${i}`);
  await Promise.all(paths.map((path) => client.create(path, data)));
  await client.close();
}

async function roll(version: string, say: (line: string) => void): Promise<string> {
  const made = await MixedEnsemble.lay([version, version, version]);
  const clients: LiveClient[] = [];
  try {
    await made.startAll();
    await preload(made);
    await furnish(made);
    for (let number = 0; number < CLIENTS; number++) {
      clients.push(await LiveClient.open(number, made, 1, PACE));
    }
    for (const kind of [OURS, version]) {
      for (const client of clients) {
        await client.connected();
        client.start();
      }
      await wait(1000);
      await replaceAll(made, kind);
      for (const client of clients) await client.stop();
      const { counts } = await soundness(made, clients);
      say(`all ${kind}: operations ${JSON.stringify(counts)}`);
    }
    const errors = clients.flatMap(({ ops }) => ops).filter(({ outcome }) => outcome === "error");
    assert.deepEqual(errors.filter(({ err }) => !EXPECTED.includes(err)), []);
    assert.deepEqual(clients.map(({ expired }) => expired), clients.map(() => 0));
    return made.dir;
  } catch (error) {
    throw new Error(`${error instanceof Error ? error.message : error}\nlogs: ${made.dir}`);
  } finally {
    await made.close();
    for (const client of clients) {
      await client.stop();
      await client.close();
    }
  }
}

for (const version of rows(["3.10.0", "3.9.7", "3.9.6", "3.6.4"], ["3.6.4", "3.10.0"])) {
  describe(`a loaded ensemble of ${version}`, { skip: javaUnavailable(version) ?? false }, () => {
    it("becomes ours and then Java's again, and no write is lost", {
      timeout: 900_000,
    }, async (t) => {
      rmSync(await roll(version, (line) => t.diagnostic(line)), { recursive: true });
    });
  });
}
