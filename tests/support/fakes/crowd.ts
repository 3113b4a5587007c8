// Many clients of one fake server, whose sockets take bytes only as fast as the test says.

import { Buffer } from "node:buffer";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { CLIENT_QUEUE_BYTES } from "../../../lib/host/net/socket_link.ts";
import { writeCreateRequest, writeSetDataRequest } from "../../../lib/codec/records/client.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { FakeClient, OPEN } from "./server.ts";

export const readFrame = (op, path, watch = false, xid = 1) =>
  FakeClient.frame(xid, op, (out) => (out.ustring(path), out.boolean(watch)));
export const getFrame = (path, xid = 1) => readFrame(OpCode.getData, path, false, xid);
export const createFrame = (path, bytes = 0, xid = 1) =>
  FakeClient.frame(
    xid,
    OpCode.create,
    (out) => writeCreateRequest(out, { path, data: new Uint8Array(bytes), acl: OPEN, flags: 0 }),
  );
export const setFrame = (path, bytes, xid = 1) =>
  FakeClient.frame(
    xid,
    OpCode.setData,
    (out) => writeSetDataRequest(out, { path, data: new Uint8Array(bytes), version: -1 }),
  );
export const PING = FakeClient.frame(-2, OpCode.ping, () => {});

export function joined(frames) {
  const out = new Output();
  for (const frame of frames) out.raw(frame);
  return out.take();
}
export const repeated = (frame, count) => joined(Array(count).fill(frame));

const CHUNK_BYTES = 64 * 1024;

let hosts = 0;
const nextHost = () => `10.1.${++hosts >> 8 & 255}.${hosts & 255}`;

/** Like a real link, it keeps the server's own arrays until they are taken, and copies none. */
export class Reader {
  /** The frames that it has read whole: with `keeps` their bytes, else only their xids. */
  frames = [];
  /** False: bytes stay in the socket until {@link take}. */
  isFast = true;
  unsent = [];
  /** Of the bytes given to {@link writes}: how many the server has read. */
  written = 0;
  #unwritten = [];
  #parts = [];
  #length = 0;
  #size = Infinity;
  #awaitsDrain = false;

  constructor(world, { timeoutMs = 20_000, isEncrypted = false, keeps = false } = {}) {
    this.world = world;
    this.keeps = keeps;
    this.client = Object.assign(world.connect(timeoutMs, nextHost(), isEncrypted), {
      send: (bytes) => this.#send(bytes),
      abort: () => this.unsent = [],
    });
  }

  get count() {
    return this.frames.length;
  }

  /** The bytes arrive, and the turn goes on. */
  says(bytes) {
    this.world.server.bytes(this.client.conn, bytes.slice());
  }

  /** The bytes wait in the socket until {@link pump} finds the server reading. */
  writes(bytes) {
    this.#unwritten.push(bytes);
  }

  get unwritten() {
    return this.#unwritten.reduce((sum, { length }) => sum + length, 0);
  }

  /** The server reads up to so many bytes, in chunks, until it holds the socket. */
  pump(left = Infinity) {
    const { client } = this;
    while (left > 0 && this.#unwritten.length > 0 && !client.isHeld && !client.isClosed) {
      const chunk = this.#unwritten[0].subarray(0, Math.min(left, CHUNK_BYTES));
      this.#unwritten[0] = this.#unwritten[0].subarray(chunk.length);
      if (this.#unwritten[0].length === 0) this.#unwritten.shift();
      left -= chunk.length;
      this.written += chunk.length;
      this.says(chunk);
    }
  }

  take(bytes = Infinity) {
    this.#takeSome(bytes);
    if (this.client.queued > 0 || !this.#awaitsDrain || this.client.isClosed) return;
    this.#awaitsDrain = false;
    this.world.server.drained(this.client.conn);
  }

  #send(bytes) {
    this.unsent.push(bytes);
    this.client.queued += bytes.length;
    if (this.isFast && this.unsent.length === 1) this.#takeSome(Infinity);
    this.#awaitsDrain ||= this.client.queued > CLIENT_QUEUE_BYTES;
    return this.client.queued <= CLIENT_QUEUE_BYTES;
  }

  #takeSome(left) {
    while (left > 0 && this.unsent.length > 0) {
      const wanted = (this.#length < 8 ? 8 : this.#size) - this.#length;
      const piece = this.unsent[0].subarray(0, Math.min(left, wanted));
      this.unsent[0] = this.unsent[0].subarray(piece.length);
      if (this.unsent[0].length === 0) this.unsent.shift();
      this.client.queued -= piece.length;
      left -= piece.length;
      if (this.keeps || this.#length < 8) this.#parts.push(piece.slice());
      this.#length += piece.length;
      if (this.#length === 8) this.#size = 4 + Buffer.concat(this.#parts).readInt32BE(0);
      if (this.#length < this.#size) continue;
      const frame = Buffer.concat(this.#parts.splice(0));
      this.frames.push(this.keeps ? frame : frame.readInt32BE(4));
      [this.#length, this.#size] = [0, Infinity];
    }
  }
}

export const readers = (world, count, options) =>
  Array.from({ length: count }, () => new Reader(world, options));

/** The memory that the sockets keep alive, counted from outside the server. */
export function pinnedBy(all) {
  const memories = new Set(all.flatMap(({ unsent }) => unsent.map(({ buffer }) => buffer)));
  return [...memories].reduce((sum, { byteLength }) => sum + byteLength, 0);
}

/** Creates a znode whose list of children has about `count` times 100 bytes. */
export function withChildren(world, path, count) {
  const client = world.connect();
  const names = Array.from({ length: count }, (_, i) => `${path}/${`${i}`.padEnd(96, "x")}`);
  client.raw(joined([path, ...names].map((one) => createFrame(one))));
  while (client.conn.isWaiting) world.flush();
  client.take();
}
