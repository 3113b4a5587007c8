// A TCP proxy in the test process that delays each direction by a time that the test can change.
// Unlike a door (doors.ts), it delays the end of a connection too. So with an infinite delay, one
// side learns nothing of the other, as when all packets are lost.

import { connect, createServer, type Server, type Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import type { Target } from "./doors.ts";

/** `in` goes from the side that dialled to the target, and `out` goes back. */
export interface Delays {
  readonly inMs: number;
  readonly outMs: number;
}

export class DelayLine {
  readonly #server: Server;
  readonly #lanes = new Set<Lane>();
  readonly #sockets = new Set<Socket>();
  #delays: Delays = { inMs: 0, outMs: 0 };

  private constructor(target: () => Target) {
    this.#server = createServer((near) => this.#join(near, target));
  }

  /** `target` is asked for each connection, when its first bytes have passed. */
  static async open(host: string, target: () => Target): Promise<DelayLine> {
    const line = new DelayLine(target);
    await new Promise<void>((done, failed) =>
      line.#server.on("error", failed).listen(0, host, done)
    );
    return line;
  }

  get port(): number {
    return this.#server.address().port;
  }

  /** Also applies to the bytes that are on their way. */
  delay(delays: Partial<Delays>): void {
    this.#delays = { ...this.#delays, ...delays };
    for (const lane of this.#lanes) lane.pass();
  }

  /** Closes all connections at once, whatever the delays are. */
  break(): void {
    for (const lane of this.#lanes) lane.drop();
    for (const socket of this.#sockets) socket.destroy();
    this.#lanes.clear();
  }

  close(): void {
    this.#server.close();
    this.break();
  }

  #join(near: Socket, target: () => Target): void {
    let far: Socket | null = null;
    const dial = (): Socket => {
      const { port, host } = target();
      return this.#feed(connect(port, host), new Lane(() => this.#delays.outMs, () => near));
    };
    this.#feed(near, new Lane(() => this.#delays.inMs, () => far ??= dial()));
  }

  #feed(socket: Socket, lane: Lane): Socket {
    this.#sockets.add(socket);
    this.#lanes.add(lane);
    socket.setNoDelay(true);
    socket.on("data", (chunk: Uint8Array) => lane.add(chunk));
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      this.#sockets.delete(socket);
      if (this.#lanes.has(lane)) lane.add(null);
    });
    return socket;
  }
}

/** One direction of a connection. A chunk of null is its end. */
class Lane {
  readonly #delayMs: () => number;
  readonly #receiver: () => Socket;
  #queue: { readonly sentAt: number; readonly chunk: Uint8Array | null }[] = [];
  #alarm: ReturnType<typeof setTimeout> | undefined;

  constructor(delayMs: () => number, receiver: () => Socket) {
    this.#delayMs = delayMs;
    this.#receiver = receiver;
  }

  add(chunk: Uint8Array | null): void {
    this.#queue.push({ sentAt: performance.now(), chunk });
    this.pass();
  }

  /** Hands over what is due, and sets the alarm for the rest. */
  pass(): void {
    clearTimeout(this.#alarm);
    while (this.#queue.length > 0) {
      const { sentAt, chunk } = this.#queue[0];
      const restMs = sentAt + this.#delayMs() - performance.now();
      if (restMs === Infinity) return;
      if (restMs > 0) return void (this.#alarm = setTimeout(() => this.pass(), restMs));
      this.#queue.shift();
      const receiver = this.#receiver();
      if (!receiver.writable) continue;
      if (chunk === null) receiver.end();
      else receiver.write(chunk);
    }
  }

  drop(): void {
    clearTimeout(this.#alarm);
    this.#queue = [];
  }
}
