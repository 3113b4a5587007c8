// What became of a case, in every kind of test.

import type { Millis } from "../../base/time.ts";
import type { CaseFacts } from "./case.ts";
import type { Said } from "./conversation.ts";
import type { Operation } from "./operations.ts";
import type { Wrong } from "./wrong.ts";

export type End =
  | "passed"
  | "failed"
  /** The release or the tested program does not have this behaviour. */
  | "does not apply"
  /** The user has left out an option that the case needs. */
  | "left out"
  /** The case got no node, no first session or no restart. */
  | "set-up failed"
  /** A step failed that only prepares the case, or an operation that it only uses. */
  | "not judged"
  /** The tested program was gone. No list of known failures excuses that. */
  | "gone";

export interface Outcome {
  readonly case: CaseFacts;
  readonly end: End;
  /** What was wrong, or why the case was skipped. */
  readonly wrong: readonly Wrong[];
  /** All messages up to the end of the case. */
  readonly said: readonly Said[];
  readonly ms: Millis;
  /** The case stopped at an operation of which the server refuses even the plainest request. */
  readonly lacks?: Operation;
  /** The tested program ended, in the case or in its set-up. */
  readonly hasCrashed?: true;
  /** The first try timed out or could not be set up. */
  readonly isSecondTry?: true;
  /** The name of the request at which the case failed. */
  readonly lastAsked?: string;
  /** What a proxy has changed, worst first. `wrong` has the same ones. */
  readonly differences?: readonly Difference[];
}

/** One way in which the answers through a proxy differ from those past it. */
export interface Difference {
  /** Such as `changes stat.version`; null: the case's own rule found it. */
  readonly kind: string | null;
  /** A lower rank is worse. */
  readonly rank: number;
  readonly wrong: Wrong;
  /** The place in `said` of the message that shows it. */
  readonly at: number;
}

type Ended = Pick<Outcome, "end">;

/** The case has said whether its rule holds. */
export const isJudged = ({ end }: Ended): boolean => end === "passed" || end === "failed";

/** The case applies, but its rule is untested. */
export const isUnrun = ({ end }: Ended): boolean =>
  end === "set-up failed" || end === "not judged" || end === "gone";

/** False for a case that does not apply or was left out. */
export const isTested = (outcome: Ended): boolean => isJudged(outcome) || isUnrun(outcome);

/** The `result` of `--json`. */
export const resultOf = ({ end }: Ended): "passed" | "failed" | "skipped" =>
  end === "passed" || end === "failed" ? end : "skipped";
