// What passes a tap, as packets of a capture: raw IP with TCP around each piece, so that the
// decoder reads a live proxy exactly as it reads a file. Sequence numbers count bytes; nothing is
// ever lost.

import { setImmediate } from "node:timers";
import type { Address } from "../../base/address.ts";
import type { Packet } from "../../tools/capture/packets/pcap.ts";
import type { Side } from "../../tools/capture/packets/piece.ts";
import { RAW_IP, TcpWriter } from "../../tools/capture/packets/write.ts";

/** How much may wait to be decoded; then forwarding has to wait for the decoder. */
const WAITING_MAX = 64 << 20;

export class TapPackets {
  readonly #show: (packet: Packet) => void;
  /** Packets that are not decoded yet: that is done while nothing is to be forwarded. */
  #waiting: Packet[] = [];
  #waitingBytes = 0;
  #isDecoding = false;
  /** Wall clock of the beginning, nanoseconds since 1970. */
  readonly origin: bigint;
  readonly #start: number;

  constructor(show: (packet: Packet) => void) {
    this.#show = show;
    this.origin = BigInt(Date.now()) * 1_000_000n;
    this.#start = performance.now();
  }

  open(client: Address, server: Address): TapFlow {
    return new TapFlow((host = server.host) =>
      new TcpWriter(client, { host, port: server.port }, (bytes) => this.#keep(bytes))
    );
  }

  #keep(bytes: Uint8Array): void {
    const [end, time] = [bytes.length, (performance.now() - this.#start) * 1e6];
    this.#waiting.push({ bytes, start: 0, end, wireLength: end, linkType: RAW_IP, time });
    this.#waitingBytes += end;
    if (this.#waitingBytes > WAITING_MAX) this.decode(Number.POSITIVE_INFINITY);
  }

  /**
   * Decodes the waiting bytes in slices of this many milliseconds, and calls `done` when nothing
   * waits any more. Does nothing while an earlier call is still at work.
   */
  decodeSliced(sliceMs: number, done: () => void): void {
    if (this.#isDecoding) return;
    this.#isDecoding = true;
    const slice = (): void => {
      if (!this.decode(sliceMs)) {
        setImmediate(slice);
        return;
      }
      this.#isDecoding = false;
      done();
    };
    slice();
  }

  /**
   * Decodes the waiting bytes for at most this many milliseconds; true when nothing waits any more.
   */
  decode(budgetMs: number): boolean {
    const until = performance.now() + budgetMs;
    let done = 0;
    for (const packet of this.#waiting) {
      this.#show(packet);
      this.#waitingBytes -= packet.end;
      done += 1;
      if (performance.now() > until) break;
    }
    this.#waiting = done === this.#waiting.length ? [] : this.#waiting.slice(done);
    return this.#waiting.length === 0;
  }
}

export class TapFlow {
  readonly #dial: (host?: string) => TcpWriter;
  #tcp: TcpWriter | null = null;
  /** What the client did before the server was connected. */
  readonly #early: (() => void)[] = [];

  constructor(dial: (host?: string) => TcpWriter) {
    this.#dial = dial;
  }

  /** The server is connected. `host` is its address, where a name was given. */
  begin(host?: string): void {
    this.#tcp = this.#dial(host);
    for (const step of this.#early.splice(0)) step();
  }

  data(side: Side, bytes: Uint8Array): void {
    if (this.#tcp === null) this.#early.push(() => this.data(side, bytes));
    else this.#tcp.send(side, bytes);
  }

  end(side: Side): void {
    if (this.#tcp === null) this.#early.push(() => this.end(side));
    else this.#tcp.end(side, "fin");
  }

  reset(side: Side): void {
    this.#tcp?.end(side, "reset");
    this.#tcp = null;
  }
}
