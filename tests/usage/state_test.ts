// The model of state: its rule, its surveys of a tree that changes, and their share of a server.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { Tree } from "../../lib/server/tree/tree.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { isLockNode, sequenceIn, sequenceOf } from "../../lib/server/usage/state/definitions.ts";
import { stateFindings } from "../../lib/server/usage/state/findings.ts";
import { StateHistory } from "../../lib/server/usage/state/history.ts";
import { stateLines } from "../../lib/server/usage/state/lines.ts";
import { DATA_BYTES_MIN, Look } from "../../lib/server/usage/state/look.ts";
import { joinedState } from "../../lib/server/usage/state/members.ts";
import { largestShare, Shares, SHARES_MAX } from "../../lib/server/usage/state/shares.ts";
import { Survey } from "../../lib/server/usage/state/survey.ts";
import { queuesTable, stateTables } from "../../lib/server/usage/state/tables.ts";
import { TreeState } from "../../lib/server/usage/state/tree_state.ts";
import { Writers } from "../../lib/server/usage/state/writers.ts";
import { treeOptions } from "../support/data/store_kit.ts";
import { Script, seeded } from "../support/data/tree_txns.ts";
import { FakeServer } from "../support/fakes/server.ts";

function apply(tree, kind, record) {
  const header = { clientId: 7n, cxid: 1, zxid: tree.lastZxid, time: 0n, type: OpCode[kind] };
  return tree.apply({ header, body: { kind, record }, digest: null }, false).err === 0;
}
const create = (tree, path, ephemeral = false) =>
  apply(tree, "create", { path, data: null, acl: null, ephemeral, parentCVersion: -1 });
const newTree = () => new Tree({ ...treeOptions(), digest: false });
const stateOf = ({ server }) => server.inspection.usage(1000).state;

/** `rowAt(ms)`: the row of one session. */
function reportOf(rowAt, endMs, gap = () => 2000) {
  const history = new StateHistory(600_000, 60_000);
  for (let at = 0;; at = Math.min(endMs, at + gap())) {
    const look = new Look();
    look.owners.add({ path: "/a", session: "0x1", client: null, ...rowAt(at) });
    history.add(look, at);
    if (at === endMs) return history.report(endMs);
  }
}

describe("the rule of growth", () => {
  /** From the share of the time that has passed, to the share of the gain. */
  const SHAPES = [
    ["names a steady rise", true, (t) => t],
    ["names a rise that begins late", true, (t) => Math.max(0, 2 * t - 1)],
    ["names a rise that gets faster", true, (t) => t * t],
    ["names a rise in ten steps", true, (t) => Math.floor(10.5 * t) / 10],
    ["names a rise after a large start", true, (t) => t > 0.1 ? 100 + t : 0],
    ["ignores one jump", false, (t, at) => Number(t > at)],
    ["ignores two jumps", false, (t, at) => Number(t > at) + Number(t > 0.98)],
    ["ignores a rise that has ended", false, (t, at) => Math.min(t, 0.8 * at)],
    ["ignores a rise that was given back", false, (t) => t < 0.9 ? t : 0.1],
    ["ignores a fall", false, (t) => 1.1 - t],
  ];
  for (const [claim, isNamed, shape] of SHAPES) {
    it(claim, () => {
      for (let seed = 1; seed <= 30; seed++) {
        const below = seeded(seed);
        const [ms, gain, base, at] = [
          30_000 + below(500_000),
          200 + below(9000),
          below(5000),
          below(100) / 100,
        ];
        const row = (now) => ({ ephemerals: base + Math.floor(gain * shape(now / ms, at)) });
        const report = reportOf(row, ms, () => 1000 + below(2000));
        assert.equal(stateFindings(report).length, Number(isNamed), `seed ${seed}`);
      }
    });
  }

  it("ignores a level that only varies, whenever it is asked", () => {
    for (let seed = 1; seed <= 300; seed++) {
      const below = seeded(seed);
      const report = reportOf(() => ({ ephemerals: 1000 + below(500) }), 120_000);
      assert.deepEqual(stateFindings(report), [], `seed ${seed}`);
    }
  });

  it("ignores a pile that is cleared again and again", () => {
    for (let ms = 62_000; ms < 300_000; ms += 6000) {
      const report = reportOf((at) => ({ ephemerals: at % 60_000 / 100 }), ms);
      assert.deepEqual(stateFindings(report), [], `after ${ms} ms`);
    }
  });

  it("does not count what a source only discovers", () => {
    const { owners: [row] } = reportOf((at) => ({ ephemerals: at, found: at }), 30_000);
    assert.deepEqual([row.growth, row.rise], [0, null]);
  });

  it("says when it cannot judge yet", () => {
    const lines = (ms) => stateLines(reportOf(() => ({ ephemerals: 1 }), ms)).join();
    assert.match(lines(8000), /^no findings in .*; too early to judge growth$/);
    assert.match(lines(10_000), /^no findings in .*; growth over 10 s$/);
  });

  it("escapes the text of clients", () => {
    const report = reportOf(
      (at) => ({ ephemerals: at, path: "/\u202e", client: "\u202e" }),
      30_000,
    );
    assert.doesNotMatch(JSON.stringify([stateLines(report), stateTables(report)]), /\u202e/);
  });
});

