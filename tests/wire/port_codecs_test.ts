import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { REQUESTS, RESPONSES } from "../../lib/codec/wire/bodies.ts";
import { TXN_SHAPES } from "../../lib/codec/wire/forms.ts";
import { AUTH_MAGIC } from "../../lib/codec/wire/learner.ts";
import { MULTI_END, partCodec, resultCodec } from "../../lib/codec/wire/multi.ts";
import { UNANSWERED_MAX } from "../../lib/codec/wire/port_codecs.ts";
import {
  client,
  clientCodec,
  decodeGreeting,
  disk,
  election,
  electionCodec,
  encodeMessage,
  isFault,
  makeTxn,
  OpCode,
  PacketType,
  quorum,
  quorumCodec,
  txn,
} from "../../mod.ts";
import { generate, Seeded } from "../support/generate.ts";

const tail = new Uint8Array(0);
const NONE = { kind: "none" };
const bytesOf = (hex) => new Uint8Array(Buffer.from(hex.replaceAll(" ", ""), "hex"));
const some = (random, most, make) =>
  Array.from({ length: random.below(most + 1) }, (_, at) => make(at));

// ---- generated conversations: lists of [sender, message] ----------------------------------------

function bodyOf(random, op, isRequest) {
  if (op === OpCode.multi) {
    const parts = some(random, 3, () => {
      const kind = random.pick([
        "create",
        "delete",
        "setData",
        "check",
        ...isRequest ? [] : ["error"],
      ]);
      const codec = (isRequest ? partCodec : resultCodec)(OpCode[kind]);
      const header = { type: OpCode[kind], done: false, err: -1 };
      return { kind, header, record: codec && generate(codec.shape, random) };
    });
    return { kind: "multi", multi: { parts, end: MULTI_END } };
  }
  const codec = (isRequest ? REQUESTS : RESPONSES)[op];
  return codec ? { kind: "record", codec, record: generate(codec.shape, random) } : NONE;
}

const OPS = Object.values(OpCode).filter((op) => op !== OpCode.ping);

function clientTalk(random) {
  const readOnly = random.pick([null, false, true]);
  const talk = [
    ["client", {
      kind: "connectRequest",
      request: generate(client.ConnectRequestShape, random),
      readOnly,
    }],
    ["server", {
      kind: "connectResponse",
      response: generate(client.ConnectResponseShape, random),
      readOnly,
    }],
  ];
  const reply = (xid, err, content) =>
    talk.push(["server", {
      kind: "reply",
      reply: { kind: "reply", header: { xid, zxid: 7n, err }, ...content, tail },
    }]);
  const open = [];
  for (let step = 0; step < 30; step++) {
    const choice = random.below(8);
    if (choice === 0) {
      reply(-1, 0, { kind: "event", event: generate(client.WatcherEventShape, random) });
    } else if (choice === 1) reply(-2, 0, { body: NONE });
    else if (choice < 5 || open.length === 0) {
      // Few xids, so that some are open twice.
      const header = { xid: random.below(6), type: random.pick([OpCode.multi, random.pick(OPS)]) };
      if (header.type === OpCode.multiRead) continue;
      open.push(header);
      const body = bodyOf(random, header.type, true);
      talk.push(["client", { kind: "request", request: { header, body, tail } }]);
    } else {
      const { xid } = random.pick(open);
      const [{ type }] = open.splice(open.findIndex((one) => one.xid === xid), 1);
      if (choice === 5) reply(xid, -101, { body: NONE });
      else reply(xid, 0, { body: bodyOf(random, type, false) });
    }
  }
  return talk;
}

const authOf = (random) => ({
  kind: "auth",
  auth: { ...generate(quorum.QuorumAuthPacketShape, random), magic: AUTH_MAGIC },
});

