// What the clients of an ensemble do, from its committed transactions: who writes, where, and which
// kinds of writes. Also counts sessions that begin and end, and new ephemeral znodes.

import { hex } from "../base/ids.ts";
import { parentOf } from "../tree/paths.ts";
import { OpCode, opName } from "../txn/opcodes.ts";
import type { Txn, TxnBody } from "../txn/txn.ts";
import { Rates } from "./rates.ts";

/** At most this many sessions and paths are counted at a time. */
const NAMES_MAX = 10_000;

/** How a session began or ended. The leader ends one that has expired, with a cxid of 0. */
export type SessionEvent = "opened" | "closed" | "expired";

export class Activity {
  readonly sessions = new Rates(NAMES_MAX);
  readonly paths = new Rates(NAMES_MAX);
  readonly kinds = new Rates(NAMES_MAX);
  /** Ephemeral znodes that were created, by parent, because their own names are often numbered. */
  readonly ephemerals = new Rates(NAMES_MAX);
  readonly sessionEvents = new Rates(3);
  #writes = 0;

  /** Since the start. */
  get writes(): number {
    return this.#writes;
  }

  committed({ header, body }: Txn): void {
    const kind = opName(header.type);
    this.#writes += 1;
    this.kinds.add(kind);
    const event = sessionEventOf(header.type, header.cxid);
    if (event !== null) this.sessionEvents.add(event);
    const path = this.#visit(body, kind);
    this.sessions.add(hex(header.clientId), path === "" ? kind : path);
  }

  turn(): void {
    const all = [this.sessions, this.paths, this.kinds, this.ephemerals, this.sessionEvents];
    for (const rates of all) rates.turn();
  }

  /** Counts the paths of a transaction and returns the first one. */
  #visit(body: TxnBody, kind: string): string {
    switch (body.kind) {
      case "createSession":
      case "closeSession":
      case "error":
        return "";
      case "multi": {
        const paths = body.parts.map((part) => this.#visit(part.body, opName(part.type)));
        return paths.find((path) => path !== "") ?? "";
      }
      default: {
        const path = body.record.path ?? "";
        this.paths.add(folded(path), kind);
        if (body.kind === "create" && body.record.ephemeral) {
          this.ephemerals.add(folded(parentOf(path) || "/"));
        }
        return path;
      }
    }
  }
}

/** What makes a sequential name unique: its counter, and the id that a recipe puts before it. */
const SEQUENTIAL = /(?<=\/)([^/]*)\d{10}(?=\/|$)/g;
const RECIPE_ID = /[0-9a-f]{8}(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}/;

/** `/jobs/job-0000000017` becomes `/jobs/job-*`, so that all such names share one row. */
const folded = (path: string): string =>
  path.replace(SEQUENTIAL, (_, name: string) => `${name.replace(RECIPE_ID, "*")}*`);

function sessionEventOf(type: number, cxid: number): SessionEvent | null {
  if (type === OpCode.createSession) return "opened";
  if (type !== OpCode.closeSession) return null;
  return cxid === 0 ? "expired" : "closed";
}
