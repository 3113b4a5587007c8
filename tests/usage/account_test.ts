// The account of usage by itself: names, periods, its limit on rows, sampling, and sums of reports.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { Account, type Use, WHOLE } from "../../lib/server/usage/account.ts";
import { clientName, foldedPath, widerPath } from "../../lib/server/usage/names.ts";
import { samplingError, sumOfReports } from "../../lib/server/usage/report.ts";
import { Sampler } from "../../lib/server/usage/sampler.ts";
import { usageLines, usageSummary } from "../../lib/server/usage/tables.ts";
import { readable } from "../../lib/base/text/safe.ts";
import { Seeded } from "../support/generate.ts";

const use = (client: string, path: string, more: Partial<Use> = {}): Use => ({
  client,
  op: OpCode.getData,
  path,
  err: 0,
  requestBytes: 20,
  replyBytes: 100,
  ms: 0,
  setsWatch: false,
  ...more,
});

const LIVE = { periodMs: 5000, periods: 13, rowsMax: 200 };

describe("names of rows", () => {
  const FOLDED = {
    "/jobs/job-0000000017/state": "/jobs/job-*/state",
    "/l/_c_0f8fad5b-d9cb-469f-a165-70867728950e-lock-0000000001": "/l/_c_*-lock-*",
    "/replies/0f8fad5b-d9cb-469f-a165-70867728950e": "/replies/*",
    "/runs/1798732800000": "/runs/*",
    "/brokers/ids/1001": "/brokers/ids/1001",
  };
  for (const [path, folded] of Object.entries(FOLDED)) {
    it(`count ${path} as ${folded}`, () => assert.equal(foldedPath(path), folded));
  }

  it("are short, however long a path or a login is", () => {
    assert.equal(foldedPath(`/${"x".repeat(1e6)}`).length, 256);
    assert.ok(clientName("10.0.0.1", "\n".repeat(1e6)).length < 120);
  });

  it("become /** after a few steps, whatever a client sends as a path", () => {
    for (const path of ["/", "/a/b/c", "no/slash", "//", "/**/**", "/a".repeat(100)]) {
      let wider = path;
      for (let i = 0; i < 7; i++) wider = widerPath(wider);
      assert.equal(wider, "/**", path);
    }
    assert.deepEqual(["/a/b/c", "/a/b/**"].map(widerPath), ["/a/b/**", "/a/**"]);
  });
});

