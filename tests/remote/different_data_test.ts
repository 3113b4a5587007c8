// What a look makes of Java's counts, against a plain model of three members that answer words.

import assert from "node:assert/strict";
import { it } from "node:test";
import { healthOf } from "../../lib/tools/status/health.ts";
import { Fault } from "../../lib/base/errors.ts";
import { Monitor } from "../../lib/tools/remote/monitor.ts";
import { findTarget } from "../../lib/tools/remote/target.ts";
import { SimClock } from "../../lib/sim/world.ts";
import { SimClients } from "../client/sim_clients.ts";

const LINES = [1, 2, 3].map((sid) => `server.${sid}=h${sid}:2888:3888:participant;2181\n`).join("");

/** Member 3 leads. `members` has, by sid, what is special about each. */
class Model extends SimClients {
  zxid = 0x100000090n;
  sessions = 0;

  constructor({ seed = 1, members = {}, areSessionsLocal = false, isThorough = false }) {
    super({ seed, isStarted: false });
    this.dice = this.world.random("model");
    this.members = [1, 2, 3].map((sid) => ({ sid, count: 0, more: () => 0, ...members[sid] }));
    // The client's attempt stands for its session, and waits until its time is over.
    const dial = (_to, _within, done) => {
      this.sessions += 1;
      if (!areSessionsLocal) this.write(2);
      this.own.after(60_000, () => done(new Fault("LINK", "connection refused")));
      return { close() {} };
    };
    const refuse = (_to, _within, done) => {
      this.own.after(1, () => done(new Fault("LINK", "connection refused")));
      return { close() {} };
    };
    const remote = {
      network: { dial },
      plainNetwork: { dial: refuse, listen: refuse },
      newClock: () => new SimClock(this.own, { offset: 0 }),
      random: this.dice,
    };
    const ask = (_remote, { client }, word) =>
      Promise.resolve(this.answer(this.members[client.host[1] - 1], word));
    this.monitor = new Monitor(findTarget("h1,h2,h3", remote, () => null), { ask, isThorough });
  }

  write(txns) {
    this.zxid += BigInt(txns);
    for (const member of this.members) if (member.isWrong) member.count += txns;
  }

  answer({ sid, count, more, hash, release = "3.9.5", zxid = this.zxid }, word) {
    const answers = {
      srvr: () =>
        `Zookeeper version: ${release}-x\nLatency min/avg/max: 0/0/0\nConnections: 1\n` +
        `Outstanding: 0\nZxid: 0x${zxid.toString(16)}\nNode count: ${100 + more(this)}\n` +
        `Mode: ${sid === 3 ? "leader" : "follower"}\n`,
      mntr: () => `zk_digest_mismatches_count\t${count}\nzk_learners\t${this.links ?? 2}\n`,
      conf: () => `serverId=${sid}\nmembership: \n${LINES}version=0\n`,
      hash: () => hash === undefined ? undefined : hash && `100000080: ${hash}\n`,
    };
    return answers[word]?.() ?? { state: "refusing", why: "" };
  }

  async blamed() {
    const { findings } = healthOf(await this.monitor.look());
    return findings.flatMap(({ members }) => members.map(({ sid }) => sid)).join();
  }
}

const blamed = (options) => new Model(options).run((model) => model.blamed());
const hashes = (...all) => Object.fromEntries(all.map((hash, i) => [i + 1, { hash }]));

const ROWS = [
  ["an old count", { 1: { count: 5 } }, ""],
  ["a count that grows", { 1: { count: 5, isWrong: true } }, "1"],
  ["a leader's old count", { 3: { count: 5 } }, ""],
  ["a wrong digest from the time of a copy", hashes("7", "8", "8"), ""],
  ["a wrong digest, and a count that was reset", {
    ...hashes("7", "8", "8"),
    1: { hash: "7", isWrong: true },
  }, "1"],
  ["different digests under a leader without any", hashes("7", "8", ""), "1,2"],
  ["a count under a leader of 3.5", { 1: { count: 5 }, 3: { release: "3.5.10" } }, "1"],
  ["a znode more", { 2: { more: () => 1 } }, "2"],
  ["a znode less on the leader", { 3: { more: () => -1 } }, "3"],
  ["3.4 without /zookeeper/config", { 1: { more: () => -1, release: "3.4.14" } }, ""],
  ["3.4 with two znodes less", { 1: { more: () => -2, release: "3.4.14" } }, "1"],
  ["a znode more before the first write of an epoch", {
    1: { more: () => 1, zxid: 0x100000005n },
    2: { zxid: 0x200000000n },
    3: { zxid: 0x200000000n },
  }, "1"],
];
for (const [what, members, wanted] of ROWS) {
  it(`a look blames ${wanted === "" ? "nobody" : wanted} for ${what}`, async () => {
    assert.equal(await blamed({ members }), wanted);
  });
}

it("a thorough look makes txns to find other bytes that no txn has shown yet", async () => {
  const differing = (isThorough) =>
    new Model({ members: { 1: { isWrong: true } }, isThorough }).run(async ({ monitor }) =>
      healthOf(await monitor.look()).findings.filter(({ code }) => code === "digests-differ")
        .flatMap(({ members }) => members.map(({ sid }) => sid))
    );
  assert.deepEqual([await differing(false), await differing(true)], [[], [1n]]);
});

it("a count stands if a session makes no txns", async () => {
  assert.equal(await blamed({ members: { 1: { count: 5 } }, areSessionsLocal: true }), "1");
});

it("a follower that the leader does not count is not compared with the leader's start", () =>
  new Model({
    members: {
      1: { more: () => -1, zxid: 0x100000004n },
      2: { zxid: 0x100000005n },
      3: { zxid: 0x200000000n },
    },
  }).run(async (model) => {
    model.links = 1;
    assert.equal(await model.blamed(), "");
  }));

it("a count that is read in the middle of a txn is no difference", async () => {
  const more = ({ dice }) => dice.oneIn(5) ? 1 + dice.below(2) : 0;
  for (let seed = 1; seed <= 200; seed++) {
    assert.equal(await blamed({ seed, members: { 1: { more }, 2: { more }, 3: { more } } }), "");
  }
});

it("many looks open one session for an old count, and notice when it grows again", () =>
  new Model({ members: { 1: { count: 5 } } }).run(async (model) => {
    const seen = [];
    for (const isWrong of [false, false, true, true]) {
      model.members[0].isWrong = isWrong;
      model.write(3);
      seen.push(await model.blamed());
    }
    assert.deepEqual([seen, model.sessions], [["", "", "1", "1"], 1]);
  }));

it("equal members without a count cost no session", () =>
  new Model({}).run(async (model) => {
    assert.deepEqual([await model.blamed(), model.sessions], ["", 0]);
  }));
