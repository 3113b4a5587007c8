// The table of client hosts agrees with a plain model of seeded workloads. Where the capture is
// damaged, it may know less, but it shows no false figure.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { Decoder } from "../../../lib/tools/capture/decoder.ts";
import { ROWS_MAX } from "../../../lib/tools/capture/incidents/findings/finding.ts";
import { runHere } from "../../support/fakes/io.ts";
import {
  b32,
  Conversation,
  damage,
  merged,
  pcapFile,
  put,
  seeded,
  SESSION,
} from "../../capture/capture_build.ts";
import {
  close,
  data,
  framed,
  getData,
  hello,
  hostWorkload,
  PING,
  PONG,
  record,
  sessionBytes,
  welcome,
} from "./host_workload.ts";

const folder = mkdtempSync(join(tmpdir(), "zkpeer-hosts-"));
after(() => rmSync(folder, { recursive: true }));

const SEEDS = [...Array.from({ length: 16 }, (_, i) => i + 1), 53, 100];
/** The packets of one turn take up to this long. */
const SLACK_MS = 0.5;
const COUNTS = ["connections", "opened", "closedByHost", "closedByServer"];

function factsOf(frames, options) {
  const decoder = new Decoder(null, null, options);
  decoder.push(pcapFile(frames));
  decoder.end();
  return decoder.facts();
}
const rowsOf = (...talks) => factsOf(merged(...talks)).hosts.rows;

async function decode(format, ...talks) {
  const file = join(folder, "hosts.pcap");
  writeFileSync(file, pcapFile(merged(...talks)));
  return (await runHere(["decode", "-f", format, file])).out;
}

const sum = (numbers) => [...numbers].reduce((a, b) => a + b, 0);
const pick = (row, keys) => Object.fromEntries(keys.map((key) => [key, row[key]]));
const snapped = (frames, length) =>
  frames.map(({ time, bytes }) => ({
    time,
    bytes: bytes.subarray(0, length),
    wireLength: bytes.length,
  }));

function assertTimes({ usualMs, longestMs }, { times }, what) {
  const sorted = [...times].sort((a, b) => a - b);
  const median = sorted[Math.ceil(sorted.length / 2) - 1];
  assert.ok(Math.abs(longestMs - sorted.at(-1)) <= SLACK_MS, `${what}: longest ${longestMs}`);
  assert.ok(usualMs >= median && usualMs <= 1.07 * (median + SLACK_MS), `${what}: ${usualMs}`);
}

function assertWhole(row, real, kind, what) {
  assert.deepEqual(pick(row, COUNTS), pick(real, COUNTS), what);
  assert.deepEqual([row.closedByUnknown, row.unansweredMs], [0, null], what);
  assert.equal(row.encrypted, kind === "plain" ? 0 : real.connections, what);
  for (const way of ["sent", "received"]) {
    assert.deepEqual(row[way], { ...real[way], hasMoreRecords: false }, what);
  }
  assertTimes(row, real, what);
  assert.deepEqual(
    [row.replies, row.errors, row.expiredSessions],
    [real.replies, sum(real.errors.values()), real.expiredSessions],
    what,
  );
  assert.equal(
    real.errors.get(row.commonestError) ?? 0,
    Math.max(0, ...real.errors.values()),
    what,
  );
  assert.deepEqual(
    row.timeouts.flatMap((one) => Array(one.connections).fill([one.askedMs, one.givenMs])),
    real.timeouts,
    what,
  );
}

function assertNothingFalse(row, real, what) {
  for (const key of [...COUNTS, "replies", "expiredSessions"]) {
    assert.ok(row[key] <= real[key], `${what}: ${key} ${row[key]} for ${real[key]}`);
  }
  assert.ok(row.errors <= sum(real.errors.values()), what);
  assert.ok(row.commonestError === null || real.errors.has(row.commonestError), what);
  for (const way of ["sent", "received"]) {
    const { bytes, records, hasMoreRecords } = row[way];
    // A lost FIN right after lost bytes looks like one more byte.
    assert.ok(bytes <= real[way].bytes + real.connections, `${what}: ${bytes} bytes`);
    assert.ok(records <= real[way].records, `${what}: ${records} records`);
    if (bytes >= real[way].bytes && !hasMoreRecords) assert.equal(records, real[way].records, what);
  }
  for (const ms of [row.usualMs, row.longestMs].filter((ms) => ms !== null)) {
    const isReal = real.times.some((one) => ms >= one - SLACK_MS && ms <= 1.07 * (one + SLACK_MS));
    assert.ok(isReal, `${what}: no answer took ${ms} ms`);
  }
  assert.ok((row.unansweredMs ?? 0) <= Math.max(...real.times) + SLACK_MS, `${what}: unanswered`);
  for (const { askedMs, givenMs } of row.timeouts) {
    assert.deepEqual([askedMs, givenMs], real.timeouts[0], what);
  }
}

