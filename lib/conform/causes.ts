// Groups failures by their cause, worst first, so that a report can open with the few things to
// repair. The cause is read from the first sentence of a failure and from its last request.

import type { Outcome } from "./outcome.ts";
import { isTested, type Rules, verdictOf } from "./verdict.ts";

export interface Cause {
  /** With the number of cases: `lacks addWatch: 14 cases`. */
  readonly text: string;
  /** At least one of the cases counts for the exit code. */
  readonly counts: boolean;
  /** Those that count come first. */
  readonly outcomes: readonly Outcome[];
}

/** True when the case waited in vain, which a busy machine can cause as well. */
export const hasTimedOut = ({ result, wrong }: Pick<Outcome, "result" | "wrong">): boolean =>
  result !== "passed" && wrong.some((sentence) => / within [\d.]+ m?s\b/.test(sentence));

/** Why a case without a reason was skipped. */
export const NOT_YET = "that release does not do it yet";
const CRASHES = "crashes";

/** The first row that fits a sentence names its cause. `$op` is the last request. */
const SIGNS: readonly (readonly [sign: RegExp, cause: string])[] = [
  [/^header\.err is -6 /, "lacks $op"],
  [/^a part of the multi gets error -6 /, "lacks $op"],
  [/^nothing (?:but .* )?came .*; Java answers/, "does not answer $op"],
  [/^the server closed the connection;/, "closes the connection at $op"],
  [/^(\w{4}) is not answered/, "does not answer four-letter words"],
  [
    /^(?:nothing(?: but .*)?|a frame) came.*; Java closes/,
    "does not close a connection that Java closes",
  ],
  [/^\d+ watch events came|^event \d+\./, "sends other watch events"],
  [/^header\.err is 0 /, "accepts $op where Java refuses it"],
  [/^header\.err is \S+ \((\w+)\)/, "answers $op with $1"],
  [/^the answer to \w{4} does not match/, "answers four-letter words with other texts"],
  [/^([\w.[\]]+) (?:is|has|lacks|contains) /, "gets $1 wrong"],
  [/^(the [\w ]+?) is .*; Java sends /, "gets $1 wrong"],
];

/** The cause of one failure. A lower rank is worse. */
function causeOf(outcome: Outcome): readonly [rank: number, name: string] {
  const { wrong, lacks, lastAsked = "a request" } = outcome;
  const [first = ""] = wrong;
  if (outcome.hasCrashed === true) {
    const doubt = / or became unreachable /.test(first) ? " or becomes unreachable" : "";
    return [0, `${CRASHES}${doubt} in${/ or another one /.test(first) ? " one of" : ""}`];
  }
  if (!isTested(outcome)) return [1, `skipped now, because ${first || NOT_YET}`];
  if (outcome.isUnjudged === true) return [3, shortened(first)];
  if (outcome.isUnrun === true) return [1, `not run, because ${shortened(first)}`];
  for (const [sign, cause] of SIGNS) {
    const found = sign.exec(first);
    if (found === null) continue;
    const name = cause.replace("$op", lacks ?? lastAsked).replace("$1", found[1] ?? "");
    return [2, name.replace(/\[\d+\]/g, "")];
  }
  return [2, shortened(first)];
}

/** Each new difference of a proxy is a cause of its own, with the messages up to it. */
function partsOf(outcome: Outcome, rules: Rules): [rank: number, name: string, part: Outcome][] {
  if (outcome.differences === undefined) return [[...causeOf(outcome), outcome]];
  return outcome.differences.flatMap(({ kind, rank, sentence, at }) => {
    const part = { ...outcome, wrong: [sentence], said: outcome.said.slice(0, at + 1) };
    return verdictOf(part, rules) === "known" ? [] : [[2 + rank, kind ?? causeOf(part)[1], part]];
  });
}

/** Without what Java does, and without the nodes of the run. */
const shortened = (sentence: string): string =>
  sentence.split("; Java")[0].replace(/\/zkpeer-conform-[\w/-]+/g, "…");

/** The causes of all failures that are not known, and of the cases that did not run. */
export function causesOf(outcomes: readonly Outcome[], rules: Rules): Cause[] {
  const are = (...verdicts: readonly string[]): Outcome[] =>
    outcomes.filter((outcome) => verdicts.includes(verdictOf(outcome, rules)));
  const causes = new Map<string, { rank: number; counting: number; outcomes: Outcome[] }>();
  for (const outcome of [...are("failed", "unrun"), ...are("told")]) {
    for (const [rank, name, part] of partsOf(outcome, rules)) {
      const cause = causes.get(name) ?? { rank, counting: 0, outcomes: [] };
      causes.set(name, cause);
      if (cause.outcomes.at(-1)?.case === part.case) continue;
      cause.outcomes.push(part);
      if (verdictOf(outcome, rules) !== "told") cause.counting++;
    }
  }
  return Array.from(causes)
    .sort(([, a], [, b]) =>
      a.rank - b.rank || b.counting - a.counting || b.outcomes.length - a.outcomes.length
    )
    .map(([name, { counting, outcomes }]) => {
      const cases = `${outcomes.length} ${outcomes.length === 1 ? "case" : "cases"}`;
      const text = name.startsWith(CRASHES) ? `${name} ${cases}` : `${name}: ${cases}`;
      return { text, counts: counting > 0, outcomes };
    });
}
