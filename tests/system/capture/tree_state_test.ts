// The state of a capture that begins in mid-life, against a plain map of the znodes. Seeded clients
// write before and during the capture, and one of them walks the tree half-way.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Picture } from "../../../lib/tools/capture/incidents/tree/picture.ts";
import { CaptureReader } from "../../../lib/tools/capture/packets/pcap.ts";
import { Decoder } from "../../../lib/tools/capture/decoder.ts";
import { part } from "../../../lib/client/parts.ts";
import { capturesOf, ORDINARY } from "./application_stories.ts";
import { seeded } from "../../capture/capture_build.ts";

/** Decodes the packets for which `keeps` is true. It gets their ports, and their bytes. */
function factsOf(capture, keeps) {
  const decoder = new Decoder(null, null);
  new CaptureReader({
    packet(packet) {
      const view = new DataView(packet.bytes.buffer, packet.bytes.byteOffset + packet.start);
      const bytes = packet.bytes.subarray(packet.start, packet.end);
      if (keeps([view.getUint16(20), view.getUint16(22)], bytes)) decoder.packet(packet);
    },
  }).push(capture);
  decoder.end();
  return decoder.facts();
}

function seededStory(seed) {
  const random = seeded(seed);
  const pick = (items) => items[random(items.length)];
  const tree = new Map([["/services", { bytes: 0 }]]);
  const below = (top) => [...tree.keys()].filter((path) => path.startsWith(`${top}/`));
  const before = new Set();
  async function write(zk) {
    const path = pick([...tree.keys()]);
    const bytes = pick([0, 10, 2000 + random(100)]);
    const [data, choice] = ["x".repeat(bytes), random(6)];
    if (choice === 0 && path !== "/services" && below(path).length === 0) {
      await zk.delete(path);
      return tree.delete(path);
    }
    if (choice === 1 || tree.get(path).ephemeral) {
      await zk.set(path, data);
      return tree.get(path).bytes = bytes;
    }
    const mode = { ephemeral: choice > 3, sequential: true };
    const made = random(2) === 0
      ? await zk.create(`${path}/n-`, data, mode)
      : (await zk.multi([part.set("/config", ""), part.create(`${path}/n-`, data, mode)]))[1].record
        .path;
    tree.set(made, { bytes, ...mode });
  }
  return {
    ...{ tree, below, before },
    async setUp({ culprit }) {
      for (let i = 0; i < 30; i++) await write(culprit);
      for (const path of tree.keys()) before.add(path);
    },
    run: ({ every, culprit, other }) =>
      every(250, async (i) => {
        await write(pick([culprit, other]));
        for (const path of i === 40 ? tree.keys() : []) {
          await Promise.all([other.get(path), other.children(path)]);
        }
      }),
  };
}

