// Remembers who creates the children of a znode, and who wrote its large data. A tree does not know
// that. Every write passes here, so the tables are arrays of a fixed size: a znode has one slot, and
// loses it to the next znode that needs it.

import { hex } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { TxnHeader } from "../../../codec/records/txn.ts";
import type { Tree, Znode } from "../../tree/tree.ts";
import type { Txn, TxnBody } from "../../../codec/txn/txn.ts";
import { DATA_BYTES_MIN, type Who } from "./look.ts";

/** A prime, because the handles of similar subtrees lie at even distances. */
const SLOTS = 2039;
/** The usual creator keeps its slot against so many creates of others in a row. */
const LEAD_MAX = 8;
/** The parts of a multi must be looked up by path. That is done for so many in a second. */
const LOOKUPS_MAX = 2000;

export interface Writer extends Who {
  readonly at: Millis;
  readonly isBatched: boolean;
}

export class Writers {
  readonly #tree: Tree;
  readonly #creators = new Slots(LEAD_MAX);
  readonly #setters = new Slots(0);
  readonly #ephemerals = { parents: new Int32Array(SLOTS), counts: new Float64Array(SLOTS) };
  #lookups = 0;
  #lookupsUntil: Millis = -Infinity;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /** The txn is in the tree. `node`: the one that it has written, if the caller has it at hand. */
  committed({ header, body }: Txn, node: Znode | null, client: string | null, now: Millis): void {
    if (body.kind !== "multi") return this.#wrote(header, body, node, client, now, false);
    for (const part of body.parts) this.#wrote(header, part.body, null, client, now, true);
  }

  /** Who creates most of its persistent children. */
  creatorBelow(parent: Znode): Writer | null {
    const zxid = this.#creators.zxidOf(parent);
    // The handle of a deleted znode is used again.
    const isSame = zxid !== null && zxid >= this.#tree.czxidOf(parent);
    return isSame ? this.#creators.writerOf(parent) : null;
  }

  /** Since the parent got its slot. Their deletes must not look like the work of a consumer. */
  ephemeralsCreatedBelow(parent: Znode): number {
    const { parents, counts } = this.#ephemerals;
    return parents[parent % SLOTS] === parent ? counts[parent % SLOTS] : 0;
  }

  writerOfData(node: Znode): Writer | null {
    const isLast = this.#setters.zxidOf(node) === this.#tree.mzxidOf(node);
    return isLast ? this.#setters.writerOf(node) : null;
  }

  #wrote(
    header: TxnHeader,
    body: TxnBody,
    known: Znode | null,
    client: string | null,
    now: Millis,
    isBatched: boolean,
  ): void {
    if (body.kind !== "create" && body.kind !== "setData") return;
    const isLarge = (body.record.data?.length ?? 0) >= DATA_BYTES_MIN;
    if (body.kind === "setData" && !isLarge) return;
    const node = known ?? this.#lookUp(body.record.path ?? "", now);
    if (node === undefined) return;
    if (isLarge) this.#setters.note(node, header, client, now, isBatched);
    if (body.kind === "setData") return;
    const parent = this.#tree.parentOf(node);
    if (!body.record.ephemeral) return this.#creators.note(parent, header, client, now, isBatched);
    this.#ephemerals.counts[parent % SLOTS] = this.ephemeralsCreatedBelow(parent) + 1;
    this.#ephemerals.parents[parent % SLOTS] = parent;
  }

  #lookUp(path: string, now: Millis): Znode | undefined {
    if (now >= this.#lookupsUntil) [this.#lookups, this.#lookupsUntil] = [0, now + 1000];
    return this.#lookups++ < LOOKUPS_MAX ? this.#tree.get(path) : undefined;
  }
}

class Slots {
  readonly #leadMax: number;
  readonly #nodes = new Int32Array(SLOTS);
  readonly #sessions = new BigInt64Array(SLOTS);
  readonly #zxids = new BigInt64Array(SLOTS);
  readonly #times = new Float64Array(SLOTS);
  readonly #leads = new Uint8Array(SLOTS);
  readonly #batched = new Uint8Array(SLOTS);
  readonly #clients: (string | null)[] = new Array(SLOTS).fill(null);

  constructor(leadMax: number) {
    this.#leadMax = leadMax;
  }

  note(
    node: Znode,
    header: TxnHeader,
    client: string | null,
    now: Millis,
    isBatched: boolean,
  ): void {
    const slot = node % SLOTS;
    const lead = this.#nodes[slot] === node ? this.#leads[slot] : 0;
    this.#times[slot] = now;
    if (lead > 0 && this.#sessions[slot] !== header.clientId) return void (this.#leads[slot] -= 1);
    this.#nodes[slot] = node;
    this.#leads[slot] = Math.min(lead + 1, this.#leadMax);
    this.#sessions[slot] = header.clientId;
    this.#zxids[slot] = header.zxid;
    this.#clients[slot] = client;
    this.#batched[slot] = isBatched ? 1 : 0;
  }

  /** Of the write that its slot remembers. */
  zxidOf(node: Znode): bigint | null {
    return this.#nodes[node % SLOTS] === node ? this.#zxids[node % SLOTS] : null;
  }

  writerOf(node: Znode): Writer {
    const slot = node % SLOTS;
    return {
      session: hex(this.#sessions[slot]),
      client: this.#clients[slot],
      at: this.#times[slot],
      isBatched: this.#batched[slot] === 1,
    };
  }
}
