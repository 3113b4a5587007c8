// The failures of connections, and their findings. Recordings of Java servers show what only real
// TCP does. Packets that are built here show each other rule, and the traffic next to it that is
// fine.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { Decoder } from "../../../lib/tools/capture/decoder.ts";
import { headlines } from "../../../lib/tools/capture/output/findings.ts";
import { ErrorCode, OpCode, PacketType } from "../../../lib/codec/txn/opcodes.ts";
import { runHere } from "../../support/fakes/io.ts";
import {
  b32,
  Conversation,
  ethernet,
  HELLO,
  ipBytes,
  ipPacket,
  merged,
  pcapFile,
  put,
  seeded,
  TCP_FLAGS,
  WELCOME,
} from "../../capture/capture_build.ts";
import { decodeAll } from "../../capture/capture_damage.ts";
import { record } from "./host_workload.ts";

/** These were recorded by hand beside Java 3.9.5. sick.ts records the others. */
const BY_HAND = [
  "unread_request",
  "frozen_leader",
  "pausing_leader",
  "tls_jobs",
  "tls_large_writes",
];
const fileOf = (name) =>
  new URL(
    `../../../fixtures/captures/${BY_HAND.includes(name) ? "by_hand" : "sick"}/${name}.pcap.gz`,
    import.meta.url,
  );
const kinds = (findings) => findings.map(({ what, cause }) => cause ? `${what}: ${cause}` : what);

describe("a recording of Java servers has its cause first", () => {
  /** The words of the first finding, and all findings. */
  const RECORDED = {
    unplugged_follower: [/^learner 10.7.0.1\S* was silent/, "not acknowledged: silent"],
    dropped_quorum_port: [
      /^the quorum port 10.7.0.3:2888 .server.3. never answered.* a firewall drops them, because/,
      "unreachable member: never answered",
      "follower left",
    ],
    small_mtu: [
      /^learner server.1 .* MTU is too small$/,
      "not acknowledged: heard",
      "no answer: requests",
      "follower left",
    ],
    lossy_link: [/^TCP had to repeat 36 of 730 packets/, "packet loss"],
    rejected_client: [/^3 connections .* ICMP "prohibited"/, "unreachable server: refused"],
    idle_proxy: [
      /^5 connections .* each after about 2.00 s without any bytes.* idle timeout/,
      ...Array(2).fill("closed connection: idle"),
    ],
    unread_replies: [/^client 10.7.0.100\S* read nothing/, "not read"],
    unread_request: [/^session .* sent create \/big of 1400051 bytes/, "large packet"],
    frozen_leader: [/leader \S+ sent nothing to its followers/, "no answer: requests"],
    pausing_leader: [
      /1.70 s from REQUEST to PROPOSAL on average, in 4 slow samples/,
      "slow member: REQUEST to PROPOSAL",
    ],
    strangers: [
      /began with HTTP at the client port/,
      "wrong protocol: client",
      "wrong protocol: http",
      "wrong protocol: proxy",
      "error reply: NOAUTH",
      "error reply: UNIMPLEMENTED",
      "closed before a reply: zxid",
    ],
    tls_large_writes: [
      /closed 3 connections .* jute.maxbuffer/,
      "closed connection: by the server",
    ],
    tls_handshakes: [
      /this port expects TLS/,
      "wrong protocol: client",
      "TLS failed: protocol version",
      "TLS failed",
      "TLS failed",
    ],
  };
  for (const [name, [words, ...all]] of Object.entries(RECORDED)) {
    it(name, () => {
      const { findings } = decodeAll(readFileSync(fileOf(name))).facts;
      assert.deepEqual(kinds(findings), all);
      const first = findings[name === "strangers" ? 1 : 0];
      assert.match(`${first.text}. ${first.guess}`, words);
    });
  }

  it("and has no finding for jobs that close their sessions under TLS", () => {
    assert.deepEqual(decodeAll(readFileSync(fileOf("tls_jobs"))).facts.findings, []);
  });

  it("and says which end of a TLS handshake has broken it off", () => {
    const texts = decodeAll(readFileSync(fileOf("tls_handshakes"))).facts.findings.slice(2);
    assert.match(texts[0].text, /from 10.7.0.1 .* the dialler broke off/);
    assert.match(texts[1].text, /at least \d+ .*from 10.7.0.2 .* the server broke off/);
  });

  it("and lists connections without a message in each format", async () => {
    const decode = async (...words) =>
      (await runHere(["decode", ...words, fileOf("rejected_client").pathname])).out;
    assert.match(await decode("-f", "summary"), /went wrong\n +10.7.0.1:2181 +refused +3\n/);
    assert.match(await decode(), /\* connection 10.7.0.100:\d+ → 10.7.0.1:2181: refused\n/);
    assert.equal((await decode("-f", "jsonl")).match(/"fate":"refused"/g).length, 3);
  });
});

