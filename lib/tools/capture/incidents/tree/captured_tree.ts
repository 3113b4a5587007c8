// Feeds the model of state from a capture: it applies each write to the picture, and looks at the
// picture as time passes. It withholds a rise that writes outside the capture could have undone.

import { OpCode } from "../../../../codec/txn/opcodes.ts";
import { StateHistory } from "../../../../server/usage/state/history.ts";
import { Look } from "../../../../server/usage/state/look.ts";
import type { StateReport, StateRow } from "../../../../server/usage/state/report.ts";
import { NO_PATH, type PathTable } from "../../paths.ts";
import { REPLY_HEADER } from "../../protocols/client_messages.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { isCreate, type Part } from "../../protocols/parts.ts";
import { type Actor, type Actors, keyOf } from "../applications/actors.ts";
import { lookAt, UNNAMED } from "./looks.ts";
import { Picture, type Write } from "./picture.ts";
import { Reads } from "./reads.ts";
import type { Kind } from "./znode.ts";

/** Looks are a second apart, and later this share of the time so far. So a day has about 300. */
const LOOKS = { gapNs: 1e9, share: 1 / 32 };
/** The longest session timeout that a server grants by default. */
const TIMEOUT_MS_MAX = 40_000;

export class CapturedTree {
  readonly picture = new Picture();
  readonly reads: Reads;
  readonly #actors: Actors;
  readonly #history = new StateHistory();
  #nextLook = LOOKS.gapNs;
  /** When the capture began by the leader's clock, which also sets the ctime of znodes. */
  #originMs: number | null = null;
  #lastTxn: number | null = null;
  /** The txns that the capture lacks, and the most replies that it may lack. */
  readonly #missed = { txns: 0, replies: 0 };

  constructor(actors: Actors, paths: PathTable) {
    this.#actors = actors;
    this.reads = new Reads(this.picture, paths);
    this.#history.add(new Look(), 0);
  }

  /** Call this for each txn, in order. */
  proposed(zxid: number, originMs: number): void {
    this.#originMs ??= originMs;
    const last = this.#lastTxn ?? zxid - 1;
    const epochBegan = zxid - zxid % 2 ** 32;
    this.#missed.txns += Math.max(0, zxid - 1 - Math.max(last, epochBegan));
    this.#lastTxn = zxid;
  }

  left({ conn }: ClientConnection): void {
    this.#missed.replies += Math.ceil(conn.lost / REPLY_HEADER);
  }

  changed(parts: readonly Part[], write: Write): void {
    const { picture } = this;
    for (const part of parts) {
      const { op, path, dataBytes = 0 } = part;
      if (op === OpCode.setData) picture.written(path, NO_PATH, dataBytes, write);
      else if (isCreate(op)) picture.created(path, kindOf(part), dataBytes, write);
      else if (op === OpCode.delete) picture.deleted(path, "unknown", write.zxid);
      else if (op === OpCode.deleteContainer) picture.deleted(path, "managed", write.zxid);
    }
  }

  /** `paths`: the ephemerals that its txn names. */
  ended(actor: Actor, paths: readonly string[], zxid: number): void {
    for (const path of paths) this.picture.deleted(path, "ephemeral", zxid);
    this.picture.ended(keyOf(actor), zxid);
  }

  /** Call this before the packet of this time is read. */
  tick(time: number): void {
    if (time < this.#nextLook || !Number.isFinite(time)) return;
    this.#look(time, null);
    this.#nextLook = time + Math.max(LOOKS.gapNs, time * LOOKS.share);
  }

  #look(time: number, originMs: number | null): void {
    if (this.#lastTxn === null) this.#expire(time);
    this.#history.add(lookAt(this.picture, this.#actors, originMs), time / 1e6);
  }

  /** Only txns show an expiry. Without them, a session ends a timeout after its last connection. */
  #expire(time: number): void {
    for (const { key, actor } of this.picture.owners.values()) {
      const client = this.#actors.clientOf(actor);
      if (client === null) continue;
      const timeoutNs = (client.tally.timeoutMs ?? TIMEOUT_MS_MAX) * 1e6;
      if (client.conn.flow.closeTime + timeoutNs < time) this.picture.ended(key, 0);
    }
  }

  /** Null if the capture shows no znode. `isStandalone`: the replies show all writes. */
  end(time: number, originMs: number | null, isStandalone: boolean): StateReport | null {
    this.#look(time, this.#originMs ?? originMs);
    const report = this.#history.report(time / 1e6);
    if (report === null || this.picture.parents.size === 0) return null;
    const hasTxns = this.#lastTxn !== null;
    const missed = hasTxns ? this.#missed.txns : this.#missed.replies;
    return {
      ...report,
      queues: certain(report.queues, missed),
      owners: certain(report.owners, missed),
      // A client of another server may delete them unseen.
      subtrees: certain(report.subtrees, hasTxns || isStandalone ? missed : Infinity),
      data: certain(report.data, 0),
      lists: certain(report.lists, 0),
    };
  }
}

/** Without the stand-ins for sessions, and without rises of which `missed` deletes explain half. */
function certain<T extends StateRow>(rows: readonly T[], missed: number): T[] {
  return rows.map((row) => ({
    ...row,
    session: row.session?.startsWith(UNNAMED) ? null : row.session,
    rise: row.rise !== null && row.rise.gain > 2 * missed ? row.rise : null,
  }));
}

function kindOf({ op, isEphemeral }: Part): Kind {
  if (op === OpCode.createContainer || op === OpCode.createTTL) return "managed";
  return isEphemeral ? "ephemeral" : "persistent";
}
