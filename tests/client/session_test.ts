// Our client's session as a state machine: what it sends again on the next link, how long it waits
// for a server that does not answer, how it ends. Bytes in, bytes out, no sockets.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { checkResponse, CLIENT_SERVICE, digestChallenge } from "../../lib/server/auth/sasl.ts";
import { ClientSession, SESSION_DEFAULTS, type SessionState } from "../../lib/client/session.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import type { Output } from "../../lib/codec/bytes/output.ts";
import {
  readAuthPacket,
  readRequestHeader,
  readSetWatches,
  readSetWatches2,
  writeReplyHeader,
} from "../../lib/codec/records/client.ts";
import { ErrorCode, OpCode, Xid } from "../../lib/codec/txn/opcodes.ts";
import { readConnectRequest, writeConnectResponse } from "../../lib/codec/wire/client.ts";
import { CLIENT_FRAME_MAX, FrameSplitter } from "../../lib/codec/wire/frames.ts";
import { frame } from "./dialogue.ts";

const NOW = { mono: 1000, wall: 0 };
const reply = (xid: number, err: number): Uint8Array =>
  frame((out) => writeReplyHeader(out, { xid, zxid: 0n, err }));

class World {
  readonly states: SessionState[] = [];
  authFailures = 0;
  readonly session: ClientSession;

  constructor(servers = 1, options = {}) {
    this.session = new ClientSession({
      event: () => {},
      state: (state) => void this.states.push(state),
      authFailed: () => void this.authFailures++,
    }, { ...SESSION_DEFAULTS, timeoutMs: 9000, servers, ...options });
  }

  /** Connects a link whose server answers; returns the session id that was requested. */
  link(readOnly = false): bigint {
    this.session.linked(NOW);
    const [asked] = this.said();
    const passwd = new Uint8Array(16);
    const response = { protocolVersion: 0, timeOut: 9000, sessionId: 7n, passwd };
    this.session.bytes(frame((out) => writeConnectResponse(out, response, readOnly)), NOW);
    return readConnectRequest(asked).request.sessionId;
  }

  /** Requests written since the last call. No frame may be longer than a server accepts. */
  said(): Input[] {
    const frames = new FrameSplitter(CLIENT_FRAME_MAX);
    frames.push(this.session.take() ?? new Uint8Array(0));
    const all: Input[] = [];
    for (let next = frames.next(); next !== null; next = frames.next()) all.push(new Input(next));
    return all;
  }
}

it("ends when a server accepts its SASL login and does not know the password", () => {
  const world = new World(1, { sasl: { user: "ann", password: "secret", nonce: () => "c" } });
  world.link();
  for (const token of ['nonce="n",algorithm=md5-sess', `rspauth=${"0".repeat(32)}`]) {
    const { xid } = readRequestHeader(world.said()[0]);
    const answer = frame((out) => {
      writeReplyHeader(out, { xid, zxid: 0n, err: 0 });
      out.ustring(token);
    });
    world.session.bytes(answer, NOW);
  }
  assert.equal(world.session.state, "closed");
  assert.equal(world.session.loginRefusal, "the server does not know the password");
});

it("loses every request of a link on which replies come out of order", () => {
  const world = new World();
  world.link();
  const ends: [number, boolean][] = [];
  for (const turn of [1, 2]) {
    world.session.request(OpCode.ping, null, ({ lost }) => ends.push([turn, lost]), NOW);
  }
  assert.throws(() => world.session.bytes(reply(2, 0), NOW), (error) => {
    assert.match(error.message, /a reply to xid 2, but 1 is next/);
    assert.equal(error.detail.next, 1);
    return true;
  });
  world.session.unlinked();
  assert.deepEqual(ends, [[1, true], [2, true]]);
});