const SECOND = 1e9;
const text = (words) => Buffer.from(words);
const sized = (bytes) => put(b32(bytes.length), bytes);
const framed = (...parts) => sized(put(...parts));
const many = (count, make) => Array.from({ length: count }, (_, i) => make(i));
let ports = 30_000;
/** A connection that opens after `at` seconds, from 10.0.1.`from` to 10.0.0.`to`. */
const talk = ({ at = 2, from = 1, to = 1, port = 2181, net = 1 } = {}) =>
  new Conversation([`10.0.${net}.${from}`, ports++], [`10.0.0.${to}`, port], {
    time: at * SECOND,
    isn: [ports * 1000, ports * 3000],
  }).open();
const welcome = (sid, run = 0, count = 1) =>
  put(WELCOME.subarray(0, 12), [sid, 0, 0, 0, 0, run, 0, count], WELCOME.subarray(20));
const resume = (id) => put(HELLO.subarray(0, 20), id.subarray(12, 20), HELLO.subarray(28));
const session = (options = {}, id = WELCOME) => talk(options).send(0, HELLO).send(1, id);
const reply = (xid, error = 0, epoch = 1, ...body) =>
  framed(b32(xid), b32(epoch), b32(9), b32(error), ...body);
const ping = (one, epoch = 1) => one.send(0, framed(b32(-2), b32(11))).send(1, reply(-2, 0, epoch));
const create = (xid, path, flags, data = new Uint8Array(0)) =>
  framed(b32(xid), b32(OpCode.create), sized(text(path)), sized(data), b32(0), b32(flags));
const watch = (xid, path) => framed(b32(xid), b32(OpCode.exists), sized(text(path)), [1]);
/** The capture begins with a healthy session of another host, which outlasts the others. */
const findingsOf = (...talks) => {
  const other = ping(session({ at: 0, from: 99 }, welcome(1, 0, 99)).wait(60 * SECOND));
  return decodeAll(pcapFile(merged(other, ...talks))).facts.findings;
};
const summaryOf = async (...talks) => {
  const file = join(mkdtempSync(join(tmpdir(), "zkpeer-failures-")), "talks.pcap");
  writeFileSync(file, pcapFile(merged(...talks)));
  const { out } = await runHere(["decode", "-f", "summary", file]);
  rmSync(dirname(file), { recursive: true });
  return out;
};
const of = (...talks) => kinds(findingsOf(...talks));

it("refusals that are minutes apart are each judged by the facts of their own time", () => {
  const early = talk({ at: 2, to: 2 }).send(0, HELLO).reset(1);
  const held = many(
    3,
    (i) => ping(session({ at: 100, to: 2 }, welcome(2, 0, i)).wait(200 * SECOND)),
  );
  const late = talk({ at: 240, to: 2 }).send(0, HELLO).reset(1);
  const findings = findingsOf(early, ...held, late);
  assert.deepEqual(kinds(findings), [
    "closed before a reply: unknown",
    "closed before a reply: limit",
  ]);
  assert.match(findings[1].text, /closed 1 connection .* held 3 connections/);
});

describe("a connection without a message", () => {
  const { syn, ack, rst } = TCP_FLAGS;
  const packet = (at, flags, { port = 2181, isAnswer = false, own = 40_000 } = {}) => {
    const ends = [["10.0.1.1", own], ["10.0.0.2", port]];
    const [[from, fromPort], [to, toPort]] = isAnswer ? ends.reverse() : ends;
    const numbers = isAnswer ? { seq: 70, ack: own + 1 } : { seq: own, ack: 0 };
    const bytes = ethernet(ipPacket({ from, to, fromPort, toPort, flags, ...numbers }));
    return { time: at * SECOND, bytes };
  };
  const refused = (at, port) => {
    const own = ports++;
    return {
      frames: [
        packet(at, syn, { port, own }),
        packet(at, rst | ack, { port, own, isAnswer: true }),
      ],
    };
  };

  it("is fine if the dialler only tests the port", () => {
    assert.deepEqual(of(talk().close(), talk().reset(0), talk({ port: 3888 }).close()), []);
  });

  it("is a finding if it is refused, but not at the quorum port of a follower", () => {
    assert.deepEqual(of(refused(2, 2181)), ["unreachable server: refused"]);
    assert.deepEqual(of(refused(2, 3888)), ["unreachable member: refused"]);
    assert.deepEqual(of(...many(5, (i) => refused(10 * i, 2888))), []);
    assert.deepEqual(of(...many(5, (i) => refused(i, 2888))), ["unreachable member: refused"]);
  });

  it("is only a notice at an unknown port, and nothing at that of another service", () => {
    assert.deepEqual(findingsOf(refused(2, 2182)).map(({ severity }) => severity), ["notice"]);
    assert.doesNotMatch(findingsOf(refused(2, 3882))[0].check, /clientPort/);
    assert.deepEqual(
      of(refused(2, 22), talk({ port: 5432 }).send(0, text("abcdefgh")).reset(1)),
      [],
    );
  });

  it("is a finding if its handshake does not end, unless the capture ends first", () => {
    const answers = many(3, (i) => packet(2 + i, syn | ack, { isAnswer: true }));
    assert.deepEqual(of({ frames: [packet(2, syn)] }), ["unreachable server: never answered"]);
    assert.deepEqual(of({ frames: [packet(59.9, syn)] }), []);
    assert.deepEqual(of({ frames: [packet(2, syn), ...answers] }), [
      "unreachable server: not accepted",
    ]);
  });

  it("is a finding if the server closes it", () => {
    assert.deepEqual(of(talk().wait(10 * SECOND).reset(1)), ["closed before a reply: never used"]);
  });

  it("is counted in full when very many hosts are refused", () => {
    const decoder = new Decoder(null, null);
    const count = 120_000;
    for (let i = 0; i < count; i++) {
      for (const { time, bytes } of refused(i / 1000, 2181).frames) {
        // Each comes from another host.
        new DataView(bytes.buffer).setUint32(bytes[47] === syn ? 26 : 30, 0x0b00_0000 + i);
        decoder.packet({ bytes, start: 0, end: 54, wireLength: 54, linkType: 1, time });
      }
    }
    decoder.end();
    const [{ text }] = decoder.facts().findings;
    assert.match(text, new RegExp(`refused ${count} connections from .* and 62 more`));
  });
});

