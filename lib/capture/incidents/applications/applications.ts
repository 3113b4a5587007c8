// Hands what applications do to the rules of this folder. A write may show twice: as a txn between
// members, which also covers the clients of other servers, and as a reply. It counts once.

import type { SessionId } from "../../../base/ids.ts";
import { EventType } from "../../../tree/watches.ts";
import { ErrorCode, isWrite, OpCode } from "../../../txn/opcodes.ts";
import { i32, i64 } from "../../packets/bytes.ts";
import type { Piece } from "../../packets/piece.ts";
import { OTHER_PATH, type PathTable } from "../../paths.ts";
import { REPLY_HEADER } from "../../protocols/client_messages.ts";
import type { ClientConnection, ConnectAnswer, SeenTxn } from "../../protocols/handler.ts";
import { isCreate, namesAt, type Part, textAt } from "../../protocols/parts.ts";
import type { Exchange } from "../../state.ts";
import { added, type Draft } from "../findings/finding.ts";
import { type Actor, Actors } from "./actors.ts";
import { Deletions } from "./deletions.ts";
import { Flapping } from "./flapping.ts";
import { Leftovers } from "./leftovers.ts";
import { LISTING_NEAR, Listings } from "./listings.ts";
import { parentPath } from "./patterns.ts";
import { Polling } from "./polling.ts";
import { Registrations, START_NS } from "./registrations.ts";
import { SessionLeaks } from "./session_leaks.ts";
import { StuckLocks } from "./stuck_locks.ts";
import { WatchLeaks } from "./watch_leaks.ts";

const STAT_BYTES = 68;
/** From the end of a Stat back to its ephemeralOwner. */
const OWNER_BACK = 24;

export class Applications {
  readonly polling = new Polling();
  readonly #paths: PathTable;
  readonly #actors = new Actors();
  readonly #sessions = new SessionLeaks();
  readonly #watches = new WatchLeaks();
  readonly #listings = new Listings();
  readonly #deletions = new Deletions(this.#actors);
  readonly #registrations = new Registrations(this.#actors);
  readonly #locks = new StuckLocks(this.#actors);
  readonly #flapping = new Flapping(this.#actors);
  readonly #leftovers = new Leftovers(this.#actors);
  /** The first and the last zxid that was proposed. */
  #proposedFrom = Infinity;
  #proposedUpTo = -Infinity;
  /** Writes that learners have forwarded, by session and cxid. An error txn does not name its path. */
  readonly #forwarded = new Map<string, Part>();

  constructor(paths: PathTable) {
    this.#paths = paths;
  }

  /** Who owned which ephemeral znode, for the findings about sessions and errors. */
  get owners(): Pick<Actors, "lostBy" | "rivalOf"> {
    return this.#actors;
  }

  // ---- the client port ------------------------------------------------------------------------------

  connected(client: ClientConnection, { asked, session, timeoutMs, time }: ConnectAnswer): void {
    this.#actors.saw(client);
    if (timeoutMs > 0) return asked === 0n ? this.#actors.began(session, time) : undefined;
    if (asked === null || asked === 0n) return;
    this.#registrations.refused(asked, client);
    this.#ended(asked, [], true, time);
  }

  /** Every reply comes through here, and most are reads that need nothing. */
  answered(client: ClientConnection, exchange: Exchange, reply: Piece): void {
    const { op, error, path, time } = exchange;
    if (exchange.isWatch) this.#watches.asked(client, exchange);
    if (error !== 0) return this.#refused(client, exchange);
    if (isWrite(op) && op !== OpCode.setData) return this.#written(client, exchange, reply);
    if (path <= OTHER_PATH) return;
    if (op === OpCode.getChildren || op === OpCode.getChildren2) {
      this.#listed(client, exchange, reply);
    } else if (op === OpCode.exists || op === OpCode.getData || op === OpCode.setData) {
      this.#found(client, exchange, reply);
    } else if (op === OpCode.removeWatches) this.#watches.removed(client, path, time);
  }

  #listed(client: ClientConnection, exchange: Exchange, { bytes, start, end, size }: Piece): void {
    const body = start + REPLY_HEADER;
    if (exchange.replyBytes >= LISTING_NEAR && end - body >= 4) {
      this.#listings.listed(client, exchange, i32(bytes, body));
    }
    if (!this.#locks.contends(client) || end - start < size) return;
    const parent = this.#paths.text(exchange.path);
    this.#locks.listed(client, parent, namesAt(bytes, body, end), exchange.time);
  }

