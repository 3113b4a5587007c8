// Hands the picture what the replies to reads say about znodes. Most replies repeat an earlier one,
// so a hash for each path tells them apart before any text is decoded.

import { ErrorCode, OpCode } from "../../../../codec/txn/opcodes.ts";
import { listBytes } from "../../../../server/usage/state/definitions.ts";
import { i32, i64 } from "../../packets/bytes.ts";
import type { Piece } from "../../packets/piece.ts";
import type { PathTable } from "../../paths.ts";
import { REPLY_HEADER } from "../../protocols/client_messages.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { namesAt, STAT_BYTES } from "../../protocols/parts.ts";
import { addressIn, ownerIn, STAT, statAt, zxidNumber } from "../../protocols/stats.ts";
import type { Exchange } from "../../state.ts";
import type { Picture } from "./picture.ts";

/** Of a longer list, the names are read only the first time. */
const SHORT_LIST_BYTES = 16 << 10;
const MISSING = 2;

export class Reads {
  readonly #picture: Picture;
  readonly #paths: PathTable;
  /** By twice the number of a path: the hashes of its last Stat and of its last list. */
  #hashes = new Int32Array(1 << 12);

  constructor(picture: Picture, paths: PathTable) {
    this.#picture = picture;
    this.#paths = paths;
  }

  /** The request was an exists, a getData or a list, and its path has a number. */
  answered(client: ClientConnection, exchange: Exchange, reply: Piece): void {
    const { op, error, path } = exchange;
    if (2 * path >= this.#hashes.length) this.#widen(path);
    if (error === ErrorCode.NONODE) return this.#missing(exchange);
    if (error !== 0 || reply.end - reply.start < REPLY_HEADER + 4) return;
    if (op === OpCode.getChildren || op === OpCode.getChildren2) {
      this.#list(client, exchange, reply);
    }
    if (op !== OpCode.getChildren) this.#stat(exchange, reply);
  }

  #widen(path: number): void {
    const wider = new Int32Array(4 * path);
    wider.set(this.#hashes);
    this.#hashes = wider;
  }

  #missing({ path, zxidHigh, zxidLow }: Exchange): void {
    if (this.#hashes[2 * path] === MISSING) return;
    if (!this.#picture.missing(this.#paths.text(path), zxidNumber(zxidHigh, zxidLow))) return;
    this.#hashes.fill(MISSING, 2 * path, 2 * path + 2);
  }

  #stat(exchange: Exchange, reply: Piece): void {
    const { bytes } = reply;
    const at = statAt(reply);
    if (at < 0) return void (exchange.op === OpCode.getData && this.#sighted(exchange, reply, at));
    const sizes = mixed(i32(bytes, at + STAT.dataLength), i32(bytes, at + STAT.numChildren));
    const hash = mixed(sizes, i32(bytes, at + STAT.czxid + 4)) << 1 | 1;
    const slot = 2 * exchange.path;
    if (this.#hashes[slot] !== hash && this.#sighted(exchange, reply, at)) {
      this.#hashes[slot] = hash;
    }
  }

  /** `at`: the place of the Stat. Without one, the length of the data still is at the front. */
  #sighted({ op, path, zxidHigh, zxidLow }: Exchange, reply: Piece, at: number): boolean {
    const { bytes, start } = reply;
    const owner = ownerIn(reply);
    const ctime = owner === null ? null : Number(i64(bytes, at + STAT.ctime));
    return this.#picture.sighted(
      this.#paths.text(path),
      {
        bytes: Math.max(0, i32(bytes, at < 0 ? start + REPLY_HEADER : at + STAT.dataLength)),
        stat: at < 0 ? null : { children: i32(bytes, at + STAT.numChildren), owner, ctime },
        address: owner !== null && op === OpCode.getData ? addressIn(reply) : null,
      },
      zxidNumber(zxidHigh, zxidLow),
      path,
    );
  }

  #list(actor: ClientConnection, exchange: Exchange, { bytes, start, end, size }: Piece): void {
    const { op, path, zxidHigh, zxidLow } = exchange;
    const body = start + REPLY_HEADER;
    const count = i32(bytes, body);
    const length = size - REPLY_HEADER - (op === OpCode.getChildren2 ? STAT_BYTES : 0);
    if (count < 0 || listBytes(count, count) > length) return;
    const isWhole = body + length <= end;
    const isShort = isWhole && length <= SHORT_LIST_BYTES;
    const content = isShort && count > 0 ? hashOf(bytes, body, body + length) : length;
    const [slot, hash] = [2 * path + 1, mixed(content, count) << 1 | 1];
    if (this.#hashes[slot] === hash) return;
    const text = this.#paths.text(path);
    const wantsNames = isShort || (isWhole && !this.#picture.get(text)?.below?.isNamed);
    const names = wantsNames ? namesAt(bytes, body, end) : null;
    const listing = { actor, count, bytes: length, names };
    if (this.#picture.listed(text, listing, zxidNumber(zxidHigh, zxidLow), path)) {
      this.#hashes[slot] = hash;
    }
  }
}

const mixed = (hash: number, word: number): number =>
  Math.imul(hash ^ hash >>> 15, 0x9e3779b1) + word | 0;

/** There are at least four bytes. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = i32(bytes, end - 4);
  for (let at = start; at + 4 <= end; at += 4) hash = mixed(hash, i32(bytes, at));
  return mixed(hash, 0);
}
