// What the log, `top` and `observe --top` say about a sequence counter that nears its end.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { fieldsOf, jsonText } from "../../lib/server/admin/json.ts";
import { readUsagePage } from "../../lib/server/admin/usage_page.ts";
import { Activity } from "../../lib/tools/observe/activity.ts";
import { frameOf } from "../../lib/tools/observe/top_screen.ts";
import { stateLines } from "../../lib/server/usage/state/lines.ts";
import { TreeState } from "../../lib/server/usage/state/tree_state.ts";
import { textLog } from "../manual/text_log.ts";
import { createPart, deletePart, txnOf } from "../support/data/tree_txns.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { lineWith, Samples } from "../support/samples.ts";

const [MAX, HIGH] = [2147483647, 1932735283];
const [MINUTE, HOUR] = [60_000, 3_600_000];
const SEQUENTIAL = 2;

/** Makes a parent without children and with this counter, as a sync does: without the server. */
function plant({ tree }, path, cversion) {
  const child = `${path === "/" ? "" : path}/gone`;
  for (const part of [createPart(path), createPart(child, { cversion }), deletePart(child)]) {
    tree.apply(txnOf(part, { zxid: tree.lastZxid }), false);
  }
}

/** The warnings since the last call. */
function warned(server) {
  const details = server.details.splice(0);
  return server.notes.splice(0).flatMap((text, i) =>
    text.includes("sequence counter") ? `${/full|nears/.exec(text)} ${details[i].path}` : []
  );
}

const pageOf = ({ server }) => jsonText(fieldsOf(server.inspection.usage(1000)));
const stateOf = (server) => readUsagePage(pageOf(server)).state;

describe("the log", () => {
  it("names a counter at nine tenths, again when it is full, and not after a reset", () => {
    const server = new FakeServer({ server: { countsUsage: false } });
    const zk = server.connect(20_000);
    const next = () => (zk.create("/q/n", "", SEQUENTIAL), server.pass(1), warned(server));
    plant(server, "/q", HIGH - 2);
    assert.deepEqual([next(), next(), next()], [[], ["nears /q"], []]);
    plant(server, "/q", MAX - 2);
    assert.deepEqual([next(), next(), next()], [[], ["full /q"], []]);
    server.tree.apply(txnOf(deletePart("/q"), { zxid: server.tree.lastZxid }), false);
    server.pass(2 * HOUR);
    assert.deepEqual(warned(server), []);
  });

  it("names an idle counter at once, and then each hour", () => {
    const server = new FakeServer({ server: { countsUsage: false } });
    plant(server, "/q", HIGH);
    assert.equal(server.server.deadline, server.mono);
    server.pass(1);
    assert.deepEqual(warned(server), ["nears /q"]);
    assert.ok(server.server.deadline > server.mono);
    server.pass(HOUR - 1);
    assert.deepEqual(warned(server), []);
    server.pass(1);
    assert.deepEqual(warned(server), ["nears /q"]);
  });

  it("has five lines a minute for each level, however many counters come", () => {
    const server = new FakeServer();
    for (let i = 0; i < 600; i++) {
      plant(server, `/near${i}`, HIGH + i), plant(server, `/full${i}`, MAX);
      if (i % 10 === 9) server.pass(MINUTE / 60);
    }
    assert.equal(warned(server).length, 10);
    server.pass(MINUTE / 60);
    assert.equal(server.details.at(-1).omitted, 595);
    assert.deepEqual(
      warned(server).slice(5),
      [599, 598, 597, 596, 595].map((i) => `nears /near${i}`),
    );
    server.pass(HOUR - MINUTE);
    assert.deepEqual(warned(server), []);
  });
});

describe("top", () => {
  it("names the fullest counters first, counts the rest, and no longer says no findings", () => {
    const server = new FakeServer();
    plant(server, "/low", HIGH - 1);
    assert.match(stateLines(stateOf(server))[0], /^no findings/);
    for (let i = 0; i < 100; i++) plant(server, `/p${i}`, HIGH + i);
    plant(server, "/full\u202e", MAX);
    plant(server, "/", MAX - 1);
    const state = stateOf(server);
    assert.deepEqual(stateLines(state).slice(0, 5), [
      "full counter: /full\\u202e has no sequence numbers left, so a lock there fails, or has two holders under a Java leader",
      "high counter: / has used 99 % of its sequence numbers, 1 left",
      "high counter: /p99 has used 90 % of its sequence numbers, 214,748,265 left; and 99 more",
      "to get new sequence numbers: when the znode has no children, delete it and create it again " +
      "in one multi",
      "to get new sequence numbers: the root cannot be deleted, so create sequential znodes below " +
      "another znode",
    ]);
    assert.deepEqual([state.counters.count, state.counters.rows.length], [102, 50]);
  });
});

it("top, observe and the log name a counter as the manual shows it", () => {
  const log = textLog(2);
  const server = new FakeServer({ noted: log.add });
  plant(server, "/locks", 0), plant(server, "/locks/jobs", 2_000_000_000);
  server.pass(1);
  const now = { mono: 0, wall: 0 };
  const observed = new TreeState(server.tree, 10, now).report(now);
  const { findings } = frameOf(
    { zxid: 0n, bytes: 0, seconds: 1 },
    new Activity(),
    observed,
    () => {},
  );
  for (const lines of [stateLines(stateOf(server)), findings]) {
    new Samples("docs/operate/top.md").sample("high counter").assertShows(
      lines.slice(0, 2).join("\n"),
    );
  }
  new Samples("docs/operate/top.md").sample("nears its end")
    .assertShows(lineWith(log.text(), "nears its end"));
});
