// Runs cases against a client, a few at a time. Each has a server and a program of its own. A
// case that times out runs again alone.

import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import { deservesRetry, Retries } from "../again.ts";
import type { Outcome } from "../run.ts";
import type { ClientCase } from "./case.ts";
import { Trial, type TrialOptions } from "./trial.ts";

export interface RunClientOptions extends TrialOptions {
  readonly casesAtOnce: number;
  /** Called after each case, in the order in which they end. */
  readonly ended?: (outcome: Outcome) => void;
  /** True: no further case is started, and those that run do not count. */
  readonly isStopped?: () => boolean;
}

/** The client reports a lost connection where none was due. It may have timed out itself. */
const hasLostConnection = ({ wrong }: Outcome): boolean =>
  wrong.some((one) =>
    one.kind === "program's answer" && one.answer.error === ErrorCode.CONNECTIONLOSS
  );

/** The outcomes in the order of the cases; fewer when it was stopped. */
export async function runClientCases(
  cases: readonly ClientCase[],
  options: RunClientOptions,
): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  const late = new Map<number, Outcome>();
  const isStopped = (): boolean => options.isStopped?.() === true;
  const run = async (at: number): Promise<Outcome> => {
    const clock = options.ports.newClock();
    const began = clock.now().mono;
    const verdict = await new Trial(cases[at], options).run();
    return { case: cases[at], ...verdict, ms: clock.now().mono - began };
  };
  const keep = (at: number, outcome: Outcome): void => {
    if (isStopped()) return;
    outcomes[at] = outcome;
    options.ended?.(outcome);
  };
  let next = 0;
  let hasConnected = false;
  const work = async (): Promise<void> => {
    while (next < cases.length && !isStopped()) {
      const at = next++;
      const outcome = await run(at);
      hasConnected ||= outcome.said.length > 0;
      // A program that never connects is reported at once.
      if (hasConnected && (deservesRetry(outcome) || hasLostConnection(outcome))) {
        late.set(at, outcome);
      } else keep(at, outcome);
    }
  };
  await Promise.all(Array.from({ length: options.casesAtOnce }, work));
  const retries = new Retries();
  for (const [at, first] of late) {
    if (!isStopped()) keep(at, await retries.of(first, () => run(at)));
  }
  return outcomes.filter((outcome) => outcome !== undefined);
}
