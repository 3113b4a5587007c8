// The order of replies, handshakes and closing, as one connection sees them in every server role.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { describe } from "node:test";
import { Output } from "../../lib/codec/bytes/output.ts";
import * as records from "../../lib/codec/records/client.ts";
import { DEFAULT_AUTH, digestIdOf } from "../../lib/server/auth/mod.ts";
import { defaultServerOptions } from "../support/fakes/options.ts";
import { LOCAL } from "../../lib/server/requests/request.ts";
import { ErrorCode as E, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { writeConnectRequest } from "../../lib/codec/wire/client.ts";
import { isBrisk } from "../support/brisk.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import {
  endTurn,
  FakeClient,
  type FakeOptions,
  FakeServer,
  OPEN,
  writeCreateFor,
} from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const writeCreate = (path: string, flags = 0) => (out: Output) =>
  records.writeCreateRequest(out, { path, data: null, acl: OPEN, flags });
const writePath = (path: string) => (out: Output) => {
  out.ustring(path);
  out.boolean(false);
};
const concat = (...parts: Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(parts));

/** Headers of everything received, as "xid err". */
const headers = (client: FakeClient): string[] => {
  const bytes = Buffer.from(client.take());
  const seen: string[] = [];
  for (let at = 0; at < bytes.length; at += 4 + bytes.readInt32BE(at)) {
    seen.push(`${bytes.readInt32BE(at + 4)} ${bytes.readInt32BE(at + 16)}`);
  }
  return seen;
};

/** A client of a server with a node of half a megabyte. */
function withBig(options: FakeOptions = {}): FakeClient {
  const client = new FakeServer(options).connect();
  client.raw(FakeClient.frame(1, OpCode.create, (out) => {
    const data = new Uint8Array(1 << 19);
    records.writeCreateRequest(out, { path: "/big", data, acl: OPEN, flags: 0 });
  }));
  client.take();
  return client;
}

/** This many reads of that node. */
const askBig = (count: number): Uint8Array =>
  concat(
    ...Array.from({ length: count }, () => FakeClient.frame(2, OpCode.getData, writePath("/big"))),
  );