function electionTalk(random) {
  const version = random.pick([0n, -65536n, -65535n]);
  const hosts = version === 0n ? [] : version === -65536n ? ["zk1"] : ["10.0.0.1", "::1"];
  const addresses = hosts.map((host) => ({ host, port: random.below(65536) }));
  const either = () => random.pick(["dialler", "acceptor"]);
  return [
    ["dialler", { kind: "greeting", greeting: { sid: BigInt(random.next()), version, addresses } }],
    ...some(random, 3, () => [either(), authOf(random)]),
    ...some(random, 8, () => {
      const form = random.pick([28, 36, 40, 44]);
      const any = generate(election.NotificationShape, random);
      const notification = {
        ...any,
        state: random.below(4),
        peerEpoch: form === 28 ? any.zxid >> 32n : any.peerEpoch,
        version: { 40: 1, 44: 2 }[form] ?? 0,
        config: form === 44 ? any.config ?? "" : null,
      };
      return [either(), { kind: "notification", notification, form }];
    }),
  ];
}

function txnOf(random) {
  const kind = random.pick(["createTTL", "delete", "setData", "setACL", "createSession", "error"]);
  const header = { ...generate(txn.TxnHeaderShape, random), type: OpCode[kind] };
  const digest = random.pick([null, generate(txn.TxnDigestShape, random)]);
  return makeTxn(header, { kind, record: generate(TXN_SHAPES[kind], random) }, digest);
}

function learnerInfoOf(random) {
  const size = random.pick([8, 12, 20]);
  const info = generate(quorum.LearnerInfoShape, random);
  if (size < 20) info.configVersion = 0n;
  if (size < 12) info.protocolVersion = 1;
  return { kind: "learnerInfo", info, size };
}

function forwardedOf(random) {
  const type = random.pick([
    OpCode.create,
    OpCode.multi,
    OpCode.closeSession,
    OpCode.createSession,
  ]);
  const header = { ...generate(quorum.ForwardedHeaderShape, random), type };
  return { kind: "request", header, body: bodyOf(random, type, true) };
}

const PACKETS = [
  ["learner", "FOLLOWERINFO", learnerInfoOf],
  ["learner", "OBSERVERINFO", learnerInfoOf],
  ["learner", "ACKEPOCH", (r) => ({ kind: "ackEpoch", currentEpoch: r.next() | 0 })],
  ["learner", "ACK", () => NONE],
  [
    "learner",
    "PING",
    (r) => ({ kind: "touched", sessions: some(r, 3, () => generate(quorum.SessionTouchShape, r)) }),
  ],
  [
    "learner",
    "REVALIDATE",
    (r) => ({ kind: "revalidate", request: generate(quorum.RevalidateRequestShape, r) }),
  ],
  ["learner", "REQUEST", forwardedOf],
  ["leader", "LEADERINFO", (r) => ({ kind: "leaderInfo", protocolVersion: r.next() | 0 })],
  ["leader", "NEWLEADER", (r) => ({ kind: "config", text: generate("ustring", r) ?? "" })],
  ["leader", "PROPOSAL", (r) => ({ kind: "txn", txn: txnOf(r) })],
  ["leader", "INFORMANDACTIVATE", (r) => ({ kind: "activateTxn", leader: 3n, txn: txnOf(r) })],
  ["leader", "COMMITANDACTIVATE", (r) => ({ kind: "activate", leader: generate("long", r) })],
  [
    "leader",
    "REVALIDATE",
    (r) => ({ kind: "revalidated", reply: generate(quorum.RevalidateReplyShape, r) }),
  ],
  ["leader", "PING", (r) => ({ kind: "raw", bytes: r.bytes(r.below(9)) })],
  ["leader", "COMMIT", () => NONE],
  ["leader", "SNAP", () => NONE],
];

function snapshotOf(random) {
  const sessions = some(
    random,
    2,
    () => ({ kind: "session", session: generate(disk.SnapshotSessionShape, random) }),
  );
  const acls = some(
    random,
    2,
    () => ({ kind: "acl", entry: generate(disk.AclEntryShape, random) }),
  );
  const nodes = some(random, 3, (at) => ({
    kind: "node",
    node: { ...generate(disk.SnapshotNodeShape, random), path: "/n".repeat(at) },
  }));
  return [
    ...[{ kind: "sessionCount", count: sessions.length }, ...sessions],
    ...[{ kind: "aclCount", count: acls.length }, ...acls],
    ...[...nodes, { kind: "end" }],
  ].map((part) => ["leader", { kind: "snapshot", part }]);
}

