// One connection to a client port that only handles bytes: it sends what it is given, correct or
// not, and returns the frames that arrive. It knows the length of a frame and nothing else.
// ClientSession is the client that follows the protocol; this one may also break it.

import { Buffer } from "node:buffer";
import type { Address } from "../../base/address.ts";
import { Fault, isFault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Clock, Link, Network } from "../../ports.ts";
import { exchange } from "../remote/words.ts";
import { FrameSplitter } from "../../codec/wire/frames.ts";

export interface ConnectionPorts {
  readonly network: Network;
  /** Each connection needs its own clock, because a clock has only one alarm. */
  readonly newClock: () => Clock;
}

/** `silent`: nothing arrived in time. `garbage`: bytes arrived that cannot be a frame. */
export type Nothing = "closed" | "silent" | "garbage";

const FRAME_MAX = 0x7fffffff;

export class RawConnection {
  readonly #link: Link;
  readonly #clock: Clock;
  readonly #frames = new FrameSplitter(FRAME_MAX);
  readonly #ready: Uint8Array[] = [];
  #end: "closed" | "garbage" | null = null;
  #wake: () => void = () => {};

  private constructor(link: Link, clock: Clock) {
    this.#link = link;
    this.#clock = clock;
    link.attach({
      bytes: (chunk) => this.#bytes(chunk),
      drained: () => {},
      closed: () => {
        this.#end ??= "closed";
        this.#wake();
      },
    });
  }

  /** Rejects with the fault when no connection can be made. */
  static async open(ports: ConnectionPorts, to: Address, within: Millis): Promise<RawConnection> {
    return new RawConnection(await dial(ports, to, within), ports.newClock());
  }

  get isClosed(): boolean {
    return this.#end !== null;
  }

  /** How many bytes of a frame have come whose end has not. */
  get partial(): number {
    return this.#frames.queue.size;
  }

  /** The connection owns the bytes. */
  send(bytes: Uint8Array): void {
    if (this.#end === null) this.#link.write(bytes);
  }

  /** The next frame without its length, or why no frame came. */
  async next(within: Millis): Promise<Uint8Array | Nothing> {
    const frame = this.#ready.shift();
    if (frame !== undefined) return frame;
    if (this.#end !== null) return this.#end;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      this.#clock.wakeAt(this.#clock.now().mono + within, resolve);
    });
    this.#clock.wakeAt(null, () => {});
    return this.#ready.shift() ?? this.#end ?? "silent";
  }

  /** True: stops reading, as a client that is too slow. */
  hold(on: boolean): void {
    if (this.#end === null) this.#link.hold(on);
  }

  /** Sends what was written, then closes. Frames may still arrive until the server has closed. */
  end(): void {
    this.#link.end();
  }

  /** Closes at once, as when a client's machine disappears. */
  cut(): void {
    this.#end ??= "closed";
    this.#link.destroy();
    this.#wake();
  }

  #bytes(chunk: Uint8Array): void {
    if (this.#end !== null) return;
    this.#frames.push(chunk);
    try {
      for (let frame = this.#frames.next(); frame !== null; frame = this.#frames.next()) {
        this.#ready.push(frame);
      }
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#end = "garbage";
      this.#link.destroy();
    }
    if (this.#ready.length > 0 || this.#end !== null) this.#wake();
  }
}

/** Rejects with the fault when no connection can be made. */
export const dial = (ports: ConnectionPorts, to: Address, within: Millis): Promise<Link> =>
  new Promise((resolve, reject) => {
    ports.network.dial(to, within, (link) => {
      if (link instanceof Fault) reject(link);
      else resolve(link);
    });
  });

/**
 * The answer to a four-letter word; what has arrived when the server does not close in time.
 * `isShut`: the sending side is shut behind the word.
 */
export async function askWord(
  ports: ConnectionPorts,
  to: Address,
  word: string,
  within: Millis,
  isShut = false,
): Promise<string> {
  const { bytes } = await exchange(ports, to, word, within, isShut);
  return Buffer.from(bytes).toString("latin1");
}
