// The generated dissector in a real tshark, held against our own decoder.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { writeAuth } from "../../lib/codec/wire/payloads.ts";
import { decodeCapture, OpCode, startServer } from "../../mod.ts";
import {
  b32,
  Conversation,
  HELLO,
  pcapFile,
  put,
  seeded,
  WELCOME,
} from "../capture/capture_build.ts";
import { bytesOf } from "../support/clients/hostile.ts";
import { runHere } from "../support/fakes/io.ts";
import { issue } from "../support/pki/certificates.ts";
import { rows } from "../support/rows.ts";
import { freePorts } from "../support/servers/java.ts";

const CAPTURES = fileURLToPath(new URL("../../fixtures/captures/", import.meta.url));
const skip = spawnSync("tshark", ["-v"]).status === 0 ? false : "no tshark on the PATH";
const dir = mkdtempSync(join(tmpdir(), "zkpeer-wireshark-"));
const script = join(dir, "zookeeper.lua");

const ENTITIES = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", "#x27": "'" };

/** The messages that tshark shows, each with the first value of each filter. */
function dissected(capture, ...words) {
  const file = join(dir, "capture");
  writeFileSync(file, capture);
  const shown = ["-T", "pdml", "-J", "zookeeper"];
  const xml = execFileSync("tshark", [
    "-n",
    "-X",
    `lua_script:${script}`,
    "-r",
    file,
    ...shown,
    "-Y",
    "tcp.len > 0",
    ...words,
  ], { encoding: "utf8", maxBuffer: 1 << 29, stdio: "pipe" });
  assert.equal(/(Lua Error|Dissector bug).*/.exec(xml)?.[0], undefined);
  return xml.split("<packet>").flatMap((packet) => {
    const ports = /Src Port: (\d+), Dst Port: (\d+)/.exec(packet)?.slice(1).join(">");
    return packet.split('<proto name="zookeeper"').slice(1).map((part) => {
      const message = { ports };
      for (
        const [, name, value = ""] of part.matchAll(
          /<field name="zookeeper\.([^"]+)"(?:.* show="([^"]*)")?/g,
        )
      ) {
        message[name] ??= value.replace(/&([#\w]+);/g, (_, entity) => ENTITIES[entity]).replace(
          /\\x(\w\w?)/g,
          (_, hex) => String.fromCharCode(parseInt(hex, 16)),
        );
      }
      return message;
    });
  });
}

const decoded = (capture) => [...decodeCapture(capture)].filter(({ type }) => type === "message");
const portOf = (address) => Number(address.split(":").at(-1));
const long = (text) => text === undefined ? null : BigInt.asIntN(64, BigInt(text));

/** The decoder's one value is null where a message has several, or where it only fills a field. */
function compared(ours, theirs) {
  const hasMany = /^(multi|setWatches)/.test(ours.name) ||
    [OpCode.multi, OpCode.closeSession].includes(Number(theirs.op));
  const isOpen = {
    path: hasMany || theirs.path === "",
    error: hasMany,
    zxid: long(theirs.zxid) === -1n,
    session: ["PING", "REVALIDATE", "session"].includes(ours.name),
  };
  const seen = {
    kind: theirs.kind,
    name: theirs.type,
    path: theirs.path ?? null,
    zxid: long(theirs.zxid),
    session: long(theirs.session),
    error: theirs.error === undefined || ours.kind === "event" ? null : Number(theirs.error),
  };
  return Object.entries(seen)
    .filter(([key, value]) => ours[key] !== value && !(ours[key] === null && isOpen[key]))
    .map(([key, value]) => `${ours.kind} ${ours.name}: ${key} is ${value}, not ${ours[key]}`);
}

/** Returns the number of messages. The answer to a word is one message in any number of segments. */
function assertAgrees(capture, ...words) {
  const shown = dissected(capture, ...words);
  // Each recording has a getData without its last field, to show what the server answers.
  const isCutOnPurpose = (one) =>
    one.type === "getData" && one.path === "/a" && one.length === "14";
  const broken = shown.filter((one) => "malformed" in one || "continuation" in one);
  assert.deepEqual(broken, shown.filter(isCutOnPurpose));
  const streams = new Map(shown.map(({ ports }) => [ports, []]));
  for (const one of shown) streams.get(one.ports).push(one);
  // Wireshark has dissectors of its own for TLS and HTTP.
  const ours = decoded(capture).filter(({ kind }) => kind !== "tls" && kind !== "http");
  const sessions = new Map(ours.map(({ connection, session }) => [connection, session]));
  const differences = ours.flatMap((one) => {
    const stream = streams.get(`${portOf(one.from)}>${portOf(one.to)}`) ?? [];
    while (one.kind !== "text" && stream[0]?.kind === "text") stream.shift();
    // tshark still waits for the rest of a message in whose middle the connection has ended.
    if (stream.length === 0 && one.lost > 0) return [];
    const theirs = stream.shift() ?? {};
    // tshark may learn the session of an old connection a few messages before the decoder.
    const isEarly = one.protocol === "client" && one.session === null && "session" in theirs;
    const session = isEarly ? sessions.get(one.connection) : one.session;
    return compared({ ...one, session }, theirs).map((text) => `${one.n} ${one.from} ${text}`);
  });
  assert.deepEqual(differences.slice(0, 20), []);
  assert.deepEqual([...streams.values()].flat().filter(({ kind }) => kind !== "text"), []);
  return ours.length;
}

const talk = (port, options = {}, from = 40001) =>
  new Conversation(["10.0.0.1", from], ["10.0.0.2", port], options);
const framed = (...parts) => put(b32(put(...parts).length), ...parts);
const text = (value) => new TextEncoder().encode(value);
const getData = (xid, path) => framed(b32(xid), b32(OpCode.getData), framed(text(path)), [0]);
const noNode = (xid) => framed(b32(xid), b32(1), b32(7), b32(-101));
const titles = (messages) =>
  messages.map((one) =>
    ["malformed", "continuation"].find((key) => key in one) ??
      `${one.kind} ${one.path ?? one.type}`
  );

/** The first messages of a connection of each protocol, replayed on the protocol's usual port. */
function replayed(segmentMax, change = (bytes) => bytes) {
  const all = decoded(readFileSync(join(CAPTURES, "3.9.5.pcap.gz")));
  return Object.entries({ event: 2181, snapshot: 2888, notification: 3888 }).flatMap(
    ([kind, port], at) => {
      const { connection } = all.find((one) => one.kind === kind);
      const replay = talk(port, { segmentMax, time: at * 1e9 }).open();
      for (const one of all.filter((one) => one.connection === connection).slice(0, 30)) {
        replay.send(one.direction === "up" ? 0 : 1, change(one.bytes));
      }
      return replay.close().frames;
    },
  );
}

describe("the dissector for Wireshark", { skip }, () => {
  before(async () => writeFileSync(script, (await runHere(["wireshark"])).out));
  after(() => rmSync(dir, { recursive: true }));

  for (
    const name of rows(readdirSync(CAPTURES).filter((name) => name.endsWith(".pcap.gz")).sort(), [
      "3.10.0.pcap.gz",
    ])
  ) {
    it(`agrees with the decoder on every message of ${name}`, () => {
      const count = assertAgrees(
        readFileSync(join(CAPTURES, name)),
        "-o",
        "tcp.try_heuristic_first:TRUE",
      );
      console.log(`${name}: ${count} messages`);
      assert.ok(count > 1000);
    });
  }

  for (const name of readdirSync(`${CAPTURES}sick`).filter((name) => name.endsWith(".pcap.gz"))) {
    it(`agrees on sick/${name}, which begins in mid-connection`, () => {
      const capture = readFileSync(join(CAPTURES, "sick", name));
      // Wireshark's guess for SMPP takes some replies at the beginning of a capture.
      const words = ["-o", "tcp.try_heuristic_first:TRUE", "--disable-protocol", "smpp"];
      const count = assertAgrees(capture, ...words);
      console.log(`${name}: ${count} messages`);
      assert.ok(count > 200);
    });
  }

  it("names the session of an old connection from its first request on, in a second pass", () => {
    const requests = dissected(readFileSync(`${CAPTURES}sick/slow_disk.pcap.gz`), "-2")
      .filter(({ kind }) => kind === "request");
    assert.ok(requests.every(({ session }) => session !== undefined));
    assert.equal(new Set(requests.map(({ session }) => session)).size, 3);
  });

  it("reassembles messages from segments of seven bytes, also in a second pass", () => {
    assert.ok(assertAgrees(pcapFile(replayed(7)), "-2") > 60);
  });

  it("links pipelined requests and their replies, and filters replies by path", () => {
    const { frames } = talk(2181, { segmentMax: 30 }).open().send(0, HELLO).send(1, WELCOME)
      .send(0, put(getData(1, "/a"), getData(2, "/b"))).send(1, put(noNode(1), noNode(2)));
    const [request, reply, ...more] = dissected(
      pcapFile(frames),
      "-2",
      "-Y",
      'zookeeper.path == "/b"',
    );
    assert.deepEqual([
      request.response_in,
      reply.request_in,
      reply.response_time,
      reply.error,
      more,
    ], ["14", "11", "0.000030000", "-101", []]);
  });

  it("begins in mid-life, and goes on after a bad message and after a loss", () => {
    const { frames } = talk(7777).send(0, getData(1, "/a")).send(1, noNode(1))
      .send(0, framed(b32(2), b32(OpCode.getData), b32(99))).send(
        0,
        getData(3, `/${"x".repeat(2000)}`),
      ).send(0, getData(4, "/b"));
    const capture = pcapFile(frames.filter(({ bytes }) => bytes.length < 1448));
    assert.deepEqual(titles(dissected(capture)), [
      "request /a",
      "reply /a",
      "malformed",
      "continuation",
      "request /b",
    ]);
  });

  it("shows the beginning of an oversized request, and the request behind it", () => {
    const data = framed(new Uint8Array(1 << 20));
    const large = framed(b32(1), b32(OpCode.setData), framed(text("/a")), data, b32(-1));
    const { frames } = talk(2181, { segmentMax: 60000 }).open().send(0, HELLO).send(1, WELCOME)
      .send(0, put(large, getData(2, "/b"))).send(1, noNode(1));
    const shown = dissected(pcapFile(frames), "-2").slice(2);
    assert.deepEqual(titles(shown), ["request /a", "request /b", "reply /a"]);
    assert.ok("oversized" in shown[0]);
  });

  it("reads SASL between members", () => {
    const sasl = bytesOf((out) => writeAuth(out, 0, text("token")));
    const ping = put(b32(5), b32(1), b32(0), b32(-1), b32(-1));
    const { frames } = talk(7777).open().send(0, sasl).send(1, sasl).send(1, ping);
    assert.deepEqual(titles(dissected(pcapFile(frames))), [
      "sasl sasl",
      "sasl sasl",
      "packet PING",
    ]);
  });

  it("leaves other traffic alone, and survives damaged messages", () => {
    const random = seeded(1);
    const noise = Array.from(
      { length: 200 },
      (_, size) => Uint8Array.from({ length: size + 1 }, () => random(256)),
    );
    const others = [
      text("stats\r\n"),
      text("GET / HTTP/1.1\r\n\r\n"),
      new Uint8Array(64),
      ...noise,
    ];
    assert.deepEqual(
      dissected(
        pcapFile(
          others.flatMap((bytes, at) => talk(7777, {}, 40001 + at).open().send(0, bytes).frames),
        ),
      ),
      [],
    );
    const damaged = replayed(
      1448,
      (bytes) => bytes.map((byte, at) => at > 15 && random(20) === 0 ? random(256) : byte),
    );
    assert.ok(titles(dissected(pcapFile(damaged))).includes("malformed"));
  });

  it("reads a client inside TLS with its key log", async () => {
    const [store, keys] = [join(dir, "server.pem"), join(dir, "keys.log")];
    const { keyPem, pem } = issue({ name: "server", hosts: ["127.0.0.1"] });
    writeFileSync(store, keyPem + pem);
    const [port] = await freePorts(1);
    const server = await startServer({
      settings: [
        `secureClientPort=${port}`,
        `ssl.keyStore.location=${store}`,
        "ssl.clientAuth=none",
      ],
    });
    const talks = [talk(2281).open(), talk(2181).open()];
    const proxy = createServer((client) => {
      const ends = [client, connect(port, "127.0.0.1")];
      ends.forEach((end, side) => {
        end.on("data", (bytes) => talks.forEach((one) => one.send(side, bytes)));
        end.on("error", () => ends[1 - side].destroy()).pipe(ends[1 - side]);
      });
    }).listen(0, "127.0.0.1");
    try {
      await once(proxy, "listening");
      const words = [
        "s_client",
        "-quiet",
        "-keylogfile",
        keys,
        "-connect",
        `127.0.0.1:${proxy.address().port}`,
      ];
      const openssl = spawn("openssl", words, { stdio: ["pipe", "ignore", "ignore"] });
      openssl.stdin.end(put(HELLO, getData(1, "/none"), framed(b32(2), b32(OpCode.closeSession))));
      await once(openssl, "exit");
    } finally {
      proxy.close();
      await server.stop();
    }
    const shown = dissected(
      pcapFile(talks.flatMap(({ frames }) => frames)),
      "-o",
      `tls.keylog_file:${keys}`,
    );
    const expected = [
      "connect connect",
      "request /none",
      "request closeSession",
      "connected connect",
      "reply /none",
      "reply closeSession",
    ];
    assert.deepEqual(titles(shown), [...expected, ...expected]);
  });
});
