// The table of `zkpeer observe --top`: what it counts, how it fits a window, and what keys do.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Activity, WINDOW_SECONDS } from "../../lib/tools/observe/activity.ts";
import { fitted, readable, widthOf } from "../../lib/base/text/safe.ts";
import { TreeState } from "../../lib/server/usage/state/tree_state.ts";
import { frameOf, plainLines } from "../../lib/tools/observe/top_screen.ts";
import { noCounts } from "../../lib/server/usage/counts.ts";
import { Ledger } from "../../lib/server/usage/ledger.ts";
import { widerPath } from "../../lib/server/usage/names.ts";
import { TopScreen } from "../../lib/server/usage/screen.ts";
import { rateText } from "../../lib/server/usage/table.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn, type TxnBody } from "../../lib/codec/txn/txn.ts";
import { createPart, errorPart } from "../support/data/tree_txns.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { treeOptions } from "../support/data/store_kit.ts";
import { Samples } from "../support/samples.ts";

const facts = {
  leader: "server 3",
  zxid: 0x100000103n,
  znodes: 12,
  bytes: 5000,
  sessions: 2,
  time: "12:30:11",
  seconds: 60,
};

const at = (mono: number) => ({ mono, wall: mono });
const STATE = new TreeState(new Tree(treeOptions()), 10, at(0)).report(at(60_000));

const txn = (session: bigint, type: number, body: TxnBody, cxid = 1) =>
  makeTxn({ clientId: session, cxid, zxid: 1n, time: 0n, type }, body, null);

const set = (session: bigint, path: string) =>
  txn(session, OpCode.setData, {
    kind: "setData",
    record: { path, data: null, version: 1 },
  });

const create = (session: bigint, path: string, ephemeral: boolean) =>
  txn(session, OpCode.create, {
    kind: "create",
    record: { path, data: null, acl: null, ephemeral, parentCVersion: 1 },
    beforeV34: false,
  });

function busy() {
  const activity = new Activity();
  for (let i = 0; i < 20; i++) activity.committed(set(0x11n, "/app/config"));
  for (let i = 0; i < 5; i++) activity.committed(create(0x22n, `/locks/lock-${i}`, true));
  activity.committed(txn(0x33n, OpCode.createSession, {
    kind: "createSession",
    record: { timeOut: 4000 },
  }, 0));
  activity.committed(txn(0x33n, OpCode.closeSession, { kind: "closeSession", paths: null }, 0));
  activity.committed(txn(0x44n, OpCode.closeSession, { kind: "closeSession", paths: null }, 7));
  return activity;
}

const addressOf = (id: string) => id === "0x11" ? "10.0.0.1:40000" : undefined;