describe("a connection", () => {
  it("is answered in the order of its requests, and reads see its own earlier writes", () => {
    const server = new FakeServer({ instant: false });
    const client = server.connect();
    client.raw(concat(
      FakeClient.frame(1, OpCode.exists, writePath("/a")),
      FakeClient.frame(2, OpCode.create, writeCreate("/a")),
      FakeClient.frame(3, OpCode.exists, writePath("/a")),
      FakeClient.frame(-2, OpCode.ping, () => {}),
      FakeClient.frame(4, OpCode.create, writeCreate("/b")),
      FakeClient.frame(5, OpCode.exists, writePath("/b")),
    ));
    assert.deepEqual(headers(client), ["1 -101"]);
    const other = server.dial();
    other.connect(10_000);
    server.standalone.durable(2n); // the create of /a, not the one of /b
    server.server.flushTurn();
    assert.deepEqual(headers(client), ["2 0", "3 0", "-2 0"]);
    server.flush();
    assert.deepEqual(headers(client), ["4 0", "5 0"]);
    assert.equal(server.server.inspection.outstanding, 0);
  });

  it("has each request checked with the ids that it had when it sent the request", () => {
    const server = new FakeServer({ instant: false });
    const client = server.connect();
    const acl = [{ perms: 31, id: { scheme: "digest", id: digestIdOf("u:p") } }];
    const secret = (out: Output): void =>
      records.writeCreateRequest(out, { path: "/secret", data: null, acl, flags: 0 });
    const auth = { type: 0, scheme: "digest", auth: Buffer.from("u:p") };
    client.raw(concat(
      FakeClient.frame(1, OpCode.create, secret),
      FakeClient.frame(2, OpCode.getData, writePath("/secret")),
      FakeClient.frame(-4, OpCode.auth, (out) => records.writeAuthPacket(out, auth)),
      FakeClient.frame(3, OpCode.getData, writePath("/secret")),
    ));
    server.flush();
    assert.deepEqual(headers(client), ["-4 0", "1 0", `2 ${E.NOAUTH}`, "3 0"]);
    client.raw(FakeClient.frame(4, OpCode.getData, writePath("/secret")));
    assert.deepEqual(headers(client), ["4 0"]);
  });

  it("is logged once if its digest id has non-ASCII characters and is denied", () => {
    const server = new FakeServer();
    const acl = [{ perms: 31, id: { scheme: "digest", id: digestIdOf("u:other") } }];
    server.connect().create("/mine", "", 0, acl);
    const told = (password: string): number => {
      const client = server.connect();
      const auth = { type: 0, scheme: "digest", auth: Buffer.from(password) };
      client.raw(FakeClient.frame(-4, OpCode.auth, (out) => records.writeAuthPacket(out, auth)));
      const before = server.notes.length;
      for (const xid of [1, 2]) {
        client.raw(FakeClient.frame(xid, OpCode.getData, writePath("/mine")));
        client.raw(FakeClient.frame(xid + 2, OpCode.create, writeCreate("/mine/n")));
      }
      assert.deepEqual(headers(client).slice(1), [1, 3, 2, 4].map((xid) => `${xid} ${E.NOAUTH}`));
      return server.notes.slice(before).filter((text) => text.includes("beyond ASCII")).length;
    };
    assert.deepEqual([told("u:plain"), told("u:pässword")], [0, 1]);
  });

  it("gets all replies of a turn in one write", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.writes = 0;
    const frames = [1, 2, 3, 4].map((xid) =>
      FakeClient.frame(xid, OpCode.create, writeCreate(`/n${xid}`))
    );
    client.raw(concat(...frames));
    assert.equal(client.writes, 1);
    assert.deepEqual(headers(client), ["1 0", "2 0", "3 0", "4 0"]);
  });

  it("may be split at any byte", () => {
    const stream = concat(
      FakeClient.frame(1, OpCode.create, writeCreate("/a")),
      FakeClient.frame(2, OpCode.exists, writePath("/a")),
      FakeClient.frame(3, OpCode.exists, writePath("/b")),
    );
    for (let cut = 0; cut <= stream.length; cut++) {
      const client = new FakeServer().connect();
      client.raw(stream.slice(0, cut));
      client.raw(stream.slice(cut));
      assert.deepEqual(headers(client), ["1 0", "2 0", "3 -101"], `cut at ${cut}`);
    }
    const client = new FakeServer().connect();
    for (const byte of stream) client.raw(Uint8Array.of(byte));
    assert.deepEqual(headers(client), ["1 0", "2 0", "3 -101"]);
  });

  it("copies what it keeps of the bytes that it was given", () => {
    const server = new FakeServer({ instant: false });
    const client = server.connect();
    const chunk = FakeClient.frame(1, OpCode.create, writeCreate("/kept"));
    client.raw(chunk);
    server.flush();
    chunk.fill(0x2f);
    assert.notEqual(server.tree.get("/kept"), undefined);
  });

  const ends: [string, Uint8Array, string[]][] = [
    ["an unknown op", FakeClient.frame(9, 10, () => {}), ["9 -6"]],
    ["check alone", FakeClient.frame(9, OpCode.check, writePath("/a")), ["9 -6"]],
    ["deleteContainer", FakeClient.frame(9, OpCode.deleteContainer, () => {}), ["9 -6"]],
    ["createSession", FakeClient.frame(9, OpCode.createSession, (o) => o.int(5)), ["9 -6"]],
    ["op 0", FakeClient.frame(9, 0, () => {}), ["9 -6"]],
    ["a header cut short", Uint8Array.of(0, 0, 0, 3, 1, 2, 3), []],
    ["a negative length", Uint8Array.of(0xff, 0xff, 0xff, 0xff), []],
    ["a frame over the limit", Uint8Array.of(0, 0x10, 0, 0), []],
    [
      "an unknown scheme of auth",
      FakeClient.frame(
        -4,
        OpCode.auth,
        (out) => records.writeAuthPacket(out, { type: 0, scheme: "none", auth: null }),
      ),
      ["-4 -115"],
    ],
    [
      "a digest of nothing at all",
      FakeClient.frame(
        -4,
        OpCode.auth,
        (out) => records.writeAuthPacket(out, { type: 0, scheme: "digest", auth: null }),
      ),
      ["-4 -115"],
    ],
    ["an auth cut short", FakeClient.frame(-4, OpCode.auth, () => {}), []],
    ["a SASL frame without a token", FakeClient.frame(9, OpCode.sasl, () => {}), []],
    ["a SASL token that is null", FakeClient.frame(9, OpCode.sasl, (o) => o.buffer(null)), []],
  ];
  for (const [what, bytes, answers] of ends) {
    it(`is closed after ${what}`, () => {
      const client = new FakeServer().connect();
      client.raw(bytes);
      assert.deepEqual(headers(client), answers);
      assert.equal(client.isClosed, true);
    });
  }

  it("gets zxid -1 in the reply to an unknown op", () => {
    const client = new FakeServer().connect();
    client.raw(FakeClient.frame(9, 10, () => {}));
    assert.equal(Buffer.from(client.take()).readBigInt64BE(8), -1n);
  });

  it("gets an empty reply without an error if SASL is not set up", () => {
    const client = new FakeServer().connect();
    client.raw(FakeClient.frame(7, OpCode.sasl, (out) => out.buffer(new Uint8Array(0))));
    assert.equal(
      Buffer.from(client.take()).toString("hex"),
      "00000014" + "00000007" + "0000000000000000" + "00000000" + "ffffffff",
    );
  });

  it("without an id of a required scheme may only authenticate", () => {
    const auth = { ...DEFAULT_AUTH, enforcedSchemes: ["digest"] };
    const server = new FakeServer({ server: { auth } });
    const allowed = server.connect();
    allowed.ask(
      OpCode.auth,
      (out) =>
        records.writeAuthPacket(out, { type: 0, scheme: "digest", auth: Buffer.from("u:p") }),
      -4,
    );
    assert.deepEqual(headers(allowed), ["-4 0"]);
    allowed.raw(FakeClient.frame(1, OpCode.exists, writePath("/")));
    assert.deepEqual(headers(allowed), ["1 0"]);
    const refused = server.connect();
    refused.raw(FakeClient.frame(-2, OpCode.ping, () => {}));
    assert.deepEqual(headers(refused), [`-2 ${E.SESSIONCLOSEDREQUIRESASLAUTH}`]);
    assert.equal(refused.isClosed, true);
  });

  it("is refused and closed if its ids no longer fit into a request to the leader", () => {
    const server = new FakeServer();
    const few = server.connect();
    const many = server.connect();
    const auth = (client: FakeClient, bytes: Uint8Array) => {
      const packet = { type: 0, scheme: "digest", auth: bytes };
      client.ask(OpCode.auth, (out) => records.writeAuthPacket(out, packet), -4);
    };
    for (let i = 0; i < 100; i++) auth(few, Buffer.from(`user-${i}:x`));
    assert.deepEqual(headers(few).at(-1), "-4 0");
    assert.equal(few.isClosed, false);
    auth(many, Buffer.alloc(900_000, 0xff)); // not UTF-8: three times as long in a request to the leader
    assert.deepEqual(headers(many), [`-4 ${E.AUTHFAILED}`]);
    assert.equal(many.isClosed, true);
  });

  it("is closed without a reply if it is idle for too long", () => {
    const server = new FakeServer();
    const client = server.dial();
    server.pass(10_000);
    assert.equal(client.isClosed, false);
    server.pass(10_000);
    assert.equal(client.isClosed, true);
  });

  it("is paused while it does not read its replies", () => {
    const client = new FakeServer().connect();
    client.queued = 5 << 20;
    client.raw(FakeClient.frame(1, OpCode.exists, writePath("/")));
    client.raw(FakeClient.frame(2, OpCode.exists, writePath(`/${"x".repeat(50_000)}`)));
    assert.equal(client.isHeld, false, "its pings are still heard");
    assert.deepEqual(headers(client), ["1 0"]);
    client.queued = 0;
    if (client.conn !== null) client.home.server.drained(client.conn);
    client.home.server.flushTurn();
    assert.equal(client.isHeld, false);
    assert.deepEqual(headers(client), [`2 ${E.NONODE}`]);
  });

  it("gets large results in portions, each after the previous one was sent", () => {
    const client = withBig();
    const send = client.send.bind(client);
    client.send = (bytes) => (client.queued += bytes.length, send(bytes));
    client.raw(askBig(40)); // one chunk of a few hundred bytes
    let total = 0;
    for (let portions = 0; total < 40 << 19; portions++) {
      assert.ok(portions < 40, "it is stuck");
      const { length } = client.take();
      assert.ok(length > 0 && length < 6 << 20, `${length} bytes in one turn`);
      total += length;
      endTurn(client.home);
      assert.equal(client.take().length, 0, "nothing has left");
      client.queued = 0;
      if (client.conn !== null) client.home.server.drained(client.conn);
      endTurn(client.home);
    }
    assert.equal(client.isHeld, false);
  });

  it("gets the next portion in the next turn if its socket takes one at once", () => {
    const client = withBig();
    const { turns: loop } = client.home;
    loop.isAutomatic = false;
    client.raw(askBig(40));
    let total = client.take().length;
    for (let turns = 0; total < 40 << 19; turns++) {
      assert.ok(turns < 40, "it is stuck");
      assert.ok(loop.step(), "a turn is asked for: nobody else does");
      const { length } = client.take();
      assert.ok(length > 0 && length < 6 << 20, `${length} bytes in one turn`);
      total += length;
    }
    assert.deepEqual([client.isHeld, loop.step()], [false, false]);
  });

  for (
    const [what, op, flags] of [
      ["nodes", OpCode.getAllChildrenNumber, 0],
      ["ephemerals", OpCode.getEphemerals, 1],
    ] as const
  ) {
    it(`does not block others when it has very many ${what} counted`, () => {
      const server = new FakeServer();
      const [client, other] = [server.connect(), server.connect()];
      client.raw(FakeClient.frame(1, OpCode.create, writeCreate("/a")));
      for (let i = 0; i < 5000; i++) {
        client.raw(FakeClient.frame(2, OpCode.create, writeCreate(`/a/${i}`, flags)));
      }
      client.take();
      server.turns.isAutomatic = false;
      const asked = Array.from({ length: 200 }, (_, i) => i + 1);
      const path = (out: Output): void => out.ustring(flags === 1 ? "/b" : "/a");
      client.raw(concat(...asked.map((xid) => FakeClient.frame(xid, op, path))));
      const answered = headers(client);
      assert.ok(answered.length < 150, `${answered.length} in one turn`);
      other.raw(FakeClient.frame(7, OpCode.exists, writePath("/")));
      assert.deepEqual(headers(other), ["7 0"]);
      for (let turns = 0; answered.length < 200; turns++) {
        assert.ok(turns < 200, "it is stuck");
        server.turns.step();
        answered.push(...headers(client));
      }
      assert.deepEqual(answered, asked.map((xid) => `${xid} 0`));
      assert.equal(client.isHeld, false);
    });
  }

  it("gets one portion per turn, even if its socket reports room several times", () => {
    const client = withBig();
    const { server, turns } = client.home;
    turns.isAutomatic = false;
    client.raw(askBig(40));
    client.take();
    if (client.conn !== null) server.drained(client.conn);
    server.flushTurn();
    turns.step();
    assert.ok(client.take().length < 6 << 20);
  });

  it("gets no reply if it closes during its write, and the next connection does", () => {
    const server = new FakeServer({ instant: false });
    const [a, b] = [server.connect(), server.connect()];
    a.raw(FakeClient.frame(1, OpCode.create, writeCreate("/a")));
    b.raw(FakeClient.frame(1, OpCode.create, writeCreate("/b")));
    a.close();
    server.flush();
    assert.deepEqual(headers(a), []);
    assert.deepEqual(headers(b), ["1 0"]);
    assert.equal(server.server.inspection.outstanding, 0);
  });

  it("waits for the writes of the session's previous connection", () => {
    const server = new FakeServer({ instant: false });
    const old = server.connect();
    old.raw(FakeClient.frame(7, OpCode.create, writeCreate("/a")));
    const now = server.dial();
    now.connect(10_000, { id: old.sessionId });
    assert.equal(now.sessionId, old.sessionId);
    now.raw(FakeClient.frame(8, OpCode.exists, writePath("/a")));
    assert.deepEqual(headers(now), []);
    server.flush();
    assert.deepEqual(headers(now), ["8 0"]);
    assert.equal(server.server.inspection.outstanding, 0);
  });

  it("does not scan other sessions' pending writes when it resumes a session", () => {
    const { throttle } = defaultServerOptions(DEFAULT_AUTH);
    const server = new FakeServer({
      instant: false,
      server: { throttle: { ...throttle, maxClientCnxns: 0, outstandingLimit: 1_000_000 } },
    });
    const [busy, moving] = [server.connect(), server.connect()];
    const write = FakeClient.frame(1, OpCode.delete, (out) => {
      out.ustring("/none");
      out.int(-1);
    });
    const all = new Uint8Array(100_000 * write.length);
    for (let at = 0; at < all.length; at += write.length) all.set(write, at);
    busy.raw(all);
    isBrisk(2500, () => () => {
      for (let i = 0; i < 1000; i++) server.dial().connect(10_000, { id: moving.sessionId });
    });
  });

  it("waits for pending writes each time that its session reconnects", () => {
    const server = new FakeServer({ instant: false });
    const first = server.connect();
    const id = first.sessionId;
    first.raw(FakeClient.frame(7, OpCode.create, writeCreate("/a")));
    first.close();
    const again = Array.from({ length: 3 }, () => {
      const client = server.dial();
      client.connect(10_000, { id });
      client.raw(FakeClient.frame(8, OpCode.exists, writePath("/a")));
      return client;
    });
    const [, broken, last] = again;
    broken.close();
    for (const client of again) assert.deepEqual(headers(client), []);
    server.flush();
    assert.deepEqual(headers(last), ["8 0"]);
    assert.equal(server.server.inspection.outstanding, 0);
  });

  it("waits for the last pending write of its session, also if it reconnects after the first", () => {
    const server = new FakeServer({ instant: false });
    const first = server.connect();
    first.raw(FakeClient.frame(6, OpCode.create, writeCreate("/a")));
    first.raw(FakeClient.frame(7, OpCode.create, writeCreate("/b")));
    first.close();
    server.standalone.durable(server.log.at(-2).header.zxid);
    const again = server.dial();
    again.connect(10_000, { id: first.sessionId });
    again.raw(FakeClient.frame(8, OpCode.exists, writePath("/b")));
    assert.deepEqual(headers(again), []);
    server.flush();
    assert.deepEqual(headers(again), ["8 0"]);
  });
});