it("a lock has one definition, for names as text and as bytes", () => {
  const locks = ["lock-", "applock-", "_c_1-lock-", "a__lock__"];
  for (
    const prefix of [
      ...locks,
      "",
      "block-",
      "clock-",
      "a__rlock__",
      "read-lock-",
      "latch-",
      "lock/n",
    ]
  ) {
    const name = `${prefix}2000000007`;
    assert.equal(isLockNode(name), locks.includes(prefix), name);
    for (const text of [name, name.slice(0, -1), `${name}:`]) {
      const found = [sequenceOf(text), sequenceIn(Buffer.from(text), 0, text.length)];
      assert.deepEqual(found, new Array(2).fill(text === name ? 2000000007 : null));
    }
  }
});

it("the state of members is not added up, and takes each host from the member that knows it", () => {
  const of = (client, ms) => reportOf(() => ({ ephemerals: 5, client }), ms);
  const { owners, seconds } = joinedState([of("10.0.0.1", 2000), of(null, 30_000)]);
  assert.deepEqual([seconds, owners.length, owners[0].ephemerals, owners[0].client], [
    30,
    1,
    5,
    "10.0.0.1",
  ]);
  assert.equal(joinedState([of(null, 0)], [["0x1", "10.0.0.2"]]).owners[0].client, "10.0.0.2");
});

it("a znode never gets the writers of a deleted one whose handle it has", () => {
  let [named, inherited] = [0, 0];
  for (let seed = 1; seed <= 20; seed++) {
    const [below, tree] = [seeded(seed), newTree()];
    const writers = new Writers(tree);
    const write = (kind, record, clientId) => {
      const zxid = tree.lastZxid + 1n;
      const header = { clientId, cxid: 1, zxid, time: 0n, type: OpCode[kind] };
      const txn = { header, body: { kind, record }, digest: null };
      assert.equal(tree.apply(txn, false).err, 0);
      writers.committed(txn, null, null, 0);
    };
    const make = (path, session, data = null) =>
      write("create", { path, data, acl: null, ephemeral: false, parentCVersion: -1 }, session);
    /** The handles that have had a child. Each parent has its own session. */
    const wereParents = new Set();
    const parents = [];
    for (let session = 1n; session <= 100n; session++) {
      const [path, hasChild] = [`/p${session}`, below(2) === 0];
      make(path, 1000n, hasChild ? new Uint8Array(DATA_BYTES_MIN) : null);
      const node = tree.get(path);
      if (wereParents.has(node)) inherited += 1;
      assert.equal(writers.creatorBelow(node), null, `seed ${seed}, ${path}`);
      assert.equal(writers.writerOfData(node)?.session, hasChild ? "0x3e8" : undefined);
      if (hasChild) {
        make(`${path}/c`, session);
        wereParents.add(node);
        // The earlier creator may still hold the slot. Then nobody is named.
        const creator = writers.creatorBelow(node);
        if (creator !== null) assert.equal(BigInt(creator.session), session);
        named += Number(creator !== null);
      }
      parents.push(hasChild ? [`${path}/c`, path] : [path]);
      if (below(3) === 0) continue;
      for (const gone of parents.splice(below(parents.length), 1)[0]) {
        write("delete", { path: gone }, 1000n);
      }
    }
  }
  assert.ok(named > 100 && inherited > 100, `${named} named, ${inherited} inherited`);
});