describe("the table of --top", () => {
  const frame = () => frameOf(facts, busy(), STATE, addressOf);

  it("folds sequential names into one row", () => {
    const activity = new Activity();
    for (let i = 0; i < 3; i++) {
      activity.committed(create(1n, `/jobs/job-000000000${i}/state`, false));
      activity.committed(
        create(1n, `/l/_c_0f8fad5b-d9cb-469f-a165-7086772895${i}e-lock-000000000${i}`, true),
      );
    }
    activity.committed(set(1n, "/brokers/1001"));
    const lines = plainLines(frameOf(facts, activity, STATE, addressOf), 10);
    assert.deepEqual(lines.flatMap((line) => /paths: (\S+)/.exec(line)?.[1] ?? []).sort(), [
      "/brokers/1001",
      "/jobs/job-*/state",
      "/l/_c_*-lock-*",
    ]);
  });

  it("shows writes by client with its address, by path and by kind", () => {
    const screen = new TopScreen();
    const text = screen.lines(frame(), 80, 24);
    assert.deepEqual(
      text.slice(0, 8),
      [
        "server 3 leads  zxid 0x100000103  12:30:11",
        "2.8 writes/s: setData 2.0, create 0.5, closeSession 0.2, createSession 0.1",
        "2 sessions (1 opened, 1 closed, 1 expired in 10 s), 12 znodes, 4.9 KiB",
        "no findings in 0 queues, the ephemerals of 0 sessions, 2 subtrees and the sizes",
        "of znodes; growth over 60 s",
        "[1 sessions] 2 paths 3 kinds 4 subtrees 5 ephemerals 6 queues 7 owners 8 large",
        " writes/s    total   cost%↓  client          last path",
        "      2.0       20     62.5  10.0.0.1:40000  /app/config",
      ],
    );
    screen.keys("2", frame);
    assert.match(screen.lines(frame(), 80, 24)[7], /^ +2\.0 +20 +62\.5 {2}\/app\/config$/);
    screen.keys("5", frame);
    assert.match(screen.lines(frame(), 80, 24)[7], /^ +0\.5 +5 {2}\/locks$/);
  });

  it("looks as the manual shows it", () => {
    new Samples("docs/debug/observing.md").sample("[1 sessions]")
      .assertShows(new TopScreen().lines(frame(), 80, 24).join("\n"));
  });

  it("counts a multi as its parts, and ranks by cost", () => {
    const activity = busy();
    const remove = (path: string) => ({
      type: OpCode.delete,
      body: { kind: "delete", record: { path } },
    });
    const large = { path: "/blob", data: new Uint8Array(100_000), version: 1 };
    const parts = [remove("/t/a"), remove("/t"), {
      type: OpCode.setData,
      body: { kind: "setData", record: large },
    }];
    activity.committed(txn(0x66n, OpCode.multi, { kind: "multi", parts } as TxnBody));
    const { summary, tables: [sessions, paths] } = frameOf(facts, activity, STATE, addressOf);
    assert.match(summary[0], /^3\.1 writes\/s: setData 2\.1, create 0\.5, .*delete 0\.2/);
    assert.doesNotMatch(summary[0], /multi/);
    assert.deepEqual([sessions.rows[0].name, sessions.rows[0].numbers[1]], ["0x66", 3]);
    assert.deepEqual(paths.rows.slice(0, 2).map(({ name }) => name), ["/blob", "/app/config"]);
  });

  it("names the error of a failed write, and the cause of a refused multi", () => {
    const activity = new Activity();
    activity.committed(txn(1n, OpCode.error, errorPart(ErrorCode.NODEEXISTS).body));
    const parts = [
      createPart("/a/never", { ephemeral: true }),
      errorPart(ErrorCode.BADVERSION),
      errorPart(ErrorCode.RUNTIMEINCONSISTENCY),
    ];
    activity.committed(txn(2n, OpCode.multi, { kind: "multi", parts }));
    const { summary, tables } = frameOf(facts, activity, STATE, addressOf);
    const [sessions, paths, , , ephemerals] = tables;
    assert.equal(summary[0], "0.4 writes/s: error BADVERSION 0.3, error NODEEXISTS 0.1");
    assert.deepEqual(sessions.rows.map(({ name, note }) => [name, note]), [
      ["0x2", "error BADVERSION"],
      ["0x1", "error NODEEXISTS"],
    ]);
    assert.deepEqual([paths.rows, ephemerals.rows], [[], []]);
  });

  it("fits every window, whatever characters clients use", () => {
    const activity = busy();
    const evil = `/${"wide漢字\u0301".repeat(30)}\x1b[2J\n\u202e\u{1f600}end`;
    activity.committed(set(0x55n, evil));
    const full = frameOf(facts, activity, STATE, addressOf);
    for (const [width, height] of [[80, 24], [60, 24], [40, 10], [200, 60], [20, 5], [1, 1]]) {
      for (const key of "12345678") {
        const screen = new TopScreen();
        screen.keys(key, () => full);
        const lines = screen.lines(full, width, height, "a log line\n".repeat(20));
        assert.equal(lines.length, height);
        for (const line of lines) {
          assert.ok(widthOf(line) <= width, `${widthOf(line)} columns in ${width}: ${line}`);
          assert.equal(readable(line), line);
        }
      }
    }
    const screen = new TopScreen();
    assert.ok(screen.lines(full, 60, 24).some((line) => line.endsWith("/app/config")));
  });

  it("has keys to sort, filter, pause and quit", () => {
    const activity = new Activity();
    for (let i = 0; i < 3; i++) activity.committed(set(1n, "/old"));
    for (let i = 0; i < WINDOW_SECONDS; i++) activity.turn();
    activity.committed(set(1n, "/old"));
    for (let i = 0; i < 2; i++) activity.committed(set(1n, "/new"));
    const now = () => frameOf(facts, activity, STATE, addressOf);
    const screen = new TopScreen();
    const paths = () =>
      screen.lines(now(), 80, 24).slice(7, -2).filter((l) => l !== "").map((l) => l.split(/ +/)[4]);
    screen.keys("2", now);
    assert.deepEqual(paths(), ["/new", "/old"]);
    screen.keys("ss", now); // by the total
    assert.deepEqual(paths(), ["/old", "/new"]);
    screen.keys("/NEq\x7f", now); // q is text while a filter is typed
    screen.keys("\r", now);
    assert.deepEqual(paths(), ["/new"]);
    screen.keys("\x1b", now);
    screen.keys(" ", now);
    activity.committed(set(1n, "/later"));
    assert.deepEqual(paths(), ["/old", "/new"]);
    assert.match(screen.lines(now(), 80, 24)[0], /paused at/);
    screen.keys(" ", now);
    assert.deepEqual(paths(), ["/old", "/new", "/later"]);
    assert.equal(screen.keys("\x1b[C", now), false);
    assert.equal(screen.keys("q", now), true);
    assert.equal(screen.keys("\x03", now), true);
  });

  it("has the earlier writes of a subtree in its total", () => {
    const activity = new Activity();
    for (let i = 0; i < 90; i++) {
      activity.committed(set(1n, `/jobs/${i}`));
      if (i % 3 === 0) activity.turn();
    }
    const [{ name, numbers }] = frameOf(facts, activity, STATE, addressOf).tables[1].rows;
    assert.deepEqual([name, numbers[1]], ["/jobs/**", 90]);
  });

  it("reaches a tenth table with 0, and keeps all tabs in the window", () => {
    const { tables, ...rest } = frame();
    const ten = { ...rest, tables: [...tables, tables[0], tables[1]] };
    const screen = new TopScreen();
    screen.keys("0", () => ten);
    assert.match(screen.lines(ten, 80, 24)[5], /^1 sess.* \[0 paths\]$/);
  });

  it("becomes plain lines without a terminal", () => {
    assert.deepEqual(plainLines(frame(), 1), [
      "12:30:11 zxid 0x100000103  2.8 writes/s: setData 2.0, create 0.5, closeSession 0.2, " +
      "createSession 0.1; 2 sessions (1 opened, 1 closed, 1 expired in 10 s), 12 znodes, 4.9 KiB",
      "12:30:11 no findings in 0 queues, the ephemerals of 0 sessions, 2 subtrees and the sizes " +
      "of znodes; growth over 60 s",
      "12:30:11 sessions: 10.0.0.1:40000  writes/s 2.0, total 20, cost% 62.5  /app/config",
      "12:30:11 paths: /app/config  writes/s 2.0, total 20, cost% 62.5",
      "12:30:11 subtrees: /zookeeper  znodes 3, KiB 0, +/min 0",
      "12:30:11 ephemerals: /locks  new/s 0.5, total 5",
      "12:30:11 large: /zookeeper  limit% <0.1, KiB 1, children 2  list",
    ]);
  });
});