describe("a connect request", () => {
  const frame = (write: (out: Output) => void): Uint8Array => {
    const out = new Output();
    const at = out.reserve();
    write(out);
    out.patchLength(at);
    return out.take();
  };
  const request = { protocolVersion: 0, lastZxidSeen: 0n, timeOut: 5000, sessionId: 0n };

  it("gets a readOnly flag only if it had one", () => {
    for (const [readOnly, length] of [[null, 36], [false, 37], [true, 37]] as const) {
      const client = new FakeServer().dial();
      client.raw(
        frame((out) =>
          writeConnectRequest(out, { ...request, passwd: new Uint8Array(16) }, readOnly)
        ),
      );
      const bytes = client.take();
      assert.equal(bytes.length, 4 + length);
      if (readOnly !== null) assert.equal(bytes.at(-1), 0);
    }
  });

  it("may have any password for a new session", () => {
    for (const passwd of [null, new Uint8Array(0), new Uint8Array(40)]) {
      const client = new FakeServer().dial();
      client.raw(frame((out) => writeConnectRequest(out, { ...request, passwd }, null)));
      assert.equal(client.welcome(), true);
      assert.notEqual(client.sessionId, 0n);
    }
  });

  it("with a newer zxid than the server's is closed without a reply", () => {
    const client = new FakeServer().dial();
    client.connect(5000, { seen: 1n });
    assert.equal(client.isClosed, true);
    assert.equal(client.sessionId, 0n);
  });

  it("with the first zxid of an epoch is accepted by a server that has reached that epoch", () => {
    const server = new FakeServer();
    server.server.syncedTo(3n);
    const WELCOME: [seen: bigint, isWelcome: boolean][] = [
      [3n << 32n, true],
      [2n << 32n, true], // an epoch without txns
      [4n << 32n, false],
      [(2n << 32n) + 1n, false], // a txn that this server lacks
      [(3n << 32n) + 1n, false],
    ];
    for (const [seen, isWelcome] of WELCOME) {
      const client = server.dial();
      client.connect(5000, { seen });
      assert.equal(client.isClosed, !isWelcome, String(seen));
      assert.equal(client.sessionId !== 0n, isWelcome, String(seen));
    }
  });

  it("that cannot be decoded is closed without a reply", () => {
    const client = new FakeServer().dial();
    client.raw(frame((out) => out.int(0)));
    assert.equal(client.isClosed, true);
    assert.equal(client.take().length, 0);
  });

  it("for an invalid session is answered with zeros", () => {
    const client = new FakeServer().dial();
    client.raw(
      frame((out) =>
        writeConnectRequest(out, { ...request, sessionId: 5n, passwd: new Uint8Array(16) }, null)
      ),
    );
    assert.equal(
      Buffer.from(client.take()).toString("hex"),
      "00000024" + "00000000" + "00000000" + "0000000000000000" + "00000010" + "00".repeat(16),
    );
    assert.equal(client.isClosed, true);
  });

  it("delays later requests until the session exists", () => {
    const server = new FakeServer({ instant: false });
    const client = server.dial();
    client.raw(concat(
      frame((out) => writeConnectRequest(out, { ...request, passwd: null }, null)),
      FakeClient.frame(1, OpCode.exists, writePath("/")),
    ));
    assert.equal(client.isHeld, true);
    assert.equal(client.take().length, 0);
    server.flush();
    assert.equal(client.isHeld, false);
    assert.equal(client.welcome(), true);
    assert.deepEqual(headers(client), ["1 0"]);
  });
});

