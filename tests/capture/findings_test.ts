// Findings and names, from recordings of sick Java ensembles. facts.json has what the recorder did.

import assert from "node:assert/strict";
import { createReadStream, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { Explanations } from "../../lib/tools/capture/incidents/findings/explanations.ts";
import { added, ROWS_MAX } from "../../lib/tools/capture/incidents/findings/finding.ts";
import { decodeCapture } from "../../lib/tools/capture/iterate.ts";
import { filterText, headlines } from "../../lib/tools/capture/output/findings.ts";
import { PacketType } from "../../lib/codec/txn/opcodes.ts";
import { runHere } from "../support/fakes/io.ts";
import {
  b32,
  Conversation,
  damage,
  DAMAGES,
  HELLO,
  merged,
  pcapFile,
  put,
  WELCOME,
} from "./capture_build.ts";
import { decodeAll, framesOf } from "./capture_damage.ts";

const FOLDER = fileURLToPath(new URL("../../fixtures/captures/sick/", import.meta.url));
const FACTS = JSON.parse(readFileSync(`${FOLDER}facts.json`, "utf8"));
const fileOf = (name) => `${FOLDER}${name}.pcap.gz`;
const recorded = (name) => framesOf(gunzipSync(readFileSync(fileOf(name))));
const decode = async (name, ...args) => (await runHere(["decode", ...args, fileOf(name)])).out;
const rowsOf = async (name, ...args) =>
  (await decode(name, "-f", "jsonl", ...args)).trimEnd().split("\n").map((line) =>
    JSON.parse(line)
  );
const findingsOf = (frames) => decodeAll(pcapFile(frames)).facts.findings;
const hasHost = (bytes, last) => bytes[29] === last || bytes[33] === last;
const hasPort = (bytes, port) => [34, 36].some((at) => (bytes[at] << 8 | bytes[at + 1]) === port);
const kinds = (findings) => findings.map(({ what, cause }) => cause ? `${what}: ${cause}` : what);

const CHANGE =
  ".*; server.<next> leads .* no write was committed for .*, 3 sessions reconnected, none expired";
/** The first words of the summary, a message that the filter must show, and all findings. */
const SICK = {
  killed_leader: [
    `leader server.<leader> closed all captured connections${CHANGE}`,
    "LOOKING",
    "leader change: ended",
  ],
  stopped_leader: [
    `leader server.<leader> was silent for at least 4${CHANGE}`,
    "LOOKING",
    "leader change: silent",
  ],
  cut_off_leader: [
    `leader server.<leader> was cut off${CHANGE}`,
    "LOOKING",
    "leader change: cut off",
  ],
  lost_quorum: [
    `leader server.<leader> lost its quorum${CHANGE}`,
    "LOOKING",
    "leader change: lost its quorum",
    "follower left",
    "closed connection: forgotten", // an election connection from before a restart
  ],
  slow_disk: [
    "10.7.0.<slow> .probably server.<slow>. answers slowly.* Guess: its disk is slow",
    "ACK",
    "slow member: PROPOSAL to ACK",
  ],
  paused_client: [
    "session <session> .* expired: nothing new came from its client for [45].* Guess: .* paused",
    "PROPOSAL",
    "expired session: silent",
  ],
  herd: ["a herd of 60 sessions watches /app: .* 2 times", "NodeDataChanged", "herd"],
  large_packet: [
    "session <session> .* setData /app of 1200024 bytes.* 6 times",
    "setData",
    "large packet",
  ],
  chatty_client: [
    "session <session> .* reads most: 1600 of .* exists /app/flag",
    "exists",
    "busy session: reads",
  ],
};

describe("a sick Java ensemble", () => {
  for (const [name, [words, message, ...all]] of Object.entries(SICK)) {
    it(`${name}: the summary opens with the cause, and a filter leads to its messages`, async () => {
      const top = (await decode(name, "-f", "summary")).split("\n").slice(0, 10).join("\n");
      const pattern = words.replace(/<(\w+)>/g, (_, key) => FACTS[name][key]);
      assert.match(top.replace(/\s+/g, " "), new RegExp(`^findings, worst first \\S+ ${pattern}`));
      const rows = await rowsOf(name);
      assert.deepEqual(kinds(rows.filter(({ type }) => type === "finding")), all);
      assert.equal(rows.find((row, i) => i > 0 && row.at < rows[i - 1].at), undefined);
      const some = await rowsOf(name, ...(/ see (.*)/.exec(top)[1].split(" ")));
      assert.ok(some.length < rows.length && some.some((row) => row.name === message));
    });
  }

  it("shows the same cause at one follower, and where each packet is captured twice", () => {
    for (const name of ["stopped_leader", "cut_off_leader"]) {
      const frames = recorded(name);
      const atOne = frames.filter(({ bytes }) => hasHost(bytes, 1));
      for (const seen of [atOne, frames.flatMap((frame) => [frame, frame])]) {
        assert.deepEqual(kinds(findingsOf(seen)), SICK[name].slice(2));
      }
    }
  });

  it("of 3.4 is printed in the order of time, although some greetings are recognised late", async () => {
    const times = (await decode("../3.4.14")).match(/^\S+/gm);
    assert.equal(times.find((time, i) => time < times[i - 1]), undefined);
  });

  it("shows less on one port", () => {
    const on = (name, port) =>
      kinds(
        findingsOf(
          recorded(name).filter(({ bytes }) => hasPort(bytes, port)),
        ),
      );
    assert.deepEqual(on("stopped_leader", 2181), ["leader change: unknown"]);
    assert.deepEqual(on("slow_disk", 2888), ["slow member: PROPOSAL to ACK"]);
  });

  it("names a hanging server from its clients alone, before another one leads", () => {
    const frames = recorded("stopped_leader").filter(({ bytes }) =>
      hasPort(bytes, 2181) && hasHost(bytes, 3)
    );
    const findings = findingsOf(frames);
    assert.deepEqual(kinds(findings), ["no answer: requests"]);
    assert.match(findings[0].text, /^10.7.0.3\b.* did not answer at least \d connections for /);
  });

  it("claims no outage that the old leader's machine cannot see", () => {
    const [{ text }] = findingsOf(
      recorded("stopped_leader").filter(({ bytes }) => hasHost(bytes, 3)),
    );
    assert.match(
      text,
      /answered; no new leader is seen in the remaining 13.39 s, but the votes chose server.2$/,
    );
  });

  it("is not called healthy from its clients alone", () => {
    const paused = recorded("paused_client").filter(({ bytes }) => hasPort(bytes, 2181));
    const slow = recorded("slow_disk")
      .filter(({ bytes }) => hasPort(bytes, 2181) && !hasHost(bytes, FACTS.slow_disk.slow));
    assert.deepEqual(kinds(findingsOf(paused)), ["closed connection: silent client"]);
    assert.match(headlines(decodeAll(pcapFile(slow)).facts)[1], /but .* no quorum traffic/);
  });

  it("is not called healthy when a file cannot be read to its end", async () => {
    const { out } = await runHere(["decode", "-f", "summary", fileOf("healthy"), fileOf("none")]);
    assert.match(out, /^no findings, but only a part/);
    const cut = pcapFile(recorded("healthy")).subarray(0, -1);
    assert.match(headlines(decodeAll(cut).facts)[1], /^no findings, but only a part/);
  });

  it("gets no summary when its only file is missing", async () => {
    const { code, out, err } = await runHere(["decode", "-f", "summary", fileOf("none")]);
    assert.deepEqual([code, out], [10, ""]);
    assert.match(err, /there is no such file/);
  });

  it("is not called healthy when a filter hides the cause", async () => {
    assert.match(await decode("killed_leader", "-f", "summary", "--op", "ping"), /^findings/);
  });

  it("has names for all servers and sessions from the first line on", async () => {
    for (const name of ["killed_leader", "stopped_leader", "cut_off_leader"]) {
      const sidOf = (address) =>
        Number(/^10.7.0.(\d):|^127.0.0.1:(?:181|888|1888)(\d)$/.exec(address)?.slice(1).join(""));
      for (const row of (await rowsOf(name)).filter(({ type }) => type === "message")) {
        const where = `${name} #${row.n}`;
        for (const [address, sid] of [[row.from, row.fromSid], [row.to, row.toSid]]) {
          if (sidOf(address)) assert.equal(sid, sidOf(address), where);
        }
        if (/quorum|election/.test(row.protocol)) {
          assert.ok(row.fromSid && row.toSid && row.fromSid !== row.toSid, where);
        }
        if (row.kind === "request") assert.ok(row.session, where);
      }
    }
    const summary = await decode("chatty_client", "-f", "summary");
    assert.match(
      summary,
      new RegExp(`busiest sessions\n.*\n +${FACTS.chatty_client.session} .* 1,601 `),
    );
  });
});

describe("a healthy Java ensemble", () => {
  it("gets no finding, and its new observer is no election", async () => {
    const summary = await decode("healthy", "-f", "summary");
    assert.match(summary, /^no findings\nThe capture has \d+ conn/);
    assert.match(summary, /observer server.4 synchronised/);
    assert.doesNotMatch(summary, /election round/);
  });

  it("has no finding in a damaged or short capture either", () => {
    const frames = recorded("healthy");
    for (let seed = 0; seed < 5; seed++) {
      for (const kind of DAMAGES) {
        assert.deepEqual(findingsOf(damage(frames, kind, seed)), [], `${kind} ${seed}`);
      }
      assert.deepEqual(findingsOf(frames.slice(0, frames.length * (seed + 4) / 9)), []);
    }
    for (const name of Object.keys(SICK)) {
      assert.deepEqual(findingsOf(recorded(name).slice(0, 150)), [], name);
    }
  });
});

describe("findings", () => {
  const framed = (...parts) => put(b32(put(...parts).length), ...parts);
  const packet = (name, low = 0, data = null) =>
    put(b32(PacketType[name]), b32(1), b32(low), b32(data?.length ?? -1), data ?? [], b32(-1));
  const talk = (port, i = 0) =>
    new Conversation(["10.0.0.1", 40_000 + i], ["10.0.0.2", port], { time: i * 1e8 }).open();
  const learner = (i = 0) =>
    talk(2888, i).send(0, packet("FOLLOWERINFO", 0, put(b32(0), b32(1)))).send(1, packet("DIFF"))
      .send(1, packet("NEWLEADER"));
  const follower = (i = 0) => learner(i).send(1, packet("UPTODATE"));
  const client = (i = 0) => talk(2181, i).send(0, HELLO).send(1, WELCOME);
  const many = (count, make) => Array.from({ length: count }, (_, i) => make(i));
  const of = (...talks) => kinds(findingsOf(merged(...talks)));
  const proposal = (low, type) =>
    packet(
      "PROPOSAL",
      low,
      put(WELCOME.subarray(12, 20), b32(0), b32(1), b32(low), b32(0), b32(0), b32(type)),
    );

  const expiry = (i) => follower(i).send(1, proposal(1, -11)).send(1, packet("COMMIT", 1));

  it("time a sync to the end of its connection, and call an open one under way", () => {
    const later = client(300);
    const syncOf = (link) =>
      decodeAll(pcapFile(merged(link, later))).decoded.find(({ type }) => type === "sync");
    const { outcome, time, started } = syncOf(learner().wait(1e9).close());
    assert.deepEqual([outcome, Math.round((time - started) / 1e8)], ["broken off", 10]);
    assert.equal(syncOf(learner()).outcome, "under way");
  });

  it("tell a failed sync from one that is under way, and count repeated ones", () => {
    assert.deepEqual(findingsOf(learner().wait(5e9).reset(1).frames).map(({ text }) => text), [
      "server.1 failed to sync: the leader closed the connection after 5.00 s; the last step was NEWLEADER",
    ]);
    assert.deepEqual(of(learner()), []);
    assert.deepEqual(of(follower(0).close(), follower(1).close(), follower(2)), ["repeated sync"]);
  });

  it("blame the leader for late commits, but not for one hiccup", () => {
    const late = (count, ns = 200e6) => {
      const link = follower();
      for (let low = 1; low <= count; low++) {
        link.send(1, proposal(low, 5)).send(0, packet("ACK", low)).wait(ns).send(
          1,
          packet("COMMIT", low),
        );
      }
      return of(link);
    };
    assert.deepEqual([late(4), late(5)], [[], ["slow member: last ACK to COMMIT"]]);
    assert.deepEqual(late(1, 3e9), ["slow member: last ACK to COMMIT"]);
  });

  it("name a slow server from its clients alone", () => {
    const write = client().send(0, framed(b32(1), b32(2), b32(2), [47, 97], b32(-1)));
    write.wait(3e9).send(1, framed(...[1, 1, 1, 0].map(b32)));
    assert.deepEqual(of(write), ["slow member: request to reply"]);
  });

  it("do not take waits for elections for a slow server, and still see a shorter real one", () => {
    /** Each write takes so many seconds, and its reply has that epoch. */
    const writes = (...rows) => {
      const link = client();
      for (const [i, [seconds, epoch]] of rows.entries()) {
        link.wait(5e9).send(0, framed(b32(i + 1), b32(2), b32(2), [47, 97], b32(-1)));
        link.wait(seconds * 1e9).send(1, framed(...[i + 1, epoch, i + 1, 0].map(b32)));
      }
      return of(link).filter((kind) => kind.startsWith("slow member"));
    };
    assert.deepEqual(writes([0, 1], [1.5, 2], [0, 2], [1.5, 3], [0, 3], [1.5, 4]), []);
    assert.deepEqual(writes([0, 1], [4, 2], [0, 2], [3, 2]), ["slow member: request to reply"]);
  });

  it("name a server that does not answer a handshake, but not a client that gives up at once", () => {
    const waiting = (ns) => of(talk(2181).send(0, HELLO).wait(ns).reset(0));
    assert.deepEqual([waiting(1e9), waiting(3e9)], [[], ["no answer: requests"]]);
  });

  it("name a follower that hangs on an open connection", () => {
    const pinged = (count) => {
      const link = follower();
      for (let i = 0; i < count; i++) link.wait(1e9).send(1, packet("PING"));
      return of(link);
    };
    assert.deepEqual([pinged(2), pinged(5)], [[], ["no answer: pings"]]);
  });

  it("name each hop that is slow", () => {
    const hops = ["request to REQUEST", "REQUEST to PROPOSAL", "COMMIT to reply"];
    const session = WELCOME.subarray(12, 20);
    const body = put(b32(2), [47, 97], b32(-1));
    const txn = put(session, ...[1, 1, 1, 0, 0, 2, 2].map(b32), [47, 97]);
    for (const hop of hops) {
      const [first, second, third] = hops.map((one) => one === hop ? 2.5e9 : 5e6);
      const write = client().send(0, framed(b32(1), b32(2), body))
        .wait(first + second + third).send(1, framed(...[1, 1, 1, 0].map(b32)));
      const link = follower().wait(first)
        .send(0, packet("REQUEST", 0, put(session, b32(1), b32(2), body))).wait(second)
        .send(1, packet("PROPOSAL", 1, txn)).send(0, packet("ACK", 1)).send(1, packet("COMMIT", 1));
      assert.deepEqual(of(write, link), [`slow member: ${hop}`]);
    }
    const pinged = follower().send(1, packet("PING")).wait(2.5e9).send(0, packet("PING", 0, []));
    assert.deepEqual(of(pinged), ["slow member: PING to PING"]);
  });

  it("name only the writes of a server whose reads are slow too, whichever came first", () => {
    const bodies = { 2: b32(-1), 4: [0] };
    const slow = (...types) => {
      const link = client();
      for (const [i, type] of types.entries()) {
        link.wait(5e9).send(0, framed(b32(i + 1), b32(type), b32(2), [47, 97], bodies[type]));
        link.wait(3e9).send(1, framed(...[i + 1, 1, i + 1, type === 4 ? -101 : 0].map(b32)));
      }
      return of(link);
    };
    assert.deepEqual(slow(4), ["slow member: read to reply"]);
    for (const types of [[4, 2], [2, 4]]) {
      assert.deepEqual(slow(...types), ["slow member: request to reply"]);
    }
  });

  it("report a write that the leader refuses, unless only its session is gone or has moved", () => {
    const refusal = (error) => {
      const txn = put(WELCOME.subarray(12, 20), ...[1, 1, 1, 0, 0, -1, error].map(b32));
      return of(follower().send(1, packet("PROPOSAL", 1, txn)).send(1, packet("COMMIT", 1)));
    };
    assert.deepEqual([-102, -112, -118].map(refusal), [["error reply: NOAUTH"], [], []]);
  });

  it("tell a session that expired in use from one that was refused", () => {
    assert.deepEqual(of(client(), expiry(1)), ["expired session: active"]);
    assert.deepEqual(of(client(), follower(1).send(1, proposal(1, -11))), [], "not committed");
    const again = put(HELLO.subarray(0, 20), WELCOME.subarray(12, 20), HELLO.subarray(28));
    const refusal = framed(new Uint8Array(16), b32(16), new Uint8Array(17));
    assert.deepEqual(of(client(), talk(2181, 1).send(0, again).send(1, refusal).close()), [
      "expired session: refused",
    ]);
  });

  it("say who closed the connection of an expired session", () => {
    assert.deepEqual(of(client().close(), expiry(90)), ["expired session: gone"]);
    assert.deepEqual(of(client().reset(1), expiry(90)), [
      "closed connection: by the server",
      "expired session: dropped",
    ]);
    assert.deepEqual(of(expiry(90)), ["expired session: unknown"]);
  });

  it("guess the client of an unknown session from a silent connection that closes around it", () => {
    const [ping, pong] = [framed(b32(-2), b32(11)), framed(b32(-2), new Uint8Array(12))];
    // The capture lacks the handshake, and the session expires after 9 s.
    const guessed = (heard, closed) => {
      const old = new Conversation(["10.0.0.9", 5000], ["10.0.0.2", 2181], { time: heard });
      for (let i = 0; i < 3; i++) old.send(0, ping).send(1, pong);
      old.wait(closed - heard).reset(1);
      const { guess } = findingsOf(merged(old, expiry(90))).find(({ what }) =>
        what === "expired session"
      );
      return /its client is 10.0.0.9:5000/.test(guess);
    };
    assert.equal(guessed(1e9, 9.2e9), true);
    assert.equal(guessed(8.5e9, 9.2e9), false, "it was not silent");
    assert.equal(guessed(1e9, 7e9), true, "a zkpeer closes a silent holder early");
    assert.equal(guessed(1e9, 5e9), false, "it was closed long before");
  });

  it("name a host that is refused or opens sessions in a loop", () => {
    const refused = (i) => talk(2181, i).send(0, HELLO).reset(1);
    const closed = "closed before a reply: unknown";
    assert.deepEqual(of(...many(9, refused)), [closed]);
    assert.deepEqual(of(...many(10, refused)), [closed], "the closes explain the loop");
    const hasty = (i) => talk(2181, i).send(0, HELLO).reset(0);
    assert.deepEqual(of(...many(9, hasty)), []);
    assert.deepEqual(of(...many(10, hasty)), ["reconnect loop: was refused"]);
    assert.deepEqual(of(...many(30, (i) => client(i).close())), [
      "reconnect loop: opened a short session",
    ]);
  });

  it("count the loops of hosts apart whose addresses differ in the last digit", () => {
    const hasty = (host, count) =>
      many(count, (i) =>
        new Conversation([host, 40_000 + i], ["10.0.0.2", 2181], { time: i * 1e8 })
          .open().send(0, HELLO).reset(0));
    const found = findingsOf(merged(...hasty("10.0.0.157", 12), ...hasty("10.0.0.158", 10)));
    assert.deepEqual(found.map(({ text }) => /(\d+) connects .* least (\d+)/.exec(text).slice(1)), [
      ["157", "12"],
      ["158", "10"],
    ]);
  });

  it("name a session leak before the refusals that it leads to", () => {
    const welcome = (i) => WELCOME.with(19, i);
    const leaked = many(20, (i) => talk(2181, i).send(0, HELLO).send(1, welcome(i)));
    leaked[0].wait(9e9).send(0, framed(b32(-2), b32(11))).send(
      1,
      framed(...[-2, 1, 1, 0].map(b32)),
    );
    const refused = many(12, (i) => talk(2181, 20 + i).send(0, HELLO).reset(1));
    assert.deepEqual(of(...leaked), []);
    assert.deepEqual(of(...leaked, ...refused), ["session leak: host"]);
  });

  it("name a large reply only if the client hangs up", () => {
    const read = () =>
      client().send(0, framed(b32(1), b32(4), b32(1), [47, 0])).send(
        1,
        framed(b32(1), new Uint8Array(1 << 20)),
      );
    assert.deepEqual([of(read()), of(read().reset(0))], [[], ["large packet"]]);
  });

  it("name the session that writes most", () => {
    const busy = talk(2181, 1);
    for (let xid = 1; xid <= 1000; xid++) {
      busy.send(0, framed(b32(xid), b32(2), b32(2), [47, 97], b32(-1)));
    }
    assert.deepEqual(of(client(), busy), ["busy session: writes"]);
  });

  it("name votes that find no leader", () => {
    const vote = framed(...[0, 0, 2, 0, 0, 0, 1, 0, 0, 1].map(b32));
    assert.deepEqual(
      of(talk(3888).send(0, put(b32(0), b32(2))).send(0, vote).wait(5e9).send(0, vote)),
      ["no leader"],
    );
  });

  it("do not call an empty capture healthy", () => {
    assert.match(headlines(decodeAll(pcapFile([])).facts)[1], /has no ZooKeeper messages/);
  });

  it("take an effect out only where a row of the table holds", () => {
    const table = new Explanations();
    table.add({ what: "leader change", cause: "ended", from: 10e9, until: 12e9 });
    table.add({ what: "leader change", cause: "silent", from: 40e9, until: 42e9 });
    table.add({ what: "large packet", from: 60e9, until: 70e9, hosts: ["a"] });
    const loop = (cause, from, until, hosts = []) =>
      table.explains({
        what: "reconnect loop",
        cause,
        from: from * 1e9,
        until: until * 1e9,
        hosts,
      });
    const refused = [[9, 22], [8, 22], [9, 23], [11, 45]].map((at) => loop("was refused", ...at));
    assert.deepEqual(refused, [true, false, false, true]);
    assert.deepEqual(
      [[11, 12, ["a"]], [65, 90, ["a"]], [65, 90, ["b"]]].map((at) => loop("reconnected", ...at)),
      [false, true, false],
    );
  });

  it("keep a failed sync only if there is still no leader more than 10 s after it", () => {
    const isExplained = ([isOver, ended]) => {
      const table = new Explanations();
      table.add({ what: "no leader", from: 10e9, until: 30e9, isOver });
      return table.explains({
        what: "link end",
        cause: "syncing",
        from: 9.5e9,
        until: ended * 1e9,
      });
    };
    assert.deepEqual(
      [[false, 19], [false, 20], [false, 10], [true, 19]].map(isExplained),
      [false, true, true, true],
    );
  });

  it("do not report a member that looks for a leader while something else keeps it out", () => {
    const reasons = ["no leader", "leader change", "failed sync", "follower left", "duplicate id"];
    for (const what of [...reasons, "large packet"]) {
      const table = new Explanations();
      table.add({ what, from: 10e9, until: 20e9 });
      const looks = (from) =>
        table.explains({ what: "not joined", cause: "looking", from, until: 60e9 });
      assert.deepEqual([looks(24e9), looks(26e9)], [reasons.includes(what), false], what);
    }
  });

  it("quote a path for the shell", () => {
    assert.equal(filterText({ filter: ["--path", "/it's $HOME"] }), `--path '/it'\\''s $HOME'`);
  });

  it("keep bounded tables that forget light rows first", () => {
    const table = new Map([[-1, 9]]);
    for (let i = 0; i < 5 * ROWS_MAX; i++) added(table, i, 1, (weight) => weight);
    assert.ok(table.size <= ROWS_MAX && table.has(-1));
  });
});

describe("decodeCapture of an async stream", () => {
  const file = fileOf("healthy");
  const packed = new Uint8Array(readFileSync(file));
  const all = async (stream) => {
    const found = [];
    for await (const one of decodeCapture(stream)) {
      found.push([one.type, one.time, one.bytes?.join?.()]);
    }
    return found;
  };
  async function* pieces(bytes, failure?) {
    yield* [bytes.subarray(0, 1), bytes.subarray(1, 700), bytes.subarray(700)];
    if (failure) throw failure;
  }

  it("gives the same as of bytes, packed or not", async () => {
    const expected = await all(packed);
    for (
      const stream of [
        createReadStream(file),
        new Blob([packed]).stream(),
        pieces(packed),
        pieces(gunzipSync(packed)),
      ]
    ) {
      assert.deepEqual(await all(stream), expected);
    }
  });

  it("rejects when the stream fails, is damaged or gives text", async () => {
    await assert.rejects(all(pieces(packed.subarray(0, 900), new Error("unplugged"))), /unplugged/);
    await assert.rejects(all(pieces(packed.with(10, 7))), /the gzip stream is damaged/);
    await assert.rejects(all(createReadStream(file, "utf8")), /without an encoding/);
  });
});
