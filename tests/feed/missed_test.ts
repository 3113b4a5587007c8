// What an unlisted observer's side link reads of a leader's answer, and how it ends. The test plays
// the leader.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { sourceOf } from "../../lib/tools/feed/peer_source.ts";
import { readQuorumPacket, writeQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import {
  bare,
  informPacket,
  leaderInfoPacket,
  newLeaderPacket,
  txnPacket,
} from "../../lib/codec/wire/packets.ts";
import { bytesOf } from "../support/clients/hostile.ts";
import { FakeLink } from "../support/fakes/link.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { LEARNER, txnAt, zx } from "../support/fakes/zab.ts";

const DIFF = bare(PacketType.DIFF, zx(6, 9));
const inform = (zxid) => informPacket(txnAt(zxid), null);
const found = (...txns) => ({ kind: "found", txns });
const failed = (why) => ({ kind: "failed", why });

/** A question for the transactions after 0x500000001. Its answers show each by its zxid. */
function ask(extent = "all", hasLeader = true) {
  const [world, link] = [new World(1), new FakeLink()];
  const asked = {
    link,
    sent: [],
    answers: [],
    wait: (ms) => world.runUntil(world.now + ms),
    hear: (packet) => link.handler.bytes(bytesOf((out) => writeQuorumPacket(out, packet))),
    lead(epoch, ...packets) {
      asked.dialled(link);
      [leaderInfoPacket(epoch), ...packets].forEach(asked.hear);
      return [...asked.answers, link.state];
    },
  };
  link.write = (bytes) => asked.sent.push(readQuorumPacket(new Input(bytes))) > 0;
  const keep = (name, call) => (asked[name] = call, { close: () => asked[name] = null });
  const side = {
    options: { ...LEARNER, addresses: [link.remote], packetLimit: 1 << 20 },
    network: { dial: (_to, _within, done) => keep("dialled", done) },
    limit: (exceeded) => keep("exceeded", exceeded),
  };
  const source = sourceOf({
    unlistedObserver: { sideLink: () => hasLeader ? side : null },
    newClock: () => new SimClock(new Process(world, "observer"), { offset: 0 }),
  });
  asked.question = source.askMissed(zx(5, 1), extent, ({ txns, ...rest }) => {
    asked.answers.push(txns ? { ...rest, txns: txns.map(({ header }) => header.zxid) } : rest);
  });
  return asked;
}

describe("a question for missed transactions", () => {
  it("does not wait for the rest if it wants only the first", () => {
    for (const type of [PacketType.PROPOSAL, PacketType.INFORM]) {
      const first = txnPacket(type, txnAt(zx(5, 2)));
      assert.deepEqual(ask("first").lead(5n, DIFF, first), [found(zx(5, 2)), "destroyed"]);
      assert.deepEqual(ask("all").lead(5n, DIFF, first), ["open"]);
    }
  });

  const rest = [inform(zx(6, 1)), newLeaderPacket(6n, null)];
  const reconfig = informPacket(txnAt(zx(5, 2), OpCode.reconfig), 1n);
  const rows = [
    ["a DIFF", "all", [DIFF, inform(zx(5, 2)), ...rest], found(zx(5, 2), zx(6, 1))],
    ["a reconfig", "first", [DIFF, reconfig, ...rest], found(zx(5, 2), zx(6, 1))],
    ["a hole", "first", [DIFF, inform(zx(5, 3))], { kind: "gone" }],
    ["SNAP", "all", [bare(PacketType.SNAP, zx(6, 9))], { kind: "gone" }],
    ["TRUNC", "all", [bare(PacketType.TRUNC, zx(4, 8))], { kind: "unknown", last: zx(4, 8) }],
  ];
  for (const [what, extent, packets, answer] of rows) {
    it(`ends as ${answer.kind} after ${what}, and acks no NEWLEADER`, () => {
      const { lead, sent } = ask(extent);
      assert.deepEqual(lead(6n, ...packets), [answer, "destroyed"]);
      const hello = [[PacketType.OBSERVERINFO, zx(5, 0)], [PacketType.ACKEPOCH, zx(5, 1)]];
      assert.deepEqual(sent.map(({ type, zxid }) => [type, zxid]), hello);
    });
  }

  it("fails after initLimit ticks without a byte", () => {
    const { lead, link, wait, answers } = ask();
    lead(6n, DIFF);
    wait(999);
    link.handler.bytes(Uint8Array.of(0));
    wait(999);
    assert.deepEqual(answers, []);
    wait(1);
    assert.deepEqual(answers, [failed("the leader was silent for 1000 ms")]);
  });

  it("says why it has no link, and leaves nothing open", () => {
    const rows = [
      [({ dialled }) => dialled(new Fault("LINK", "refused")), failed("refused")],
      [({ dialled }) => dialled(new Fault("LENGTH", "large")), { kind: "costly", why: "large" }],
      [({ exceeded }) => exceeded("slow"), failed("slow")],
      [
        ({ lead, link }) => (lead(6n), link.handler.closed(new Fault("LINK", "reset"))),
        failed("reset"),
      ],
      [({ lead, question }) => (lead(6n), question.close())],
    ];
    for (const [end, ...answers] of rows) {
      const asked = ask();
      end(asked);
      asked.wait(60_000);
      assert.deepEqual([asked.answers, asked.dialled, asked.exceeded], [answers, null, null]);
    }
  });

  it("fails in a later turn if there is no leader, unless it is closed", () => {
    const [open, closed] = [ask("all", false), ask("all", false)];
    closed.question.close();
    for (const { wait } of [open, closed]) wait(1);
    assert.deepEqual([open.answers, closed.answers], [[failed("there is no leader")], []]);
  });
});

it("the source of a feed shows the present state of its observer, and passes on requests", () => {
  assert.throws(() => sourceOf({ unlistedObserver: null }), /is an unlisted observer/);
  const calls = [];
  const call = (...args) => calls.push(args);
  const unlistedObserver = { epoch: 5n, askSnapshot: call, fellBehind: call };
  const peer = { unlistedObserver, store: { dirs: { logs: "/data" } } };
  const source = sourceOf(peer, new MemoryDisk());
  Object.assign(peer, { tree: null, replica: { isStale: true, missesDigest: false } });
  const { tree, epoch, isReceiving, missesDigest } = source;
  assert.deepEqual([tree, epoch, isReceiving, missesDigest], [null, 5n, true, false]);
  assert.equal(source.kept(1n, 2n), null);
  source.askSnapshot("wrong");
  source.fellBehind("slow", Boolean);
  assert.deepEqual(calls, [["wrong"], ["slow", Boolean]]);
});