describe("a server that closes a connection before its reply", () => {
  const closed = (options?, hello = HELLO) => talk(options).send(0, hello).reset(1);

  it("has reached a limit if that host has many connections", () => {
    const held = many(10, (i) => ping(session({ at: 1 }, welcome(1, 0, i + 1)).wait(5 * SECOND)));
    const [{ cause, text, guess }] = findingsOf(...held, closed());
    assert.equal(cause, "limit");
    assert.match(`${text} ${guess}`, /held 10 connections there, of 11 .* maxClientCnxns/);
  });

  it("has reached a limit also if those connections last less than a second", () => {
    const brief = (i) => ping(session({ at: 1 }, welcome(1, 0, i + 1)).wait(SECOND / 2)).close();
    const [limit, burst] = findingsOf(...many(40, brief), closed({ at: 1.2 }));
    assert.match(`${limit.cause} ${limit.text}`, /^limit .* held 40 connections there/);
    assert.match(burst.text, /^client \S+ opened a short session 40 times/);
  });

  it("is behind its client only if later replies prove that", () => {
    const seen = (epoch) => put(HELLO.subarray(0, 8), b32(epoch), HELLO.subarray(12));
    assert.deepEqual(of(closed({}, seen(2))), ["closed before a reply: zxid"]);
    assert.doesNotMatch(of(closed({}, seen(1))).join(), /zxid/);
    assert.match(findingsOf(closed({ to: 2 }, seen(2)))[0].guess, /no quorum.*; .*behind zxid/);
  });

  it("may want TLS if it serves only that", () => {
    const hello = (type) => put([22, 3, 3, 0, 4, type, 0, 0, 0]);
    const secure = talk({ at: 1, to: 2, from: 7 }).send(0, hello(1)).send(1, hello(2));
    const [{ guess }] = findingsOf(secure, closed({ to: 2 }));
    assert.match(guess, /^the port serves TLS, and this client is plain/);
  });

  it("is named with the protocol that does not belong there", () => {
    const kafka = framed([0, 18, 0, 3], b32(0), [0, 2], text("id"));
    const http = talk({ port: 8080 }).send(0, HELLO).send(1, text("HTTP/1.1 400 Bad\r\n\r\n"));
    assert.deepEqual(of(closed({}, kafka)), ["wrong protocol: kafka"]);
    assert.deepEqual(of(http.reset(1)), ["wrong protocol: client"]);
  });

  it("does not show a text, which may be a password", () => {
    const [{ text: said }] = findingsOf(closed({}, text("AUTH secret\r\n")));
    assert.match(said, /began with a text that is no known command/);
  });
});