describe("a survey", () => {
  const surveyOf = (tree) =>
    new Survey(tree, new Writers(tree), new Look(1000), {
      now: { mono: 0, wall: 0 },
      freshMs: 0,
      creatorMs: 0,
    });

  it("counts each znode that stays exactly once, while others come and go", () => {
    for (let seed = 1; seed <= 60; seed++) {
      const [below, tree] = [seeded(seed), newTree()];
      // Only the znodes that stay have data, so the bytes of a subtree count them.
      const [staying, paths] = [[], [""]];
      let made = 0;
      const add = () => {
        const path = `${paths[below(paths.length)]}/n${made++}`;
        create(tree, path);
        paths.push(path);
        return path;
      };
      for (let i = 0; i < 100; i++) if (add() && below(8) === 0) staying.push(paths.at(-1));
      for (const path of staying) {
        apply(tree, "setData", { path, data: new Uint8Array(1), version: 1 });
      }
      const inside = (all, top) => all.filter((path) => `${path}/`.startsWith(`${top}/`));
      const survey = surveyOf(tree);
      while (!survey.advance(1)) {
        for (let i = 0; i < 3; i++) {
          add();
          const top = paths[1 + below(paths.length - 1)];
          if (inside(staying, top).length > 0) continue;
          for (const path of inside(paths, top).reverse()) {
            apply(tree, "delete", { path });
            paths.splice(paths.indexOf(path), 1);
          }
        }
      }
      for (const { path, bytes } of survey.look.subtrees.rows()) {
        assert.equal(
          bytes,
          inside(staying, path === "/" ? "" : path).length,
          `${path}, seed ${seed}`,
        );
      }
    }
  });

  it("ends although children come faster than it visits them", () => {
    const tree = newTree();
    const survey = surveyOf(tree);
    for (let i = 0; !survey.advance(1); i++) {
      for (const name of "ab") create(tree, `/${name}${i}`);
      assert.ok(i < 100);
    }
  });

  it("counts a very deep tree", () => {
    const tree = newTree();
    for (let depth = 1; depth <= 300; depth++) create(tree, "/d".repeat(depth));
    const survey = surveyOf(tree);
    survey.advance(Infinity);
    assert.equal(survey.look.subtrees.rows().find(({ path }) => path === "/d").znodes, 300);
  });

  it("finds the first in line in any order of the children, as a Java snapshot has them", () => {
    const tree = newTree();
    for (const name of ["a-0000000005", "z-0000000002", "plain", "b-0000000003"]) {
      create(tree, `/${name}`, true);
    }
    create(tree, "/persistent-0000000001");
    const survey = surveyOf(tree);
    survey.advance(Infinity);
    const [{ first, waiting }] = survey.look.queues.rows();
    assert.deepEqual([first, waiting], ["z-0000000002", 2]);
  });

  it("finds the session with the most znodes in each queue, and the first in line wins a tie", () => {
    for (let seed = 1; seed <= 100; seed++) {
      const [below, script] = [seeded(seed), new Script()];
      const lines = new Map(["/a", "/a/b", "/c"].map((path) => [path, []]));
      for (const path of lines.keys()) script.create(path);
      for (let i = 0, sessions = 1 + below(12); i < 30; i++) {
        const [path, line] = [...lines][below(3)];
        const [session, place, isQueued] = [1 + below(sessions), 100 * below(99) + i, below(4) > 0];
        const name = isQueued ? `lease-${1e9 + place}` : `plain${i}`;
        script.create(`${path}/${name}`, { ephemeral: true }, BigInt(session));
        if (isQueued) line.push({ session: `0x${session.toString(16)}`, place });
      }
      const survey = surveyOf(script.tree);
      while (!survey.advance(1));
      assert.ok(survey.look.queues.count > 0);
      for (const { path, session: first, most } of survey.look.queues.rows()) {
        const countOf = (id) => lines.get(path).filter(({ session }) => session === id).length;
        const max = Math.max(...lines.get(path).map(({ session }) => countOf(session)));
        assert.deepEqual(
          [most.znodes, countOf(most.session), most.session === first],
          [max, max, countOf(first) === max],
          `${path}, seed ${seed}`,
        );
      }
    }
  });
});