  #found(client: ClientConnection, { op, path, isWatch, time }: Exchange, reply: Piece): void {
    const isContender = isWatch && this.#locks.contends(client);
    const mayRegister = op !== OpCode.getData && !isWatch &&
      time - client.conn.flow.firstTime < START_NS;
    if (!isContender && !mayRegister) return;
    const owner = ownerIn(reply);
    if (isContender) {
      const address = op === OpCode.getData ? addressIn(reply) : null;
      this.#locks.watched(client, this.#paths.text(path), owner, address);
    }
    if (!mayRegister || owner === null || owner === client.session) return;
    const text = this.#paths.text(path);
    if (this.#actors.ownerOf(text) === null) this.#actors.owns(owner, text);
    this.#registrations.claimed(client, text, false, time);
  }

  #written(client: ClientConnection, exchange: Exchange, { bytes, start, end }: Piece): void {
    const { op, path, parts, isEphemeral, time, zxidHigh, zxidLow } = exchange;
    this.#actors.saw(client);
    client.tally.hasEphemeral ||= isEphemeral || parts?.some((one) => one.isEphemeral) === true;
    const zxid = numberOf(zxidHigh, zxidLow);
    if (zxid >= this.#proposedFrom && zxid <= this.#proposedUpTo) return;
    if (op === OpCode.closeSession) return this.#ended(client, [], false, time);
    if (parts !== null) return this.#changed(client, parts, false, time);
    // The reply to a create has the name with its number.
    const text = isCreate(op)
      ? textAt(bytes, start + REPLY_HEADER, end)
      : path > OTHER_PATH
      ? this.#paths.text(path)
      : null;
    if (text !== null) this.#changed(client, [{ op, path: text, isEphemeral }], false, time);
  }