describe("a working connection that is closed", () => {
  const dropped = (seconds, i = 0) => {
    const one = session({ at: 2 + 7 * i });
    for (let n = 0; n < seconds; n++) ping(one.wait(SECOND));
    return one.wait(i * 1e8).reset(1);
  };

  it("is fine if its client has closed the session, or has left for good", () => {
    const closing = session().send(0, framed(b32(1), b32(-11))).send(1, reply(1)).reset(1);
    assert.deepEqual(of(closing, session({}, welcome(1, 0, 2)).close()), []);
  });

  it("is a finding if its client comes back", () => {
    const again = talk({ at: 3 }).send(0, resume(WELCOME)).send(1, WELCOME);
    assert.deepEqual(of(session().close(), again), ["closed connection: by the client"]);
  });

  it("shows a limit on its age, or the end of its server", () => {
    assert.deepEqual(of(...many(3, (i) => dropped(5, i))), ["closed connection: age"]);
    assert.deepEqual(of(dropped(5)), ["closed connection: by the server"]);
    assert.deepEqual(of(...many(2, () => session({ to: 2 }).wait(SECOND / 2).reset(1))), [
      "closed connection: all at once",
    ]);
  });

  it("shows no limit on its age if each close is in place of a reply", () => {
    const rejected = (i) =>
      ping(session({ at: 2 + 7 * i }).wait(3 * SECOND)).send(0, watch(1, "/a"));
    const closed = many(
      3,
      (i) => rejected(i).wait(i * 1e8).flags(1, TCP_FLAGS.fin | TCP_FLAGS.ack),
    );
    assert.deepEqual(of(...closed), ["closed connection: by the server"]);
  });

  it("shows a firewall that has forgotten it, or that sends resets", () => {
    const forgotten = session().wait(9 * SECOND).send(0, framed(b32(-2), b32(11)), false).reset(1);
    assert.deepEqual(of(forgotten), ["closed connection: forgotten"]);
    forgotten.frames.at(-1).bytes[22] -= 1;
    assert.deepEqual(of(forgotten), ["closed connection: foreign reset"]);
  });

  it("shows a lower jute.maxbuffer if that happens twice", () => {
    const large = (at) =>
      session({ at }).send(0, create(1, "/a", 0, new Uint8Array(5000))).reset(1);
    assert.deepEqual(of(large(2)), ["closed connection: by the server"]);
    assert.deepEqual(of(large(2), large(4)), ["large packet"]);
  });
});

describe("connections under TLS that are closed at the same age", () => {
  const MS = 1e6;
  /** What a client does last, and the findings that are true then. */
  const ENDS = {
    "closeSession": [(say, wait) => [say(0, 12), wait(400), say(1, 20), wait(20)], []],
    "closeSession that fires its own watch": [(say) => [say(0, 12), say(1, 90), say(1, 20)], []],
    "a write that is too large": [
      (say, wait) => [say(0, 9000), wait(400)],
      ["closed connection: by the server"],
    ],
    "a read that gets its data": [
      (say, wait) => [say(0, 20), say(1, 200), wait(20)],
      ["closed connection: by the server"],
    ],
    "a ping some time before": [
      (say, wait, one) => [say(0, 12), say(1, 20), one.wait(60 * MS), wait(400)],
      ["closed connection: age"],
    ],
  };
  for (const [name, [end, wanted]] of Object.entries(ENDS)) {
    it(`have ${wanted[0] ?? "no finding"} after ${name}`, () => {
      for (let seed = 1; seed <= 20; seed++) {
        const random = seeded(seed);
        // What ciphers add to a record: ChaCha20, TLS 1.3, GCM, and Java's padding.
        const [added, hasAlert, age] = [[16, 17, 24, 33][seed % 4], random(2), 3 + random(5)];
        const jobs = many(2 + random(3), (i) => {
          const one = talk({ at: 2 + 9 * i, port: 2281 });
          const say = (side, length) => one.send(side, record(length + added, random));
          one.send(0, record(200, random, 22, [1, 0, 0, 196])).send(
            1,
            record(90, random, 22, [2, 0, 0, 86]),
          );
          say(0, 49);
          say(1, 41).wait(age * SECOND);
          end(say, (ms) => one.wait(random(ms) * MS), one);
          if (hasAlert) say(1, 2);
          one.flags(1, TCP_FLAGS.fin | TCP_FLAGS.ack);
          return say(0, 2).flags(0, TCP_FLAGS.fin | TCP_FLAGS.ack);
        });
        assert.deepEqual(of(...jobs), wanted, `seed ${seed}`);
      }
    });
  }
});

describe("a multi that is too large", () => {
  const part = (path, size) =>
    put(b32(OpCode.create), [0], b32(-1), create(0, path, 0, new Uint8Array(size)).subarray(12));
  const multi = (...parts) => framed(b32(1), b32(OpCode.multi), ...parts, b32(-1), [1], b32(-1));
  /** The server hangs up after the first bytes. */
  const refused = (one, request) => one.send(0, request.subarray(0, 30_000)).reset(1);
  const HUGE = multi(part("/log/entry", 10), part("/tables/big", 1 << 20));

  it("is named by its largest part, or by the subtree that has most of its bytes", () => {
    const [one] = findingsOf(refused(session(), HUGE));
    assert.match(one.text, /sent multi \/tables\/big of \d+ bytes, over/);
    const spread = multi(part("/log", 9), ...many(1100, (i) => part(`/tables/t/${i}/x`, 1000)));
    const [other] = findingsOf(refused(session(), spread));
    assert.match(other.text, /sent multi \/tables\/t\/\*\* of \d+ bytes, over/);
  });

  it("is one finding for all sessions of a host", () => {
    const tries = many(2, (i) => refused(session({ at: 2 + i }, welcome(1, 0, 1 + i)), HUGE));
    const [{ text, filter }, ...others] = findingsOf(...tries);
    assert.match(text, /^client 10.0.1.1 sent multi .* at least 2 times$/);
    assert.deepEqual([filter.slice(0, 2), others], [["--client", "10.0.1.1"], []]);
  });

  it("counts in who does what, unless the capture ends before its reply", async () => {
    assert.match(await summaryOf(refused(session(), HUGE)), /CONNECTIONLOSS multi \/tables\/big/);
    assert.doesNotMatch(await summaryOf(session().send(0, HUGE.subarray(0, 30_000))), /\/tables/);
  });
});

