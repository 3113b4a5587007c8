// A load generator that needs little processor time, so that the server is what is measured.
// Requests are encoded once and the same bytes are sent repeatedly (servers accept repeated xids).
// Replies are counted by their lengths; only their error code is read. Each object is one
// connection.

import { connect, type Socket } from "node:net";
import { setTimeout as wait } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { readConnectResponse, writeConnectRequest } from "../../lib/codec/wire/client.ts";

export interface Target {
  readonly host: string;
  readonly port: number;
  /** The certificate of the authority that the server's is from, as PEM; plain without it. */
  readonly authority?: string;
  /** The client's own address on a plain connection. */
  readonly localAddress?: string;
  readonly localPort?: number;
}

/** What a client needs to resume its session. */
export interface Session {
  readonly sessionId: bigint;
  readonly passwd: Uint8Array;
}

/** It is long, because nobody sends pings while a connection waits for its turn. */
const TIMEOUT_MS = 600_000;
const NO_SESSION: Session = { sessionId: 0n, passwd: new Uint8Array(16) };

/** All plain connections read into this, one after another. */
const shared = new Uint8Array(1 << 18);

/**
 * Calls `ready` when the connection can be used, over TLS after the handshake. A chunk is valid
 * only during the call of `data`.
 */
function dial(
  { host, port, authority, localAddress, localPort }: Target,
  ready: () => void,
  data: (chunk: Uint8Array) => void,
): Socket {
  const callback = (length: number): boolean => {
    data(shared.subarray(0, length));
    return true;
  };
  const socket = authority === undefined
    ? connect({ host, port, localAddress, localPort, onread: { buffer: shared, callback } }, ready)
    : connectTls({ host, port, ca: authority, checkServerIdentity: () => undefined }, ready);
  return socket.on("data", data); // for TLS, and for runtimes without `onread`
}

/** One request: its op and a function that writes its record. */
export interface Ask {
  readonly op: number;
  readonly write: (out: Output) => void;
}

/** Requests that are sent together, already encoded. */
export interface Burst {
  readonly bytes: Uint8Array;
  readonly count: number;
}

export interface TimedSender {
  send(): void;
  /** Waits for all replies; returns the milliseconds that each took. */
  latencies(): Promise<number[]>;
}

/** The xid of every request. It must not be one of the protocol's special xids. */
const XID = 7;
const EVENT = -1;
const HEADER = 16;
/** Enough for a whole connect response. */
const HEAD_BYTES = 48;

export function burstOf(asks: readonly Ask[]): Burst {
  const out = new Output();
  for (const { op, write } of asks) {
    const at = out.reserve();
    out.int(XID);
    out.int(op);
    write(out);
    out.patchLength(at);
  }
  return { bytes: out.take(), count: asks.length };
}

export const CLOSE: Burst = burstOf([{ op: OpCode.closeSession, write: () => {} }]);

/** Opens sessions, at each of the targets in turn. */
export const openSpread = (targets: readonly Target[], count: number): Promise<LoadConnection[]> =>
  Promise.all(
    Array.from({ length: count }, (_, i) => LoadConnection.open(targets[i % targets.length])),
  );

export function noErrors(connections: readonly { readonly errors: number }[]): void {
  const errors = connections.reduce((sum, { errors }) => sum + errors, 0);
  if (errors > 0) throw new Error(`${errors} requests were refused: nothing was measured`);
}

export class LoadConnection {
  /** Number of replies with an error. */
  errors = 0;
  events = 0;
  readonly closed: Promise<void>;
  #session = NO_SESSION;
  readonly #socket: Socket;
  /** The first bytes of an incomplete frame, and how many of its bytes have arrived. */
  readonly #head = new Uint8Array(HEAD_BYTES);
  #received = 0;
  #frame: (bytes: Uint8Array, start: number) => void = () => {};
  #broken: (error: Error) => void = () => {};

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.closed = new Promise((done) => socket.on("close", () => done()));
    socket.on("error", (error) => this.#broken(error));
    socket.on("close", () => this.#broken(new Error("the server closed the connection")));
  }

  /**
   * Resolves when the session exists; rejects when nobody listens or the server refuses. If the
   * session to resume has expired, the connection has the session id 0.
   */
  static open(
    target: Target,
    timeoutMs = TIMEOUT_MS,
    resumed = NO_SESSION,
  ): Promise<LoadConnection> {
    return new Promise((done, failed) => {
      const socket: Socket = dial(
        target,
        () => socket.write(connectFrame(timeoutMs, resumed)),
        (chunk) => self.#data(chunk),
      );
      socket.setNoDelay(true);
      const self = new LoadConnection(socket);
      self.#broken = failed;
      self.#frame = (bytes, start) => {
        const { sessionId, passwd } = readConnectResponse(new Input(bytes, start)).response;
        self.#session = { sessionId, passwd: Uint8Array.from(passwd ?? []) };
        self.#frame = () => {};
        self.#broken = () => {};
        done(self);
      };
    });
  }

  get session(): Session {
    return this.#session;
  }

  /**
   * Sends bursts, with `depth` unanswered ones, until `total` requests are answered; returns
   * seconds.
   */
  flood(bursts: readonly Burst[], total: number, depth: number): Promise<number> {
    return new Promise((done, failed) => {
      const begun = performance.now();
      let sent = 0;
      let answered = 0;
      let unanswered = 0;
      let turn = 0;
      const send = (): void => {
        const burst = bursts[turn++ % bursts.length];
        sent += burst.count;
        unanswered += burst.count;
        this.#socket.write(burst.bytes);
      };
      this.#broken = failed;
      this.#frame = (bytes, start) => {
        if (!this.#isReply(bytes, start)) return;
        answered += 1;
        unanswered -= 1;
        if (answered >= total && answered === sent) {
          this.#broken = () => {};
          done((performance.now() - begun) / 1000);
        } else if (sent < total && unanswered <= bursts[turn % bursts.length].count * (depth - 1)) {
          send();
        }
      };
      for (let i = 0; i < depth && sent < total; i++) send();
    });
  }

