// HTTP of the AdminServer: the heads of requests and answers. Bodies are skipped.

import { decodeText } from "../../../codec/bytes/input.ts";
import type { Connection, Conversation } from "../connection.ts";
import type { Protocol } from "../message.ts";
import { Carry } from "../packets/bytes.ts";
import { newPiece, type Piece, type Side } from "../packets/piece.ts";
import type { LossReason } from "../packets/tcp.ts";
import type { CaptureState } from "../state.ts";
import type { Opening, ProtocolDefinition, Sign } from "./protocol.ts";

const REQUEST: Sign = { role: "client", why: "an HTTP request" };
const RESPONSE: Sign = { role: "server", why: "an HTTP response" };
const METHODS = /^(GET|POST|HEAD|PUT|DELETE|OPTIONS|PATCH|TRACE|CONNECT) /;

export const http: ProtocolDefinition = {
  name: "http",
  port: 8080,
  start(bytes, start, end) {
    const text = String.fromCharCode(...bytes.subarray(start, Math.min(end, start + 16)));
    if (METHODS.test(text)) return REQUEST;
    return /^HTTP\/1\.[01] /.test(text) ? RESPONSE : null;
  },
  open: (opening) => new HttpConversation(opening),
};

/** Longest head. */
const TEXT_MAX = 1 << 20;
/** How many requests of one connection may wait for their answers. */
const ASKED_MAX = 1000;

/** Bytes of a body; infinite: to the end of the connection. */
type BodyForm = number | "chunked";

/** Longest line between chunks. */
const LINE_MAX = 4096;
const LF = 10;
const CR = 13;
const CRLF_SIZE = 2;

/**
 * Finds the end of a body: by its length, chunk by chunk, or at the end of the connection. The
 * bytes are skipped.
 */
class HttpBody {
  /** Bytes to skip before the next line. */
  #rest = 0;
  /** Which lines come next: none, the size of a chunk, or those after the last chunk. */
  #lines: "none" | "size" | "trailer" = "none";
  #line = "";

  begin(form: BodyForm): void {
    this.#line = "";
    this.#lines = form === "chunked" ? "size" : "none";
    this.#rest = form === "chunked" ? 0 : form;
  }

  /** The next bytes are missing. Returns false if the end of the body is then unknown. */
  lost(length: number): boolean {
    if (length <= this.#rest) {
      this.#rest -= length;
      return true;
    }
    this.begin(0);
    return false;
  }