it("a loop of connections is no finding beside the error that closes them", () => {
  const FATAL = ["UNIMPLEMENTED", "SESSIONCLOSEDREQUIRESASLAUTH", "AUTHFAILED"];
  for (const error of [...FATAL, "NOAUTH"]) {
    for (const [resumes, hosts, count] of [[true, 1, 8], [true, 20, 6], [false, 2, 31]]) {
      const loop = (from, code) =>
        many(count, (i) => {
          const id = welcome(1, 0, resumes ? from : 40 * from + i);
          return talk({ at: 2 + i, from }).send(0, resumes ? resume(id) : HELLO).send(1, id)
            .send(0, watch(1, "/a")).send(1, reply(1, code)).reset(1);
        });
      const talks = [...many(hosts, (i) => loop(i + 2, ErrorCode[error])), loop(1, 0)].flat();
      const looping = findingsOf(...talks).filter(({ what }) => what === "reconnect loop");
      assert.equal(looping.length, FATAL.includes(error) ? 1 : hosts + 1, `${error} ${hosts}`);
    }
  }
});

it("a session that reads most is a finding only if it neither writes nor watches", () => {
  const read = (one) => {
    for (let xid = 2; xid < 1100; xid++) {
      one.send(0, watch(xid, `/app/catalog/${xid % 7}/${xid}`).with(-1, 0), false);
      one.send(1, reply(xid, ErrorCode.NONODE), false);
    }
    return one;
  };
  assert.match(findingsOf(read(session()))[0].text, /reads most: .* subtree \/app\/catalog$/);
  const purposes = [
    session().send(0, create(1, "/a", 0)).send(1, reply(1, 0, 1, sized(text("/a")))),
    session().send(0, watch(1, "/a")).send(1, reply(1, ErrorCode.NONODE)),
    session().send(1, reply(-1, 0, 1, b32(3), b32(3), sized(text("/a")))),
  ];
  assert.deepEqual(purposes.map((one) => of(read(one))), [[], [], []]);
});

it("only a member of an ensemble is said to lack quorum traffic", async () => {
  assert.match(await summaryOf(ping(session(), 0)), /^no findings\n.* standalone/);
  assert.match(await summaryOf(ping(session(), 1)), /^no findings, but .* no quorum traffic/);
});

it("children that only grow are a finding only where the capture shows all deletes", () => {
  const creates = (epoch) => {
    const one = session();
    for (let xid = 1; xid <= 60; xid++) {
      const path = `/jobs/${xid}`;
      one.wait(SECOND / 4).send(0, create(xid, path, 0));
      one.send(1, reply(xid, 0, epoch, sized(text(path))));
    }
    return kinds(decodeAll(pcapFile(one.frames)).facts.findings);
  };
  assert.deepEqual([creates(0), creates(1)], [["growing znode"], []]);
});

