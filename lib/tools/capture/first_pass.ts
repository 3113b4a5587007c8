// Reads a capture once only to learn who is at the ends of its connections. A capture that begins in
// mid-life shows that late. A second pass can then name servers and sessions from the first line on.

import type { Connection } from "./connection.ts";
import { Decoder, type DecoderOptions, type KnownEnds } from "./decoder.ts";

const CONNECTIONS_MAX = 10_000;

export class FirstPass extends Decoder {
  readonly #seen: Connection[] = [];

  constructor(options: DecoderOptions) {
    super(null, null, options);
  }

  protected override introduce(conn: Connection): void {
    if (this.#seen.length < CONNECTIONS_MAX) this.#seen.push(conn);
  }

  /** Ends the pass. */
  ends(): KnownEnds[] {
    this.end();
    const { members } = this.state;
    return this.#seen.map((conn) => ({
      sids: [members.sidOf(conn, 0), members.sidOf(conn, 1)],
      isElection: conn.protocol === "election",
      session: conn.flow.opener === null ? conn.conversation?.session ?? null : null,
    }));
  }
}