for (const kind of ["plain", "tls", "tls in mid-stream"]) {
  describe(`the table of hosts, ${kind},`, () => {
    const workloads = SEEDS.map((seed) => ({ seed, ...hostWorkload(seed, kind) }));
    const each = (damaged, check) => {
      for (const { seed, frames, model } of workloads) {
        const { rows, isPartial } = factsOf(damaged(frames, seed)).hosts;
        assert.deepEqual(rows.map(({ host }) => host).sort(), [...model.keys()], `seed ${seed}`);
        assert.equal(isPartial, false);
        for (const row of rows) check(row, model.get(row.host), `seed ${seed}, ${row.host}`);
      }
    };
    const isWhole = (row, real, what) => assertWhole(row, real, kind, what);

    it("agrees with the model", () => each((frames) => frames, isWhole));

    it("counts a repeated packet once", () =>
      each((frames, seed) => damage(frames, "duplicate", seed), isWhole));

    for (const harm of ["lose", "cut", "reorder"]) {
      it(`shows no false figure after the damage "${harm}"`, () =>
        each((frames, seed) => damage(frames, harm, seed), assertNothingFalse));
    }

    for (const length of [74, 96, 128, 256]) {
      it(`keeps connections and bytes exact with a snap length of ${length}`, () =>
        each((frames) => snapped(frames, length), (row, real, what) => {
          assertNothingFalse(row, real, what);
          assert.deepEqual(pick(row, COUNTS), pick(real, COUNTS), what);
          assert.equal(row.sent.bytes, real.sent.bytes, what);
          assert.equal(row.received.bytes, real.received.bytes, what);
          if (kind === "plain") return;
          assert.equal(row.encrypted, real.connections, what);
          assertTimes(row, real, what);
        }));
    }
  });
}

const random = seeded(1);
const talk = (host, port = 2181, time = 0) =>
  new Conversation([host, 40_000 + time], ["10.0.0.1", port], { time: time * 1e9 });
const session = (host, id, time = 0, askedMs = 30_000) =>
  talk(host, 2181, time).open().send(0, hello(askedMs)).send(1, welcome(30_000, id));
const secret = (host, port = 2281) =>
  talk(host, port).send(0, put(record(50, random), record(50, random))).wait(5e6)
    .send(1, put(record(60, random), record(60, random)));

