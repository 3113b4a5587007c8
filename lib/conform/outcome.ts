// What became of a case, in every kind of test.

import type { Millis } from "../ports.ts";
import type { CaseFacts } from "./case.ts";
import type { Said } from "./conversation.ts";
import type { Operation } from "./operations.ts";

export interface Outcome {
  readonly case: CaseFacts;
  /** `skipped`: the release or the tested program does not have this behaviour, or a need is missing. */
  readonly result: "passed" | "failed" | "skipped";
  /** What was wrong, or why the case was skipped, as sentences. */
  readonly wrong: readonly string[];
  /** All messages up to the end of the case. */
  readonly said: readonly Said[];
  readonly ms: Millis;
  /** Skipped, because the set-up failed or the tested program was gone. The rule is untested. */
  readonly isUnrun?: true;
  /** Skipped, because the user has left out an option that the case needs. */
  readonly isLeftOut?: true;
  /** Not run, because a step of its own set-up failed, or an operation that it only uses. */
  readonly isUnjudged?: true;
  /** The case stopped at an operation of which the server refuses even the plainest request. */
  readonly lacks?: Operation;
  /** Not run, because the tested program was gone. No list of known failures excuses that. */
  readonly isGone?: true;
  /** The tested program ended. */
  readonly hasCrashed?: true;
  /** The first try timed out or could not be set up. */
  readonly isSecondTry?: true;
  /** The name of the request at which the case failed. */
  readonly lastAsked?: string;
  /** What a proxy has changed, worst first. `wrong` has their sentences. */
  readonly differences?: readonly Difference[];
}

/** One way in which the answers through a proxy differ from those past it. */
export interface Difference {
  /** Such as `changes stat.version`; null: the case's own rule found it. */
  readonly kind: string | null;
  /** A lower rank is worse. */
  readonly rank: number;
  readonly sentence: string;
  /** The place in `said` of the message that shows it. */
  readonly at: number;
}
