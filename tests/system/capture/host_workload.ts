// Seeded workloads of several client hosts, plain or over TLS, with a plain model of what each host
// has sent and got. The model knows nothing of the decoder.

import {
  b16,
  b32,
  Conversation,
  HELLO,
  merged,
  put,
  seeded,
  TCP_FLAGS,
} from "../../capture/capture_build.ts";

export const framed = (...parts) => put(b32(put(...parts).length), ...parts);
export const hello = (timeoutMs, session = 0) =>
  put(HELLO.subarray(0, 16), b32(timeoutMs), sessionBytes(session), HELLO.subarray(28));
export const welcome = (timeoutMs, session) =>
  framed(b32(0), b32(timeoutMs), sessionBytes(session), b32(16), new Uint8Array(17));
export const sessionBytes = (session) => put(b32(session && 0x01000000), b32(session));
export const getData = (xid) => framed(b32(xid), b32(4), b32(2), [47, 97, 0]);
export const data = (xid, error = 0, size = 0) =>
  framed(
    ...[xid, 1, 7, error].map(b32),
    error === 0 ? put(b32(size), new Uint8Array(size).fill(120), new Uint8Array(68)) : [],
  );
export const PING = framed(b32(-2), b32(11));
export const PONG = framed(...[-2, 1, 7, 0].map(b32));
const ERRORS = [[-101, "NONODE"], [-102, "NOAUTH"]];

/** A TLS record with noise in place of ciphertext. */
export function record(length, random, type = 23, first = []) {
  const body = Uint8Array.from({ length }, () => random(256));
  body.set(first);
  return put([type, 3, 3], b16(length), body);
}

/** `kind` is "plain", "tls", or "tls in mid-stream", in which no connection has its beginning. */
export function hostWorkload(seed, kind) {
  const random = seeded(seed);
  const talks = [];
  const model = new Map();
  for (let number = 1, count = 2 + random(4); number <= count; number++) {
    const address = seed % 4 === 0 ? `fd00:0:0:0:0:0:0:${number}` : `10.0.2.${number}`;
    const row = {
      ...{ connections: 0, opened: 0, closedByHost: 0, closedByServer: 0 },
      ...{ sent: { bytes: 0, records: 0 }, received: { bytes: 0, records: 0 } },
      ...{ times: [], replies: 0, errors: new Map(), timeouts: [], expiredSessions: 0 },
    };
    model.set(seed % 4 === 0 ? `[fd00::${number}]` : address, row);
    const habits = { askedMs: [4000, 30_000, 100_000][random(3)], delayMs: 2 + random(30) };
    for (let left = 1 + random(3); left > 0; left--) {
      // A NAT may give a client a lower port than that of the server.
      const port = (random(3) === 0 ? 1100 : 40_000) + talks.length;
      const server = [
        seed % 4 === 0 ? "fd00:0:0:0:0:0:1:1" : "10.0.0.1",
        kind === "plain" ? 2181 : 2281,
      ];
      const isn = [random(2 ** 32), random(2 ** 32)];
      const talk = new Conversation([address, port], server, { time: random(1000) * 1e6, isn });
      talks.push(talk);
      converse(talk, row, { ...habits, kind, random, session: talks.length });
    }
  }
  return { frames: merged(...talks), model };
}

function converse(talk, row, { kind, random, askedMs, delayMs, session }) {
  /** All messages of a side go out together, so a segment has many of them. */
  const turn = (requests, replies) => {
    const ms = delayMs + random(delayMs);
    talk.wait((300 + random(300)) * 1e6).send(0, put(...requests));
    talk.wait(ms * 1e6).send(1, put(...replies));
    row.times.push(...(kind === "plain" ? requests : [null]).map(() => ms));
    for (const [sum, messages] of [[row.sent, requests], [row.received, replies]]) {
      sum.records += messages.length;
      sum.bytes += put(...messages).length;
    }
  };
  const some = (make) => Array.from({ length: random(4) === 0 ? 1 + random(40) : 1 }, make);
  const size = () => random(8) === 0 ? random(9000) : random(100);
  row.connections += 1;
  if (kind !== "tls in mid-stream") {
    row.opened += 1;
    talk.open();
  }
  if (kind === "tls") {
    turn([record(200, random, 22, [1, 0, 0, 196])], [record(90, random, 22, [2])]);
  }
  if (kind === "plain") {
    row.replies += 1;
    if (random(6) === 0) {
      turn([hello(askedMs, session)], [welcome(0, 0)]);
      row.expiredSessions += 1;
      row.errors.set("SESSIONEXPIRED", 1 + (row.errors.get("SESSIONEXPIRED") ?? 0));
      row.closedByServer += 1;
      return void close(talk, 1);
    }
    turn([hello(askedMs)], [welcome(Math.min(askedMs, 40_000), session)]);
    row.timeouts.push([askedMs, Math.min(askedMs, 40_000)]);
  }
  let xid = 0;
  const exchange = () => {
    const [code, name] = ERRORS[random(8)] ?? [0];
    row.replies += 1;
    if (code !== 0) row.errors.set(name, 1 + (row.errors.get(name) ?? 0));
    return [getData(++xid), data(xid, code, size())];
  };
  for (let left = 4 + random(12); left > 0; left--) {
    const pairs = kind !== "plain"
      ? some(() => [record(40 + size(), random), record(40 + size(), random)])
      : random(5) === 0
      ? [[PING, PONG]]
      : some(exchange);
    turn(pairs.map(([request]) => request), pairs.map(([, reply]) => reply));
  }
  const side = random(3);
  if (side === 2) return;
  row[side === 0 ? "closedByHost" : "closedByServer"] += 1;
  if (random(3) === 0) talk.wait(1e8).reset(side);
  else close(talk.wait(1e8), side);
}

export function close(talk, side) {
  const { fin, ack } = TCP_FLAGS;
  return talk.flags(side, fin | ack).flags(side ^ 1, fin | ack).flags(side, ack);
}
