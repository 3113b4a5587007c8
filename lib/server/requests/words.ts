// Recognises four-letter words: they are the first four bytes of a connection, where a connect
// request has its length (client.md 2.1, operations.md 2.1). lib/server/admin knows the answers.
//
// Must agree with NIOServerCnxn.checkFourLetterWord.

import {
  isFourLetterWord,
  SELF_TEST_REQUEST,
  STMK_MASK_BYTES,
  TELNET_CLOSE,
} from "../../codec/wire/client.ts";
import type { FrameSplitter } from "../../codec/wire/frames.ts";

export interface AskedWord {
  readonly word: string;
  /** With `stmk`; with `srvr`, the int of a request for the self-test report. */
  readonly mask: bigint | null;
}

/**
 * The word with which a connection starts; null: it starts with something else; undefined: there
 * are too few bytes to tell.
 */
export function wordOf(frames: FrameSplitter): AskedWord | null | undefined {
  const { queue } = frames;
  if (queue.size < 4) return undefined;
  if (queue.intAt(0) === TELNET_CLOSE) return { word: "telnet close", mask: null };
  const word = frames.peekWord();
  if (!isFourLetterWord(word)) return null;
  const hasArgument = word === "stmk" ||
    (word === "srvr" && queue.size > 4 && queue.byteAt(4) === SELF_TEST_REQUEST >>> 24);
  if (!hasArgument) return { word, mask: null };
  if (queue.size < 4 + STMK_MASK_BYTES) return undefined;
  if (word === "srvr") return { word, mask: BigInt(queue.intAt(8)) };
  const low = BigInt.asUintN(32, BigInt(queue.intAt(8)));
  return { word, mask: (BigInt(queue.intAt(4)) << 32n) | low };
}
