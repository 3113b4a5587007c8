// Pings that a server hears from a client although the client has not sent them. They keep the
// client's session alive while time is moved forward. Their answers are taken out of what the
// client gets: it would not expect them.

import { concat } from "@std/bytes";
import { Output } from "../codec/bytes/output.ts";
import { OpCode, Xid } from "../codec/txn/opcodes.ts";

const LENGTH_BYTES = 4;

export class Pings {
  /** Bytes of the current frame that have not arrived yet (client.md 2.1). */
  #left = 0;
  #length = 0;
  #lengthBytes = 0;
  #hasBegun = false;
  /** Pings without an answer. */
  #owed = 0;

  /** Bytes of the client have passed. */
  passed(chunk: Uint8Array): void {
    this.#hasBegun = true;
    for (let at = 0; at < chunk.length;) {
      if (this.#left > 0) {
        const step = Math.min(this.#left, chunk.length - at);
        this.#left -= step;
        at += step;
        continue;
      }
      this.#length = this.#length * 256 + chunk[at++];
      this.#lengthBytes += 1;
      if (this.#lengthBytes < LENGTH_BYTES) continue;
      this.#left = this.#length;
      this.#length = 0;
      this.#lengthBytes = 0;
    }
  }

  /** A ping for the server to hear now; null while a request has arrived only in part. */
  next(): Uint8Array | null {
    if (!this.#hasBegun || this.#left > 0 || this.#lengthBytes > 0) return null;
    this.#owed += 1;
    const out = new Output();
    const at = out.reserve();
    out.int(Xid.ping);
    out.int(OpCode.ping);
    out.patchLength(at);
    return out.take();
  }

  /** What the client gets of these replies: whole frames, without the answers to our pings. */
  withoutAnswers(replies: Uint8Array): Uint8Array {
    if (this.#owed === 0) return replies;
    const view = new DataView(replies.buffer, replies.byteOffset, replies.length);
    const kept: Uint8Array[] = [];
    for (let at = 0; at < replies.length;) {
      const end = at + LENGTH_BYTES + view.getInt32(at);
      const isAnswer = this.#owed > 0 && view.getInt32(at + LENGTH_BYTES) === Xid.ping;
      if (isAnswer) this.#owed -= 1;
      else kept.push(replies.subarray(at, end));
      at = end;
    }
    return concat(kept);
  }
}