function quorumTalk(random) {
  const packets = some(random, 20, () => {
    const [from, name, payloadOf] = random.pick(PACKETS);
    const packet = {
      ...generate(quorum.QuorumPacketShape, random),
      type: PacketType[name],
      data: null,
    };
    const sent = [from, { kind: "packet", packet, payload: payloadOf(random) }];
    return name === "SNAP" ? [sent, ...snapshotOf(random)] : [sent];
  });
  return [
    ...some(random, 3, () => [random.pick(["leader", "learner"]), authOf(random)]),
    ...packets.flat(),
  ];
}

/** A decoded packet has its data twice: as bytes, and as its payload. */
const withoutData = (message) =>
  message.kind === "packet" ? { ...message, packet: { ...message.packet, data: null } } : message;

/** Joins the bytes of each run of one sender, and cuts them anywhere. */
function chunksOf(sent, random) {
  const runs = [];
  for (const [from, bytes] of sent) {
    if (runs.at(-1)?.[0] === from) runs.at(-1).push(bytes);
    else runs.push([from, bytes]);
  }
  const most = random.pick([1, 7, 100, 5000]);
  return runs.flatMap(([from, ...parts]) => {
    const [bytes, chunks] = [Buffer.concat(parts), []];
    for (let at = 0; at < bytes.length; at += chunks.at(-1)[1].length) {
      chunks.push([from, bytes.subarray(at, at + 1 + random.below(most))]);
    }
    return chunks;
  });
}

/** Copies of a value in which one field is missing, of another type or too large, with its path. */
function* spoiltCopies(value, name) {
  if (Object(value) !== value || value instanceof Uint8Array) return;
  for (const [key, field] of Object.entries(value)) {
    const path = Array.isArray(value) ? `${name}[${key}]` : `${name}.${key}`;
    const copy = (one) => Array.isArray(value) ? value.with(+key, one) : { ...value, [key]: one };
    const wrong = { number: [2 ** 32, 0.5, 1n], bigint: [2n ** 64n, -(2n ** 63n) - 1n, 1] };
    for (const one of [undefined, ...wrong[typeof field] ?? [7]]) yield [path, copy(one)];
    if (key === "codec") continue;
    for (const [deeper, one] of spoiltCopies(field, path)) yield [deeper, copy(one)];
  }
}

const PORTS = [
  ["client", clientCodec, clientTalk, ["client", "server"]],
  ["quorum", quorumCodec, quorumTalk, ["leader", "learner"]],
  ["election", electionCodec, electionTalk, ["dialler", "acceptor"]],
];

