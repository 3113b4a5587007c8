// What zkpeer adds to the wire (docs/protocol/extensions.md). Members of different releases exchange
// these bytes, so today's code must read and write the samples of fixtures/extensions.txt.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { exchangeBytes } from "../../lib/server/admin/exchange.ts";
import { lostHistoriesIn, lostLine } from "../../lib/server/admin/lost_history.ts";
import {
  adminPortIn,
  adminPortLine,
  selfTestLine,
  selfTestReportIn,
} from "../../lib/server/admin/self_test_report.ts";
import { selfTestRequest } from "../../lib/server/admin/self_test_request.ts";
import { processLine, processReportIn } from "../../lib/server/admin/process_report.ts";
import { treeLine, treeReportIn } from "../../lib/server/admin/tree_report.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { drawUnlistedId, isUnlistedId } from "../../lib/server/peer/unlisted_observer/ids.ts";
import { Informant } from "../../lib/server/peer/unlisted_observer/informant.ts";
import { testElectionPort } from "../../lib/server/peer/self_test/test_connection.ts";
import { readQuorumPacket, writeQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { readFacts } from "../../lib/tools/remote/facts.ts";
import { wordOf } from "../../lib/server/requests/words.ts";
import { CLIENT_PORT, ELECTION_PORT } from "../../lib/sim/cluster.ts";
import { REFUSAL } from "../../lib/server/requests/request.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { SimClock } from "../../lib/sim/world.ts";
import { PacketType } from "../../lib/codec/txn/opcodes.ts";
import { isMove } from "../../lib/codec/txn/txn.ts";
import { clientPortsIn, clientPortsLine } from "../../lib/codec/wire/client_ports.ts";
import { notificationFrame, readNotification } from "../../lib/codec/wire/election.ts";
import { FrameSplitter } from "../../lib/codec/wire/frames.ts";
import * as packets from "../../lib/codec/wire/packets.ts";
import * as payloads from "../../lib/codec/wire/payloads.ts";
import { keptIn } from "../../lib/server/zab/election/abstention.ts";
import { Election, isQuestion } from "../../lib/server/zab/election/election.ts";
import { LeaderSizes } from "../../lib/server/zab/leader/sizes.ts";
import { Learner } from "../../lib/server/zab/learner/learner.ts";
import { requestOf } from "../../lib/server/zab/serving/requests.ts";
import { HeldClients } from "../peer/held_clients.ts";
import { at, LEARNER, LearnerHarness, zx } from "../support/fakes/zab.ts";
import { fromHex, toHex } from "../support/golden.ts";

const linesOf = (path) =>
  readFileSync(new URL(`../../${path}`, import.meta.url), "utf8").split("\n");

/** The samples of each row: text, or hex without blanks. */
const SAMPLES = {};
for (const line of linesOf("fixtures/extensions.txt").filter((line) => /^[^#]/.test(line))) {
  const [, name, sample] = /^(.+?): (.+)$/.exec(line);
  (SAMPLES[name] ??= []).push(sample[0] === '"' ? JSON.parse(sample) : sample.replaceAll(" ", ""));
}

const bytesAsText = (bytes) => String.fromCharCode(...bytes);
const labelsOf = (text) => text.match(/^[^:\n]+(?=: )/gm);
const notificationOf = (hex) => readNotification(fromHex(hex).subarray(4)).notification;
const packetOf = (hex) => readQuorumPacket(new Input(fromHex(hex)));

function written(write) {
  const out = new Output();
  write(out);
  return toHex(out.take());
}

const packetHex = (packet) => written((out) => writeQuorumPacket(out, packet));

/** The samples are read as these values, and the values are written as the samples. */
const means = (read, write, ...values) => (samples) => {
  assert.deepEqual(samples.map((sample) => read(sample)), values);
  assert.deepEqual(values.map((value) => write(value)), samples);
};

// ---- whole members ----------------------------------------------------------------------------------

/** Three simulated members, and a stranger who speaks to them. */
class Stage extends HeldClients {
  /** All that anybody has written since the members began to serve, in hex. */
  sent = [];
  stranger = {
    network: new SimNetwork(this.cluster.internet, this.own, "10.0.1.99"),
    newClock: () => new SimClock(this.own, { offset: 0 }),
    sasl: null,
  };

  constructor(settings = {}, kinds = []) {
    super({ kinds, settings: { "4lw.commands.whitelist": "*", ...settings } });
    this.cluster.internet.tap = (_, bytes) => this.sent.push(toHex(bytes));
  }

  hasSent = (hex) => this.sent.some((chunk) => chunk.includes(hex));

  /** Starts something that takes a callback, and returns its result. */
  wait(start) {
    let result;
    start((value) => result = value);
    assert.ok(this.world.runFor(10_000, () => result !== undefined), "no result");
    return result;
  }

  /** The answer of the leader, with one character for each byte. */
  ask(port, request) {
    const to = { host: this.leader.host, port };
    const { bytes } = this.wait((done) =>
      exchangeBytes(this.stranger, to, request, 5000, false, done, 1 << 20)
    );
    return bytesAsText(bytes);
  }

  /** The address of a port that gives this answer to anything. */
  answering(hex) {
    const address = { host: "10.0.1.99", port: ELECTION_PORT };
    this.stranger.network.listen(address, (link) => {
      link.attach({
        bytes: () => (link.write(fromHex(hex)), link.end()),
        drained() {},
        closed() {},
      });
    }, () => {});
    return address;
  }
}

/** A follower of such a leader has wanted to renew its leases. */
async function renewing(leader) {
  const stage = new Stage({}, ["zkpeer", "zkpeer", leader]);
  await stage.run(async () => {
    await stage.sleep(100);
    const [{ proc, peer }] = stage.others;
    proc.run(() => peer.server.backend.renewLeases());
    await stage.sleep(100);
  });
  return stage;
}

const testsConnection = (consults) => ([greeting]) => {
  const stage = new Stage();
  const to = { host: stage.leader.host, port: ELECTION_PORT };
  stage.wait((done) => testElectionPort({ ...stage.stranger, consults }, to, 1000, done));
  assert.ok(stage.sent.includes(greeting));
  assert.match(stage.ask(ELECTION_PORT, bytesAsText(fromHex(greeting))), /Outlook: /);
};

/** Three members, after a follower has reported a session to its leader. */
async function reported() {
  const stage = new Stage();
  await stage.run(async () => {
    await (await stage.at(stage.others[0])).exists("/");
    await stage.sleep(3000);
  });
  return stage;
}

// ---- single machines --------------------------------------------------------------------------------

const isMajority = (sids) => [...sids].length >= 2;
const election = (sid) =>
  new Election({
    sid,
    voters: new Set([1n, 2n, 3n]),
    isVoter: true,
    isObserver: false,
    mayStandAlone: null,
    weightOf: () => 1n,
    isQuorum: isMajority,
    isLed: isMajority,
    configText: "version=0",
    configVersion: 0n,
  });
const LOOK = { type: "look", zxid: zx(5, 7), currentEpoch: 5n };

/** The first notification that a machine sends at the last of these events. */
function said(machine, ...events) {
  const effects = events.map((event) => machine.step(event, at(0))).at(-1);
  const sent = effects.find(({ notification }) => notification !== undefined);
  return sent && toHex(notificationFrame(sent.notification, 44));
}

/** Voter 2 looks, and gets a sample. Returns for whom it votes in its answer, if it gives one. */
function answerTo(sample, from = 1n) {
  const notified = { type: "notified", from, notification: notificationOf(sample) };
  const answer = said(election(2n), LOOK, notified);
  return answer && notificationOf(answer).leader;
}

function servingLearner() {
  const learner = new LearnerHarness();
  learner.step({ type: "linked" });
  for (
    const packet of [
      packets.leaderInfoPacket(6n),
      packets.bare(PacketType.DIFF, zx(5, 7)),
      packets.newLeaderPacket(6n, "version=0"),
      packets.bare(PacketType.UPTODATE, -1n),
    ]
  ) {
    learner.hear(packet);
    learner.settle();
  }
  return learner;
}

/** The ACKEPOCH of a learner that is offered the epoch 7. */
function ackEpochOf(options) {
  const learner = new Learner({ ...LEARNER, ...options });
  const effects = [
    { type: "linked" },
    { type: "packet", packet: packets.leaderInfoPacket(7n) },
    { type: "saved", file: "accepted", epoch: 7n },
  ].flatMap((event) => learner.step(event, at(0)));
  return packetHex(effects.find(({ packet }) => packet?.type === PacketType.ACKEPOCH).packet);
}

/** The sample has this id and no other of ours. */
const hasId = (says, write) => ([sample]) => {
  const { saysDiskLow, saysMemoryLow, saysCutsExactly, saysStoresFirst } = payloads;
  const all = [saysDiskLow, saysMemoryLow, saysCutsExactly, saysStoresFirst];
  assert.deepEqual(all.filter((one) => one(packetOf(sample))), [says]);
  assert.equal(write(), sample);
};
const pingReply = (isDiskLow, isMemoryLow) => () =>
  written((out) => payloads.writePingReply(out, zx(5, 7), [], isDiskLow, isMemoryLow));

// ---- the rows ---------------------------------------------------------------------------------------

const FINE = { failures: [], doubts: [], mute: [] };
const reports = (...parts) =>
  means(selfTestReportIn, selfTestLine, ...parts.map((part) => ({ ...FINE, ...part })));
const failures = (...codes) => ({
  failures: codes.map((code) => ({ code, other: null, why: "" })),
});
const late = (isLasting, cause) => ({ lateness: { isLasting, cause, why: "it runs late" } });

const PROCESS = {
  sid: 2n,
  start: "1800000000000+41.5",
  lastEnd: "",
  emptyStart: null,
};
const processes = (...parts) =>
  means(processReportIn, processLine, ...parts.map((part) => ({ ...PROCESS, ...part })));

/** These change with each release. */
const withoutNumbers = (text) => text.replace(/\d+/g, "N");

const CHECKS = {
  "version"([sample]) {
    const [line, ...rest] = new Stage().ask(CLIENT_PORT, "srvr").split(/(?<=\n)/);
    assert.equal(withoutNumbers(line), withoutNumbers(sample));
    const { isZkpeer, release } = readFacts(sample + rest.join(""));
    assert.deepEqual([isZkpeer, release], [true, "3.9.6"]);
  },
  "own version"([sample]) {
    const stage = new Stage();
    assert.ok(withoutNumbers(stage.ask(CLIENT_PORT, "mntr")).includes(withoutNumbers(sample)));
    assert.equal(readFacts(stage.ask(CLIENT_PORT, "srvr"), sample).version, "1.2.0");
  },
  "self-test request"(samples) {
    const read = (sample) => {
      const frames = new FrameSplitter(1000, "client port");
      frames.queue.push(fromHex(sample));
      return wordOf(frames);
    };
    assert.deepEqual(samples.map(read), [-1n, 1000n].map((mask) => ({ word: "srvr", mask })));
    const requests = samples.map((sample) => bytesAsText(fromHex(sample)));
    assert.deepEqual([selfTestRequest(null), selfTestRequest(1000)], requests);
    assert.deepEqual(
      labelsOf(new Stage().ask(CLIENT_PORT, requests[0])).slice(0, 5),
      ["Outlook", "Admin port", "Process", "Tree", "Zookeeper version"],
    );
  },
  "self-test report": reports(
    {
      failures: [{ code: "disk-fails", other: null, why: "a write has failed" }],
      doubts: [{ code: "election-port-unreachable", other: 2n, why: "no answer" }],
      mute: [3n],
    },
    failures(
      ...["disk-hangs", "disk-unwritable", "few-handles", "port-closed", "certificate-expired"],
      ...["quorum-port-unreachable", "certificate-ends", "certificate-not-loaded"],
    ),
  ),
  "unfit certificate": reports(failures("certificate-unfit")),
  "missing files": reports(failures("files-missing")),
  "lateness": reports(late(true, "throttled"), late(true, "busy"), late(false, "held-up")),
  "admin port": means(adminPortIn, (port) => adminPortLine(port || null), 8080, 0),
  "process": processes({ lastEnd: "the leader is silent" }),
  "empty start": processes(
    { emptyStart: { state: "waits", sids: [1n, 3n] } },
    { emptyStart: { state: "waits", sids: [] } },
    { emptyStart: { state: "voted", sids: [1n, 3n] } },
    { emptyStart: { state: "lacks", sids: [1n] } },
    { emptyStart: { state: "logs", sids: [1n, 2n] } },
    { emptyStart: { state: "yields", sids: [1n] } },
  ),
  "tree": means(
    treeReportIn,
    treeLine,
    { zxid: zx(1, 42), znodes: 17, digest: -(2n ** 62n) - 1n, fitsLeader: true },
    { zxid: 0n, znodes: 5, digest: null, fitsLeader: null },
  ),
  "lost histories": means(lostHistoriesIn, lostLine, [
    {
      snapshots: "/data/lost-history-2",
      logs: "/log/lost-history-2",
      isProven: true,
      zxid: "0x10000002a",
    },
    { snapshots: "/data/lost-history-1", logs: "/data/lost-history-1", isProven: null, zxid: null },
  ]),

  "connection test": testsConnection(false),
  "consulting connection test": testsConnection(true),
  "answer to a connection test"([sample]) {
    const stage = new Stage();
    const to = stage.answering(sample);
    const { report } = stage.wait((done) => testElectionPort(stage.stranger, to, 1000, done));
    assert.deepEqual(report, FINE);
    const answer = stage.ask(ELECTION_PORT, bytesAsText(fromHex(SAMPLES["connection test"][0])));
    const [sent, wanted] = [toHex(Uint8Array.from(answer, (c) => c.charCodeAt(0))), sample]
      .map(notificationOf).map((vote) => ({ ...vote, config: withoutNumbers(vote.config) }));
    assert.deepEqual(sent, { ...wanted, config: `${wanted.config}Client ports: N.N.N.N:N\n` });
  },
  "client ports"([sample]) {
    const ports = (host) => [{ host: "10.0.0.5", port: 2181 }, { host, port: 2281 }];
    assert.equal(clientPortsLine(ports("0.0.0.0")), sample);
    assert.deepEqual(clientPortsIn(sample, "zk1"), ports("zk1"));
  },
  "question"([sample]) {
    assert.ok(isQuestion(notificationOf(sample)));
    const follow = { type: "designated", leader: 3n, zxid: zx(5, 7), state: 1 };
    assert.equal(said(election(1n), follow, { type: "ask", to: [2n] }), sample);
  },
  "standing aside"([sample]) {
    assert.equal(said(election(1n), { ...LOOK, asideMs: 2000 }), sample);
    // Without the epoch −1, this vote would beat that of a first start, by its sid.
    const notification = { ...notificationOf(sample), leader: 3n };
    const firstStart = { ...LOOK, zxid: 0n, currentEpoch: 0n };
    const answer = said(election(2n), firstStart, { type: "notified", from: 3n, notification });
    assert.notEqual(answer && notificationOf(answer).leader, 3n);
  },
  "abstention"(samples) {
    const floor = { currentEpoch: 5n, lastZxid: zx(5, 7) };
    const histories = [{ currentEpoch: 0n, lastZxid: 0n }, {
      currentEpoch: 4n,
      lastZxid: zx(3, 9),
    }];
    assert.equal(samples.length, histories.length);
    histories.forEach((kept, at) => {
      const look = { ...LOOK, zxid: kept.lastZxid, currentEpoch: 0n, empty: { floor, kept } };
      assert.equal(said(election(1n), look), samples[at]);
      assert.deepEqual(keptIn(notificationOf(samples[at])), kept);
      assert.equal(answerTo(samples[at]), 2n);
    });
  },
  "unlisted observer's id"([sample]) {
    const sid = BigInt(`0x${sample}`);
    assert.deepEqual([isUnlistedId(sid), isUnlistedId(sid - 1n)], [true, false]);
    assert.equal(drawUnlistedId({ below: () => 0 }), sid);
  },
  "unlisted observer's question"([sample]) {
    const stage = new Stage();
    const sid = BigInt(`0x${SAMPLES["unlisted observer's id"][0]}`);
    const to = { host: stage.leader.host, port: ELECTION_PORT };
    const answer = stage.wait((done) => new Informant(to, sid, 1000, stage.stranger).ask(done));
    assert.ok(stage.sent.includes(sample));
    assert.equal(answer.leader, stage.leader.sid);
  },

  async "probe"([sample]) {
    assert.ok((await reported()).hasSent(sample));
    assert.deepEqual(packetOf(sample), packets.revalidatePacket(packets.PROBE_SESSION, 0));
  },
  async "urgent probe"([sample]) {
    assert.ok((await renewing("zkpeer")).hasSent(sample));
  },
  async "early report"([sample]) {
    const stages = [await renewing("3.9"), await renewing("zkpeer")];
    assert.deepEqual(stages.map((stage) => stage.hasSent(sample)), [true, false]);
  },
  async "age"([sample]) {
    const heard = servingLearner();
    const [effect] = heard.learner.step({ type: "packet", packet: packetOf(sample) }, at(0));
    assert.deepEqual(effect, { type: "revalidated", sessionId: 0n, valid: false, ageMs: 3 });
    const anyAge = new RegExp(sample.replace("0000000000000003", "0{14}.."));
    assert.ok((await reported()).sent.some((chunk) => anyAge.test(chunk)));
  },
  async "move"([sample]) {
    const txn = packets.txnOf(packetOf(sample), 0);
    assert.ok(isMove(txn));
    const stage = new Stage();
    await stage.run(async () => {
      const zk = await stage.at(stage.others[0]);
      stage.reconnect(zk);
      await stage.until(() => zk.seen.includes("connected"));
      await zk.exists("/");
    });
    const [session, time] = [txn.header.clientId, txn.header.time]
      .map((value) => written((out) => out.long(value)));
    const ofAnySession = new RegExp(sample.replace(session, ".{16}").replace(time, ".{16}"));
    assert.ok(stage.sent.some((chunk) => ofAnySession.test(chunk)));
  },
  "refusal"([sample]) {
    const ids = { sessionId: 0x01a3185c50000000n, cxid: 7 };
    const { body, ...rest } = requestOf(packetOf(sample));
    assert.deepEqual({ ...rest, body: Uint8Array.from(body) }, { ...ids, ...REFUSAL });
  },
  "low disk": hasId(payloads.saysDiskLow, pingReply(true, false)),
  "low memory": hasId(payloads.saysMemoryLow, pingReply(false, true)),
  "exact cuts": hasId(payloads.saysCutsExactly, () => ackEpochOf({ acceptedEpoch: 6n })),
  "stores first": hasId(
    payloads.saysStoresFirst,
    () => ackEpochOf({ isObserver: true, votesUnder: () => true }),
  ),
  "size test"([sample]) {
    assert.deepEqual(servingLearner().hear(packetOf(sample)), ["pong 0x500000007"]);
    const sent = [];
    const send = (_, packet) => sent.push(packetHex(packet));
    new LeaderSizes({ followers: [{ takes: 0, countPing: () => 1 }], observers: [], send }).ask(
      8,
      zx(5, 7),
    );
    assert.deepEqual(sent, [sample]);
  },
  "empty txn"([sample]) {
    assert.ok(packets.isEmptyTxnAfterCut(packets.txnOf(packetOf(sample), 0)));
    assert.equal(
      packetHex(packets.txnPacket(PacketType.PROPOSAL, packets.emptyTxnAfterCut(zx(5, 8)))),
      sample,
    );
  },
  async "favour"([sample]) {
    assert.ok(!packets.isEmptyTxnAfterCut(packets.txnOf(packetOf(sample), 0)));
    const stage = new Stage();
    await stage.run(async () => assert.equal(await stage.stepDown(stage.others[0].sid), null));
    const time = written((out) => out.long(1_800_000_000_000n));
    const atAnyTime = new RegExp(sample.replace(time, ".{16}"));
    assert.ok(stage.sent.some((chunk) => atAnyTime.test(chunk)));
  },
};

describe("what zkpeer adds to the wire", () => {
  it("has the same rows in the table, the samples and the checks", () => {
    const rows = linesOf("docs/protocol/extensions.md").filter((line) => line.startsWith("| "));
    const names = rows.slice(2).map((row) => row.split("|")[1].trim());
    assert.deepEqual(Object.keys(SAMPLES), names);
    assert.deepEqual(Object.keys(CHECKS), names);
  });

  for (const [name, check] of Object.entries(CHECKS)) {
    it(`keeps its bytes: ${name}`, () => check(SAMPLES[name]));
  }

  it('lacks the offer of 1.3.0, which a leader answers with "not valid", as Java does', async () => {
    const stage = new Stage();
    const OFFER = -1;
    const answer = (valid) => `00000009${"00".repeat(8)}${valid ? "01" : "00"}ffffffff`;
    await stage.run(async () => {
      const [{ proc, peer }] = stage.others;
      proc.run(() => (peer.server.backend.revalidate(packets.PROBE_SESSION, OFFER), peer.busy()));
      await stage.sleep(100);
    });
    assert.ok(stage.hasSent(packetHex(packets.revalidatePacket(packets.PROBE_SESSION, OFFER))));
    assert.deepEqual([false, true].map((valid) => stage.hasSent(answer(valid))), [true, false]);
  });

  it("may get lines, fields, codes and causes of a later release", () => {
    const later = { ...FINE, ...failures("new-code"), ...late(true, "new-cause"), newField: 1 };
    assert.deepEqual(
      selfTestReportIn(`New: line\n${selfTestLine(later)}`),
      { ...FINE, ...failures("disk-fails"), ...late(true, "held-up") },
    );
  });
});
