// Four-letter words on the client port: `ruok` one way, text the other, then the end of the
// connection.

import { decodeText } from "../../../codec/bytes/input.ts";
import type { Connection, Conversation } from "../connection.ts";
import type { Protocol } from "../message.ts";
import { Carry } from "../packets/bytes.ts";
import { newPiece, type Piece, type Side } from "../packets/piece.ts";
import type { LossReason } from "../packets/tcp.ts";
import type { CaptureState, Draft } from "../state.ts";
import type { ConversationHandler } from "./handler.ts";
import type { Opening, ProtocolDefinition } from "./protocol.ts";

const WORDS: ReadonlySet<string> = new Set(
  ("conf cons crst dirs dump envi gtmk ruok stmk srst srvr stat wchs wchc wchp wcht mntr isro hash " +
    "lead obsr").split(" "),
);
/** stmk and its trace mask of eight bytes. */
const STMK_SIZE = 12;

export const words: ProtocolDefinition = {
  name: "words",
  start(bytes, start, end) {
    const word = String.fromCharCode(...bytes.subarray(start, start + 4));
    const isAlone = end - start === 4 || bytes[start + 4] === LF || bytes[start + 4] === CR ||
      (word === "stmk" && end - start <= STMK_SIZE) ||
      (word === "srvr" && end - start === STMK_SIZE); // with a request for the self-test report
    return WORDS.has(word) && isAlone ? { role: "client", why: `the word ${word}` } : null;
  },
  lone: {
    role: "server",
    why: "text, on a client port",
    matches: (bytes) =>
      bytes.every((byte) => byte >= 0x20 || byte === LF || byte === CR || byte === TAB),
    services: ["client", "words"],
    isWhole: false,
  },
  open: (opening) => new WordsConversation(opening),
};

const LF = 10;
const CR = 13;
const TAB = 9;
/** At most this much of a text is kept. */
const TEXT_MAX = 1 << 20;

class WordsConversation implements Conversation {
  readonly protocol: Protocol = "words";
  readonly #conn: Connection;
  readonly #state: CaptureState;
  readonly #handler: ConversationHandler;
  readonly #texts: readonly [Carry, Carry] = [new Carry(), new Carry()];
  readonly #sizes: [number, number] = [0, 0];
  readonly #lost: [number, number] = [0, 0];
  /** When the last bytes of the word and of its answer came. The connection may end much later. */
  #asked = NaN;
  #answered = NaN;
  #word = "";
  /** Number of the word's message. */
  #question: number | null = null;

  constructor({ conn, state, handler }: Opening) {
    this.#handler = handler;
    this.#conn = conn;
    this.#state = state;
  }

  data({ side, bytes, start, end, time }: Piece): void {
    const text = this.#texts[side];
    this.#sizes[side] += end - start;
    if (this.#lost[side] === 0 && text.length < TEXT_MAX) text.append(bytes, start, end);
    if (side === this.#conn.clientSide) {
      this.#asked = time;
      return;
    }
    this.#answered = time;
    if (this.#word === "") this.#tellWord();
  }

  lost(side: Side, length: number, why: LossReason, time: number): void {
    this.#state.loss(this.#conn, side, length, why, time);
    this.#sizes[side] += length;
    this.#lost[side] += length;
    if (side === this.#conn.clientSide) this.#asked = time;
    else this.#answered = time;
  }

  /** The word is complete once the server answers: until then more of it may come. */
  #tellWord(): void {
    const side = this.#conn.clientSide;
    const text = this.#texts[side];
    this.#word = decodeText(text.bytes, 0, Math.min(4, text.length)) || "(unseen word)";
    const layout = { of: "text" } as const;
    this.#question = this.#tell(side, { kind: "word", name: this.#word, layout }, this.#asked);
  }

  close(): void {
    if (this.#word === "") this.#tellWord();
    const side = this.#conn.serverSide;
    const { bytes, length } = this.#texts[side];
    const [line] = decodeText(bytes, 0, Math.min(200, length)).split("\n");
    const answer = ["mntr", "srvr", "stat"].includes(this.#word)
      ? decodeText(bytes, 0, length)
      : line;
    if (length > 0) this.#handler.told(this.#conn, this.#word, answer, this.#answered);
    this.#tell(side, {
      kind: "text",
      name: this.#word,
      layout: { of: "text" },
      latency: Number.isNaN(this.#asked) ? null : this.#answered - this.#asked,
      about: this.#question,
      note: line,
    }, this.#answered);
  }

  /** Makes a message of all that one side said; returns its number. */
  #tell(side: Side, draft: Draft, time: number): number | null {
    const size = this.#sizes[side];
    if (size === 0) return null;
    const { bytes, length } = this.#texts[side];
    const lost = this.#lost[side];
    const piece: Piece = { ...newPiece(side), bytes, end: length, size, lost, time };
    this.#state.count(this.#conn, piece);
    return this.#state.wantsMessages ? this.#state.emit(this.#conn, draft, piece).n : null;
  }
}
