// Groups failures by their cause, worst first, so that a report can open with the few things to
// repair. The cause follows from the first thing that was wrong, and from the last request.

import { ErrorCode, errorName } from "../../codec/txn/opcodes.ts";
import { isTested, isUnrun, type Outcome } from "./outcome.ts";
import { sentenceOf } from "./sentences.ts";
import { type Rules, verdictOf } from "./verdict.ts";
import { coreOf, withMasked, type Wrong } from "./wrong.ts";

export interface Cause {
  /** With the number of cases: `lacks addWatch: 14 cases`. */
  readonly text: string;
  /** At least one of the cases counts for the exit code. */
  readonly counts: boolean;
  /** Those that count come first. */
  readonly outcomes: readonly Outcome[];
}

/** Why a case without a reason was skipped. */
export const NOT_YET = "that release does not do it yet";
/** A lower rank is worse. */
const Rank = { crash: 0, untested: 1, failure: 2, unjudged: 3 } as const;
const STAYS_OPEN = "does not close a connection that Java closes";

function causeOf(outcome: Outcome): readonly [rank: number, name: string] {
  const { wrong: [first], lacks, lastAsked = "a request" } = outcome;
  if (outcome.hasCrashed === true) {
    const { isProven = true, isAlone = true } = first.kind === "crash" ? first : {};
    const doubt = isProven ? "" : " or becomes unreachable";
    return [Rank.crash, `crashes${doubt} in${isAlone ? "" : " one of"}`];
  }
  if (!isTested(outcome)) {
    const why = first === undefined ? NOT_YET : sentenceOf(first);
    return [Rank.untested, `skipped now, because ${why}`];
  }
  if (outcome.end === "not judged") return [Rank.unjudged, shortened(first)];
  if (isUnrun(outcome)) return [Rank.untested, `not run, because ${shortened(first)}`];
  return [Rank.failure, sharedCause(coreOf(first), lacks ?? lastAsked) ?? shortened(first)];
}

/** The cause that failures of this kind share at the request `op`; null: each is its own. */
function sharedCause(wrong: Wrong, op: string): string | null {
  if (wrong.kind === "value" && wrong.field === "header.err" && typeof wrong.got === "number") {
    if (wrong.got === ErrorCode.UNIMPLEMENTED) return `lacks ${op}`;
    if (wrong.got === ErrorCode.OK) return `accepts ${op} where Java refuses it`;
    const isNamed = Object.values<number>(ErrorCode).includes(wrong.got);
    if (isNamed) return `answers ${op} with ${errorName(wrong.got)}`;
  }
  if ("field" in wrong) return `gets ${wrong.field.replace(/\[\d+\]/g, "")} wrong`;
  switch (wrong.kind) {
    case "failed part":
      return wrong.error === ErrorCode.UNIMPLEMENTED ? `lacks ${op}` : null;
    case "timeout":
      if (wrong.awaited.what === "packet") return null;
      return wrong.awaited.what === "close" ? STAYS_OPEN : `does not answer ${op}`;
    case "frame before close":
      return STAYS_OPEN;
    case "closed":
      return `closes the connection at ${op}`;
    case "word unanswered":
      return "does not answer four-letter words";
    case "word differs":
      return "answers four-letter words with other texts";
    case "event":
    case "event count":
      return "sends other watch events";
    case "rule":
      return wrong.subject === undefined ? null : `gets ${wrong.subject} wrong`;
    default:
      return null;
  }
}

/** Each new difference of a proxy is a cause of its own, with the messages up to it. */
function partsOf(outcome: Outcome, rules: Rules): [rank: number, name: string, part: Outcome][] {
  if (outcome.differences === undefined) return [[...causeOf(outcome), outcome]];
  return outcome.differences.flatMap(({ kind, rank, wrong, at }) => {
    const part = { ...outcome, wrong: [wrong], said: outcome.said.slice(0, at + 1) };
    return verdictOf(part, rules) === "known"
      ? []
      : [[Rank.failure + rank, kind ?? causeOf(part)[1], part]];
  });
}

/** Without what Java does, and without the nodes of the run. */
const shortened = (wrong: Wrong): string =>
  sentenceOf(withMasked(wrong, (value) => value.replace(/\/zkpeer-conform-[\w/-]+/g, "…")), true);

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
    .map(([name, { rank, counting, outcomes }]) => {
      const cases = `${outcomes.length} ${outcomes.length === 1 ? "case" : "cases"}`;
      const text = rank === Rank.crash ? `${name} ${cases}` : `${name}: ${cases}`;
      return { text, counts: counting > 0, outcomes };
    });
}
