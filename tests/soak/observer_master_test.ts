// Observers whose masters are followers: Java's observers and ours, at our followers and at
// Java's. They see every write, even if they lose their master.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { ask, LOST, PlainClient } from "../support/clients/plain_client.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { digestTrouble, equalTrees, logTrouble } from "../support/servers/trees.ts";

const JAVA = "3.9.6";
const EPHEMERAL = 1;
const bytes = (text) => new TextEncoder().encode(text);

const stories = {
  "our followers": { voters: OURS, observers: [JAVA, OURS] },
  "Java's followers": { voters: JAVA, observers: [OURS, JAVA] },
};

for (const [title, { voters, observers }] of Object.entries(stories)) {
  describe(`observers at ${title}`, { skip: javaUnavailable(JAVA) ?? false }, () => {
    const sids = observers.map((_, i) => 4 + i);
    let made;
    before(async () => {
      const [port] = await freePorts(1, "127.0.0.1");
      made = await MixedEnsemble.lay([voters, voters, voters, ...observers], {
        observers: sids,
        ownHosts: true,
        settings: { observerMasterPort: String(port), "4lw.commands.whitelist": "*" },
      });
      await made.startAll();
    });
    after(async () => {
      await made.close();
      rmSync(made.dir, { recursive: true });
    });

    /** The sid of the member that an observer is connected to; 0 when it has none. */
    const masterOf = async (sid) => Number((await made.gauges(sid)).get("observer_master_id") ?? 0);

    it("connect to followers, and are in their metrics", async () => {
      const leader = await made.leader();
      const masters = [];
      for (const sid of sids) {
        await made.eventually(`server ${sid} has a master`, 60_000, async () => {
          const master = await masterOf(sid);
          return master > 0 && master !== leader;
        });
        masters.push(await masterOf(sid));
      }
      for (const master of new Set(masters)) {
        const count = masters.filter((other) => other === master).length;
        await made.eventually(
          `server ${master} counts its observers`,
          60_000,
          async () => (await made.gauges(master)).get("synced_observers") === String(count),
        );
      }
    });

    it("serve writes, syncs and sessions of other members", async () => {
      for (const sid of sids) {
        const writer = made.client([1]);
        const client = made.client([sid]);
        await client.create(`/by-${sid}`, bytes("x"));
        await client.create(`/mine-${sid}`, null, EPHEMERAL);
        await writer.set(`/by-${sid}`, bytes("y"));
        await client.sync("/");
        const { data } = await client.get(`/by-${sid}`);
        assert.equal(new TextDecoder().decode(data), "y");
        await client.close();
        await writer.sync("/");
        const left = await writer.children("/");
        assert.ok(!left.includes(`mine-${sid}`), "its ephemeral is gone with its session");
        await writer.close();
      }
    });

    /** The error of a write on a session's first connection, after it has moved to member `to`. */
    async function lateWrite(from, to) {
      const at = (sid) => ({ host: made.seat(sid).host, port: made.seat(sid).clientPort });
      const old = await PlainClient.open(at(from));
      const moved = await PlainClient.open(at(to), { resumes: old });
      assert.equal((await moved.call(ask.sync())).err, 0);
      const { err } = await old.call(ask.create(`/late-${from}-${to}`, bytes("x")));
      for (const client of [old, moved]) client.socket.destroy();
      return err;
    }

    // A leader sees one owner for a master and its observers. Only a master of ours tells them apart.
    const unless = voters === JAVA ? ", unless it moved to or from their master" : "";
    it(`refuse the old connection of a session${unless}`, async () => {
      for (const sid of sids) {
        const master = await masterOf(sid);
        for (const voter of [1, 2, 3]) {
          const err = voter === master && voters === JAVA ? 0 : LOST;
          const got = [await lateWrite(sid, voter), await lateWrite(voter, sid)];
          assert.deepEqual(got, [err, err], `observer ${sid} of ${master}, and member ${voter}`);
        }
      }
    });

    it("find another master and miss no write", async () => {
      const lost = await masterOf(sids[0]);
      const client = made.client([1, 2, 3]);
      await client.create("/many");
      const names = [];
      const write = async (count) => {
        for (let i = 0; i < count; i++) {
          names.push(`n${names.length}`);
          await made.makes(client, `/many/${names.at(-1)}`);
        }
      };
      await write(50);
      await made.kill(lost);
      await write(50);
      const isElsewhere = async (sid) => ![0, -1, lost].includes(await masterOf(sid));
      for (const sid of sids) {
        await made.eventually(`server ${sid} has another master`, 120_000, () => isElsewhere(sid));
      }
      await write(20);
      for (const sid of sids) {
        const reader = made.client([sid]);
        await reader.sync("/");
        assert.deepEqual((await reader.children("/many")).sort(), names.toSorted());
        await reader.close();
      }
      await client.close();
      await made.start(lost);
      await made.serving([lost]);
      assert.equal((await equalTrees(made)).has("/many/n0"), true);
      assert.deepEqual([...await digestTrouble(made), ...logTrouble(made)], []);
    });
  });
}
