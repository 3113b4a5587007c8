// Finds deadlocks in the queues of locks. Each session there owns an ephemeral sequential znode, and
// watches the one for which it waits.

import { hex, type SessionId } from "../../../../base/ids.ts";
import { parentOf } from "../../../../server/tree/paths.ts";
import { OpCode } from "../../../../codec/txn/opcodes.ts";
import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { added, type Draft, listed, span } from "./finding.ts";

/** A client that is woken needs less time to change its watch. */
const STUCK_NS = 2e9;
/** A client repeats a create within this time. */
const RETRY_NS = 30e9;

interface Waiter {
  readonly conn: Connection;
  readonly own: string;
  readonly watched: string;
  readonly time: number;
}

export class Locks {
  /** By the path of the znode that each owns. */
  readonly #waiters = new Map<string, Waiter>();

  /** When a session last lost its connection at the create of such a znode. */
  readonly #broken = new Map<SessionId, number>();

  /** `watched` null: it has stopped waiting. */
  queued(conn: Connection, own: string, watched: string | null, time: number): void {
    if (watched === null) this.#waiters.delete(own);
    else added(this.#waiters, own, { conn, own, watched, time }, () => 0);
  }

  left({ conn, session, tally }: ClientConnection): void {
    const isCreate = tally.lastOp === OpCode.create || tally.lastOp === OpCode.create2;
    if (session === null || conn.flow.closer === null) return;
    if (isCreate && tally.isEphemeral && tally.isSequential) {
      added(this.#broken, session, conn.flow.closeTime, () => 0);
    }
  }

  findings(): Draft[] {
    const found = [...this.#waiters.values()].flatMap((waiter) => this.#behindItself(waiter));
    const visited = new Set<Waiter>();
    for (const first of this.#waiters.values()) {
      const chain: Waiter[] = [];
      let next: Waiter | undefined = first;
      for (; next !== undefined && !visited.has(next); next = this.#waiters.get(next.watched)) {
        visited.add(next);
        chain.push(next);
      }
      const start = next === undefined ? -1 : chain.indexOf(next);
      if (start >= 0) found.push(...deadlock(chain.slice(start)));
    }
    return found;
  }

  #behindItself({ conn, own, time: from }: Waiter): Draft[] {
    const session = conn.conversation?.session ?? null;
    const broken = session === null ? undefined : this.#broken.get(session);
    const until = Math.min(conn.flow.closeTime, conn.flow.lastTime);
    if (session === null || broken === undefined || broken > from || conn.lost > 0) return [];
    if (until - from < STUCK_NS || from - broken > RETRY_NS) return [];
    const parent = parentOf(own) ?? "/";
    return [{
      ...{ what: "deadlock", cause: "orphan", severity: "warning", from: broken, until, session },
      text: `session ${hex(session)} lost its connection at a sequential create, created a znode ` +
        `in ${parent} after that, and has watched a sibling for ${span(until - from)}`,
      guess: "the first create was executed too, so the session waits behind its own orphan",
      check: "the ephemeralOwner of the siblings, and whether the lock recipe protects its creates",
    }];
  }
}

function deadlock(cycle: readonly Waiter[]): Draft[] {
  const from = Math.max(...cycle.map(({ time }) => time));
  const until = Math.min(
    ...cycle.map(({ conn }) => Math.min(conn.flow.closeTime, conn.flow.lastTime)),
  );
  if (cycle.length < 2 || until - from < STUCK_NS || cycle.some(({ conn }) => conn.lost > 0)) {
    return [];
  }
  const { own } = cycle[0];
  const parent = parentOf(own) ?? "/";
  const owners = cycle.map(({ conn, own }) => `${hostOf(conn.client)} (${own.slice(-10)})`);
  return [{
    ...{ what: "deadlock", severity: "warning", from, until, path: own.replace(/[^/]*$/, "*") },
    text: `${listed(owners)} each own a znode in ${parent}, and have watched each other's for ${
      span(until - from)
    }`,
    guess: "they wait for each other, because their lock recipe waits for a later znode",
    check: "the version of their client library; closing one session frees the others",
  }];
}
