// Hands what applications do to the rules of this folder, and to the state of the tree. A write may
// show twice: as a txn between members, which also covers the clients of other servers, and as a
// reply. It counts once.

import type { SessionId } from "../../../../base/ids.ts";
import { EventType } from "../../../../server/tree/watches.ts";
import { ErrorCode, isWrite, OpCode } from "../../../../codec/txn/opcodes.ts";
import type { StateReport } from "../../../../server/usage/state/report.ts";
import { i32 } from "../../packets/bytes.ts";
import type { Piece } from "../../packets/piece.ts";
import { OTHER_PATH, type PathTable } from "../../paths.ts";
import { isReadOfAZnode, REPLY_HEADER } from "../../protocols/client_messages.ts";
import type { ClientConnection, ConnectAnswer, SeenTxn } from "../../protocols/handler.ts";
import { doneParts, isCreate, namesAt, type Part, textAt } from "../../protocols/parts.ts";
import { addressIn, ownerIn, STAT, statAt, zxidNumber } from "../../protocols/stats.ts";
import type { Exchange } from "../../state.ts";
import { added, type Draft } from "../findings/finding.ts";
import { stateDrafts } from "../tree/named_rows.ts";
import type { Write } from "../tree/picture.ts";
import { CapturedTree } from "../tree/captured_tree.ts";
import { type Actor, Actors } from "./actors.ts";
import { Deletions } from "./deletions.ts";
import { Flapping } from "./flapping.ts";
import { parentPath } from "./patterns.ts";
import { Polling } from "./polling.ts";
import { Registrations, START_NS } from "./registrations.ts";
import { SessionLeaks } from "./session_leaks.ts";
import { StuckLocks } from "./stuck_locks.ts";
import { WatchLeaks } from "./watch_leaks.ts";

export class Applications {
  readonly polling = new Polling();
  readonly tree: CapturedTree;
  /** Known once the findings are made. */
  state: StateReport | null = null;
  readonly #paths: PathTable;
  readonly #actors = new Actors();
  readonly #sessions = new SessionLeaks();
  readonly #watches = new WatchLeaks();
  readonly #deletions = new Deletions(this.#actors);
  readonly #registrations = new Registrations(this.#actors);
  readonly #locks = new StuckLocks(this.#actors);
  readonly #flapping = new Flapping(this.#actors);
  /** The first and the last zxid that was proposed. */
  #proposedFrom = Infinity;
  #proposedUpTo = -Infinity;
  /** Writes that learners have forwarded, by session and cxid. An error txn does not name its path. */
  readonly #forwarded = new Map<string, Part>();

  constructor(paths: PathTable) {
    this.#paths = paths;
    this.tree = new CapturedTree(this.#actors, paths);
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
    this.#ended(asked, [], true, 0, time);
  }

  /** Every reply comes through here, and most are reads that need nothing. */
  answered(client: ClientConnection, exchange: Exchange, reply: Piece): void {
    const { op, error, path, time } = exchange;
    if (exchange.isWatch) this.#watches.asked(client, exchange);
    if (path > OTHER_PATH && isReadOfAZnode(op)) this.tree.reads.answered(client, exchange, reply);
    if (error !== 0) return this.#refused(client, exchange);
    if (isWrite(op) && op !== OpCode.setData) return this.#written(client, exchange, reply);
    if (path <= OTHER_PATH) return;
    if (op === OpCode.setData) this.#set(client, exchange, reply);
    if (op === OpCode.getChildren || op === OpCode.getChildren2) {
      this.#listed(client, exchange, reply);
    } else if (op === OpCode.exists || op === OpCode.getData || op === OpCode.setData) {
      this.#found(client, exchange, reply);
    } else if (op === OpCode.removeWatches) this.#watches.removed(client, path, time);
  }

  #listed(client: ClientConnection, exchange: Exchange, { bytes, start, end, size }: Piece): void {
    const body = start + REPLY_HEADER;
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

  #set(actor: ClientConnection, { path, time, zxidHigh, zxidLow }: Exchange, reply: Piece): void {
    const zxid = zxidNumber(zxidHigh, zxidLow);
    if (this.#wasProposed(zxid) || statAt(reply) < 0) return;
    const bytes = Math.max(0, i32(reply.bytes, statAt(reply) + STAT.dataLength));
    this.tree.picture.written(this.#paths.text(path), path, bytes, {
      actor,
      zxid,
      time,
      isBatched: false,
    });
  }