describe("a follower's client", () => {
  it("cannot send a write that a Java leader could not read back from its log", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    const create = (xid: number, path: string, filler: number) =>
      client.raw(
        FakeClient.frame(xid, OpCode.create, (out) => writeCreateFor(out, path, 900_000, filler)),
      );
    create(1, "/good", 0x61);
    assert.equal(learner.sent.length, 1);
    create(2, "/bad", 0xff);
    assert.equal(learner.sent.length, 1);
    learner.hear();
    learner.deliver();
    assert.deepEqual(headers(client), ["1 0", `2 ${E.BADARGUMENTS}`]);
  });

  it("has its writes ordered with those of others, and gets only its own replies", () => {
    const learner = new FakeLearner();
    const other = learner.leader.connect();
    const client = learner.connect();
    client.raw(concat(
      FakeClient.frame(1, OpCode.create, writeCreate("/mine")),
      FakeClient.frame(2, OpCode.exists, writePath("/theirs")),
    ));
    other.create("/theirs");
    learner.hear();
    learner.deliver(1);
    assert.deepEqual(headers(client), []);
    learner.deliver();
    assert.deepEqual(headers(client), ["1 0", "2 0"]);
  });

  it("waits until the leader has confirmed its session", () => {
    const learner = new FakeLearner();
    const old = learner.connect();
    const client = learner.dial();
    client.connect(5000, { id: old.sessionId });
    assert.equal(client.sessionId, 0n);
    learner.hear();
    client.welcome();
    assert.equal(client.sessionId, old.sessionId);
    const unknown = learner.dial();
    unknown.connect(5000, { id: 99n });
    learner.hear();
    unknown.welcome();
    assert.equal(unknown.timeoutMs, 0);
    assert.equal(unknown.isClosed, true);
  });

  it("is closed without an answer when its session has moved", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    const moved = learner.leader.dial();
    moved.connect(5000, { id: client.sessionId });
    assert.equal(moved.sessionId, client.sessionId);
    learner.leader.tracker.setOwner(client.sessionId, LOCAL);
    client.raw(FakeClient.frame(1, OpCode.exists, writePath("/")));
    assert.deepEqual(headers(client), ["1 0"], "reads on the old connection go on");
    client.raw(FakeClient.frame(2, OpCode.create, writeCreate("/x")));
    learner.hear();
    learner.deliver();
    assert.deepEqual(headers(client), []);
    assert.equal(client.isClosed, true);
    assert.equal(moved.create("/x"), 0);
  });

  it("gets -5 from the follower for an undecodable body, in the order of its requests", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    client.raw(concat(
      FakeClient.frame(1, OpCode.create, writeCreate("/a")),
      FakeClient.frame(2, OpCode.setData, (out) => out.int(99)),
      FakeClient.frame(3, OpCode.multi, (out) => out.int(4)),
    ));
    assert.deepEqual(learner.sent.map(({ request }) => request?.cxid), [1]);
    learner.hear();
    learner.deliver();
    assert.deepEqual(headers(client), ["1 0", "2 -5", "3 -5"]);
  });

  it("is refused by the follower itself if eagerAclCheck finds that it has no permission", () => {
    const learner = new FakeLearner("follower", { server: { eagerAclCheck: true } });
    const client = learner.connect();
    const locked = [{ perms: 1, id: { scheme: "world", id: "anyone" } }];
    const ask = (xid: number, op: number, write: (out: Output) => void) =>
      client.raw(FakeClient.frame(xid, op, write));
    ask(
      1,
      OpCode.create,
      (out) => records.writeCreateRequest(out, { path: "/l", data: null, acl: locked, flags: 0 }),
    );
    learner.hear();
    learner.deliver();
    headers(client);
    ask(2, OpCode.create, writeCreate("/l/x"));
    ask(
      3,
      OpCode.setData,
      (out) => records.writeSetDataRequest(out, { path: "/l", data: null, version: -1 }),
    );
    ask(
      4,
      OpCode.setACL,
      (out) => records.writeSetACLRequest(out, { path: "/", acl: [], version: -1 }),
    );
    ask(
      5,
      OpCode.delete,
      (out) => records.writeDeleteRequest(out, { path: "/l/none", version: -1 }),
    );
    assert.equal(learner.sent.length, 0);
    assert.equal(Buffer.from(client.take()).readBigInt64BE(8), 0n);
    ask(6, OpCode.delete, (out) => records.writeDeleteRequest(out, { path: "/no", version: -1 }));
    assert.equal(learner.sent.length, 1, "what cannot be told here goes to the leader");
  });

  it("gets the reply to a sync after everything that the leader had committed", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    learner.leader.connect().create("/new");
    client.raw(concat(
      FakeClient.frame(1, OpCode.sync, (out) => out.ustring("/new")),
      FakeClient.frame(2, OpCode.exists, writePath("/new")),
    ));
    assert.deepEqual(headers(client), []);
    learner.hear();
    assert.deepEqual(headers(client), ["1 0", "2 0"]);
  });

  it("is reported once per round as a touched session", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    learner.server.touched();
    client.raw(FakeClient.frame(-2, OpCode.ping, () => {}));
    client.raw(FakeClient.frame(-2, OpCode.ping, () => {}));
    assert.deepEqual(learner.server.touched(), [[client.sessionId, 10_000]]);
    assert.deepEqual(learner.server.touched(), []);
  });

  it("is closed when its session expires at the leader", () => {
    const learner = new FakeLearner();
    const client = learner.connect();
    client.raw(FakeClient.frame(1, OpCode.create, writeCreate("/e", 1)));
    learner.hear();
    learner.deliver();
    headers(client);
    learner.leader.pass(12_000);
    learner.deliver();
    assert.equal(client.isClosed, true);
    assert.equal(learner.tree.get("/e"), undefined);
  });
});

