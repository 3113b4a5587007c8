// Warns of two troubles that cost a server nothing, and so appear in no table of usage: a session
// that expires, and a lock whose holder stays while its waiters give up. Both look at the tree
// before the txn is applied, while it still has the ephemeral znodes.

import { hex, numberOf, type SessionId } from "../../base/ids.ts";
import { FewLines } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { parentOf } from "../tree/paths.ts";
import type { Tree } from "../tree/tree.ts";
import { shortPath } from "../usage/names.ts";
import { isLockNode, SEQUENCE_DIGITS } from "../usage/state/definitions.ts";
import type { Accounting } from "./accounting.ts";
import type { Connection } from "./connection.ts";

/** So many sessions without a connection, and so many locks, are remembered. */
const SESSIONS_MAX = 10_000;
const LOCKS_MAX = 1000;
/** In this time, the log has at most so many lines, and one for each client or lock. */
const INTERVAL: Millis = 60_000;
const LINES_MAX = 10;
const PATHS_SHOWN = 3;

/** To find the holder means to read all children, so a busy or crowded lock is not always read. */
const LOOK_EVERY: Millis = 1000;
const WAITERS_MAX = 1000;
/** A lock is stuck when so many waiters have given up, and its holder's znode is this old. */
const GIVEN_UP_MIN = 3;
const AGE_MIN: Millis = 30_000;

interface Lock {
  readonly holder: string;
  readonly lookedAt: Millis;
  readonly gaveUp: number;
}

export interface SessionTroublesDeps {
  readonly tree: Tree;
  readonly bySession: ReadonlyMap<SessionId, Connection>;
  readonly accounting: Accounting;
  readonly note: Trace["note"];
  readonly mono: Millis;
  readonly wall: Millis;
}

export class SessionTroubles {
  readonly #state: SessionTroublesDeps;
  /** The clients of sessions that have lost their connection to this server. */
  readonly #left = new Map<SessionId, string>();
  readonly #locks = new Map<string, Lock>();
  readonly #lines = new FewLines(INTERVAL, LINES_MAX);
  #untold = 0;

  constructor(state: SessionTroublesDeps) {
    this.#state = state;
  }

  /** A connection has ended. Its session may live on. */
  left(conn: Connection): void {
    const { tree, accounting } = this.#state;
    if (!tree.sessions.has(conn.sessionId)) return;
    if (this.#left.size >= SESSIONS_MAX) this.#left.clear();
    this.#left.set(conn.sessionId, accounting.nameOf(conn));
  }

  /** A session is about to end. Only a server that has had its client knows the host. */
  ending(session: SessionId, hasExpired: boolean): void {
    const { tree, mono, note } = this.#state;
    const client = hasExpired ? this.clientOf(session) : undefined;
    this.#left.delete(session);
    if (client === undefined) return;
    const nodes = tree.ephemeralNodesOf(session);
    // A session without ephemerals must not take the line of one that has some.
    if (!this.#lines.allows(`${nodes.length > 0} ${client}`, mono)) return void (this.#untold += 1);
    const paths = tree.pathsOf(nodes.subarray(0, PATHS_SHOWN)).map(shortPath).join(" ");
    note("warn", "server", "a session has expired", {
      client,
      session: hex(session),
      ephemerals: nodes.length,
      ...nodes.length > 0 && { paths },
      ...this.#untold > 0 && { omitted: this.#untold },
    });
    this.#untold = 0;
  }

  /** A client of this server is about to delete a znode. */
  deleting(session: SessionId, path: string): void {
    if (!isLockNode(path)) return;
    const { tree, mono, wall, note } = this.#state;
    const lock = parentOf(path) ?? "";
    const last = this.#locks.get(shortPath(lock));
    if (last !== undefined && mono - last.lookedAt < LOOK_EVERY) return;
    const own = tree.get(path);
    if (own === undefined || tree.ownerOf(own) !== session) return;
    const parent = tree.parentOf(own);
    if (tree.childCount(parent) < 2 || tree.childCount(parent) > WAITERS_MAX) return;
    let first = path;
    tree.forEachChild(parent, (name) => {
      const isEarlier = name.slice(-SEQUENCE_DIGITS) < first.slice(-SEQUENCE_DIGITS);
      if (isEarlier && isLockNode(name)) first = `${lock}/${name}`;
    });
    const holder = shortPath(first);
    const gaveUp = first === path ? 0 : 1 + (last?.holder === holder ? last.gaveUp : 0);
    if (this.#locks.size >= LOCKS_MAX) this.#locks.clear();
    this.#locks.set(shortPath(lock), { holder, lookedAt: mono, gaveUp });
    const node = gaveUp < GIVEN_UP_MIN ? undefined : tree.get(first);
    if (node === undefined) return;
    const age = wall - numberOf(tree.persisted(node).ctime);
    if (age < AGE_MIN || !this.#lines.allows(shortPath(lock), mono)) return;
    const client = this.clientOf(tree.ownerOf(node));
    note("warn", "server", "waiters give up on a lock while its holder stays", {
      holder,
      session: hex(tree.ownerOf(node)),
      ...client !== undefined && { client },
      ageSeconds: Math.round(age / 1000),
    });
  }

  clientOf(session: SessionId): string | undefined {
    const conn = this.#state.bySession.get(session);
    return conn === undefined ? this.#left.get(session) : this.#state.accounting.nameOf(conn);
  }
}