it("rates cover the last seconds, and new names replace the rarest ones", () => {
  const rates = new Ledger(100, WINDOW_SECONDS, widerPath);
  const one = { ...noCounts(), cost: 1, writes: 1 };
  for (let i = 0; i < 50; i++) rates.add("/often", 0, one);
  for (let i = 0; i < 100_000; i++) rates.add(`/path/${i}`, 0, one);
  assert.ok(rates.size <= 100, `${rates.size} names`);
  const often = (first: number) => rates.read(first).entries.find(({ name }) => name === "/often");
  assert.equal(often(0)?.recent.writes, 50);
  assert.equal(often(1), undefined);
  for (let second = 1; second <= WINDOW_SECONDS; second++) rates.add("/often", second, one);
  assert.deepEqual([often(1)?.recent.writes, often(1)?.totalWrites], [10, 60]);
  assert.deepEqual([0, 0.01, 12.34, 12345.6].map(rateText), ["0", "<0.1", "12.3", "12346"]);
});

it("long text keeps both ends and fits exactly into its columns", () => {
  assert.equal(fitted("/a/b", 6), "/a/b  ");
  assert.equal(fitted("/services/payments/node-17", 12), "/se…/node-17");
  for (let columns = 0; columns < 12; columns++) {
    assert.equal(widthOf(fitted("漢字漢字漢字", columns)), columns);
  }
  assert.equal(readable("a\nb\x1b\u202e"), "a\\u000ab\\u001b\\u202e");
});

it("subtrees are sorted by size and show their growth", () => {
  const tree = new Tree(treeOptions());
  let zxid = 0n;
  const add = (path: string) => {
    const { type, body } = createPart(path, { cversion: 1 });
    tree.apply(makeTxn({ clientId: 1n, cxid: 1, zxid: ++zxid, time: 0n, type }, body, null), false);
  };
  for (const path of ["/a", "/a/b", "/c", "/c/1", "/c/2", "/c/2/3", "/leaf"]) add(path);
  const state = new TreeState(tree, 10, at(0));
  const rows = (now) =>
    frameOf(facts, busy(), state.report(at(now)), addressOf).tables[3].rows
      .filter(({ name }) => name !== "/zookeeper").map((
        { name, numbers },
      ) => [name, numbers[0], numbers[2]]);
  assert.deepEqual(rows(0), [["/c", 4, 0], ["/a", 2, 0], ["/c/2", 2, 0]]);
  for (let i = 0; i < 3; i++) add(`/a/more-${i}`);
  assert.deepEqual(rows(30_000), [["/a", 5, 3], ["/c", 4, 0], ["/c/2", 2, 0]]);
  // What grew is older than a minute now.
  assert.deepEqual(rows(100_000)[0], ["/a", 5, 0]);
});
