// All connections whose protocol is not known yet. Each keeps its bytes until it is recognised. If
// a capture begins in the middle of thousands of connections, that would be too much memory. So the
// connection that has waited longest is given up first: it is the least likely to be ZooKeeper's.

/** A mebibyte for each of 64 connections. */
const BYTES_MAX = 64 << 20;

/** A connection whose protocol is not known yet. */
export interface Undecided {
  /** Tries again with what is known by now; true when it was recognised. */
  resolve(time: number, why: string): boolean;
  /**
   * Releases all bytes that it keeps, for ever, and reports that by
   * {@link UndecidedConnections.keeps}.
   */
  giveUp(): void;
}

/** @internal */
export class UndecidedConnections {
  /** Oldest first. */
  readonly #kept = new Map<Undecided, number>();
  #bytes = 0;

  /** How many bytes all of them keep. */
  get bytes(): number {
    return this.#bytes;
  }

  /** `connection` now keeps this many bytes. The call may give the connection up. */
  keeps(connection: Undecided, bytes: number): void {
    this.#bytes += bytes - (this.#kept.get(connection) ?? 0);
    if (bytes === 0) this.#kept.delete(connection);
    else this.#kept.set(connection, bytes);
    while (this.#bytes > BYTES_MAX) {
      const [oldest] = this.#kept.keys();
      oldest.giveUp();
    }
  }
}