for (const [port, newCodec, talkOf, ends] of PORTS) {
  describe(`the codec of the ${port} port`, () => {
    it("reads what it writes, at either end and between them, wherever the bytes are cut", () => {
      for (let seed = 1; seed <= 150; seed++) {
        const random = new Seeded(seed);
        const talk = talkOf(random);
        // The codec of one end encodes its own messages. Without an end, it decodes all.
        const [codec, own] = [newCodec(), random.pick([...ends, null])];
        const read = [];
        let heard = [];
        const hear = () => {
          for (const [from, chunk] of chunksOf(heard, random)) {
            for (const message of codec.decode(chunk, from)) {
              read.push([from, withoutData(message)]);
            }
            chunk.fill(0xee); // the caller may use its memory again
          }
          heard = [];
        };
        for (const [from, message] of talk) {
          if (from !== own) heard.push([from, newCodec().encode(message)]);
          else {
            hear();
            codec.encode(message);
          }
        }
        hear();
        assert.deepEqual(read, talk.filter(([from]) => from !== own), `seed ${seed}`);
        for (const from of ends) codec.end(from);
      }
    });

    it("gives the same messages and the same one fault for damaged bytes, however cut", () => {
      let faults = 0;
      for (let seed = 1; seed <= 150; seed++) {
        const random = new Seeded(seed);
        const sent = talkOf(random).map(([from, message]) => [from, encodeMessage(message)]);
        if (sent.length === 0) continue;
        const [, bytes] = random.pick(sent);
        bytes[random.below(Math.min(bytes.length, 24))] ^= 1 + random.below(255);
        const [one, other] = [0, 1].map(() => {
          const [codec, read] = [newCodec(), []];
          try {
            for (const [from, chunk] of chunksOf(sent, random)) {
              for (const message of codec.decode(chunk, from)) read.push(message);
            }
            for (const from of ends) codec.end(from);
          } catch (error) {
            assert.ok(isFault(error), `seed ${seed}: ${error.stack}`);
            assert.match(
              error.message,
              new RegExp(`\\(message \\d+ from the \\w+ on the ${port} port\\)$`),
            );
            read.push(error.message);
            faults += 1;
          }
          return read;
        });
        assert.deepEqual(one, other, `seed ${seed}`);
      }
      assert.ok(faults > 40, `only ${faults} faults`);
    });

    it("names a wrong field, or does not write it", () => {
      let refused = 0;
      for (let seed = 1; seed <= 30; seed++) {
        for (const [, message] of talkOf(new Seeded(seed))) {
          const bytes = newCodec().encode(message);
          for (const [name, spoilt] of spoiltCopies(message, "message")) {
            try {
              assert.deepEqual(newCodec().encode(spoilt), bytes, name);
            } catch (error) {
              if (!(error instanceof TypeError)) throw error;
              const start = name === "message.kind" ? `the ${port} port has no` : `${name} must be`;
              assert.ok(error.message.startsWith(start), `${name}: ${error.message}`);
              refused++;
            }
          }
        }
      }
      assert.ok(refused > 500, `only ${refused} were refused`);
    });

    it("refuses an unknown sender, text in place of bytes, and a message of another port", () => {
      assert.throws(() => newCodec().decode(tail), { message: new RegExp(ends.join('" or "')) });
      assert.throws(() => newCodec().decode("ruok", ends[0]), TypeError);
      const foreign = port === "client" ? authOf(new Seeded(1)) : { kind: "word", bytes: tail };
      assert.throws(() => newCodec().encode(foreign), { message: /port has no "(auth|word)"/ });
    });
  });
}

describe("a codec", () => {
  const VOTE = `0000001c 00000002 ${"00".repeat(24)}`;
  const SNAP = "0000000f 0000000000000001 ffffffff ffffffff";
  const BAD = [
    [electionCodec, "dialler", "ffffffffffff0002", "PROTOCOL", /unknown greeting version -65534/],
    [electionCodec, "dialler", "ffffffffffff0000", "SHORT", /stream ends before/],
    [electionCodec, "acceptor", "00080001 00000000", "FRAME_TOO_LONG", /longer than 524288/],
    [() => electionCodec({ limit: 27 }), "acceptor", VOTE, "FRAME_TOO_LONG", /longer than 27/],
    [electionCodec, "acceptor", `${VOTE} 0000001c 00`, "SHORT", /message 2 from the acceptor/],
    [clientCodec, "client", "001fffff", "FRAME_TOO_LONG", /longer than 2097150/],
    [() => clientCodec({ limit: 3 }), "server", "00000004", "FRAME_TOO_LONG", /longer than 3/],
    [() => clientCodec({ connected: true }), "server", "00000000", "SHORT", /4 bytes too early/],
    [quorumCodec, "leader", "00000002 0000000000000001 001fffff 00000000", "LENGTH", /2097151/],
    [
      () => quorumCodec({ limit: 3 }),
      "leader",
      "00000002 0000000000000001 00000004 00000000",
      "LENGTH",
      /4/,
    ],
    [quorumCodec, "leader", SNAP, "SHORT", /message 2 from the leader/],
  ];
  for (const [newCodec, from, hex, code, message] of BAD) {
    it(`throws ${code} for ${hex.slice(0, 44)} from the ${from}, and again later`, () => {
      const codec = newCodec();
      assert.throws(() => {
        Array.from(codec.decode(bytesOf(hex), from));
        codec.end(from);
      }, { name: "Fault", code, message });
      assert.throws(() => codec.decode(bytesOf(VOTE), from), { code, message });
    });
  }

  it("keeps the messages that the caller has not taken", () => {
    const codec = electionCodec();
    const [first] = codec.decode(bytesOf(VOTE.repeat(3)), "acceptor");
    assert.deepEqual([...codec.decode(tail, "acceptor")], [first, first]);
  });

  it("reads text in both directions after a four-letter word", () => {
    const codec = clientCodec();
    const read = (text, from) =>
      Array.from(
        codec.decode(Buffer.from(text), from),
        ({ kind, bytes }) => `${kind} ${Buffer.from(bytes)}`,
      );
    assert.deepEqual(
      [read("st", "client"), read("mk1234", "client"), read("a long answer", "server")],
      [[], ["word stmk", "argument 1234"], ["text a long answer"]],
    );
  });

  it("forgets the oldest request when too many have no answer", () => {
    const codec = clientCodec({ connected: true });
    for (let xid = 0; xid <= UNANSWERED_MAX; xid++) {
      codec.encode({
        kind: "request",
        request: { header: { xid, type: OpCode.sync }, body: NONE, tail },
      });
    }
    const replies = [0, 1].map((xid) => `00000014 0000000${xid} ${"00".repeat(16)}`).join("");
    const kinds = Array.from(
      codec.decode(bytesOf(replies), "server"),
      ({ reply }) => reply.body.kind,
    );
    assert.deepEqual(kinds, ["raw", "record"]);
  });

  it("refuses a packet whose data would be dropped", () => {
    const packet = { type: PacketType.PING, zxid: 0n, data: tail, authinfo: null };
    assert.throws(() => quorumCodec().encode({ kind: "packet", packet, payload: NONE }), TypeError);
  });
});

