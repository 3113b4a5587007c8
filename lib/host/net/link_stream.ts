// A Link as a stream, for the runtime's TLS and HTTP. On epoll, the poller then still reads and
// writes the socket, and need not leave the wait to a thread.

import { Duplex } from "node:stream";
import { clearTimeout, setTimeout } from "node:timers";
import type { Millis } from "../../base/time.ts";
import type { Link } from "../../ports.ts";
import { loopWork } from "../loop_work.ts";

/** A stream with what tls.ts, SocketLink and node:http use of a socket. */
export class LinkStream extends Duplex {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** The only listener for `data`. It gets a chunk directly, unless that has to wait. */
  reader: ((chunk: Uint8Array) => void) | null = null;
  readonly link: Link;
  #idle: ReturnType<typeof setTimeout> | undefined;
  #written: (() => void) | null = null;

  constructor(link: Link) {
    // A paused reader leaves the rest to the system, because thousands may be paused at once.
    super({ readableHighWaterMark: 4096 });
    this.link = link;
    loopWork.streams += 1;
    this.once("close", () => loopWork.streams -= 1);
    this.on("pause", () => link.hold(true)).on("resume", () => link.hold(false));
    ({ host: this.remoteAddress, port: this.remotePort } = link.remote);
    ({ host: this.localAddress, port: this.localPort } = link.local);
    link.attach({
      bytes: (chunk) => {
        this.#idle?.refresh();
        const isNext = this.readableFlowing && this.readableLength === 0;
        if (isNext && this.reader !== null) this.reader(chunk);
        else if (!this.push(chunk)) link.hold(true);
      },
      drained: () => {
        this.#idle?.refresh();
        const written = this.#written;
        this.#written = null;
        written?.();
      },
      ended: () => void this.push(null),
      // After a normal end, the stream may still have bytes that its reader has not taken.
      closed: (fault) => void (fault === null ? this.push(null) : this.destroy(fault)),
    });
  }

  /** A link never delays short writes. */
  setNoDelay(): void {}

  /** A link whose queue shrinks is not idle. */
  setTimeout(ms: Millis): void {
    const { queued } = this.link;
    const look = (): unknown =>
      this.link.queued < queued ? this.setTimeout(ms) : this.emit("timeout");
    clearTimeout(this.#idle);
    this.#idle = ms > 0 ? setTimeout(look, ms).unref() : undefined;
  }

  resetAndDestroy(): void {
    this.link.abort?.();
    this.destroy();
  }

  override _read(): void {
    this.link.hold(false);
  }

  override _write(chunk: Uint8Array, _encoding: string, written: () => void): void {
    this.#idle?.refresh();
    if (this.link.write(chunk)) written();
    else this.#written = written;
  }

  override _final(ended: () => void): void {
    this.link.end();
    ended();
  }

  override _destroy(error: Error | null, destroyed: (error: Error | null) => void): void {
    this.setTimeout(0);
    // After both sides have ended, the link still sends its queue, and then closes by itself.
    if (!this.writableFinished || !this.readableEnded) this.link.destroy();
    destroyed(error);
  }
}