it("has its id and its watches again before the handler hears of the link", () => {
  const session: ClientSession = new ClientSession({
    event: () => {},
    state: (state) => {
      if (state === "connected") session.request(OpCode.whoAmI, null, () => {}, NOW);
    },
    authFailed: () => {},
  });
  const asked: number[] = [];
  for (let turn = 0; turn < 2; turn++) {
    session.linked(NOW);
    session.take();
    const passwd = new Uint8Array(16);
    const response = { protocolVersion: 0, timeOut: 9000, sessionId: 7n, passwd };
    session.bytes(frame((out) => writeConnectResponse(out, response, false)), NOW);
    if (turn === 0) {
      session.auth("digest", new Uint8Array(1), () => {}, NOW);
      session.arm("data", "/watched");
    } else {
      const frames = new FrameSplitter(CLIENT_FRAME_MAX);
      frames.push(session.take() ?? new Uint8Array(0));
      for (let next = frames.next(); next !== null; next = frames.next()) {
        asked.push(readRequestHeader(new Input(next)).type);
      }
    }
    session.unlinked();
  }
  assert.deepEqual(asked, [OpCode.auth, OpCode.setWatches, OpCode.whoAmI]);
});

it("sends nothing of a request that cannot be encoded, and does not repeat any of it", () => {
  const world = new World();
  world.link();
  const ends: number[] = [];
  const ask = (write: (out: Output) => void): void =>
    world.session.request(OpCode.sync, write, ({ err }) => ends.push(err), NOW);
  const halfway = (out: Output): void => {
    out.ustring("/a");
    throw new TypeError("no path");
  };
  ask((out) => out.ustring("/b"));
  assert.throws(() => ask(halfway), TypeError);
  const nothing = undefined as unknown as Uint8Array; // as from a program without types
  assert.throws(() => world.session.auth("digest", nothing, () => {}, NOW), TypeError);
  ask((out) => out.ustring("/c"));
  const said = world.said().map((input) => {
    const { xid } = readRequestHeader(input);
    world.session.bytes(reply(xid, 0), NOW);
    return input.ustring();
  });
  assert.deepEqual(said, ["/b", "/c"]);
  assert.deepEqual(ends, [0, 0]);
  world.session.unlinked();
  world.link();
  assert.equal(world.said().length, 0);
});

it("other servers are not asked for the session of a read-only server", () => {
  const world = new World();
  const asked = [true, true, false, true].map((readOnly) => {
    const id = world.link(readOnly);
    world.session.unlinked();
    return id;
  });
  assert.deepEqual(asked, [0n, 0n, 0n, 7n]);
});

it("a session stays known to all after a read-only server has resumed it", () => {
  const world = new World();
  const asked = [false, true, false].map((readOnly) => {
    const id = world.link(readOnly);
    world.session.unlinked();
    return id;
  });
  assert.deepEqual(asked, [0n, 7n, 7n]);
});

describe("on its next link a session", () => {
  it("sends its auth again, unless it was rejected", () => {
    const world = new World();
    world.link();
    const errors: number[] = [];
    for (const [scheme, err] of [["digest", 0], ["none", ErrorCode.AUTHFAILED]] as const) {
      world.session.auth(scheme, new Uint8Array(1), ({ err }) => errors.push(err), NOW);
      world.session.bytes(reply(Xid.auth, err), NOW);
    }
    assert.deepEqual(errors, [0, ErrorCode.AUTHFAILED]);
    assert.equal(world.authFailures, 1);
    world.said();
    world.session.unlinked();
    world.link();
    const schemes = world.said().map((input) => {
      assert.equal(readRequestHeader(input).type, OpCode.auth);
      return readAuthPacket(input).scheme;
    });
    assert.deepEqual(schemes, ["digest"]);
  });

  it("sends many watches in frames that a server accepts", () => {
    const world = new World();
    world.link();
    const path = (i: number) => `/${"x".repeat(60)}-${i}`;
    for (let i = 0; i < 20_000; i++) world.session.arm("exist", path(i));
    world.session.arm("data", "");
    world.session.arm("persistentRecursive", "/r");
    world.session.lastZxid = 5n;
    world.session.unlinked();
    world.link();
    const told: (string | null)[] = [];
    for (const input of world.said()) {
      const { xid, type } = readRequestHeader(input);
      assert.equal(xid, Xid.setWatches);
      const lists = type === OpCode.setWatches2
        ? readSetWatches2(input)
        : { ...readSetWatches(input), persistentWatches: [], persistentRecursiveWatches: [] };
      assert.deepEqual([lists.relativeZxid, input.left], [5n, 0]);
      told.push(...lists.dataWatches ?? [], ...lists.existWatches ?? []);
      told.push(...lists.persistentRecursiveWatches ?? []);
      world.session.bytes(reply(xid, 0), NOW);
    }
    assert.equal(told.length, 20_002);
    assert.deepEqual([told[0], told[1], told.at(-1)], ["", path(0), "/r"]);
    assert.equal(world.session.pending, 0);
  });
});

