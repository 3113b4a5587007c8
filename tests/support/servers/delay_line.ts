// A TCP proxy in the test process that delays each direction by a time that the test can change.
// Unlike a door (doors.ts), it delays the end of a connection too. So with an infinite delay, one
// side learns nothing of the other, as when all packets are lost.

import type { Buffer } from "node:buffer";
import { connect, createServer, type Server, type Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import type { Target } from "./doors.ts";

/** `in` goes from the side that dialled to the target, and `out` goes back. */
export interface Delays {
  readonly inMs: number;
  readonly outMs: number;
}

export interface Route {
  /** Asked for each connection, when its first bytes are due. */
  target(): Target;
  /** Changes a chunk on its way to the target. */
  edit?(chunk: Buffer): Buffer;
}

/** A refusal cannot be passed on, so the line dials again itself, as a member would. */
const [REDIAL_MS, REDIALS_MAX] = [50, 30];
/** Some libraries reconnect without a pause. They would keep this process from its other lines. */
const LIFE_MIN_MS = 500;

export class DelayLine {
  readonly #route: Route;
  readonly #server: Server = createServer((near) => this.#join(near));
  readonly #lanes = new Set<Lane>();
  readonly #sockets = new Set<Socket>();
  #delays: Delays = { inMs: 0, outMs: 0 };

  private constructor(route: Route) {
    this.#route = route;
  }

  static async open(host: string, route: Route): Promise<DelayLine> {
    const line = new DelayLine(route);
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

  #join(near: Socket): void {
    let far: Socket | null = null;
    let isDialled = false;
    const back = new Lane(() => this.#delays.outMs, () => near);
    const there = new Lane(() => this.#delays.inMs, () => {
      if (!isDialled) dial(this.#route.target(), REDIALS_MAX);
      isDialled = true;
      return far;
    });
    const dial = (target: Target, redials: number): void => {
      if (!this.#lanes.has(there)) return;
      const socket = this.#keep(connect(target.port, target.host, () => {
        far = socket;
        there.pass();
      }));
      socket.on("data", (chunk: Buffer) => back.add(chunk)).on("close", () => {
        if (far !== null || redials === 0) back.add(null);
        else setTimeout(() => dial(target, redials - 1), REDIAL_MS);
      });
    };
    this.#lanes.add(there).add(back);
    this.#keep(near).on("close", () => there.add(null))
      .on("data", (chunk: Buffer) => there.add(this.#route.edit?.(chunk) ?? chunk));
  }

  #keep(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.setNoDelay(true);
    return socket.on("error", () => socket.destroy())
      .on("close", () => this.#sockets.delete(socket));
  }
}

/** One direction of a connection. A chunk of null is its end. */
class Lane {
  readonly #delayMs: () => number;
  /** Null while it is being dialled. */
  readonly #receiver: () => Socket | null;
  readonly #openedAt = performance.now();
  readonly #queue: { readonly sentAt: number; readonly chunk: Uint8Array | null }[] = [];
  #alarm: ReturnType<typeof setTimeout> | undefined;
  #isDropped = false;

  constructor(delayMs: () => number, receiver: () => Socket | null) {
    this.#delayMs = delayMs;
    this.#receiver = receiver;
  }

  add(chunk: Uint8Array | null): void {
    const earliest = chunk === null ? this.#openedAt + LIFE_MIN_MS : 0;
    this.#queue.push({ sentAt: Math.max(performance.now(), earliest), chunk });
    this.pass();
  }

  /** Hands over what is due, and sets the alarm for the rest. */
  pass(): void {
    clearTimeout(this.#alarm);
    while (this.#queue.length > 0 && !this.#isDropped) {
      const { sentAt, chunk } = this.#queue[0];
      const restMs = sentAt + this.#delayMs() - performance.now();
      if (restMs === Infinity) return;
      if (restMs > 0) return void (this.#alarm = setTimeout(() => this.pass(), restMs));
      const receiver = this.#receiver();
      if (receiver === null) return;
      this.#queue.shift();
      if (!receiver.writable) continue;
      if (chunk === null) receiver.end();
      else receiver.write(chunk);
    }
  }

  drop(): void {
    this.#isDropped = true;
    clearTimeout(this.#alarm);
  }
}