describe("replies", () => {
  const failing = (count, error, flags = 0) => {
    const one = session();
    for (let xid = 1; xid <= count; xid++) {
      one.send(0, create(xid, "/a", flags)).send(1, reply(xid, error));
    }
    return of(one);
  };
  const word = (asked, answer) => talk().send(0, text(asked)).send(1, text(answer)).reset(1);

  it("are a finding with any error that a working application does not get", () => {
    for (const [name, code] of Object.entries(ErrorCode)) {
      const isOrdinary = /^(OK|NONODE|NODEEXISTS|BADVERSION|NOTEMPTY|NOWATCHER)$/.test(name);
      const what = name === "SESSIONCLOSEDREQUIRESASLAUTH" ? "login failed" : "error reply";
      assert.deepEqual(failing(1, code), isOrdinary ? [] : [`${what}: ${name}`]);
    }
  });

  it("are a finding with an ordinary error if the client gets nowhere", () => {
    assert.deepEqual(failing(3, ErrorCode.NONODE), ["error reply: NONODE"]);
    assert.deepEqual(failing(3, ErrorCode.NODEEXISTS, 1), ["error reply: NODEEXISTS"]);
    assert.deepEqual(failing(200, ErrorCode.NODEEXISTS), []);
  });

  it("are a finding with an error inside a multi", () => {
    const part = (error) => put(b32(-1), [0], b32(error), b32(error));
    const end = put(b32(-1), [1], b32(-1));
    const multi = session().send(0, framed(b32(1), b32(OpCode.multi), end));
    multi.send(1, reply(1, 0, 1, part(0), part(ErrorCode.NOAUTH), end));
    assert.deepEqual(of(multi), ["error reply: NOAUTH"]);
  });

  it("tell of a disabled word, and of a server that does not serve or only reads", () => {
    const disabled = "mntr is not executed because it is not in the whitelist.\n";
    const idle = "This ZooKeeper instance is not currently serving requests\n";
    assert.deepEqual(of(word("ruok", "imok"), word("isro", "rw")), []);
    assert.deepEqual(of(word("mntr", disabled)), ["disabled word"]);
    assert.deepEqual(of(word("srvr", idle)), ["not serving"]);
    assert.deepEqual(of(session({}, WELCOME.with(40, 1))), ["not serving"]);
  });

  it("tell of voters that a leader lacks", () => {
    const mntr = (lines) => word("mntr", `zk_version\t3.9.5\n${lines}zk_quorum_size\t5\n`);
    assert.deepEqual(of(mntr(""), mntr("zk_synced_followers\t4\n")), []);
    const [{ what, text }] = findingsOf(mntr("zk_synced_followers\t3\n"));
    assert.match(`${what}: ${text}`, /^not joined: .* it leads with 4 of 5 voters/);
  });

  it("tell of a sequence counter at its end", () => {
    const made = (number, flags) =>
      session().send(0, create(1, "/lock/n-", flags))
        .send(1, reply(1, 0, 1, sized(text(`/lock/n-${number}`))));
    assert.deepEqual(of(made(2147483646, 3), made(2147483647, 0)), []);
    assert.deepEqual(of(made(2147483647, 2), made(-2147483648, 3)), ["full counter"]);
  });

  it("that are cut off count until their last byte", async () => {
    const cut = session({ at: 0 }).send(0, watch(1, "/a")).wait(3e6)
      .send(1, put(b32(9000), reply(1).subarray(4))).reset(0);
    assert.match(
      await summaryOf(cut, ping(session({ at: 1 }))),
      /slowest requests\n +3\.\d+ ms +exists/,
    );
  });

  it("tell of a writer that never gets the version right", () => {
    const set = (xid) => framed(b32(xid), b32(OpCode.setData), sized(text("/a")), b32(0), b32(8));
    const writer = (fails, count = 20) => {
      const one = session();
      for (let xid = 1; xid <= count; xid++) one.send(0, set(xid)).send(1, reply(xid, fails(xid)));
      return one;
    };
    for (const count of [20, 200]) {
      assert.deepEqual(of(writer((xid) => xid % 5 === 1 ? 0 : -103, count)), []);
    }
    assert.deepEqual(of(writer((xid) => xid === 1 ? 0 : -103)), ["error reply: BADVERSION"]);
  });

  it("tell of a session that waits behind its own lock", () => {
    const first = (last) => session().send(0, last).reset(0);
    const second = talk({ at: 3 }).send(0, resume(WELCOME)).send(1, WELCOME)
      .send(0, create(2, "/lock/n-", 3)).send(1, reply(2, 0, 1, sized(text("/lock/n-0000000002"))))
      .send(0, watch(3, "/lock/n-0000000001")).send(1, reply(3));
    ping(second.wait(5 * SECOND));
    assert.match(of(first(create(1, "/lock/n-", 3)), second).join(), /deadlock: orphan/);
    assert.doesNotMatch(of(first(watch(1, "/lock")), second).join(), /deadlock/);
  });

  it("tell of a timeout that the server has cut", () => {
    const eager = put(HELLO.subarray(0, 16), b32(900_000), HELLO.subarray(20));
    const [{ text }] = findingsOf(
      talk().send(0, eager).send(1, WELCOME).wait(40 * SECOND).reset(1),
    );
    assert.match(text, /maxSessionTimeout had cut its timeout from 900.00 s/);
  });

  it("count a session behind a proxy once, and only the bytes that were sent", async () => {
    const cut = session({ from: 2 }).send(0, put(b32(5e6), watch(1, "/a").subarray(4))).reset(1);
    const summary = await summaryOf(session(), cut);
    assert.match(summary, /\nsessions\n +opened +1\n/);
    assert.doesNotMatch(summary, /5(\.0 M|000\.\d k)B/);
  });

  it("tell of slow reads", () => {
    const slow = (ns) => session().send(0, watch(1, "/a")).wait(ns).send(1, reply(1, -101));
    assert.deepEqual([of(slow(SECOND)), of(slow(3 * SECOND))], [[], [
      "slow member: read to reply",
    ]]);
  });

  it("tell of standalone servers that one host uses in turns, but not of a restart", () => {
    const visit = (at, run) => ping(session({ at, to: 2 }, welcome(1, run, at)), 0).close();
    assert.deepEqual(of(visit(2, 1), visit(3, 2), visit(4, 1)), ["separate servers"]);
    assert.deepEqual(of(visit(2, 1), visit(3, 1), visit(4, 2)), []);
  });

  it("tell of two owners of a lock's znodes who wait for each other", () => {
    const node = (number) => `/lock/n-000000000${number}`;
    const waiter = (own, watched) =>
      session({ from: own }, welcome(1, 0, own)).send(0, create(1, "/lock/n-", 3))
        .send(1, reply(1, 0, 1, sized(text(node(own))))).send(0, watch(2, node(watched)))
        .send(1, reply(2));
    const later = (one) => ping(one.wait(5 * SECOND));
    assert.deepEqual(of(later(waiter(1, 2)), later(waiter(2, 1))), ["deadlock"]);
    assert.deepEqual(of(later(waiter(2, 1)), later(waiter(3, 2))), []);
    const woken = waiter(1, 2).send(1, reply(-1, 0, 1, b32(2), b32(3), sized(text(node(2)))));
    assert.deepEqual(of(later(woken), later(waiter(2, 1))), []);
  });
});

