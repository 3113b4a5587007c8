// Compares a proxy with the server behind it: the same cases run through the proxy and past it, and
// what came back must be the same. Whether it is right does not matter here. Where the answers
// differ, the case runs past the proxy again: what the server itself changes is no difference.

import type { Address } from "../../base/address.ts";
import type { Palette } from "../../base/text/palette.ts";
import { asFailure } from "./blame.ts";
import type { Case } from "./case.ts";
import { causesOf } from "./causes.ts";
import { differencesOf } from "./differences.ts";
import { isJudged, isUnrun } from "./outcome.ts";
import { causesText, detailsText } from "./report.ts";
import { type Outcome, runCases, type RunOptions } from "./run.ts";
import { type Rules, verdictOf } from "./verdict.ts";

export interface ProxyResult {
  /** `passed`: the same answers. `said` is what was said through the proxy. */
  readonly outcomes: readonly Outcome[];
  /** Nodes that could not be removed. */
  readonly left: readonly string[];
  /** The proxy or the server has ended and did not come back. */
  readonly isGone: boolean;
}

export interface ProxyOptions extends RunOptions {
  /** Gets a line that says how far the comparison is, whenever that changes. */
  readonly progressed?: (text: string) => void;
}

/**
 * `options.restart` starts the proxy again. `options.ended` is called twice for a case, once for
 * each way. Faults: as {@link runCases}, for either address.
 */
export async function compareProxy(
  cases: readonly Case[],
  options: ProxyOptions,
  behind: Address,
): Promise<ProxyResult> {
  const left: string[] = [];
  let isGone = false;
  const run = async (some: readonly Case[], more: Partial<RunOptions>) => {
    const result = await runCases(some, { ...options, ...more });
    if (result.left !== null) left.push(result.left);
    isGone ||= result.isGone;
    return new Map(result.outcomes.map((outcome) => [outcome.case.id, asFailure(outcome)]));
  };
  const direct = { address: behind, restart: undefined };
  const tally = new Tally(cases.length, options);
  const past = await run(cases, { ...direct, ended: (outcome) => tally.endedPast(outcome) });
  const through = await run(cases, {
    ended: (outcome) => tally.endedThrough(outcome, past.get(outcome.case.id)),
  });
  const outcomes = new Map<string, Outcome>();
  for (const [id, outcome] of through) {
    const other = past.get(id);
    if (other !== undefined) outcomes.set(id, compared(outcome, other, other));
  }
  const doubtful = cases.filter(({ id }) =>
    outcomes.get(id)?.end === "failed" && through.get(id)?.hasCrashed !== true
  );
  if (doubtful.length > 0) {
    for (const [id, again] of await run(doubtful, { ...direct, ended: undefined })) {
      const [outcome, other] = [through.get(id), past.get(id)];
      if (outcome === undefined || other === undefined || !isJudged(again)) continue;
      outcomes.set(id, compared(outcome, other, again));
    }
  }
  return { outcomes: Array.from(outcomes.values()), left, isGone };
}

/** Counts the cases of both ways. The last run past the proxy may still excuse one that differs. */
class Tally {
  readonly #count: number;
  readonly #options: ProxyOptions;
  #past = 0;
  #through = 0;
  #differing = 0;

  constructor(count: number, options: ProxyOptions) {
    this.#count = count;
    this.#options = options;
    this.#tell();
  }

  endedPast(outcome: Outcome): void {
    this.#options.ended?.(outcome);
    this.#past++;
    this.#tell();
  }

  endedThrough(outcome: Outcome, past: Outcome | undefined): void {
    this.#options.ended?.(outcome);
    this.#through++;
    if (past !== undefined && compared(asFailure(outcome), past, past).end === "failed") {
      this.#differing++;
    }
    this.#tell();
  }

  #tell(): void {
    this.#options.progressed?.(
      this.#through === 0
        ? `${this.#past} of ${this.#count} cases past the proxy`
        : `${this.#through} of ${this.#count} cases through the proxy, ` +
          `${this.#differing} with other answers`,
    );
  }
}

/** `past` and `again` are two runs without the proxy. */
function compared(through: Outcome, past: Outcome, again: Outcome): Outcome {
  if (through.hasCrashed === true || isUnrun(through)) return through;
  if (isUnrun(past)) {
    return { ...past, wrong: past.wrong.map((inner) => ({ kind: "without proxy", inner })) };
  }
  // A case that restarts the proxy cannot run without it, so its own rule decides.
  if (!isJudged(past) && (!isJudged(through) || past.said.length === 0)) {
    return through;
  }
  const differences = differencesOf(through, past, again);
  const wrong = differences.map(({ wrong }) => wrong);
  return { ...through, wrong, differences, end: wrong.length === 0 ? "passed" : "failed" };
}

/** Each kind of difference with the messages of one case, then the total. */
export function proxyReport(outcomes: readonly Outcome[], rules: Rules, palette: Palette): string {
  const causes = causesOf(outcomes, rules);
  const firsts = causes.map((cause) =>
    cause.outcomes[0].differences === undefined
      ? cause
      : { ...cause, outcomes: cause.outcomes.slice(0, 1) }
  );
  const details = detailsText(firsts, palette).slice(1);
  const ran = outcomes.filter(isJudged);
  const same = ran.filter(({ end }) => end === "passed").length;
  const more = ([["unrun", "not run"], ["known", "known to differ"]] as const).map(
    ([verdict, words]) => {
      const count = outcomes.filter((outcome) => verdictOf(outcome, rules) === verdict).length;
      return count === 0 ? "" : `, ${count} ${words}`;
    },
  );
  return `${causesText(causes, palette)}${details}${details === "" ? "" : "\n"}` +
    `the same answers in ${same} of ${ran.length} cases${more.join("")}\n`;
}
