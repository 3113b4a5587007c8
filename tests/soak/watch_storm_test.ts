// Thousands of watchers read a znode again after each of its changes. Every connection must get its
// turn meanwhile, or live sessions expire. The test counts turns, so the machine's speed plays no part.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect } from "node:net";
import { it } from "node:test";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { writeConnectRequest } from "../../lib/codec/wire/client.ts";
import { frameOf } from "../support/planted_faults/faulty_client.ts";
import { inPlace } from "../support/servers/zkpeer_process.ts";

const WATCHERS = 3000;
const WRITES = 24;
const OVERTAKEN_MAX = 8;
const EVENT = -1;

const request = (op, write) =>
  frameOf((out) => {
    out.int(1);
    out.int(op);
    out.ustring("/");
    write(out);
  });
const READ = request(OpCode.getData, (out) => out.boolean(false));
const WATCH = request(OpCode.addWatch, (out) => out.int(0));
const HELLO = frameOf((out) => {
  const session = { lastZxidSeen: 0n, timeOut: 120_000, sessionId: 0n, passwd: null };
  writeConnectRequest(out, { protocolVersion: 0, ...session }, false);
});

/** A connection that emits `event` and `reply`. */
async function open(port) {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  let rest = Buffer.alloc(0);
  socket.on("data", (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
      socket.emit(rest.readInt32BE(4) === EVENT ? "event" : "reply");
      rest = rest.subarray(4 + rest.readInt32BE(0));
    }
  });
  await ask(socket, HELLO);
  return socket;
}

function ask(socket, bytes) {
  socket.write(bytes);
  return once(socket, "reply");
}

const SETTINGS = { maxClientCnxns: "0", maxSessionTimeout: "120000", forceSync: "no" };

for (const epoll of ["true", "false"]) {
  it(`no client is passed over while thousands of watchers read, with epoll=${epoll}`, () =>
    inPlace({ ...SETTINGS, epoll }, storm));
}

async function storm(place) {
  await place.start().waitServing();
  const sockets = [];
  try {
    while (sockets.length < WATCHERS) {
      sockets.push(...await Promise.all(Array.from({ length: 100 }, () => open(place.port))));
    }
    await Promise.all(sockets.map((socket) => ask(socket, WATCH)));
    let [written, most] = [0, 0];
    for (const socket of sockets) {
      const asked = [];
      socket.on("event", () => (asked.push(written), socket.write(READ)));
      socket.on("reply", () => most = Math.max(most, written - asked.shift()));
    }
    const writer = await place.client();
    for (; written < WRITES; written++) await writer.set("/", "");
    assert.ok(most > 0 && most <= OVERTAKEN_MAX, `${most} writes have overtaken one read`);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}