describe("the table of hosts", () => {
  it("does not blame the second FIN if the capture lacks the first", () => {
    for (const side of [0, 1]) {
      const closed = close(session("10.0.2.1", 1), side);
      closed.frames.splice(-3, 1);
      const [{ closedByHost, closedByServer }] = rowsOf(closed);
      assert.deepEqual([closedByHost, closedByServer], [1 - side, side]);
    }
  });

  it("shows a wait that never ended, but not in a capture of one direction", async () => {
    const stalled = secret("10.0.2.1").send(0, record(50, random)).wait(9e9)
      .send(0, record(50, random));
    assert.match(await decode("summary", stalled), /10\.0\.2\.1 .* 5\.0 +>9000\n +> means/);
    const up = stalled.frames.filter(({ bytes }) => bytes[28] === 2);
    assert.equal(factsOf(up).hosts.rows[0].unansweredMs, null);
  });

  it("counts such a wait up to the end of the capture, unless that has lost packets", () => {
    const stalled = secret("10.0.2.1").send(0, record(50, random));
    const other = session("10.0.2.2", 1, 4).send(0, getData(1)).send(1, data(1));
    const waitOf = () => rowsOf(stalled, other).find(({ encrypted }) => encrypted).unansweredMs;
    assert.equal(Math.round(waitOf()), 3995);
    other.frames.splice(-4, 1);
    assert.equal(Math.round(waitOf()), 0);
  });

  it("times the pings of a connection that is older than the capture", () => {
    const idle = talk("10.0.2.1");
    for (const ms of [3, 4000, 3]) idle.wait(1e9).send(0, PING).wait(ms * 1e6).send(1, PONG);
    assert.equal(Math.round(rowsOf(idle)[0].longestMs), 4000);
  });

  it("takes the same end for the server as the messages do, also with a low client port", async () => {
    const late = new Conversation(["10.0.2.1", 20_000], ["10.0.0.1", 2281])
      .send(0, put(record(50, random), record(50, random)))
      .send(1, put(record(60, random), record(60, random)));
    assert.deepEqual(rowsOf(late).map(({ host }) => host), ["10.0.2.1"]);
    assert.match(await decode("jsonl", late), /"recognised".*"from":"10.0.2.1:20000"/);
  });

  it("has refused attempts, but neither members nor other services", () => {
    const refused = talk("10.0.2.2").flags(0, 2).reset(1);
    const others = [2888, 3888, 8080].map((port) => secret("10.0.0.2", port));
    const foreign = talk("10.0.2.3", 5432).open().send(0, new Uint8Array(99).fill(7));
    assert.deepEqual(
      rowsOf(refused, foreign, ...others).map((row) => pick(row, ["host", ...COUNTS])),
      [
        { host: "10.0.2.2", connections: 1, opened: 1, closedByHost: 0, closedByServer: 1 },
      ],
    );
  });

  it("follows the findings, and names the ways to see more under TLS", async () => {
    const text = await decode("summary", secret("10.0.2.24"));
    assert.deepEqual(text.split("\n").slice(0, 6), [
      "no findings, but connections with TLS could not be read",
      "",
      "client hosts at port 2281, in the whole capture",
      "             connections    closed by      host sent  host received     answer, ms",
      "  host        all opened  host server  bytes records  bytes records  usual longest",
      "  10.0.2.24     1      0     0      0  110 B       2  130 B       2    5.0     5.0",
    ]);
    const ways = /zkpeer top .* zkpeer observe .* zkpeer tap .* Wireshark with a key log/;
    assert.match(text.replace(/\s+/g, " "), ways);
    assert.match(text, /\n\nJudged: [^\n]*\n$/);
    const json = JSON.parse(await decode("summary-json", secret("10.0.2.24")));
    assert.deepEqual(json.hosts.rows, rowsOf(secret("10.0.2.24")));
    assert.match(json.advice, ways);
    assert.doesNotMatch(await decode("summary", session("10.0.2.1", 1)), /TLS/);
  });

  it("is in the report, with the errors and with lanes that are named by host", async () => {
    const failing = session("10.0.2.7", 1).send(0, getData(1)).send(1, data(1, -101));
    const page = await decode("html", failing, secret("10.0.2.8"));
    const { hosts, tables, lanes, judged } = JSON.parse(/>(\{"start".*?)<\/script>/s.exec(page)[1]);
    assert.deepEqual(hosts.rows.map((cells) => [cells[0], cells.at(-1)]), [
      ["10.0.2.8", "-"],
      ["10.0.2.7", "50% NONODE"],
    ]);
    assert.match(hosts.notes.at(-1), /^TLS hides/);
    assert.equal(tables.find(({ title }) => title === "errors").rows[0].note, "NONODE getData /a");
    assert.deepEqual(lanes.filter(({ isClient }) => isClient).map(({ heading }) => heading), [
      ["10.0.2.7", "1…0001"],
      ["10.0.2.8", ":40000"],
    ]);
    assert.match(judged, /^Judged/);
  });

  it("lists a quiet host that stands out, among many busy ones", async () => {
    const busy = Array.from(
      { length: 40 },
      (_, i) => session(`10.0.3.${i}`, i + 9).send(0, getData(1)).send(1, data(1, 0, 5000 + i)),
    );
    const text = await decode(
      "summary",
      session("10.0.2.1", 1).send(0, getData(1)).send(1, data(1, -101)),
      session("10.0.2.2", 2).send(0, getData(1)).wait(80e6).send(1, data(1)),
      session("10.0.2.3", 3, 0, 100_000),
      close(session("10.0.2.4", 4), 1),
      ...busy,
    );
    const table = /client hosts.*?\n\n/s.exec(text)[0];
    for (const row of [/2\.1 .* 50% NONODE/, /2\.2 .* 80\.0 /, /2\.3 .* 100 +30 /, /2\.4 /]) {
      assert.match(table, row);
    }
    assert.match(table, /errors\n {2}10\.0\.3\.39 /);
    assert.match(table, /Not listed: 34 more hosts with 17\d\.\d kB/);
  });

  it("keeps a bounded number of hosts, with the busiest and the one with errors", () => {
    const decoder = new Decoder(null, null);
    const add = ({ frames }) => decoder.push(pcapFile(frames).subarray(24));
    decoder.push(pcapFile([]));
    add(close(session("10.0.2.1", 1).send(0, getData(1)).send(1, data(1, -102)), 0));
    const { sessions } = decoder.correlator;
    assert.notEqual(sessions.clientOf(SESSION), null);
    for (let i = 0; i < ROWS_MAX + 100; i++) {
      const client = [`10.1.${i >> 8}.${i & 255}`, 40_000];
      const one = new Conversation(client, ["10.0.0.1", 2181], { time: 1e9 + i * 1e5 });
      add(close(one.open().send(0, hello(30_000)).send(1, welcome(30_000, i + 9)), 0));
    }
    add(session("10.0.2.2", 2, 9).send(0, getData(1)).send(1, data(1, 0, 9000)));
    decoder.end();
    const { rows, isPartial } = decoder.facts().hosts;
    assert.ok(sessions.has(SESSION) && sessions.clientOf(SESSION) === null, "its buffers are free");
    assert.ok(isPartial && rows.length <= ROWS_MAX, `${rows.length} rows`);
    assert.deepEqual(rows.slice(0, 2).map(({ host }) => host), ["10.0.2.2", "10.0.2.1"]);
  });
});

it("the finding about a herd names its hosts, up to a few", () => {
  const event = framed(...[-1, -1, -1, 0, 3, 3, 2].map(b32), [47, 97]);
  const textOf = (hosts) => {
    const woken = Array.from({ length: 60 }, (_, i) => {
      const client = [`10.0.2.${hosts(i)}`, 40_000 + i];
      return new Conversation(client, ["10.0.0.1", 2181], {
        time: i * 1e6,
        isn: [i << 20, i << 21],
      })
        .open().send(0, hello(30_000)).send(1, welcome(30_000, i + 1)).send(1, event);
    });
    return factsOf(merged(...woken)).findings.find(({ what }) => what === "herd").text;
  };
  assert.match(textOf((i) => i < 59 ? 1 : 2), /; they are of 10.0.2.1 and 10.0.2.2$/);
  assert.match(textOf((i) => i), /; they are of 10.0.2.0, 10.0.2.1, 10.0.2.2 and others$/);
});

describe("an expired session", () => {
  const packet = (type, counter, body) =>
    put(b32(type), b32(1), b32(counter), body ? put(b32(body.length), body) : b32(-1), b32(-1));
  /** The leader closes these sessions in the fifth second. */
  function expiries(...ids) {
    const link = new Conversation(["10.0.0.1", 50_000], ["10.0.0.3", 2888], { time: 5e9 });
    for (const id of ids) {
      const txn = put(sessionBytes(id), ...[0, 1, id, 0, 0, -11].map(b32));
      link.send(1, packet(2, id, txn)).send(0, packet(3, id)).send(1, packet(4, id));
    }
    return link;
  }
  const returns = (host, id, time) =>
    close(talk(host, 2181, time).open().send(0, hello(100_000, id)).send(1, welcome(0, 0)), 1);
  const found = (...talks) =>
    factsOf(merged(...talks)).findings.filter(({ what }) => what === "expired session");

  it("belongs to the host that asks for it later, with the timeout that this host gets", () => {
    const talks = [expiries(1, 2), returns("10.0.2.26", 2, 12), session("10.0.2.26", 3, 13, 1e5)];
    const [unknown, returned] = found(...talks);
    assert.deepEqual([unknown.cause, returned.cause], ["unknown", "returned"]);
    assert.equal(
      returned.text,
      "session 0x100000000000002 of 10.0.2.26 expired: its client came back 7.00 s too late; " +
        "that host asks for a timeout of 100.00 s, and gets 30.00 s",
    );
    assert.match(returned.check, /maxSessionTimeout/);
    assert.deepEqual(rowsOf(...talks).map((row) => row.expiredSessions), [1]);
  });

  it("belongs to a host whose request for it got no answer, or a refusal alone", () => {
    const unanswered = talk("10.0.2.5", 2181, 3).open().send(0, hello(4000, 1)).reset(1);
    assert.match(found(expiries(1), unanswered)[0].text, /of 10.0.2.5 expired: .* 2.00 s before/);
    const [refused] = found(returns("10.0.2.6", 1, 0));
    assert.match(refused.text, /of 10.0.2.6 was refused/);
    assert.match(refused.guess, /another ensemble.*password/);
  });

  it("names a second host that asks for it, and counts the refusal for that host", () => {
    const talks = [session("10.0.2.1", 1), returns("10.0.2.9", 1, 0.5)];
    const counts = rowsOf(...talks).map(({ host, expiredSessions }) => [host, expiredSessions]);
    assert.deepEqual(counts.sort(), [["10.0.2.1", 0], ["10.0.2.9", 1]]);
    const [{ text }] = found(...talks);
    assert.match(text, /of 10.0.2.1 was refused; .*; 10.0.2.9 asked for it/);
  });

  it("is counted once, and its finding names the hosts of the others, up to a few", () => {
    const ids = [1, 2, 3, 4, 5, 6, 7];
    const talks = [
      expiries(...ids),
      ...ids.flatMap((id) => [12, 13].map((time) => returns(`10.0.2.${id}`, id, time))),
    ];
    assert.match(
      found(...talks)[0].text,
      /of 10.0.2.1 .* 6 other sessions of 10.0.2.2, 10.0.2.3, 10.0.2.4 and 3 more$/,
    );
    assert.deepEqual(rowsOf(...talks).map((row) => row.expiredSessions), ids.map(() => 1));
  });
});