  #written(client: ClientConnection, exchange: Exchange, { bytes, start, end }: Piece): void {
    const { op, path, parts, isEphemeral, dataBytes, time, zxidHigh, zxidLow } = exchange;
    this.#actors.saw(client);
    client.tally.hasEphemeral ||= isEphemeral || parts?.some((one) => one.isEphemeral) === true;
    const zxid = zxidNumber(zxidHigh, zxidLow);
    if (this.#wasProposed(zxid)) return;
    if (op === OpCode.closeSession) return this.#ended(client, [], false, zxid, time);
    const write = { actor: client, zxid, time, isBatched: parts !== null };
    if (parts !== null) {
      return this.#changed(doneParts(parts, bytes, start + REPLY_HEADER, end), write, false);
    }
    // The reply to a create has the name with its number.
    const text = isCreate(op)
      ? textAt(bytes, start + REPLY_HEADER, end)
      : path > OTHER_PATH
      ? this.#paths.text(path)
      : null;
    if (text !== null) this.#changed([{ op, path: text, isEphemeral, dataBytes }], write, false);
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
    this.tree.picture.missing(text, Infinity);
  }

  left(client: ClientConnection): void {
    this.#actors.left(client);
    this.tree.left(client);
    this.#sessions.left(client);
    this.#watches.left(client);
    this.#registrations.left(client);
  }

  // ---- the quorum port ------------------------------------------------------------------------------

  get #hasTxns(): boolean {
    return this.#proposedUpTo > -Infinity;
  }

  #wasProposed(zxid: number): boolean {
    return zxid >= this.#proposedFrom && zxid <= this.#proposedUpTo;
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
    const { session, cxid, type, error, path, dataBytes, parts } = txn;
    const zxid = zxidNumber(txn.high, txn.low);
    if (zxid <= this.#proposedUpTo) return; // each learner gets it
    this.#proposedFrom = Math.min(this.#proposedFrom, zxid);
    this.#proposedUpTo = zxid;
    this.tree.proposed(zxid, txn.wallMs - time / 1e6);
    const write = { actor: session, zxid, time, isBatched: type === OpCode.multi };
    if (type === OpCode.createSession) {
      this.#actors.began(session, time);
      this.#sessions.proposed(session, time);
    } else if (type === OpCode.closeSession) {
      this.#sessions.ended(session, time);
      this.#ended(session, parts ?? [], cxid === 0, zxid, time);
    } else if (type === OpCode.error) {
      const part = this.#forwarded.get(`${session}/${cxid}`);
      if (part !== undefined && !isCaptured(session)) this.#failed(session, part, error, time);
    } else if (parts?.every(({ op }) => op !== OpCode.error)) {
      this.#changed(parts, write, true);
    } else if (type === OpCode.setData && path !== null) {
      this.tree.picture.written(path, txn.pathNumber, dataBytes, write);
    } else if (path !== null) {
      this.tree.changed([{ op: type, path, isEphemeral: false }], write);
    }
  }

  // ---- both -----------------------------------------------------------------------------------------

  #changed(parts: readonly Part[], write: Write, isTxn: boolean): void {
    const { actor, time } = write;
    this.tree.changed(parts, write);
    for (const { op, path, isEphemeral } of parts) {
      if ((op !== OpCode.delete && !isCreate(op)) || !path.startsWith("/")) continue;
      this.#registrations.changed(path, isEphemeral, time);
      if (op === OpCode.delete) {
        this.#deletions.deleted(actor, path, time);
        this.#locks.removed(path, actor, time);
        this.#actors.removed(path);
        continue;
      }
      this.#deletions.created(path);
      if (!isEphemeral) continue;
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
  #ended(
    actor: Actor,
    listed: readonly Part[],
    isExpired: boolean,
    zxid: number,
    time: number,
  ): void {
    const named = listed.map(({ path }) => path).filter((path) => path.startsWith("/"));
    this.tree.ended(actor, named, zxid);
    const paths = [...new Set([...named, ...this.#actors.ended(actor, time)])];
    if (isExpired) this.#actors.expired(actor, paths);
    for (const path of paths) {
      this.#registrations.vanished(path, actor, isExpired, time);
      this.#locks.removed(path, isExpired ? null : actor, time);
      this.#actors.removed(path);
    }
  }

  /** `isStandalone`: the server is in no ensemble, so its replies show all writes. */
  findings(end: number, originMs: number | null, isStandalone: boolean): Draft[] {
    const [actors, paths] = [this.#actors, this.#paths];
    actors.end = end;
    this.state = this.tree.end(end, originMs, isStandalone);
    return [
      ...this.#deletions.findings(),
      ...this.#registrations.findings(),
      ...this.#locks.findings(),
      ...this.#sessions.findings(end, paths, (session) => actors.clientOf(session) !== null),
      ...this.#watches.findings(end, paths),
      ...this.state === null ? [] : stateDrafts(this.state, this.tree.picture, actors),
      ...this.polling.findings(paths),
      ...this.#flapping.findings(),
    ];
  }
}