describe("a local session", () => {
  it("needs no txn, and cannot create ephemerals", () => {
    const learner = new FakeLearner("follower", {}, true);
    const client = learner.dial();
    client.connect(5000);
    assert.notEqual(client.sessionId, 0n);
    assert.equal(learner.sent.length, 0);
    client.raw(FakeClient.frame(1, OpCode.create, writeCreate("/e", 1)));
    assert.deepEqual(headers(client), [`1 ${E.EPHEMERALONLOCALSESSION}`]);
    client.raw(FakeClient.frame(2, OpCode.closeSession, () => {}));
    assert.deepEqual(headers(client), ["2 0"]);
    assert.equal(client.isClosed, true);
    assert.equal(learner.sent.length, 0);
  });

  it("is upgraded for its first ephemeral if that is enabled", () => {
    const learner = new FakeLearner("follower", {}, true, true);
    const client = learner.dial();
    client.connect(5000);
    client.raw(FakeClient.frame(1, OpCode.create, writeCreate("/e", 1)));
    assert.deepEqual(learner.sent.map(({ request }) => request?.op), [
      OpCode.createSession,
      OpCode.create,
    ]);
    learner.hear();
    learner.deliver();
    assert.deepEqual(headers(client), ["1 0"]);
    assert.equal(learner.tree.sessions.get(client.sessionId), 5000);
  });
});

