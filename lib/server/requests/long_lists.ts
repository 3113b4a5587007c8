// Warns of a znode whose list of children nears the longest reply that Java's client accepts. Beyond
// it, that client drops its connection with "Packet len ... is out of range", and so it cannot even
// delete the children. Creates are watched too, because a queue may grow while nobody lists it.

import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { Output } from "../../codec/bytes/output.ts";
import { parentOf } from "../tree/paths.ts";
import type { Tree, Znode } from "../tree/tree.ts";
import type { TxnBody } from "../../codec/txn/txn.ts";
import { shortPath } from "../usage/names.ts";
import { CLIENT_LIMIT, NEAR_BYTES } from "../usage/state/definitions.ts";
import type { Connection } from "./connection.ts";

/** One of this many creates below a znode makes us look at it. */
const CREATES_PER_LOOK = 64;
/** To measure a list takes some milliseconds. */
const MEASURE_EVERY: Millis = 5000;
const WARN_EVERY: Millis = 600_000;
/** So many measured lists are followed create by create. */
const FOLLOWED_MAX = 100;
/** The length in front of each name. */
const INT_SIZE = 4;

const sizeInList = (child: string): number => INT_SIZE + child.length - child.lastIndexOf("/") - 1;

export interface LongListsDeps {
  readonly tree: Tree;
  readonly note: Trace["note"];
  readonly mono: Millis;
}

export class LongLists {
  readonly #state: LongListsDeps;
  readonly #measured = new Rarely(MEASURE_EVERY);
  readonly #warned = new Rarely(WARN_EVERY);
  /** For lists that still fitted: with how many children they probably no longer do. */
  readonly #fullAt = new Map<string, number>();
  #followedUntil: Millis = 0;

  constructor(state: LongListsDeps) {
    this.#state = state;
  }

  /** A client got a list of this size. */
  listed(path: string, node: Znode, bytes: number, conn: Connection): void {
    if (bytes >= NEAR_BYTES) this.#warn(path, node, bytes, conn.address);
  }

  /** This txn is in the tree. */
  committed(body: TxnBody): void {
    switch (body.kind) {
      case "create":
      case "createContainer":
      case "createTTL":
        if (this.#fullAt.size > 0) this.#follow(body.record.path ?? "");
        if (body.record.parentCVersion % CREATES_PER_LOOK === 0) this.#look(body.record.path ?? "");
        return;
      case "multi":
        for (const part of body.parts) this.committed(part.body);
        return;
      default:
        return;
    }
  }

  /** Measures the list of the child's parent, if it would be long with names like this one. */
  #look(child: string): void {
    const { tree, mono } = this.#state;
    const path = parentOf(child) || "/";
    const node = tree.get(path);
    if (node === undefined) return;
    const estimate = tree.childCount(node) * sizeInList(child);
    if (estimate < NEAR_BYTES || this.#measured.happened(shortPath(path), mono) === 0) return;
    this.#measure(path, node, child);
  }

  /** A list may pass the limit sooner than the next look, and then get no further child. */
  #follow(child: string): void {
    const { tree, mono } = this.#state;
    if (mono > this.#followedUntil) return this.#fullAt.clear();
    const path = parentOf(child) || "/";
    const fullAt = this.#fullAt.get(path);
    const node = fullAt === undefined ? undefined : tree.get(path);
    if (node === undefined || tree.childCount(node) < (fullAt ?? 0)) return;
    this.#measure(path, node, child);
  }

  #measure(path: string, node: Znode, child: string): void {
    const { tree, mono } = this.#state;
    const [count, size] = [tree.childCount(node), sizeInList(child)];
    const list = new Output();
    const fits = tree.writeChildren(node, list, CLIENT_LIMIT);
    const bytes = fits ? list.size : Math.max(count * size, CLIENT_LIMIT + 1);
    if (bytes >= NEAR_BYTES) this.#warn(path, node, bytes, null);
    this.#fullAt.delete(path);
    if (bytes > CLIENT_LIMIT || this.#fullAt.size >= FOLLOWED_MAX) return;
    this.#fullAt.set(path, count + 1 + Math.floor((CLIENT_LIMIT - bytes) / size));
    this.#followedUntil = mono + WARN_EVERY;
  }

  #warn(whole: string, node: Znode, bytes: number, client: string | null): void {
    const { tree, mono, note } = this.#state;
    const path = shortPath(whole);
    const how = bytes > CLIENT_LIMIT ? "exceeds" : "nears";
    if (this.#warned.happened(`${how} ${path}`, mono) === 0) return;
    note("warn", "server", `a list of children ${how} the 1 MiB that Java clients accept`, {
      path,
      children: tree.childCount(node),
      bytes,
      ...client === null ? {} : { client },
      hint:
        "delete children or spread them over several znodes; or raise jute.maxbuffer on clients",
    });
  }
}
