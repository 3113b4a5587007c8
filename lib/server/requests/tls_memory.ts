// Counts the memory that TLS needs beside its connections, which the tree must leave free. No client
// is refused for it.

import type { Connection } from "./connection.ts";

/** The streams, keys and buffers of one connection. */
const STATE_BYTES = 25_000;
/** The buffers fill while a large request waits for memory, and the runtime never shrinks them. */
const FULL_BYTES = 128 * 1024;

export class TlsMemory {
  bytes = 0;
  readonly #counted = new Map<Connection, number>();

  accepted(conn: Connection): void {
    this.#count(conn, STATE_BYTES);
  }

  requestWaits(conn: Connection): void {
    if (this.#counted.has(conn)) this.#count(conn, FULL_BYTES);
  }

  closed(conn: Connection): void {
    this.#count(conn, 0);
    this.#counted.delete(conn);
  }

  #count(conn: Connection, bytes: number): void {
    if (conn.client.isEncrypted !== true) return;
    this.bytes += bytes - (this.#counted.get(conn) ?? 0);
    this.#counted.set(conn, bytes);
  }
}