describe("an account", () => {
  it("ranks a few large listings above many small reads", () => {
    const account = new Account(WHOLE, 0);
    for (let i = 0; i < 10_000; i++) account.add(use("a", "/small"), 0);
    const listing = use("b", "/big", { op: OpCode.getChildren, replyBytes: 900_000 });
    for (let i = 0; i < 5; i++) account.add(listing, 0);
    const { clients, paths } = account.report(1000);
    assert.deepEqual([clients[0].client, paths[0].path, paths[0].largest], ["b", "/big", 900_000]);
  });

  it("counts a multi as its parts", () => {
    const account = new Account(WHOLE, 0);
    account.addParts(use("a", "", { op: OpCode.multi }), [
      { op: OpCode.check, path: "/lock", err: 0 },
      { op: OpCode.delete, path: "/t", err: ErrorCode.NOTEMPTY },
    ], 0);
    assert.deepEqual(
      account.report(0).actions.map(({ op, path, writes, error }) => [op, path, writes, error]),
      [["delete", "/t", 1, "NOTEMPTY"], ["check", "/lock", 0, null]],
    );
  });

  it("counts a long multi in a few rows, with exact sums and a true slack", () => {
    for (const pathOf of [(i) => `/d/e${i}x/f`, (i) => `/d/k${i % 700}`, (i) => `/d${i}`]) {
      const account = new Account(WHOLE, 0);
      const parts = Array.from({ length: 5000 }, (_, i) => ({
        op: i % 2 === 0 ? OpCode.check : OpCode.delete,
        path: pathOf(i),
        err: i === 4000 ? ErrorCode.NONODE : 0,
      }));
      account.addParts(use("a", "", { op: OpCode.multi, requestBytes: 123_456 }), parts, 0);
      assert.ok(account.actions.size <= 40, `${account.actions.size} rows`);
      const { all, actions, slack } = account.report(0);
      assert.deepEqual([all.reads, all.writes, all.errors, all.bytes], [2500, 2500, 1, 123_556]);
      assert.equal(actions.find(({ errors }) => errors > 0)?.path, pathOf(4000));
      assert.equal(actions[0].path, pathOf(0).startsWith("/d/") ? "/d/**" : "/**");
      assert.ok(slack >= 80);
    }
  });

  it("keeps the names of cheap rows with errors or watches, and folds no further than it must", () => {
    const account = new Account({ ...LIVE, rowsMax: 2000 }, 0);
    for (let c = 0; c < 20; c++) {
      account.add(use(`c${c}`, "/maintenance", { err: ErrorCode.NONODE }), 0);
      account.add(use(`c${c}`, "/config", { setsWatch: true }), 0);
    }
    account.add(use("lone", "/only/one"), 0);
    for (let i = 0; i < 3000; i++) {
      account.add(use("w", `/a/b/t${i}/p/q`, { op: OpCode.setData }), 0);
    }
    const { actions } = account.report(0);
    const count = (path) => actions.filter((row) => row.path === path).length;
    assert.deepEqual(["/maintenance", "/config", "/only/one", "/a/b/**"].map(count), [
      20,
      20,
      1,
      1,
    ]);
  });

  it("reports the periods that are asked for, and forgets older ones", () => {
    const account = new Account(LIVE, 0);
    for (let at = 0; at < 200_000; at += 100) account.add(use("a", "/p"), at);
    const seen = (now: number, lastMs: number) => {
      const { seconds, all } = account.report(now, lastMs);
      return [seconds, all.reads];
    };
    assert.deepEqual(seen(200_000, 10_000), [10, 100]);
    assert.deepEqual(seen(202_000, 10_000), [12, 100]);
    assert.deepEqual(seen(200_000, Infinity), [60, 600]);
    assert.deepEqual(seen(300_000, Infinity), [60, 0]);
  });

  it("measures the growth of sessions and watches over a minute", () => {
    const account = new Account(LIVE, 0);
    for (let second = 0; second <= 300; second += 10) {
      const leaky = { sessions: 1, watches: second };
      account.sample(
        new Map([["big", { sessions: 90, watches: 9000 }], ["leaky", leaky]]),
        second * 1000,
      );
    }
    assert.deepEqual(account.report(300_000).holders, [
      {
        client: "leaky",
        sessions: 1,
        watches: 300,
        sessionGrowth: 0,
        watchGrowth: 60,
        sessionJump: 0,
        watchJump: 10,
      },
      {
        client: "big",
        sessions: 90,
        watches: 9000,
        sessionGrowth: 0,
        watchGrowth: 0,
        sessionJump: 0,
        watchJump: 0,
      },
    ]);
  });

  for (const seed of [1, 2, 3]) {
    it(`keeps its limit and its sums, and each row within the slack (seed ${seed})`, () => {
      const random = new Seeded(seed);
      const account = new Account(LIVE, 0);
      const model = new Map<string, number>();
      const skewed = (n: number) => random.below(1 + random.below(1 + random.below(n)));
      for (let i = 0; i < 20_000; i++) {
        const path = i % 9 === 0
          ? "/hot"
          : `/d${skewed(40)}`.repeat(1 + skewed(9)) + `/n${skewed(99)}`;
        model.set(path, (model.get(path) ?? 0) + 1);
        account.add(use(`host${skewed(3000)}`, path), i);
        const { clients, paths, actions } = account;
        assert.ok(Math.max(clients.size, paths.size, actions.size) <= LIVE.rowsMax);
      }
      const report = account.report(20_000, Infinity, 40);
      for (const rows of [report.clients, report.paths, report.actions]) {
        assert.equal(rows.reduce((sum, { reads }) => sum + reads, 0), 20_000);
        assert.ok(rows.length <= 40);
      }
      const costs = new Map(report.paths.map(({ path, cost }) => [path, cost]));
      assert.equal(costs.get("/hot"), model.get("/hot"));
      for (const [path, cost] of model) {
        const lacks = cost - (costs.get(path) ?? 0);
        assert.ok(lacks >= 0 && lacks <= report.slack, `${path} lacks ${lacks}`);
      }
    });
  }

  it("adds up with those of other servers", () => {
    const reports = [["a", "b"], ["b", "b"]].map((clients) => {
      const account = new Account(WHOLE, 0);
      for (const client of clients) account.add(use(client, "/p"), 0);
      account.sample(new Map([["b", { sessions: 1, watches: 2 }]]), 0);
      return account.report(1000);
    });
    const { clients, paths, holders } = sumOfReports(reports);
    assert.deepEqual(clients.map(({ client, reads }) => [client, reads]), [["b", 3], ["a", 1]]);
    assert.deepEqual([paths[0].reads, holders[0].sessions, holders[0].watches], [4, 2, 4]);
    assert.equal(reports[0].paths[0].reads, 2);
  });

  it("prints paths and logins as text", () => {
    const account = new Account(WHOLE, 0);
    const client = clientName("10.0.0.1", "a\nb");
    account.add(use(client, "/\x1b[2J\n\u202e", { err: ErrorCode.NONODE, setsWatch: true }), 0);
    account.sample(new Map([[client, { sessions: 1, watches: 1 }]]), 0);
    const lines = usageLines(account.report(1000), 5);
    assert.equal(lines.filter((line) => line.includes("/\\u001b[2J\\u000a\\u202e")).length, 5);
    for (const line of lines) assert.equal(readable(line), line);
  });
});