describe("members", () => {
  const long = (number) => put(b32(number >> 31), b32(number));
  const greeting = (sid, address) => put(long(-65536), long(sid), sized(text(address)));
  const vote = (state, leader, sids = [1, 2, 3]) => {
    const lines = sids.map((sid) => `server.${sid}=10.0.0.${sid}:2888:3888:participant\n`);
    const config = sized(text(`${lines.join("")}version=0`));
    return framed(b32(state), long(leader), long(0), long(1), long(1), b32(2), config);
  };
  const dial = (from, to, at, port = 3888) => talk({ at, from, to, port, net: 0 });
  const packet = (name, epoch, counter = 0, data = null) =>
    put(b32(PacketType[name]), b32(epoch), b32(counter), data ? sized(data) : b32(-1), b32(-1));
  const learner = (sid, epoch = 1) =>
    dial(sid, 3, 1, 2888).send(0, packet("FOLLOWERINFO", epoch, 0, long(sid)));
  const follower = (sid) =>
    learner(sid).send(1, packet("DIFF", 1)).send(1, packet("NEWLEADER", 1))
      .send(1, packet("UPTODATE", 1));
  const pinged = (link, count) => {
    for (let i = 0; i < count; i++) {
      link.wait(SECOND).send(1, packet("PING", 1)).send(0, packet("PING", 1, 0, []));
    }
    return link;
  };
  const greets = (from, sid, address, count) =>
    many(count, (i) => dial(from, 3, 2 + i).send(0, greeting(sid, address)).close());

  it("with one id are found, but not one that has moved", () => {
    const twin = greets(1, 2, "10.0.0.2:3888", 1);
    assert.deepEqual(of(pinged(follower(2), 59), ...twin), ["duplicate id"]);
    assert.deepEqual(of(dial(2, 3, 1).send(0, greeting(2, "10.0.0.2:3888")).close(), ...twin), []);
  });

  it("that are never dialled back are found", () => {
    assert.deepEqual(of(...greets(1, 1, "10.0.0.1:3888", 3)), []);
    const [{ cause, guess }] = findingsOf(...greets(1, 1, "0.0.0.0:3888", 4));
    assert.deepEqual([cause, /dials back to 0.0.0.0/.test(guess)], ["no votes", true]);
  });

  it("that dial each other in vain are not told to check their addresses", () => {
    const back = many(4, (i) => dial(3, 1, 2.5 + i).send(0, greeting(3, "10.0.0.3:3888")).close());
    const found = findingsOf(...greets(1, 1, "10.0.0.1:3888", 4), ...back);
    assert.deepEqual(found.map(({ guess }) => /proxy.*SASL/.test(guess)), [true, true]);
  });

  it("that win a round and begin the next do not lead", async () => {
    const again = framed(b32(0), long(3), long(0), long(2), long(1), b32(1));
    const round = () =>
      dial(3, 1, 0).send(0, greeting(3, "10.0.0.3:3888")).send(0, vote(0, 3)).send(1, vote(0, 3));
    const told = async (one) =>
      (await summaryOf(one.wait(SECOND).close())).match(/round 1: server.3 \w+/)[0];
    assert.match(await told(round()), /leads$/);
    assert.match(await summaryOf(round().wait(9 * SECOND).close()), /leads after 25\d\.\d ms/);
    const alone = dial(3, 1, 0).send(0, greeting(3, "10.0.0.3:3888")).send(0, vote(0, 3));
    assert.match(
      await summaryOf(alone),
      /server.3 looked for a leader in round 1; no result was/,
    );
    assert.match(await told(round().wait(2e8).send(0, again)), /wins$/);
  });

  describe("with writes", () => {
    const proposal = (counter, owner) =>
      packet(
        "PROPOSAL",
        1,
        counter,
        put(long(owner), ...[counter, 1, counter, 0, 0, OpCode.delete].map(b32), sized(text("/a"))),
      );
    const written = (link, counter, ns = 0, owner = 7) =>
      link.send(1, proposal(counter, owner)).wait(ns).send(0, packet("ACK", 1, counter))
        .send(1, packet("COMMIT", 1, counter));

    it("that stall twice have both stalls in the summary", async () => {
      const link = follower(1);
      for (const [at, seconds] of [3, 0, 4, 0].entries()) written(link, at + 1, seconds * SECOND);
      const ticks = session({ at: 0 });
      for (let i = 0; i < 9; i++) ping(ticks.wait(SECOND));
      const summary = (await summaryOf(link, ticks)).replace(/\s+/g, " ");
      assert.match(summary, /4.00 s from PROPOSAL to ACK in one case, in the worst of 2 slow/);
      assert.match(summary, /4 writes, hop by hop .*\(PROPOSAL to ACK\) 4 .* 4\.0+ s quorum/);
    });

    it("count the writes of two ensembles apart", async () => {
      const summary = await summaryOf(written(follower(1), 1), written(follower(2), 1, 0, 8));
      assert.match(summary, /\n2 writes, hop by hop/);
    });

    it("count a write once, also if its second learner is recognised late", async () => {
      const late = new Conversation(["10.0.0.2", 9], ["10.0.0.3", 2888], { time: 4 * SECOND });
      const summary = await summaryOf(written(follower(1), 1), pinged(written(late, 1), 2));
      assert.match(summary, /\n1 writes?, hop by hop/);
      assert.equal(summary.match(/PROPOSAL to ACK/g).length, 2, summary);
    });
  });

  it("whose ports a stranger tests are found, but may test each other", () => {
    const tests = (from) => many(3, (i) => dial(from, 3, 2 + i, 2888).close());
    const member = () => pinged(follower(1), 59);
    assert.deepEqual(of(member(), ...tests(9)), ["wrong protocol: probe"]);
    assert.deepEqual(of(member(), ...tests(1)), []);
  });

  it("with different lists are found", () => {
    const votes = (sids) =>
      dial(3, 1, 2).send(0, greeting(3, "10.0.0.3:3888")).send(0, vote(2, 3))
        .send(1, vote(1, 3, sids));
    assert.deepEqual([of(votes([3, 2, 1])), of(votes([1, 3]))], [[], ["different members"]]);
  });

  it("that refuse each other's login are found", () => {
    const sasl = (status) => put(Buffer.from("5f2435013501edcc", "hex"), b32(status), b32(0));
    const login = (status) => dial(1, 3, 2, 2888).send(0, sasl(0)).send(1, sasl(status));
    assert.deepEqual([of(login(1)), of(login(-1).reset(1))], [[], ["login failed: member"]]);
  });

  it("with a newer epoch than their leader are found", () => {
    const [{ text }] = findingsOf(
      learner(1, 9).send(1, packet("LEADERINFO", 2, 0, b32(1))).close(),
    );
    assert.match(text, /with epoch 2, but the learner had accepted epoch 9$/);
  });

  it("whose link carries nothing any more are found", () => {
    assert.deepEqual([of(pinged(follower(1), 59)), of(pinged(follower(1), 9))], [[], [
      "no answer: link",
    ]]);
  });

  it("that all leave at a large proposal name jute.maxbuffer", () => {
    const large = packet("PROPOSAL", 1, 1, new Uint8Array(9000));
    const links = [1, 2].map((sid) => pinged(follower(sid), 3).send(1, large).reset(0));
    const [{ cause, guess }] = findingsOf(...links);
    assert.deepEqual([cause, /jute.maxbuffer/.test(guess)], ["lost its quorum", true]);
  });

  it("are read on after a proposal whose path is longer than the capture", () => {
    for (const op of [OpCode.setData, OpCode.create, OpCode.delete]) {
      const txn = put(long(7), ...[1, 1, 1, 0, 0, op, 900_000].map(b32), text("/a"));
      const link = follower(1).send(1, packet("PROPOSAL", 1, 1, txn))
        .send(0, packet("ACK", 1, 1)).send(1, packet("COMMIT", 1, 1));
      assert.deepEqual(of(pinged(link, 59)), []);
    }
  });

  it("are not called slow when a client numbers its requests anew", () => {
    const id = WELCOME.subarray(12, 20);
    const body = put(sized(text("/a")), b32(-1));
    const asked = (op, cxid) => packet("REQUEST", -1, -1, put(id, b32(cxid), b32(op), body));
    const proposal = (counter, cxid) =>
      packet(
        "PROPOSAL",
        1,
        counter,
        put(id, ...[cxid, 1, counter, 0, 0, OpCode.delete].map(b32), body),
      );
    const written = (link, counter, cxid) =>
      link.send(1, proposal(counter, cxid)).send(0, packet("ACK", 1, counter))
        .send(1, packet("COMMIT", 1, counter));
    // The first REQUEST is never proposed. Later the client sends its number to the leader itself.
    const afterSync = follower(1).send(0, asked(OpCode.sync, 1));
    const passed = follower(1).send(0, asked(OpCode.delete, 1)).send(0, asked(OpCode.delete, 2));
    for (const link of [afterSync, written(passed, 1, 2)]) {
      assert.deepEqual(of(pinged(written(pinged(link, 7), 2, 1), 52)), []);
    }
  });
});

it("a capture with encrypted tunnels is not called healthy", () => {
  const esp = { time: 0, bytes: ethernet(ipBytes("10.0.0.1", "10.0.0.2", 50, new Uint8Array(40))) };
  const { facts } = decodeAll(pcapFile([esp, ...session().frames]));
  assert.match(headlines(facts)[1], /^no findings, but packets were passed over: 1 encrypted/);
});
