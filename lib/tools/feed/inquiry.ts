// Asks the leader whether its history has a marked transaction, and what follows it. The question
// begins one transaction early, so that the marked one is the first of the answer. A broken link is
// tried again after growing pauses, a few times.

import { counterOf, hex } from "../../base/ids.ts";
import type { Clock, Closable } from "../../ports.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { type Bookmark, isMarked } from "./bookmark.ts";
import type { Extent, Missed } from "./missed.ts";
import type { Source } from "./source.ts";

const FIRST_PAUSE_MS = 500;
const TRIES = 7;

export type Answer =
  /** The transactions after the mark. */
  | { readonly kind: "found"; readonly txns: readonly Txn[] }
  /** The leader has another history. */
  | { readonly kind: "foreign"; readonly why: string }
  /** The leader's transactions do not reach back to the mark. */
  | { readonly kind: "gone" }
  | { readonly kind: "failed"; readonly why: string };

export const otherHistory = (evidence: string): string =>
  `${evidence}: was the ensemble made anew, or was an older state restored?`;

export const otherTxnAt = ({ zxid }: Bookmark): string =>
  otherHistory(`the ensemble does not have the transaction that was seen at ${hex(zxid)}`);

/** `done` is called once, unless the inquiry is closed before. */
export function inquire(
  mark: Bookmark,
  extent: Extent,
  source: Source,
  clock: Clock,
  done: (answer: Answer) => void,
): Closable {
  let asking: Closable | null = null;
  const ask = (tries: number): void => {
    asking = source.askMissed(mark.stamp?.before ?? mark.zxid, extent, (missed) => {
      if (missed.kind !== "failed" || tries === TRIES) return done(answerOf(missed, mark));
      clock.wakeAt(clock.now().mono + FIRST_PAUSE_MS * 2 ** (tries - 1), () => ask(tries + 1));
    });
  };
  ask(1);
  return {
    close: () => {
      asking?.close();
      clock.wakeAt(null, () => {});
    },
  };
}

function answerOf(missed: Missed, mark: Bookmark): Answer {
  if (missed.kind === "unknown") {
    const asked = mark.stamp?.before ?? mark.zxid;
    // The beginning of an epoch is not a transaction, so no leader has it.
    if (counterOf(asked) === 0n) return { kind: "gone" };
    const why = `the ensemble does not have transaction ${hex(mark.zxid)}; the last one before ` +
      `it is ${hex(missed.last)}`;
    return { kind: "foreign", why: otherHistory(why) };
  }
  if (missed.kind === "costly") return { kind: "failed", why: missed.why };
  if (missed.kind !== "found" || mark.stamp === null) return missed;
  const [first, ...txns] = missed.txns;
  if (first !== undefined && isMarked(first, mark)) return { kind: "found", txns };
  return { kind: "foreign", why: otherTxnAt(mark) };
}