describe("a read-only server", () => {
  it("serves only clients that accept a read-only server, with local sessions", () => {
    const learner = new FakeLearner("read-only", {}, true);
    for (const readOnly of [null, false]) {
      const client = learner.dial();
      client.connect(5000, { readOnly });
      assert.equal(client.isClosed, true);
      assert.equal(client.sessionId, 0n);
    }
    const client = learner.dial();
    client.connect(5000, { readOnly: true });
    client.raw(concat(
      FakeClient.frame(1, OpCode.exists, writePath("/")),
      FakeClient.frame(2, OpCode.create, writeCreate("/a")),
      FakeClient.frame(3, OpCode.sync, (out) => out.ustring("/")),
      FakeClient.frame(4, OpCode.closeSession, () => {}),
    ));
    assert.deepEqual(headers(client), ["1 0", "2 -119", "3 -119", "4 0"]);
  });

  it("closes a new session if local sessions are disabled", () => {
    const client = new FakeLearner("read-only").dial();
    client.connect(5000, { readOnly: true });
    assert.equal(client.isClosed, true);
    assert.equal(client.take().length, 0);
  });
});

describe("a four-letter word", () => {
  it("is answered and the connection closed, with or without a line end", () => {
    for (const text of ["ruok", "ruok\n", "ruok\r\n"]) {
      const client = new FakeServer().dial();
      client.raw(Buffer.from(text));
      assert.equal(Buffer.from(client.take()).toString(), "ruok\n");
      assert.equal(client.isClosed, true);
    }
  });

  it("may come byte by byte, and stmk has eight more bytes", () => {
    const client = new FakeServer().dial();
    for (const byte of Buffer.from("stmk\0\0\0\0\0\0\u0001\u0032", "latin1")) {
      assert.equal(client.isClosed, false);
      client.raw(Uint8Array.of(byte));
    }
    assert.equal(Buffer.from(client.take()).toString(), "stmk 306\n");
  });

  it("that is unknown is read as a length, which is too large", () => {
    const client = new FakeServer().dial();
    client.raw(Buffer.from("abcd"));
    assert.equal(client.isClosed, true);
    assert.equal(client.take().length, 0);
  });
});