describe("the summary of an account", () => {
  const suspects = (account, now = 30_000) => usageSummary(account.report(now)).slice(2);
  const after = (rounds: number, uses: (i: number) => Use[]) => {
    const account = new Account(LIVE, 0);
    for (let i = 0; i < rounds; i++) for (const one of uses(i)) account.add(one, 0);
    return suspects(account);
  };
  const create = (client, path, createsPersistent) =>
    use(client, path, { op: OpCode.create, createsPersistent });
  const remove = (client, path) => use(client, path, { op: OpCode.delete });

  it("names who changes a znode that a herd lists, but not if the lists are cheap", () => {
    const herd = (replyBytes) => (i) => [
      i % 2 === 0 ? create("flapper", "/s/me", false) : remove("flapper", "/s/me"),
      use("other", "/state", { op: OpCode.setData, requestBytes: 9000 }),
      ...[..."abcdef"].flatMap((client) => [
        use(client, "/s", { op: OpCode.notification }),
        use(client, "/s", { op: OpCode.getChildren, replyBytes, setsWatch: true }),
      ]),
    ];
    assert.deepEqual(after(40, herd(13_000)), [
      "herd: flapper changed /s 40 times; the events and the reads after them are 92 % of the cost",
    ]);
    assert.deepEqual(after(40, herd(100)), []);
  });

  it("names growth only if it goes on", () => {
    const grown = (...counts: number[]) => {
      const account = new Account(LIVE, 0);
      counts.forEach((watches, i) =>
        account.sample(new Map([["a", { sessions: 1, watches }]]), i * 10_000)
      );
      return suspects(account);
    };
    assert.deepEqual(grown(0, 150, 151, 152), []);
    assert.deepEqual(grown(0, 50, 100, 150), ["growing: a has 150 watches (+150)"]);
  });
});

describe("a sampler", () => {
  it("chooses the first thousand requests of each second", () => {
    const sampler = new Sampler();
    for (let i = 0; i < 5000; i++) assert.equal(sampler.timesFor(1, i), 1);
  });

  it("chooses few of a million, every costly one, and is not misled by a regular order", () => {
    const sampler = new Sampler();
    const estimates = new Array(64).fill(0);
    let chosen = 0;
    for (let i = 0; i < 1 << 20; i++) {
      const times = sampler.timesFor(1, 0);
      estimates[i % 64] += times;
      if (times > 0) chosen += 1;
      if (i % 20_000 === 0) assert.equal(sampler.timesFor(256, 0), 1);
    }
    assert.ok(chosen < 4000, `${chosen}`);
    for (const estimate of estimates) {
      assert.ok(Math.abs(estimate - (1 << 14)) <= samplingError(estimate, 1024), `${estimate}`);
    }
  });
});
