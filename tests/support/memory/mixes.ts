// Seeded mixes of work go to Java with -XmxN and to zkpeer with ZK_SERVER_HEAP=N. zkpeer must serve
// each step that Java serves, within the memory that the manual names.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { it } from "node:test";
import { ask } from "../clients/plain_client.ts";
import { Seeded } from "../generate.ts";
import { javaUnavailable } from "../servers/java.ts";
import { OURS } from "../servers/mixed_ensemble.ts";
import { eventually, within } from "../until.ts";
import { peakMib, promisedMib, served, SizedEnsemble } from "./ensemble.ts";

const JAVA = "3.9.5";
/** About what Java needs for a znode beside its data. */
const ZNODE_BYTES = 450;
const NOTHING = Buffer.alloc(0);

const named = (prefix, count) => Array.from({ length: count }, (_, n) => `${prefix}-${n}`);
const inGroups = (items, size) =>
  Array.from(
    { length: Math.ceil(items.length / size) },
    (_, n) => items.slice(n * size, (n + 1) * size),
  );
const inMultis = (client, items, requestOf, size = 200) =>
  served(client, inGroups(items, size), (group) => ask.multi(group.map(requestOf)));
const remove = (client, paths) => inMultis(client, paths, ask.delete);

/** Fills this share of Java's heap with znodes, and returns their paths. */
async function fill(client, { heapMib }, prefix, share, size) {
  const paths = named(prefix, share * heapMib * 2 ** 20 / (size + ZNODE_BYTES));
  const data = Buffer.alloc(size, prefix);
  await served(client, paths, (path) => ask.create(path, data));
  return paths;
}

const STEPS = {
  async churn(servers, dice) {
    const client = await servers.client(1 + dice.below(3));
    const size = dice.pick([1000, 4000, 12_000]);
    for (const factor of [1, 1.25, 1.5]) {
      const paths = await fill(client, servers, `/churn${factor}`, 0.33, size * factor);
      await remove(client, paths.filter(() => dice.below(30) > 0));
    }
  },

  async "a full tree that loses its leader"(servers, dice) {
    const size = dice.pick([2048, 4096, 8192]);
    const paths = await fill(await servers.client(1), servers, "/full", 0.7, size);
    await servers.failOver(await servers.made.leader(), async ([sid]) => {
      const [client, data] = [await servers.client(sid), Buffer.alloc(size, 1)];
      await served(client, paths.slice(0, dice.pick([100, 1000])), (path) => ask.set(path, data));
    });
    await remove(await servers.client(2), paths);
  },

  async "a burst of multis"(servers, dice) {
    const clients = [];
    while (clients.length < Math.min(200, servers.heapMib / 3.2)) {
      clients.push(await servers.client(1 + dice.below(3)));
    }
    for (const requestOf of [(path) => ask.create(path, NOTHING), ask.delete]) {
      await Promise.all(
        clients.map((one, n) => inMultis(one, named(`/burst${n}`, 1000), requestOf, 1000)),
      );
    }
  },

  async "a cache that moves"(servers, dice) {
    const leader = await servers.made.leader();
    const [stays, stops] = servers.made.sids.filter((sid) => sid !== leader);
    const name = "p".repeat(dice.pick([60, 190, 190]));
    const cacheAt = async (sid) => {
      const client = await servers.client(sid);
      const paths = named(`/${name}${sid}`, 140 * servers.heapMib);
      await inMultis(client, paths, (path) => ask.create(path, NOTHING), 20);
      for (const read of [ask.get, ask.children]) {
        await served(client, paths, (path) => read(path, true));
      }
      return { client, paths };
    };
    const [staying, { client, paths }] = [await cacheAt(stays), await cacheAt(stops)];
    await servers.failOver(stops, async () => {
      await staying.client.call(ask.sync());
      const moved = await servers.client(stays, client);
      await served(
        moved,
        inGroups(paths, 300),
        (data) => ask.setWatches(client.zxid, { data, children: data }),
      );
      await inMultis(moved, [...paths, ...staying.paths], ask.delete, 20);
      assert.equal(moved.events, paths.length);
    });
  },

  async "a crowd of sessions"(servers, dice) {
    const [sid, clients] = [1 + dice.below(3), []];
    for (const paths of inGroups(named("/crowd", dice.pick([3000, 9000])), 40)) {
      await Promise.all(paths.map(async (path) => {
        const client = await servers.client(sid);
        clients.push(client);
        await served(client, [path], () => ask.create(path, NOTHING, { ephemeral: true }));
      }));
    }
    await Promise.all(clients.map((client) => client.call(ask.close())));
  },

  async "an access list for each znode"(servers, dice) {
    const client = await servers.client(1 + dice.below(3));
    const paths = named("/own", dice.pick([300, 600]) * servers.heapMib);
    await inMultis(client, paths, (path) => ask.create(path, NOTHING, { user: path }), 20);
    await remove(client, paths);
  },
};