it("a server that does not answer gets only its share of the session's time", () => {
  for (const [servers, share] of [[1, 9000], [3, 3000]]) {
    const { session } = new World(servers);
    session.linked(NOW);
    assert.equal(session.deadline, NOW.mono + share);
    assert.equal(session.tick({ mono: NOW.mono + share - 1, wall: 0 }), true);
    assert.equal(session.tick({ mono: NOW.mono + share, wall: 0 }), false);
  }
});

it("a session whose link breaks while it is closed ends as closed", () => {
  const world = new World();
  world.link();
  let isDone = false;
  world.session.close(() => (isDone = true), NOW);
  world.session.unlinked();
  assert.equal(isDone, true);
  assert.deepEqual(world.states, ["connecting", "connected", "closed"]);
});

it("a SASL login needs a challenge and the server's proof", () => {
  const challenge = () => digestChallenge(CLIENT_SERVICE, "n");
  const proof = (said) => checkResponse(CLIENT_SERVICE, "n", said, new Map([["ann", "pw"]])).proof;
  for (
    const [answers, end] of [
      [[challenge, proof], /^connected null/],
      [[() => null], /^closed the server has no SASL/],
      [[() => Uint8Array.of(61)], /^closed .*DIGEST-MD5/],
    ]
  ) {
    const world = new World(1, { sasl: { user: "ann", password: "pw", nonce: () => "c" } });
    world.link();
    for (const answer of answers) {
      const [input] = world.said();
      const bytes = frame((out) => {
        writeReplyHeader(out, { xid: readRequestHeader(input).xid, zxid: 0n, err: 0 });
        out.buffer(answer(input.buffer()));
      });
      world.session.bytes(bytes, NOW);
    }
    assert.match(`${world.session.state} ${world.session.loginRefusal}`, end);
  }
});

it("a session pings once after a third of its timeout or 10 s, and waits for two thirds", () => {
  for (const [timeoutMs, ping, silent] of [[9000, 4000, 7000], [60_000, 11_000, 41_000]]) {
    const world = new World();
    const { session } = world;
    const at = (mono) => [session.tick({ mono }), world.said().length, session.deadline];
    assert.deepEqual(at(99_000), [true, 0, null]);
    world.link();
    session.timeoutMs = timeoutMs;
    assert.deepEqual([at(ping - 1), at(ping)], [[true, 0, ping], [true, 1, silent]]);
    assert.deepEqual([at(silent - 1), at(silent)], [[true, 0, silent], [false, 0, silent]]);
    session.bytes(reply(Xid.ping, 0), { mono: ping });
    assert.equal(session.deadline, 2 * ping - NOW.mono);
  }
});

