// The log of slow requests: who asked what, and where the request waited. The lines are limited in
// rate, because when one request is slow, thousands often are.
//
// A server does not see when a request arrives in a socket while it works on another. So it times
// its costly answers. If those of one turn take too long, it logs the costliest, and the next
// request of another connection, which may have waited for all of them.

import { hex } from "../../base/ids.ts";
import { FewLines } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { isWrite, OpCode, opName } from "../../codec/txn/opcodes.ts";
import type { Use } from "../usage/account.ts";
import type { Connection } from "./connection.ts";
import type { ServerOptions } from "./options.ts";
import type { Backend } from "./request.ts";

/** In this time, the log has at most so many lines, and one for each client and place. */
const INTERVAL: Millis = 10_000;
const LINES_MAX = 10;

/** Where a request waited, in the words of the log. */
const WAITED = {
  answer: "for its own answers to be built",
  others: "behind other clients",
  session: "behind earlier requests of its session",
  leader: "for the leader",
  quorum: "for the disks and links of a quorum",
  disk: "for the disk",
  election: "for an election",
  socket: "for its socket",
} as const;

type Place = keyof typeof WAITED;

/** The costly answers of one turn. */
interface Stretch {
  readonly began: Millis;
  ended: Millis;
  /** The longest answer, and who got it. */
  longest: Use;
  conn: Connection;
  isOver: boolean;
}

export interface SlowRequestsDeps {
  readonly options: ServerOptions;
  readonly backend: Backend;
  readonly note: Trace["note"];
  /** The time of the turn, and that at which the role took over the clients of an earlier one. */
  readonly mono: Millis;
  readonly resumedAt: Millis;
}

export class SlowRequests {
  readonly #state: SlowRequestsDeps;
  readonly #lines = new FewLines(INTERVAL, LINES_MAX);
  /** Slow requests since the last line. */
  #untold = 0;
  #stretch: Stretch | null = null;
  /** The stretch was too long, and no other connection has been read since. */
  #awaitsVictim = false;

  constructor(state: SlowRequestsDeps) {
    this.#state = state;
  }

  /** A reload may change it. */
  get #thresholdMs(): Millis {
    return this.#state.options.slowRequestMs || Infinity;
  }

  /** Whether {@link answered} must get a request that has waited this long. */
  cares(waited: Millis): boolean {
    return waited >= this.#thresholdMs || this.#awaitsVictim;
  }

  /** `waited`: until the server began with the answer. `use.ms` includes a costly answer itself. */
  answered(conn: Connection, use: Use, waited: Millis, isCostly: boolean): void {
    if (this.#thresholdMs === Infinity) return;
    const { mono } = this.#state;
    if (use.replyBytes >= (conn.longReply?.replyBytes ?? 0)) conn.longReply = use;
    if (this.#awaitsVictim) this.#lookAtVictim(conn, use, waited);
    if (isCostly) this.#worked(conn, use, mono + use.ms - waited);
    if (waited >= this.#thresholdMs) {
      this.#tell(conn, use, use.ms, this.#placeOf(conn, use, waited));
    }
  }

  endTurn(): void {
    const stretch = this.#stretch;
    if (stretch === null || stretch.isOver) return;
    stretch.isOver = true;
    const ms = stretch.ended - stretch.began;
    if (ms >= this.#thresholdMs) this.#tell(stretch.conn, stretch.longest, ms, "answer");
  }

  /** The socket of a connection has taken replies, or has refused to take more. */
  sent(conn: Connection, hasRoom: boolean): void {
    if (!hasRoom) conn.fullSince ??= this.#state.mono;
    else if (conn.fullSince === null) conn.longReply = null;
  }

  /** The socket has sent everything, or the connection has ended. */
  drained(conn: Connection): void {
    const { fullSince, longReply } = conn;
    if (fullSince === null) return;
    conn.fullSince = conn.longReply = null;
    conn.drainedAt = this.#state.mono;
    const ms = this.#state.mono - fullSince;
    if (ms >= this.#thresholdMs && longReply !== null) this.#tell(conn, longReply, ms, "socket");
  }

  #worked(conn: Connection, use: Use, ended: Millis): void {
    const last = this.#stretch;
    const stretch = this.#stretch = last !== null && !last.isOver
      ? last
      : { began: this.#state.mono, ended, longest: use, conn, isOver: false };
    stretch.ended = ended;
    if (use.replyBytes > stretch.longest.replyBytes) Object.assign(stretch, { longest: use, conn });
    this.#awaitsVictim = ended - stretch.began >= this.#thresholdMs;
  }

  #lookAtVictim(conn: Connection, use: Use, waited: Millis): void {
    const stretch = this.#stretch;
    if (stretch === null || conn === stretch.conn) return;
    this.#awaitsVictim = false;
    const ms = stretch.ended - stretch.began;
    // One that is read much later has arrived after the stretch.
    const isNext = this.#state.mono - waited - stretch.ended < ms / 4;
    if (isNext && waited < this.#thresholdMs) this.#tell(conn, use, ms, "others");
  }

  #placeOf(conn: Connection, { op }: Use, waited: Millis): Place {
    const { mono, resumedAt, backend: { role } } = this.#state;
    const arrived = mono - waited;
    const stretch = this.#stretch;
    if (arrived < resumedAt) return "election";
    const busy = stretch === null ? 0 : stretch.ended - Math.max(stretch.began, arrived);
    if (busy > waited / 2) return stretch?.conn === conn ? "answer" : "others";
    if (!isWrite(op) && (op !== OpCode.sync || role === "standalone")) {
      if (conn.drainedAt >= arrived + waited / 2) return "socket";
      return conn.flow.lastTurnAt >= arrived + waited / 2 ? "others" : "session";
    }
    return role === "standalone" ? "disk" : role === "leader" ? "quorum" : "leader";
  }

  #tell(conn: Connection, use: Use, ms: Millis, place: Place): void {
    const { mono, note } = this.#state;
    if (!this.#lines.allows(`${place} ${use.client}`, mono)) {
      this.#untold += 1;
      return;
    }
    const behind = place === "others" ? this.#stretch?.longest : undefined;
    note("warn", "server", `slow request: it waited ${WAITED[place]}`, {
      ms: Math.round(ms),
      client: use.client,
      session: hex(conn.sessionId),
      op: opName(use.op),
      ...use.path === "" ? {} : { path: use.path },
      bytes: use.requestBytes + use.replyBytes,
      ...behind && { behind: `${behind.client} ${opName(behind.op)} ${behind.path}` },
      ...this.#untold === 0 ? {} : { omitted: this.#untold },
    });
    this.#untold = 0;
  }
}
