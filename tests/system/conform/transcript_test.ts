// The transcript of a failed case shows the messages that the verdict is about, and says what it
// leaves out. A sentence about a missing message does not deny those that came.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { missing } from "../../../lib/tools/conform/client/missing.ts";
import { shownOf } from "../../../lib/tools/conform/message.ts";
import { keep, transcriptOf } from "../../../lib/tools/conform/transcript.ts";
import { OpCode, Xid } from "../../../lib/codec/txn/opcodes.ts";
import { startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { Seeded } from "../../support/generate.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";

const words = (...numbers) => {
  const view = new DataView(new ArrayBuffer(4 * numbers.length));
  numbers.forEach((number, at) => view.setInt32(4 * at, number));
  return new Uint8Array(view.buffer);
};
const came = (layout, ...numbers) => ({
  on: "1",
  what: "came",
  message: shownOf(layout, words(...numbers)),
});
const PINGS = [
  () => came({ of: "request" }, 8, Xid.ping, OpCode.ping),
  () => came({ of: "reply", op: OpCode.ping }, 16, Xid.ping, 0, 0, 0),
  () => came({ of: "packet", from: "leader" }, 5, 0, 0, -1, -1),
];
const request = (xid) => came({ of: "request" }, 8, xid, OpCode.closeSession);
const countIn = (rows) =>
  rows.reduce((sum, row) => sum + (typeof row === "string" ? parseInt(row) : 1), 0);

describe("a transcript", () => {
  it("shows what matters and the last messages, hides pings, and counts all that it hides", () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = new Seeded(seed);
      const said = Array.from(
        { length: 1 + random.below(300) },
        (_, at) => random.below(3) === 0 ? request(at) : PINGS[random.below(3)](),
      );
      const marked = Array.from({ length: random.below(4) }, () => said[random.below(said.length)]);
      for (const entry of marked) entry.matters = true;
      const rows = transcriptOf(said);
      const shown = rows.flatMap((row) => row.entry ?? []);
      const isRequest = ({ message }) => message.bytes.at(-1) === (OpCode.closeSession & 0xff);
      const wanted = new Set([...marked, ...said.filter(isRequest).slice(-14)]);
      assert.deepEqual(shown, said.filter((entry) => wanted.has(entry)), `seed ${seed}`);
      assert.equal(countIn(rows), said.length, `seed ${seed}`);
    }
  });

  it("folds a vote that is repeated", () => {
    const vote = (leader) => came({ of: "notification" }, 4, leader);
    const rows = transcriptOf([vote(1), vote(1), vote(1), vote(2)]);
    assert.deepEqual(rows.map((row) => row.entry?.message.bytes[7] ?? row), [
      1,
      "2 left out: notification ×2",
      2,
    ]);
  });

  it("counts the messages that were too many to keep", () => {
    const said = [];
    for (let xid = 0; xid < 30_000; xid++) keep(said, request(xid));
    assert.ok(said.length <= 10_000);
    assert.equal(countIn(transcriptOf(said)), 30_000);
  });
});

describe("the report of a server", () => {
  let server;
  before(async () => {
    server = await startServer();
  });
  after(() => server.stop());

  async function reportOf(fault, id, wait = "60") {
    const faulty = await startFaulty(server.port, fault);
    try {
      const words = ["server", `127.0.0.1:${faulty.port}`, "--only", id, "--wait", wait];
      return (await runConform(words)).out;
    } finally {
      await faulty.stop();
    }
  }

  it("shows the one request of 200 whose reply is wrong", async () => {
    const reply = (
      one,
    ) => [one.header.xid === 90 ? { ...one, header: { ...one.header, xid: 0 } } : one];
    const out = await reportOf({ reply }, "framing/6");
    assert.match(out, /^ {2}… 91 left out: exists ×89, .*\n {2}a sent {2}exists header.xid=90 /m);
    assert.match(out, /^ {2}a came {2}reply header.xid=0 .*\n {4}000000 /m);
  });

  it("shows the request that set the watch, and the event that is one too many", async () => {
    const reply = (one) => one.kind === "event" ? [one, one] : [one];
    const out = await reportOf({ reply }, "watch/1");
    assert.match(out, /a sent {2}getData .*watch=true/);
    assert.equal(out.match(/a came {2}watch event .*\n {4}000000 /g)?.length, 2);
    assert.doesNotMatch(out, /sent {2}ping/);
  });

  it("does not say that nothing came where an event did", async () => {
    const reply = (one, asked) =>
      asked?.header.type === OpCode.setData && asked.body.record.path.endsWith("/a") ? [] : [one];
    const out = await reportOf({ reply }, "watch/9", "2");
    assert.match(out, /^ {2}nothing but 1 watch event came within 2 s; Java answers/m);
  });
});

describe("a request that a client does not send", () => {
  const { auth, ping, setWatches, setWatches2 } = OpCode;
  /** `done`: the connection and the act of each deed, and whether a step has taken it. */
  function sentences(acts, ...done) {
    const deeds = done.map(([on, act]) => ({ on, act, wrong: null }));
    const { sentence, instead } = missing(acts, deeds, deeds.filter((_, at) => done[at][2]));
    return [sentence, ...instead];
  }

  it("is the second one if one came before", () => {
    assert.deepEqual(sentences([setWatches, setWatches2], [1, setWatches2, true], [1, ping]), [
      "no second setWatches2 request came",
    ]);
    assert.deepEqual(sentences([auth], [1, auth, true], [2, "connect", true]), [
      "no second auth request came",
    ]);
  });

  it("may have come too early", () => {
    const done = [[2, "connect", true], [2, setWatches], [2, auth, true]];
    assert.deepEqual(sentences([setWatches], ...done), [
      "the setWatches request came before the auth request, and none after it",
    ]);
  });

  it("is named with what came in its place", () => {
    assert.deepEqual(sentences([setWatches2], [2, "connect", true], [2, setWatches], [2, ping]), [
      "no setWatches2 request came",
      "meanwhile came: 1 setWatches request",
    ]);
    assert.deepEqual(sentences(["connect"], [1, "dial"], [2, "dial"]), [
      "no connect request came",
      "meanwhile came: 2 connections",
    ]);
  });
});