describe("the largest share of a queue", () => {
  it("is unknown while the znodes without a known owner may be one session's", () => {
    assert.equal(largestShare([null, null]), null);
    assert.equal(largestShare(["a", null, "b"]), null);
    assert.deepEqual(largestShare(["a", "b"]), { owner: "a", znodes: 1 });
    assert.deepEqual(largestShare([null, "a", "b", "b"]), { owner: "b", znodes: 2 });
  });

  it("is counted for a limited number of sessions", () => {
    const shares = new Shares();
    for (let owner = 0; owner <= SHARES_MAX; owner++) shares.add(owner);
    for (const owner of [7, SHARES_MAX, SHARES_MAX, SHARES_MAX]) shares.add(owner);
    assert.deepEqual(shares.most(0), { owner: 7, znodes: 2 });
  });
});

it("a large tree has no report before a whole survey, and gets fewer until somebody asks", () => {
  const tree = newTree();
  for (let i = 0; i < 40_000; i++) create(tree, `/n${i}`), create(tree, `/n${i}/a`);
  const now = { mono: 0, wall: 0 };
  const [asked, unasked] = [1, 2].map(() => new TreeState(tree, 50, now));
  asked.step(now);
  assert.equal(asked.report(now), null);
  for (const state of [asked, unasked]) {
    state.step(now, Infinity);
    state.committed({ body: { kind: "delete" } }, null, null, 0);
  }
  assert.equal(asked.deadline, 2000);
  assert.ok(unasked.deadline > 3000);
});