  /** Like {@link flood}, but sends further bursts for `ms`. Returns the number of answers. */
  floodFor(burst: Burst, depth: number, ms: number): Promise<number> {
    return new Promise((done, failed) => {
      if (this.#socket.destroyed) return failed(new Error("the connection is closed"));
      const end = performance.now() + ms;
      let [sent, answered] = [0, 0];
      const send = (): void => {
        sent += burst.count;
        this.#socket.write(burst.bytes);
      };
      this.#broken = failed;
      this.#frame = (bytes, start) => {
        if (!this.#isReply(bytes, start) || ++answered % burst.count !== 0) return;
        if (performance.now() < end) send();
        else if (answered === sent) done(answered);
      };
      for (let i = 0; i < depth; i++) send();
    });
  }

  /**
   * Sends a burst every `everyMs`, whether earlier ones are answered or not, until `isOver` returns
   * true. Then waits for the replies and returns their number.
   */
  async paced(burst: Burst, everyMs: number, isOver: () => boolean): Promise<number> {
    const sender = this.timed(burst);
    const begun = performance.now();
    for (let turn = 1; !isOver(); turn++) {
      sender.send();
      await wait(Math.max(0, begun + turn * everyMs - performance.now()));
    }
    return (await sender.latencies()).length;
  }

  /** For a caller that decides when to send, whether earlier bursts are answered or not. */
  timed(burst: Burst): TimedSender {
    const sentAt: number[] = [];
    const latencies: number[] = [];
    let failure: Error | null = null;
    let look = (): void => {};
    this.#broken = (error) => {
      failure = error;
      look();
    };
    this.#frame = (bytes, start) => {
      if (!this.#isReply(bytes, start)) return;
      latencies.push(performance.now() - sentAt[Math.floor(latencies.length / burst.count)]);
      look();
    };
    return {
      send: () => {
        sentAt.push(performance.now());
        this.#socket.write(burst.bytes);
      },
      latencies: () =>
        new Promise((done, failed) => {
          look = () => {
            if (failure !== null) failed(failure);
            else if (latencies.length === sentAt.length * burst.count) done(latencies);
          };
          look();
        }),
    };
  }

  /** Sends one request after another; returns the latency of each in milliseconds. */
  async oneAtATime(bursts: readonly Burst[], count: number): Promise<Float64Array> {
    const latencies = new Float64Array(count);
    for (let i = 0; i < count; i++) latencies[i] = await this.once(bursts[i % bursts.length]);
    return latencies;
  }

  /** Sends one burst; returns the milliseconds until all of it is answered. */
  once(burst: Burst): Promise<number> {
    return new Promise((done, failed) => {
      if (this.#socket.destroyed) return failed(new Error("the connection is closed"));
      let left = burst.count;
      this.#broken = failed;
      this.#frame = (bytes, start) => {
        if (!this.#isReply(bytes, start)) return;
        left -= 1;
        if (left === 0) {
          this.#broken = () => {};
          done(performance.now() - begun);
        }
      };
      const begun = performance.now();
      this.#socket.write(burst.bytes);
    });
  }

  /** Calls `heard` for each watch event from now on. */
  listen(heard: () => void): void {
    this.#frame = (bytes, start) => {
      if (!this.#isReply(bytes, start)) heard();
    };
  }

  /** Ends the session. */
  close(): Promise<void> {
    return new Promise((done) => {
      if (this.#socket.destroyed) return done();
      this.#broken = () => done();
      this.#socket.end(CLOSE.bytes);
    });
  }

  destroy(): void {
    this.#broken = () => {};
    this.#socket.destroy();
  }

  #isReply(bytes: Uint8Array, start: number): boolean {
    if (wordAt(bytes, start) === EVENT) {
      this.events += 1;
      return false;
    }
    if (wordAt(bytes, start + HEADER - 4) !== 0) this.errors += 1;
    return true;
  }

  #data(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const hasLength = this.#received === 0 && at + 4 <= chunk.length;
      const end = hasLength ? at + 4 + wordAt(chunk, at) : Infinity;
      if (end <= chunk.length) {
        this.#frame(chunk, at + 4);
        at = end;
      } else {
        at += this.#piece(chunk.subarray(at));
      }
    }
  }

  /**
   * Takes bytes of a frame that spans chunks, and returns their number. It keeps only the head: a
   * copy of a large reply would cost as much as the server's work.
   */
  #piece(bytes: Uint8Array): number {
    const head = this.#head;
    const from = this.#received;
    if (from < head.length) head.set(bytes.subarray(0, head.length - from), from);
    this.#received += bytes.length;
    const size = this.#received < 4 ? Infinity : 4 + wordAt(head, 0);
    if (this.#received < size) return bytes.length;
    this.#received = 0;
    this.#frame(head.subarray(0, size), 4);
    return size - from;
  }
}

export function connectFrame(timeOut = TIMEOUT_MS, session = NO_SESSION): Uint8Array {
  const out = new Output();
  const at = out.reserve();
  writeConnectRequest(out, {
    protocolVersion: 0,
    lastZxidSeen: 0n,
    timeOut,
    ...session,
  }, false);
  out.patchLength(at);
  return out.take();
}

const wordAt = (bytes: Uint8Array, at: number): number =>
  (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];
