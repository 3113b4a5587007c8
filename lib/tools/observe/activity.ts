// Feeds the account of usage with the committed transactions of an ensemble. A txn names a session
// and no host, so here a client is a session. Also counts how sessions end, and new ephemeral znodes.

import { hex } from "../../base/ids.ts";
import { parentOf } from "../../server/tree/paths.ts";
import { ErrorCode, OpCode } from "../../codec/txn/opcodes.ts";
import { isMove, type Txn, type TxnBody, type TxnPart } from "../../codec/txn/txn.ts";
import { Account } from "../../server/usage/account.ts";
import { noCounts } from "../../server/usage/counts.ts";
import { type Entry, Ledger } from "../../server/usage/ledger.ts";
import { foldedPath, isRest, widerPath } from "../../server/usage/names.ts";

/** Rates per second are averages over this time. */
export const WINDOW_SECONDS = 10;
/** At most this many sessions and paths are counted at a time, and so many are shown. */
const NAMES_MAX = 10_000;
const ROWS_MAX = 2000;

const ONE_WRITE = { ...noCounts(), cost: 1, writes: 1 };

/** How a session began, moved or ended. The leader ends one that has expired, with a cxid of 0. */
export type SessionEvent = "opened" | "moved" | "closed" | "expired";

type Tables = Record<"sessions" | "paths" | "kinds" | "ephemerals" | "sessionEvents", Entry[]>;

export class Activity {
  readonly #account = new Account(
    { periodMs: 1000, periods: WINDOW_SECONDS, rowsMax: NAMES_MAX },
    0,
  );
  /** Ephemeral znodes that were created, by parent, because their own names are often numbered. */
  readonly #ephemerals = new Ledger(NAMES_MAX, WINDOW_SECONDS, widerPath);
  readonly #sessionEvents = new Ledger(NAMES_MAX, WINDOW_SECONDS, (name) => name);
  #second = 0;

  committed(txn: Txn): void {
    const { header, body, bytes } = txn;
    const event = isMove(txn) ? "moved" : sessionEventOf(header.type, header.cxid);
    if (event !== null) this.#sessionEvents.add(event, this.#second, ONE_WRITE);
    if (event === "moved") return; // no client has asked for it
    const client = hex(header.clientId);
    const isMulti = body.kind === "multi" && body.parts.length > 0;
    const parts = isMulti ? body.parts : [{ type: header.type, body }];
    const sizes = parts.map((part) => dataBytesOf(part.body));
    // What is not data is shared evenly.
    const rest = Math.round(sizes.reduce((rest, size) => rest - size, bytes.length) / parts.length);
    // A refused multi changes nothing, so each of its parts counts as the error that caused that.
    const cause = parts.find(isFailure);
    parts.forEach((part, i) => {
      const { type, body } = cause ?? part;
      this.#add(client, type, body, rest + sizes[i]);
    });
  }

  /** Call this every second. */
  turn(): void {
    this.#second += 1;
  }

  /** The rows that have writes in the window, the costliest first. */
  read(): Tables {
    const rows = (ledger: Ledger): Entry[] =>
      ledger.read(this.#second - WINDOW_SECONDS + 1, ROWS_MAX).entries;
    const { clients, paths, ops } = this.#account;
    return {
      sessions: rows(clients),
      paths: rows(paths),
      kinds: rows(ops),
      ephemerals: rows(this.#ephemerals),
      sessionEvents: rows(this.#sessionEvents),
    };
  }

  /** For these rows of subtrees: the writes to their paths that have had none in the window. */
  earlierWrites(rows: readonly string[]): Map<string, number> {
    const sums = new Map(rows.filter(isRest).map((name) => [name, 0]));
    if (sums.size === 0) return sums;
    for (const [path, writes] of this.#account.paths.idleSince(this.#second - WINDOW_SECONDS + 1)) {
      let top = path;
      while (top !== "" && !sums.has(`${top}/**`)) top = parentOf(top) ?? "";
      sums.set(`${top}/**`, (sums.get(`${top}/**`) ?? 0) + writes);
    }
    return sums;
  }

  #add(client: string, op: number, body: TxnBody, requestBytes: number): void {
    const path = "record" in body && "path" in body.record ? body.record.path ?? "" : "";
    const err = body.kind === "error" ? body.record.err : ErrorCode.OK;
    const use = { client, op, path, err, requestBytes, replyBytes: 0, ms: 0, setsWatch: false };
    this.#account.add(use, 1000 * this.#second);
    if (body.kind === "create" && body.record.ephemeral) {
      this.#ephemerals.add(foldedPath(parentOf(path) || "/"), this.#second, ONE_WRITE);
    }
  }
}

const isFailure = ({ body }: TxnPart): boolean =>
  body.kind === "error" && body.record.err !== ErrorCode.OK;

const dataBytesOf = (body: TxnBody): number =>
  "record" in body && "data" in body.record ? body.record.data?.length ?? 0 : 0;

function sessionEventOf(type: number, cxid: number): SessionEvent | null {
  if (type === OpCode.createSession) return "opened";
  if (type !== OpCode.closeSession) return null;
  return cxid === 0 ? "expired" : "closed";
}