describe("the state of a capture", () => {
  for (let seed = 0; seed < 6; seed++) {
    it(`agrees with the tree of seed ${seed}, with and without the quorum port`, async () => {
      const story = seededStory(seed);
      const [capture] = await capturesOf(story, seed);
      const { tree, below, before } = story;
      const expected = { subtrees: [], lists: [], queues: [], data: [] };
      for (const [path, { bytes }] of tree) {
        const all = below(path);
        const names = all.map((one) => one.slice(path.length + 1)).filter((one) => !/\//.test(one));
        const line = names.filter((name) => tree.get(`${path}/${name}`).ephemeral).sort();
        const old = [...before].filter((one) => one.startsWith(`${path}/`)).length;
        const sum = all.reduce((sum, one) => sum + tree.get(one).bytes, bytes);
        if (bytes > 1024) expected.data.push([path, bytes]);
        if (line.length > 0) expected.queues.push([path, line[0], line.length - 1]);
        if (all.length === 0) continue;
        expected.subtrees.push([path, all.length + 1, sum, all.length - old]);
        expected.lists.push([path, names.length, 4 + 4 * names.length + names.join("").length]);
      }
      for (const hasQuorum of [true, false]) {
        const facts = factsOf(capture, (ports) => hasQuorum || ports.includes(2181));
        assert.equal(facts.hasQuorum, hasQuorum);
        const rows = (table, ...keys) =>
          facts.state[table].filter(({ path }) => path !== "/")
            .map((row) => [row.path, ...keys.map((key) => row[key])]).sort();
        assert.deepEqual(rows("subtrees", "znodes", "bytes", "growth"), expected.subtrees.sort());
        assert.deepEqual(rows("lists", "children", "bytes"), expected.lists.sort());
        assert.deepEqual(rows("queues", "first", "waiting"), expected.queues.sort());
        assert.deepEqual(rows("data", "bytes"), expected.data.sort());
        assert.equal(
          facts.state.owners.reduce((sum, { ephemerals }) => sum + ephemerals, 0),
          [...tree.values()].filter(({ ephemeral }) => ephemeral).length,
        );
      }
    });
  }

  it("names no growth where the capture lacks the deletes", async () => {
    const story =
      ORDINARY["a consumer that keeps pace, and works on items from before the capture"];
    const [, atLeader] = await capturesOf(story, 1);
    const isDelete = (bytes) => /services\/s[1-7]?\d(?!\d)/.test(new TextDecoder().decode(bytes));
    const { state, findings } = factsOf(atLeader, (_, bytes) => !isDelete(bytes));
    assert.ok(state.subtrees.find(({ path }) => path === "/services").growth > 50);
    assert.ok(!findings.some(({ what }) => what === "growing znode"));
  });

  it("forgets the ephemerals of a session that has expired, also without its txn", async () => {
    const [capture] = await capturesOf({
      async run({ open }) {
        const clients = ["10.0.3.1", "10.0.3.2"].map((host) => open(host));
        for (const zk of clients) await zk.create("/n-", "", { ephemeral: true, sequential: true });
        clients[0].abandon();
      },
    }, 1);
    for (const keeps of [() => true, (ports) => ports.includes(2181)]) {
      assert.deepEqual(factsOf(capture, keeps).state.owners.map(({ client }) => client), [
        "10.0.3.2",
      ]);
    }
  });
});

describe("the picture of a tree", () => {
  const at = (zxid) => ({ actor: 1n, zxid, time: zxid, isBatched: false });
  const list = (...names) => ({
    actor: 1n,
    names,
    count: names.length,
    bytes: 4 + 5 * names.length,
  });

  it("is the same wherever a list stands among the replies to writes", () => {
    const writes = [
      (picture) => picture.created("/q/b", "persistent", 0, at(1)),
      (picture) => picture.deleted("/q/a", "unknown", 2),
      (picture) => picture.created("/q/c", "persistent", 0, at(3)),
    ];
    for (const [zxid, names] of ["a", "ab", "b", "bc"].entries()) {
      for (let place = 0; place <= writes.length; place++) {
        const picture = new Picture();
        picture.listed("/q", list("a"), 0);
        const read = () => picture.listed("/q", list(...names), zxid);
        for (const step of writes.toSpliced(place, 0, read)) step(picture);
        const { znodes, found, persistent } = picture.get("/q").below;
        assert.deepEqual([znodes, found, persistent], [2, 1, 1], `${zxid} at ${place}`);
      }
    }
  });

  it("does not subtract a delete from a count of children that already lacks that child", () => {
    const counts = [1, 2, 3].map((zxid) => {
      const picture = new Picture();
      picture.listed("/q", { ...list(..."bcd"), names: null }, 2);
      picture.deleted("/q/a", "unknown", zxid);
      return picture.get("/q").childCount;
    });
    assert.deepEqual(counts, [3, 3, 2]);
  });

  it("finds a znode by the number of its path after it was created again", () => {
    const picture = new Picture();
    picture.written("/a", 7, 10, at(1));
    picture.deleted("/a", "unknown", 2);
    picture.created("/a", "persistent", 0, at(3));
    picture.written("/a", 7, 20, at(4));
    assert.equal(picture.get("/a").bytes, 20);
  });

  it("says that it leaves out a path that is too long", () => {
    const picture = new Picture();
    picture.created("/a".repeat(50_000), "persistent", 0, at(1));
    assert.deepEqual([picture.hasOverflowed, picture.parents.size], [true, 0]);
  });

  it("counts the znodes for which it has no room, and says when a row may be missing", () => {
    const picture = new Picture(100);
    for (let i = 1; i <= 1000; i++) picture.created(`/q/${i}`, "persistent", 0, at(i));
    for (let i = 701; i <= 1000; i++) picture.deleted(`/q/${i}`, "unknown", 1000 + i);
    const { children, znodes, persistent, found } = picture.get("/q").below;
    assert.deepEqual([children.size, znodes, persistent, found], [49, 700, 700, 0]);
    assert.equal(picture.hasOverflowed, false);
    for (let i = 1; i <= 100; i++) picture.created(`/e/${i}`, "ephemeral", 0, at(2000 + i));
    assert.deepEqual([picture.hasOverflowed, picture.get("/e").childCount], [true, 100]);
  });
});