describe("encode", () => {
  const notification = { state: 0xffffffff, leader: 2n ** 64n - 1n, zxid: -1n, electionEpoch: -1n };
  const vote = (form) => electionCodec().encode({ kind: "notification", notification, form });

  it("writes odd values that fit, and needs no field that the form lacks", () => {
    assert.deepEqual(vote(28), bytesOf(`0000001c${"ff".repeat(28)}`));
  });

  const own = (shape, write, record) =>
    clientCodec({ connected: true }).encode({
      kind: "request",
      request: {
        header: { xid: 1, type: 999 },
        body: { kind: "record", codec: { shape, write }, record },
        tail,
      },
    }).subarray(12);

  it("has nothing of an earlier message where a program's writer leaves room", () => {
    clientCodec().encode({ kind: "text", bytes: new Uint8Array(64).fill(7) });
    const padded = own({ name: "Padding", fields: [] }, (out) => out.reserve(), {});
    assert.deepEqual(padded, new Uint8Array(4));
  });

  it("checks a program's record that contains itself", () => {
    const shape = { name: "Tree", fields: [["id", "int"]] };
    shape.fields.push(["parts", { vector: shape }]);
    const write = (out, { id, parts }) => (out.int(id), out.vector(parts, write));
    const tree = (id) => ({ id: 1, parts: [{ id, parts: [] }] });
    assert.deepEqual(own(shape, write, tree(2)), bytesOf("00000001 00000001 00000002 00000000"));
    assert.throws(() => own(shape, write, tree("2")), /record.parts\[0\].id must be a whole/);
  });

  it("refuses a float that would become infinite", () => {
    const float = (value) =>
      own({ name: "F", fields: [["value", "float"]] }, (out, r) => out.float(r.value), { value });
    assert.deepEqual([1.5, -Infinity].map(float), ["3fc00000", "ff800000"].map(bytesOf));
    assert.throws(() => float(1e300), /record.value must be a number of 32 bits, not 1e\+300/);
  });

  it("refuses an unknown form, and a word without bytes", () => {
    assert.throws(() => vote(41), /TypeError: message.form must be one of 28, 36, 40, 44, not 41/);
    assert.throws(
      () => clientCodec().encode({ kind: "word", text: "ruok" }),
      /TypeError: message.bytes must be a Uint8Array, not undefined/,
    );
  });
});

describe("decodeGreeting", () => {
  it("reads what encodeMessage writes, and refuses every shorter prefix", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const [[, message]] = electionTalk(new Seeded(seed));
      const bytes = encodeMessage(message);
      assert.deepEqual(decodeGreeting(bytes), message);
      for (let end = 0; end < bytes.length; end++) {
        assert.throws(() => decodeGreeting(bytes.subarray(0, end)), { code: "SHORT" });
      }
    }
  });
});