describe("the state of a server", () => {
  it("names a small leak beside many larger subtrees, with its usual creator", () => {
    const server = new FakeServer();
    for (let i = 0; i < 60 * 100; i++) create(server.tree, i < 60 ? `/t${i}` : `/t${i % 60}/n${i}`);
    const [leaker, other] = ["10.0.0.1", "10.0.0.2"].map((host) => server.connect(20_000, host));
    leaker.create("/leak");
    for (let i = 0; i < 80; i++) {
      leaker.create(`/leak/n${i}`);
      if (i % 8 === 7) other.create(`/leak/other${i}`);
      server.pass(250);
    }
    const state = stateOf(server);
    assert.match(stateLines(state).join("\n"), /^more znodes: \/leak has .* created by 10.0.0.1$/);
    assert.ok(state.subtrees.length < 60 && state.counts.subtrees > 60);
  });

  for (
    const [recipe, gate, leases, lease, flags] of [
      ["kazoo", "/s-__lock__", "/s", "5f3a", 1],
      ["Curator", "/s/locks", "/s/leases", "_c_1-lease-", 3],
    ]
  ) {
    it(`names the holder of a semaphore of ${recipe}, and not its first waiter`, () => {
      const server = new FakeServer();
      const [holder, waiter] = ["10.0.0.1", "10.0.0.2"].map((host) => server.connect(20_000, host));
      for (const path of new Set(["/s", gate, leases])) holder.create(path);
      holder.create(`${leases}/${lease}`, "", flags);
      // Curator's first waiter has a lease too, and waits until there are few enough.
      if (recipe === "Curator") waiter.create(`${leases}/${lease}`, "", flags);
      for (let i = 0; i < 15; i++) server.pass(1000), waiter.create(`${gate}/lock-`, "", 3);
      const line = stateLines(stateOf(server)).join();
      assert.match(line, new RegExp(`^stuck queue: .* leases are below ${leases}.* 10.0.0.1$`));
      assert.doesNotMatch(line, /10.0.0.2/);
    });
  }

  it("shows who has leaked the leases of a semaphore, beside many idle locks", () => {
    const server = new FakeServer();
    const [first, leaker, waiter] = [1, 2, 3].map((i) => server.connect(20_000, `10.0.0.${i}`));
    for (let i = 0; i < 120; i++) first.create(`/l${i}`), first.create(`/l${i}/lock-`, "", 3);
    for (const path of ["/s", "/s/locks", "/s/leases"]) first.create(path);
    for (const zk of [first, leaker, leaker, leaker]) zk.create("/s/leases/lease-", "", 3);
    // After a minute, no znode is new any more.
    for (let i = 0; i < 70; i++) {
      server.pass(1000);
      for (const zk of [first, leaker, waiter]) zk.set("/", "");
    }
    const state = stateOf(server);
    assert.deepEqual(queuesTable(state).rows[0], {
      numbers: [0, 0, NaN, 70, 3],
      name: "/s/leases",
      note: "10.0.0.1 lease-0000000000; max: 10.0.0.2",
    });
    const queues = state.queues.map((row) => ({ ...row, most: { ...row.most, client: null } }));
    const joined = joinedState(
      [{ ...state, queues }, state].map((one) => ({ ...one, owners: [] })),
    );
    assert.equal(queuesTable(joined).rows[0].note, queuesTable(state).rows[0].note);

    for (let i = 0; i < 15; i++) {
      server.pass(1000);
      waiter.create("/s/locks/lock-", "", 3);
    }
    assert.match(stateLines(stateOf(server)).join(), /leases, 3 of them held by 10.0.0.2$/);
  });

  it("names readers once a writer waits among them", () => {
    const server = new FakeServer();
    const zk = server.connect(20_000);
    for (let i = 0; i < 20; i++) {
      server.pass(1000), zk.create(i === 1 ? "/__WRIT__" : "/__READ__", "", 3);
    }
    assert.match(stateLines(stateOf(server)).join(), /^stuck queue: 19 wait/);
  });

  it("is surveyed in short slices, and says when it is old", () => {
    const server = new FakeServer();
    for (let i = 0; i < 40_000; i++) create(server.tree, `/n${i}`);
    const client = server.connect(20_000);
    const costs = Array.from({ length: 1000 }, () => {
      client.set("/", "");
      const before = server.turns.total;
      server.pass(10);
      return server.turns.total - before;
    });
    assert.ok(Math.max(...costs) <= server.turns.allowances.step);
    assert.ok(costs.reduce((a, b) => a + b) <= 0.005 * 10e6);
    assert.equal(stateOf(server).lists[0].children, 40_001);
    server.mono += 9000;
    assert.match(stateLines(stateOf(server)).at(-1), /^the last look at the tree is \d+ s old$/);
  });

  it("costs nothing while the tree stays as it is, and stays up to date", () => {
    const server = new FakeServer();
    server.connect().create("/a");
    server.pass(30_000);
    const before = server.turns.total;
    server.pass(100_000);
    assert.equal(server.turns.total, before);
    const { ageSeconds, knowsRises, subtrees } = stateOf(server);
    assert.deepEqual([ageSeconds, knowsRises, subtrees[0].growth], [0, true, 0]);
  });

  it("names who leaves persistent znodes behind, but no lock, queue or registration", () => {
    const after = (rounds, act) => {
      const server = new FakeServer();
      const zk = server.connect(20_000, "10.0.0.1");
      zk.create("/x");
      for (let i = 0; i < rounds; i++) server.pass(100), act(zk, `/x/${1e10 + i}`);
      return stateLines(stateOf(server)).filter((line) => line.startsWith("more znodes"));
    };
    const lock = (zk, at) => (zk.create(`${at}/lock`, "", 1), zk.delete(`${at}/lock`));
    assert.deepEqual(after(212, (zk, path) => (zk.create(path), lock(zk, path))), [
      "more znodes: /x has 213 znodes (+212 in 21 s), created by 10.0.0.1",
    ]);
    assert.deepEqual(after(900, (zk) => lock(zk, "/x")), []);
    assert.deepEqual(after(900, (zk, path) => (zk.create(path), zk.delete(path))), []);
    assert.deepEqual(after(900, (zk, path) => zk.create(path, "", 1)), []);
  });
});
