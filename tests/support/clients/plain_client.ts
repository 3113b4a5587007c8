// A pipelining client that shares no code with zkpeer, so that it can judge zkpeer's sockets and
// codec. It never reconnects and never pings.

import { Buffer } from "node:buffer";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";

/** The error of a request whose connection has closed. */
export const LOST = -4;
const EVENT_XID = -1;

const join = (...parts) => Buffer.concat(parts);
const bool = (value) => Buffer.of(value ? 1 : 0);
const int = (value) => Buffer.of(value >> 24, value >> 16, value >> 8, value);
const sized = (bytes) => join(int(bytes.length), bytes);
const text = (value) => sized(Buffer.from(value));
const texts = (values) => Buffer.concat([int(values.length), ...values.map(text)]);
const acl = (scheme, id) => join(int(31), text(scheme), text(id));
const OPEN = acl("world", "anyone");

/** Each request is its operation code and its body. */
export const ask = {
  /** With a `user`, the access list has a second entry for that name. */
  create: (path, data, { ephemeral = false, user = null } = {}) => {
    const list = user === null ? [OPEN] : [OPEN, acl("digest", `${user}:hash`)];
    return [1, join(text(path), sized(data), int(list.length), ...list, int(ephemeral ? 1 : 0))];
  },
  delete: (path) => [2, join(text(path), int(-1))],
  exists: (path, watch = false) => [3, join(text(path), bool(watch))],
  get: (path, watch = false) => [4, join(text(path), bool(watch))],
  set: (path, data) => [5, join(text(path), sized(data), int(-1))],
  children: (path, watch = false) => [8, join(text(path), bool(watch))],
  sync: () => [9, text("/")],
  ping: () => [11, join()],
  multi: (parts) => {
    const bodies = parts.flatMap(([op, body]) => [int(op), bool(false), int(-1), body]);
    return [14, Buffer.concat([...bodies, int(-1), bool(true), int(-1)])];
  },
  setWatches: (zxid, { data = [], exists = [], children = [] }) => [
    101,
    join(zxid, texts(data), texts(exists), texts(children)),
  ],
  close: () => [-11, join()],
};

/** The data in the reply to `ask.get`. */
export const dataOf = ({ body }) => body.subarray(4, 4 + body.readInt32BE());

/** The error of a reply. That of a multi is in its parts. */
function errorOf(op, frame) {
  const err = frame.readInt32BE(12);
  if (op !== 14 || err !== 0 || frame.readInt32BE(16) !== -1) return err;
  for (let at = 16;; at += 13) {
    if (frame.readInt32BE(at + 5) !== 0) return frame.readInt32BE(at + 5);
  }
}

export class PlainClient {
  socket;
  /** The id and the password of the session, and the last zxid of a reply, as on the wire. */
  session;
  zxid = Buffer.alloc(8);
  events = 0;
  isClosed = false;
  #waiting = new Map();
  #sent = 0;
  #answered = 0;
  #chunks = [];
  #length = 0;
  #needed = 4;

  /** Resolves to null if the server closes the connection, or says that the session has ended. */
  static async open(at, { tls = null, resumes = null, timeoutMs = 60_000 } = {}) {
    const client = new PlainClient(tls === null ? connect(at) : connectTls({ ...at, ...tls }));
    client.zxid = resumes?.zxid ?? client.zxid;
    const session = resumes?.session ?? join(Buffer.alloc(8), sized(Buffer.alloc(16)));
    client.socket.write(sized(join(int(0), client.zxid, int(timeoutMs), session, bool(false))));
    const frame = await client.#next();
    if (frame === null || frame.readInt32BE(4) === 0) return null;
    client.session = Buffer.from(frame.subarray(8, 36));
    return client;
  }

  constructor(socket) {
    this.socket = socket.setNoDelay(true);
    socket.on("data", (chunk) => this.#received(chunk));
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      this.isClosed = true;
      for (const done of this.#waiting.values()) done(null);
    });
  }

  async call(request) {
    return (await this.all([request]))[0];
  }

  /** Sends the requests without waiting, and resolves to `{ err, body }` for each. */
  all(requests, write = (bytes) => this.socket.write(bytes)) {
    const frames = [];
    const replies = requests.map(async ([op, body]) => {
      frames.push(int(8 + body.length), int(this.#sent), int(op), body);
      const frame = await this.#next();
      return frame === null ? { err: LOST } : { err: errorOf(op, frame), body: frame.subarray(16) };
    });
    if (!this.isClosed) write(Buffer.concat(frames));
    return Promise.all(replies);
  }

  #next() {
    return this.isClosed ? null : new Promise((done) => this.#waiting.set(this.#sent++, done));
  }

  #received(chunk) {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return;
    let bytes = Buffer.concat(this.#chunks);
    for (;;) {
      this.#needed = 4 + (bytes.length < 4 ? 0 : bytes.readUInt32BE());
      if (bytes.length < this.#needed) break;
      this.#frame(bytes.subarray(4, this.#needed));
      bytes = bytes.subarray(this.#needed);
    }
    this.#chunks = [bytes];
    this.#length = bytes.length;
  }

  #frame(frame) {
    if (frame.readInt32BE() === EVENT_XID) return void (this.events += 1);
    if (this.#answered > 0 && frame.readBigInt64BE(4) > 0n) this.zxid = frame.subarray(4, 12);
    this.#waiting.get(this.#answered)(frame);
    this.#waiting.delete(this.#answered++);
  }
}