it("replies to auths may overtake others, and an auth without a reply is kept", () => {
  const [world, ends] = [new World(), []];
  const { session } = world;
  world.link();
  assert.throws(() => session.bytes(reply(1, 0), NOW), /xid 1, but nothing is next/);
  const unasked = ({ code, detail }) => code === "PROTOCOL" && detail.where === "replies";
  assert.throws(() => session.bytes(reply(Xid.auth, 0), NOW), unasked);
  session.request(OpCode.whoAmI, null, () => ends.push("request"), NOW);
  for (const name of "ab") session.auth(name, new Uint8Array(1), () => ends.push(name), NOW);
  for (const xid of [Xid.auth, 1]) session.bytes(reply(xid, 0), NOW);
  assert.deepEqual([ends, session.pending], [["a", "request"], 1]);
  session.unlinked();
  world.link();
  assert.equal(world.said().length, 2);
});

it("a lost reply names the size of a request only above the default of jute.maxbuffer", () => {
  for (const [size, expected] of [[0xfffff, undefined], [0x100000, 0x100000]]) {
    const [world, told] = [new World(), []];
    world.link();
    for (const write of [null, (out) => out.raw(new Uint8Array(size - 8))]) {
      world.session.request(OpCode.sync, write, (lost) => told.push(lost.zxid, lost.oversize), NOW);
    }
    world.session.unlinked();
    assert.deepEqual([told, world.session.take()], [[-1n, expected, -1n, expected], null]);
  }
});

it("a session reads nothing after the end of its link or its own, and reports each once", () => {
  for (const state of ["disconnected", "closed"]) {
    const world = new World();
    const { session } = world;
    world.link();
    if (state === "closed") session.close(() => session.close(() => {}, NOW), NOW);
    else session.request(OpCode.whoAmI, null, () => session.unlinked(), NOW);
    session.request(OpCode.whoAmI, null, ({ lost }) => assert.equal(lost, true), NOW);
    session.bytes(Uint8Array.of(...reply(1, 0), ...reply(2, 0)), NOW);
    session.bytes(reply(3, 0), NOW);
    session.unlinked();
    assert.deepEqual([world.states, session.pending], [["connecting", "connected", state], 0]);
  }
});

it("a session refuses the calls that its state does not allow", () => {
  const world = new World();
  const { session } = world;
  assert.throws(() => session.request(OpCode.ping, null, () => {}, NOW), /while connected/);
  assert.throws(() => session.auth("ip", new Uint8Array(0), () => {}, NOW), /while connected/);
  world.link();
  assert.throws(() => session.linked(NOW), /one link at a time/);
  assert.throws(() => session.giveUp(), /without a server/);
  assert.throws(() => session.renew(), /only an expired session/);
  session.unlinked();
  session.giveUp();
  assert.throws(() => session.giveUp(), /without a server/);
  session.renew();
  assert.equal(world.link(), 0n);
});

it("a session counts its xids, and resumes with its password and its highest zxid", () => {
  const world = new World();
  const { session } = world;
  session.linked(NOW);
  world.said();
  const response = { protocolVersion: 0, timeOut: 9000, sessionId: 7n, passwd: Uint8Array.of(1) };
  const chunk = frame((out) => writeConnectResponse(out, response, null));
  session.bytes(chunk, NOW);
  chunk.fill(0);
  for (const [xid, zxid] of [[1, 9n], [2, -1n]]) {
    session.request(OpCode.whoAmI, null, () => {}, NOW);
    session.bytes(frame((out) => writeReplyHeader(out, { xid, zxid, err: 0 })), NOW);
  }
  session.unlinked();
  session.linked(NOW);
  const { request, readOnly } = readConnectRequest(world.said()[0]);
  assert.deepEqual([request, readOnly], [{ ...response, lastZxidSeen: 9n }, false]);
});

it("a session accepts a reply of 65 MiB, and no longer one", () => {
  const announce = (length) => {
    const world = new World();
    world.link();
    world.session.bytes(frame((out) => out.int(length)).subarray(4), NOW);
  };
  announce(65 << 20);
  assert.throws(() => announce((65 << 20) + 1), { code: "FRAME_TOO_LONG", message: /replies/ });
});
