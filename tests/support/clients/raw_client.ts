// A connection to a client port that only handles bytes, with the sockets of this process. It knows
// that a watch event is not a reply.

import { Input } from "../../../lib/codec/bytes/input.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { RawConnection } from "../../../lib/tools/conform/connection.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { readConnectResponse, writeConnectRequest } from "../../../lib/codec/wire/client.ts";

/** The frame of a watch event begins with this xid. */
const EVENT_XID = -1;
/** Prevents waiting for ever; a server may be stalled for seconds. */
const RECEIVE_MS = 60_000;

/** The answer to a connect request; null when the server closed the connection instead. */
export interface Welcome {
  readonly protocolVersion: number;
  readonly timeOut: number;
  readonly sessionId: bigint;
  readonly passwd: Uint8Array;
  readonly readOnly: boolean | null;
}

export class RawClient {
  readonly #connection: RawConnection;

  private constructor(connection: RawConnection) {
    this.#connection = connection;
  }

  static async open(port: number, host: string): Promise<RawClient> {
    const ports = { network: new HostNetwork(), newClock: () => new HostClock() };
    return new RawClient(await RawConnection.open(ports, { host, port }, RECEIVE_MS));
  }

  get isClosed(): boolean {
    return this.#connection.isClosed;
  }

  send(bytes: Uint8Array): void {
    this.#connection.send(bytes);
  }

  /**
   * All frames up to the `count`th reply, or until the server closes the connection. Rejects when
   * neither happens in time.
   */
  async receive(count: number): Promise<Uint8Array[]> {
    const stop = Date.now() + RECEIVE_MS;
    const frames: Uint8Array[] = [];
    for (let replies = 0; replies < count;) {
      const frame = await this.#connection.next(Math.max(0, stop - Date.now()));
      if (frame === "closed") break;
      if (typeof frame === "string") {
        throw new Error(`${replies} of ${count} replies after ${RECEIVE_MS} ms: ${frame}`);
      }
      frames.push(frame);
      if (xidOf(frame) !== EVENT_XID) replies += 1;
    }
    return frames;
  }

  /** All frames until the server closes the connection. */
  async drain(): Promise<Uint8Array[]> {
    const frames = await this.receive(Infinity);
    return frames;
  }

  /** Ends the connection and waits until the server has ended it as well. */
  async leave(): Promise<void> {
    this.#connection.end();
    await this.drain();
  }

  /** Destroys the connection at once. */
  destroy(): void {
    this.#connection.cut();
  }

  /** Sends a connect request, which must come first on a connection. */
  async login(
    request: {
      lastZxidSeen: bigint;
      timeOut: number;
      sessionId: bigint;
      passwd: Uint8Array | null;
      protocolVersion?: number;
    },
    readOnly: boolean | null,
  ): Promise<Welcome | null> {
    const out = new Output();
    const at = out.reserve();
    writeConnectRequest(out, { protocolVersion: 0, ...request }, readOnly);
    out.patchLength(at);
    this.send(out.take());
    const [frame] = await this.receive(1);
    if (frame === undefined) return null;
    const input = new Input(frame);
    const { response, readOnly: answered } = readConnectResponse(input);
    if (input.left > 0) throw new Error(`${input.left} bytes after the connect response`);
    return { ...response, passwd: response.passwd ?? new Uint8Array(0), readOnly: answered };
  }
}

const xidOf = (frame: Uint8Array): number =>
  frame.length < 4 ? 0 : (frame[0] << 24) | (frame[1] << 16) | (frame[2] << 8) | frame[3];