  /** Skips the part of `bytes[start..end)` that belongs to the body; returns the index after it. */
  skip(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (at < end) {
      if (this.#rest > 0) {
        const count = Math.min(this.#rest, end - at);
        this.#rest -= count;
        at += count;
      } else if (this.#lines === "none") return at;
      else this.#byte(bytes[at++]);
    }
    return at;
  }

  #byte(byte: number): void {
    if (byte !== LF) {
      this.#line += String.fromCharCode(byte);
      if (this.#line.length > LINE_MAX) this.begin(Number.POSITIVE_INFINITY);
      return;
    }
    const line = this.#line.trimEnd();
    this.#line = "";
    if (this.#lines === "trailer") {
      if (line === "") this.#lines = "none";
      return;
    }
    const size = /^[0-9a-f]{1,8}(?=[; \t]|$)/i.exec(line)?.[0];
    if (size === undefined) return this.begin(Number.POSITIVE_INFINITY);
    const length = parseInt(size, 16);
    if (length === 0) this.#lines = "trailer";
    else this.#rest = length + CRLF_SIZE;
  }
}

class HttpConversation implements Conversation {
  readonly protocol: Protocol = "http";
  readonly #conn: Connection;
  readonly #state: CaptureState;
  readonly #heads: readonly [Carry, Carry] = [new Carry(), new Carry()];
  readonly #bodies: readonly [HttpBody, HttpBody] = [new HttpBody(), new HttpBody()];
  readonly #isLost: [boolean, boolean];
  /** For each request without an answer, whether it was HEAD: then the answer has no body. */
  #isHead: boolean[] = [];

  constructor({ conn, state, inStep }: Opening) {
    this.#conn = conn;
    this.#state = state;
    this.#isLost = [!inStep[0], !inStep[1]];
  }

  data({ side, bytes, start, end, time }: Piece): void {
    let at = start;
    while (at < end) {
      at = this.#bodies[side].skip(bytes, at, end);
      if (at === end) return;
      const head = this.#heads[side];
      const before = head.length;
      head.append(bytes, at, end);
      const stop = endOfHead(head.bytes, Math.max(0, before - 3), head.length);
      if (stop < 0) {
        if (head.length > TEXT_MAX) this.#skip(side, time);
        return;
      }
      this.#head(side, stop, time);
      at += stop - before;
      head.clear();
    }
  }

  lost(side: Side, length: number, why: LossReason, time: number): void {
    this.#state.loss(this.#conn, side, length, why, time);
    if (this.#bodies[side].lost(length)) return;
    this.#isLost[side] = true;
    this.#isHead = [];
    this.#skip(side, time);
  }

  close(time: number): void {
    for (const side of [0, 1] as const) this.#skip(side, time);
  }

  #skip(side: Side, time: number): void {
    const { length } = this.#heads[side];
    if (length > 0) this.#state.loss(this.#conn, side, length, "unreadable", time);
    this.#heads[side].clear();
  }

  #head(side: Side, stop: number, time: number): void {
    const { bytes } = this.#heads[side];
    const text = decodeText(bytes, 0, stop);
    const [line] = text.split("\r\n");
    if (this.#isLost[side] && !/HTTP\/1\.[01]/.test(line)) {
      this.#state.loss(this.#conn, side, stop, "unreadable", time);
      return;
    }
    this.#isLost[side] = false;
    const isReply = line.startsWith("HTTP/");
    const form = isReply ? this.#formOfReply(line, text) : formOf(text, 0);
    if (!isReply && this.#isHead.length < ASKED_MAX) this.#isHead.push(line.startsWith("HEAD "));
    this.#bodies[side].begin(form);
    const size = stop + (typeof form === "number" && Number.isFinite(form) ? form : 0);
    const piece: Piece = { ...newPiece(side), bytes, end: stop, size, time };
    this.#state.count(this.#conn, piece);
    if (!this.#state.wantsMessages) return;
    piece.size = stop; // the message is the head alone
    this.#state.emit(this.#conn, {
      kind: "http",
      name: isReply ? line.replace(/^\S+ /, "") : line.replace(/ HTTP\/.*/, ""),
      layout: { of: "text" },
      path: isReply ? null : line.split(" ")[1] ?? null,
    }, piece);
  }

  /** Some answers have no body, whatever length their heads give. */
  #formOfReply(line: string, text: string): BodyForm {
    const status = line.split(" ", 2)[1] ?? "";
    if (status.startsWith("1")) return 0; // the final answer is still to come
    const isBare = this.#isHead.shift() === true || status === "204" || status === "304";
    return isBare ? 0 : formOf(text, Number.POSITIVE_INFINITY);
  }
}

/** The length of the body according to its head; `unsaid` if the head has none. */
function formOf(text: string, unsaid: number): BodyForm {
  if (/\r\ntransfer-encoding: *chunked/i.test(text)) return "chunked";
  const length = /\r\ncontent-length: *(\d+)/i.exec(text)?.[1];
  return length === undefined ? unsaid : Number(length);
}

/** Index after the empty line that ends a head; -1 when there is none yet. */
function endOfHead(bytes: Uint8Array, from: number, end: number): number {
  for (let at = from; at + 4 <= end; at++) {
    if (bytes[at] === CR && bytes[at + 1] === LF && bytes[at + 2] === CR && bytes[at + 3] === LF) {
      return at + 4;
    }
  }
  return -1;
}
