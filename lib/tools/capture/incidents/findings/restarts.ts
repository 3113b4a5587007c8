// Finds rolling restarts: members stop and come back, one after another. A member that only leaves
// its leader keeps its election connections, so the close of all of them shows the end of a process.

import { grouped } from "../../../../base/grouped.ts";
import type { Connection } from "../../connection.ts";
import type { Members } from "../../members.ts";
import type { Side } from "../../packets/piece.ts";
import { AT_ONCE_NS } from "../failures/connection_failure.ts";
import type { Clients } from "./clients.ts";
import { added, type Draft, listed, RECOVERY_NS, span } from "./finding.ts";

/** Members close young election connections when both have dialled. */
const SETTLED_NS = 2e9;
/** No server starts sooner. */
const START_NS = 200e6;
/** Restarts that are further apart do not belong together. */
const APART_NS = 600e9;

/** One side of a connection between members. */
interface End {
  readonly name: string;
  readonly opened: number;
  readonly closed: number;
  /** This side has closed an old election connection. */
  readonly isStop: boolean;
  readonly isLeader: boolean;
}

interface Restart {
  readonly name: string;
  readonly stopped: number;
  /** Infinity if it stays away. */
  readonly back: number;
  readonly wasLeader: boolean;
}

export class Restarts {
  readonly #conns = new Map<number, { conn: Connection; isElection: boolean }>();

  /** A connection to the election or quorum port of a member. */
  over(conn: Connection, isElection: boolean): void {
    if (conn.flow.opener !== null && conn.bytes === 0) return;
    added(this.#conns, conn.id, { conn, isElection }, (one) => one.conn.bytes);
  }

  findings(members: Members, clients: Clients): Draft[] {
    const ends = [...this.#conns.values()].flatMap(({ conn, isElection }) =>
      ([0, 1] as const).map((side) => endOf(conn, side, isElection, members))
    );
    const restarts = [...grouped(ends, ({ name }) => name).values()].flatMap(restartsOf);
    // Members that are away at the same time are an outage, or at least no careful restart.
    const alone = restarts.filter((one) =>
      one.back < Infinity &&
      restarts.every((other) =>
        other === one || other.back <= one.stopped || other.stopped >= one.back
      )
    );
    return roundsOf(alone).filter(isPlanned).map((round) => draftOf(round, clients));
  }
}

function endOf(conn: Connection, side: Side, isElection: boolean, members: Members): End {
  const { opener, firstTime, closer, closeTime: closed, isResetForeign } = conn.flow;
  const opened = opener === null ? -Infinity : firstTime;
  return {
    ...{ name: members.nameOf(conn, side), opened, closed },
    isStop: isElection && closer === side && !isResetForeign && closed - opened > SETTLED_NS,
    isLeader: !isElection && side === conn.serverSide,
  };
}

/** For the ends of one member. */
function restartsOf(ends: readonly End[]): Restart[] {
  const found: Restart[] = [];
  const stops = ends.filter(({ isStop }) => isStop).sort((a, b) => a.closed - b.closed);
  for (const { name, closed: stopped } of stops) {
    if (stopped < (found.at(-1)?.back ?? -Infinity)) continue;
    const old = ends.filter(({ opened, closed }) =>
      opened < stopped + START_NS && closed > stopped - AT_ONCE_NS
    );
    if (old.some(({ closed }) => closed > stopped + AT_ONCE_NS)) continue;
    const back = Math.min(
      ...ends.map(({ opened }) => opened).filter((at) => at >= stopped + START_NS),
    );
    found.push({ name, stopped, back, wasLeader: old.some(({ isLeader }) => isLeader) });
  }
  return found;
}

/** In a round, each member stops once, and only after the one before it is back. */
function roundsOf(restarts: Restart[]): Restart[][] {
  const rounds: Restart[][] = [];
  for (const restart of restarts.sort((a, b) => a.stopped - b.stopped)) {
    const round = rounds.at(-1) ?? [];
    const pause = restart.stopped - (round.at(-1)?.back ?? Infinity);
    const isNext = pause >= 0 && pause < APART_NS &&
      round.every(({ name }) => name !== restart.name);
    if (isNext) round.push(restart);
    else rounds.push([restart]);
  }
  return rounds;
}

/**
 * The finding hides the changes of leader in it, so those need more proof than two restarts.
 * Leaders that end one after another have more likely crashed, each of the same cause.
 */
function isPlanned(round: readonly Restart[]): boolean {
  const leaders = round.filter(({ wasLeader }) => wasLeader).length;
  return leaders < round.length && round.length >= (leaders === 0 ? 2 : 3);
}

function draftOf(round: readonly Restart[], clients: Clients): Draft {
  const [from, until] = [round[0].stopped, round[round.length - 1].back];
  const names = round.map(({ name, wasLeader }) => wasLeader ? `leader ${name}` : name);
  const longest = Math.max(...round.map(({ stopped, back }) => back - stopped));
  return {
    ...{ what: "rolling restart", severity: "notice", from, until },
    subjects: round.map(({ name }) => name),
    text: [
      `${listed(names, ", ", " and ", 5)} stopped and came back, one after another`,
      `each was away for at most ${span(longest)}`,
      ...clients.aftermath(from, until + RECOVERY_NS),
    ].join("; "),
    guess: "this is a rolling restart",
    check: "that somebody planned it; if not, the logs of those members",
  };
}