  #refused(client: ClientConnection, exchange: Exchange): void {
    const { op, error, path, parts, failedPart, isEphemeral, time } = exchange;
    const matters = error === ErrorCode.NODEEXISTS ||
      (error === ErrorCode.NONODE && (!this.#deletions.isEmpty || this.#registrations.hasClaims));
    if (!matters || (parts === null ? path <= OTHER_PATH : !(failedPart in parts))) return;
    const part = parts?.[failedPart] ?? { op, path: this.#paths.text(path), isEphemeral };
    this.#actors.saw(client);
    this.#failed(client, part, error, time);
  }

  fired(client: ClientConnection, type: number, path: number, time: number): void {
    this.#watches.fired(client, type, path, time);
    if (type === EventType.NodeChildrenChanged && this.#flapping.hasSuspects) {
      this.#flapping.woke(client, this.#paths.text(path));
    }
    if (type !== EventType.NodeDeleted || this.#hasTxns) return;
    const text = this.#paths.text(path);
    this.#registrations.vanished(text, null, false, time);
    this.#locks.released(text, time);
  }

  left(client: ClientConnection): void {
    this.#actors.left(client);
    this.#sessions.left(client);
    this.#watches.left(client);
    this.#registrations.left(client);
  }

  // ---- the quorum port ------------------------------------------------------------------------------

  get #hasTxns(): boolean {
    return this.#proposedUpTo > -Infinity;
  }

  /** Whether the failure of such a write could matter. */
  wantsForwarded(op: number): boolean {
    return isCreate(op) || (op === OpCode.setData && !this.#deletions.isEmpty);
  }

  forwarded(session: SessionId, cxid: number, part: Part): void {
    added(this.#forwarded, `${session}/${cxid}`, part, () => 0);
  }

  /** `isCaptured`: whether the capture has the connection of a session, and so its replies. */
  proposed(txn: SeenTxn, time: number, isCaptured: (session: SessionId) => boolean): void {
    const { session, cxid, type, error, parts } = txn;
    const zxid = numberOf(txn.high, txn.low);
    if (zxid <= this.#proposedUpTo) return; // each learner gets it
    this.#proposedFrom = Math.min(this.#proposedFrom, zxid);
    this.#proposedUpTo = zxid;
    if (type === OpCode.createSession) {
      this.#actors.began(session, time);
      this.#sessions.proposed(session, time);
    } else if (type === OpCode.closeSession) {
      this.#sessions.ended(session, time);
      this.#ended(session, parts ?? [], cxid === 0, time);
    } else if (type === OpCode.error) {
      const part = this.#forwarded.get(`${session}/${cxid}`);
      if (part !== undefined && !isCaptured(session)) this.#failed(session, part, error, time);
    } else if (parts?.every(({ op }) => op !== OpCode.error)) {
      this.#changed(session, parts, true, time);
    }
  }

  // ---- both -----------------------------------------------------------------------------------------

  #changed(actor: Actor, parts: readonly Part[], isTxn: boolean, time: number): void {
    for (const { op, path, isEphemeral } of parts) {
      if ((op !== OpCode.delete && !isCreate(op)) || !path.startsWith("/")) continue;
      this.#registrations.changed(path, isEphemeral, time);
      if (op === OpCode.delete) {
        this.#deletions.deleted(actor, path, time);
        this.#locks.removed(path, actor, time);
        this.#leftovers.deleted(path);
        this.#actors.removed(path);
        continue;
      }
      this.#deletions.created(path);
      if (!isEphemeral) {
        // The server itself deletes containers and znodes with a TTL.
        if (op === OpCode.create || op === OpCode.create2) {
          this.#leftovers.created(actor, path, time);
        }
        continue;
      }
      this.#flapping.created(actor, path, time);
      this.#actors.owns(actor, path);
      this.#locks.created(actor, path, isTxn, time);
    }
  }

  #failed(actor: Actor, { op, path, isEphemeral }: Part, error: number, time: number): void {
    if (error === ErrorCode.NODEEXISTS && isEphemeral) {
      this.#actors.contested(path);
      this.#registrations.claimed(actor, path, true, time);
    }
    if (error !== ErrorCode.NONODE) return;
    if (!this.#hasTxns) this.#registrations.vanished(path, null, false, time);
    // Those who ask whether a znode exists, or who delete it, expect that it may be gone.
    if (op === OpCode.exists || op === OpCode.delete) return;
    this.#deletions.missed(actor, isCreate(op) ? parentPath(path) : path, isWrite(op), time);
  }

  /** `listed`: the ephemeral znodes that the txn names. */
  #ended(actor: Actor, listed: readonly Part[], isExpired: boolean, time: number): void {
    const named = listed.map(({ path }) => path).filter((path) => path.startsWith("/"));
    const paths = [...new Set([...named, ...this.#actors.ended(actor, time)])];
    if (isExpired) this.#actors.expired(actor, paths);
    for (const path of paths) {
      this.#registrations.vanished(path, actor, isExpired, time);
      this.#locks.removed(path, isExpired ? null : actor, time);
      this.#actors.removed(path);
    }
  }

  /** `isStandalone`: the server is in no ensemble, so its replies show all writes. */
  findings(end: number, isStandalone: boolean): Draft[] {
    const [actors, paths] = [this.#actors, this.#paths];
    actors.end = end;
    return [
      ...this.#deletions.findings(),
      ...this.#registrations.findings(),
      ...this.#locks.findings(),
      ...this.#sessions.findings(end, paths, (session) => actors.clientOf(session) !== null),
      ...this.#watches.findings(end, paths),
      ...this.#listings.findings(paths),
      ...this.polling.findings(paths),
      ...this.#flapping.findings(),
      // A client of another server may delete them unseen.
      ...this.#hasTxns || isStandalone ? this.#leftovers.findings() : [],
    ];
  }
}

/** Exact for epochs below 2^21. */
const numberOf = (high: number, low: number): number => high * 2 ** 32 + (low >>> 0);

/** The ephemeralOwner in the Stat with which a reply ends; null for another kind of znode. */
function ownerIn({ bytes, start, end, size }: Piece): SessionId | null {
  const at = end - OWNER_BACK;
  if (end - start !== size || size < REPLY_HEADER + STAT_BYTES) return null;
  return i32(bytes, at) === 0 && i32(bytes, at + 4) === 0 ? null : i64(bytes, at);
}

/** Curator writes its host's address into the znode of a lock. Other data is not shown. */
function addressIn({ bytes, start, end }: Piece): string | null {
  const data = textAt(bytes, start + REPLY_HEADER, Math.min(end, start + REPLY_HEADER + 20)) ?? "";
  return /^(?!127\.)\d+(\.\d+){3}$/.test(data) ? data : null;
}
