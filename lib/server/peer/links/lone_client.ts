// Guesses whether a client is the only one that sends, with one request at a time. A turn normally
// waits for all events that are ready, so that they share writes and flushes. A lone client gains
// nothing from that wait, which takes about a tenth of the time of its reads. A wrong guess costs
// an extra turn and perhaps an extra flush.

import type { Connection } from "../../requests/connection.ts";

/**
 * A client counts as lone after this many single requests in a row. One is too few: a client with
 * several requests in flight often sends the first of them alone.
 */
export const LONE_AFTER = 4;

/**
 * One in this many requests of a lone client still waits for other events. Deno reads a socket
 * until it is empty, so a client that is always answered at once could keep the others waiting.
 */
export const SHARED_EVERY = 16;

export class LoneClient {
  /** The connection that sent the latest chunk. */
  #last: Connection | null = null;
  #inRow = 0;

  /** Counts a chunk before the server gets it. True if its turn should end at once. */
  heard(conn: Connection, chunk: Uint8Array): boolean {
    const isSingle = !conn.isWaiting && conn.frames.endIn(chunk, 0) === chunk.length;
    if (conn !== this.#last) this.#inRow = 0;
    this.#last = conn;
    this.#inRow = isSingle ? this.#inRow + 1 : 0;
    return this.#inRow > LONE_AFTER && this.#inRow % SHARED_EVERY !== 0;
  }

  /** A reference to a closed connection would keep its server and its tree in memory. */
  closed(conn: Connection): void {
    if (conn === this.#last) this.#last = null;
  }
}
