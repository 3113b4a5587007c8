// Finds members that are slow, and the hop of a write where their time goes.

import type { Connection } from "../../connection.ts";
import type { Members } from "../../members.ts";
import type { Side } from "../../packets/piece.ts";
import { hasStalled } from "../../packets/trouble.ts";
import { SLOW_NS } from "../../protocols/handler.ts";
import { added, type Draft, span } from "./finding.ts";
import type { Link } from "./link.ts";
import { Waits } from "./waits.ts";

/** The hops, each with its likely cause. */
const GUESSES = {
  "request to REQUEST": "it is overloaded or pauses",
  "REQUEST to PROPOSAL": "it is overloaded or pauses, or the network to it is slow",
  "PROPOSAL to ACK": "its disk or its network is slow, or it pauses",
  "last ACK to COMMIT": "its disk is slow, or it waits for a follower that was not captured",
  "COMMIT to reply": "it is overloaded or pauses",
  "request to reply": "a disk is slow, or a server is overloaded",
  "read to reply": "it is overloaded, pauses or waits for writes, or the network is slow",
  "PING to PING": "its network is slow, or it pauses",
} as const;
type Hop = keyof typeof GUESSES;
const WHOLE_WAYS: readonly Hop[] = ["request to reply", "read to reply"];
/** A zkpeer member keeps its clients through an election, and their writes wait in these hops. */
const KEPT: readonly Hop[] = ["request to REQUEST", "request to reply"];

/** The server on this side cannot help it: the network fails, or the other end does not read. */
const isHindered = ({ flow }: Connection, side: Side): boolean =>
  hasStalled(flow) || (flow.halves[side ^ 1].trouble?.longestClosure ?? null) !== null;

export class Slowness {
  /** Only servers that were slow once have a row. */
  readonly #servers = new Map<string, { conn: Connection; side: Side; hops: Map<Hop, Waits> }>();
  #epochSince = -Infinity;

  /** The first write of a new leader was answered. Older writes have waited for that leader. */
  epochBegan(time: number): void {
    this.#epochSince = time;
  }

  /** A request waited at the server on this side of the connection. */
  waited(hop: Hop, conn: Connection, side: Side, from: number, until: number): void {
    if (from < this.#epochSince && KEPT.includes(hop)) return;
    const isSlow = until - from >= SLOW_NS;
    if (isSlow ? isHindered(conn, side) : this.#servers.size === 0) return;
    let server = this.#servers.get(conn.names[side]);
    if (isSlow) {
      server ??= added(this.#servers, conn.names[side], { conn, side, hops: new Map() }, () => 0);
      if (!server.hops.has(hop)) server.hops.set(hop, new Waits());
    }
    const waits = server?.hops.get(hop);
    if (hop === "read to reply") waits?.pause(from); // most quick reads are not reported
    waits?.add(from, until);
  }

  findings(links: readonly Link[], members: Members): Draft[] {
    const found: Draft[] = [];
    const tell = (
      hop: Hop,
      conn: Connection,
      side: Side,
      { worst: run, runs }: Waits,
      guess: string = GUESSES[hop],
    ): void => {
      if (run === null) return;
      const { from, until, count, sum } = run;
      // Waits that overlap count once, so the others may be longer or shorter.
      const samples = `${count} ${run.isScattered ? "slow " : ""}samples`;
      const often = count === 1
        ? "in one case"
        : `on average, in ${samples} over ${span(until - from)}`;
      const others = runs > 1 ? `, in the worst of ${runs} slow periods` : "";
      const [asked] = hop.split(" to ");
      const took = span(sum / count);
      const wait = run.isOpen && count === 1
        ? `a ${asked} was still unanswered after ${took}`
        : `it took ${run.isOpen ? "at least " : ""}${took} from ${hop} ${often}`;
      const text = `${members.nameOf(conn, side)} answers slowly: ${wait}${others}`;
      const address = conn.names[side];
      found.push({
        what: "slow member",
        cause: hop,
        severity: "warning",
        from,
        until,
        text,
        guess,
        check: "its fsync times and garbage collection in mntr, and the round trip of a ping",
        address,
      });
    };
    for (const { conn, end, acks, pings } of links) {
      if (end.stalled !== null) continue;
      const isDisk = pings.count > 0 && pings.worst === null;
      const guess = isDisk ? "its disk is slow, because it answers pings in time" : undefined;
      if (acks.worst !== null) tell("PROPOSAL to ACK", conn, conn.clientSide, acks, guess);
      else tell("PING to PING", conn, conn.clientSide, pings);
    }
    for (const { conn, side, hops } of this.#servers.values()) {
      for (const [hop, waits] of hops) tell(hop, conn, side, waits);
    }
    // The hops come first, because they explain the whole way of a request.
    const rankOf = ({ cause }: Draft): number => WHOLE_WAYS.findIndex((way) => way === cause);
    return found.sort((a, b) => rankOf(a) - rankOf(b));
  }
}