function drawSteps(seed, count) {
  const [dice, names] = [new Seeded(seed), Object.keys(STEPS)];
  return Array.from({ length: count }, () => ({
    name: names.splice(dice.below(names.length), 1)[0],
    seed: dice.next(),
  }));
}

async function take(servers, { name, seed }) {
  await within(STEPS[name](servers, new Seeded(seed)), 900_000, () => name);
  servers.disconnect();
  servers.measure();
}

async function goesOnWhenFull(servers) {
  const client = await servers.client(1);
  await assert.rejects(fill(client, servers, "/over", 1.2, 20_000), /error -1 /);
  const leader = servers.made.server(await servers.made.leader());
  await eventually(() => /refused a write.*memory.*delete znodes/.test(leader.log()), leader.log);
  const operator = await servers.client(2);
  await remove(operator, named("/over", 200));
  await eventually(async () => (await operator.call(ask.create("/again", NOTHING))).err === 0);
  servers.measure();
}

async function takeAll(servers, kind, steps) {
  for (const step of steps) {
    await assert.doesNotReject(take(servers, step), `${kind} does not serve ${step.name}`);
    console.log(`# ${kind}: at most ${servers.peakMib} MiB after ${step.name}`);
  }
}

/** The replay pauses when the memory is nearly full, so a signal can come in the middle of it. */
async function stopDuringReplay({ made, heapMib }, sid) {
  await made.start(sid);
  const server = made.server(sid);
  const earlier = server.log().length;
  const log = () => server.log().slice(earlier);
  await eventually(() => peakMib(server) > 0.75 * heapMib, log);
  assert.doesNotMatch(log(), /replayed=/);
  server.kill("SIGTERM");
  assert.equal((await within(server.exited, 120_000, log)).code, 143, log());
  assert.match(log(), /replayed=.*received SIGTERM.*Exiting with code 143\n$/s);
}

/**
 * Declares a test whose log first fills the memory outside the heap, and then the heap. It has too
 * few txns for a snapshot, so a start replays all of it. A SIGTERM ends the first such start.
 */
export function replayOfTwoPeaks(heapMib) {
  it(`zkpeer replays a full tree and then many access lists in ${heapMib} MiB`, async () => {
    await using servers = await SizedEnsemble.start(OURS, heapMib);
    const client = await servers.client(1);
    const paths = await fill(client, servers, "/full", 0.9, 20_000);
    await remove(client, paths.filter((_, n) => n % 30 > 0));
    const owned = named("/own", 600 * heapMib);
    await inMultis(client, owned, (path) => ask.create(path, NOTHING, { user: path }), 20);
    await servers.failOver(1, () => stopDuringReplay(servers, 1));
    servers.measure();
    const lastStart = servers.made.server(1).log().split("Exiting with code").at(-1);
    assert.match(lastStart, /snapshot=snapshot\.0 replayed=\d{5}/);
    console.log(`# ${OURS}: at most ${servers.peakMib} MiB with the replay`);
    assert.ok(servers.peakMib <= promisedMib(heapMib), `a member had ${servers.peakMib} MiB`);
  });
}

/**
 * Declares the test of one mix. zkpeer must serve all steps. They are near Java's limit, so Java may
 * fail one. That is printed, and does not excuse zkpeer.
 */
export function mixOf(heapMib, seed, { count = Object.keys(STEPS).length } = {}) {
  const title = `zkpeer serves what Java serves in ${heapMib} MiB (seed ${seed})`;
  it(title, { skip: javaUnavailable(JAVA) ?? false }, async () => {
    const steps = drawSteps(seed, count);
    {
      await using java = await SizedEnsemble.start(JAVA, heapMib);
      await takeAll(java, JAVA, steps).catch((error) => console.log(`# ${error.message}`));
    }
    await using servers = await SizedEnsemble.start(OURS, heapMib);
    await takeAll(servers, OURS, steps);
    await goesOnWhenFull(servers);
    console.log(`# ${OURS}: at most ${servers.peakMib} MiB when it is full`);
    assert.ok(servers.peakMib <= promisedMib(heapMib), `a member had ${servers.peakMib} MiB`);
  });
}
