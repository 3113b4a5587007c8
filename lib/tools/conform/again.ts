// Gives a second try to cases that timed out or could not be set up. Other cases or a busy machine
// may have been the cause, so the second tries run one at a time.

import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { isUnrun, type Outcome } from "./outcome.ts";
import { areAlike, errorsIn, hasTimedOut, isAside, type Wrong } from "./wrong.ts";

/** Ends the name of a case's node at the second try. */
export const AGAIN = "-again";

/**
 * Java's leader checks the old access list until it has applied a setACL, which a learner may have
 * answered already.
 */
const mayHaveOldAcl = ({ end, wrong }: Outcome): boolean =>
  end === "failed" && errorsIn(wrong).includes(ErrorCode.NOAUTH);

export const deservesRetry = (outcome: Outcome): boolean =>
  outcome.hasCrashed !== true &&
  (isUnrun(outcome) || hasTimedOut(outcome.wrong) || mayHaveOldAcl(outcome));

export class Retries {
  /** The second try whose set-up failed. Further set-ups would fail in the same way. */
  #unrun: Outcome | null = null;

  /** The outcome that counts. `run` carries out the case again. */
  async of(first: Outcome, run: () => Promise<Outcome>): Promise<Outcome> {
    if (this.#unrun !== null && (isUnrun(first) || hasTimedOut(this.#unrun.wrong))) return first;
    const second = await run();
    if (isUnrun(second)) {
      this.#unrun = second;
      return first;
    }
    const [before, now] = [first, second].map(({ wrong }) => wrong.filter((one) => !isAside(one)));
    const isOther = second.end === "failed" &&
      !areAlike([now[0]], [before[0]], (value) => value.replaceAll(AGAIN, ""));
    const more: Wrong[] = isOther ? [{ kind: "first try", inner: before[0] }] : [];
    return { ...second, wrong: [...second.wrong, ...more], isSecondTry: true };
  }
}
