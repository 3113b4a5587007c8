// Runs the test of any mode and gives its verdict. It repeats cases to tell a flaky one from a
// change, and decides when a run says too little to pass or to replace the known failures.

import { isFault } from "../../base/errors.ts";
import { PAINTED, type Palette, UNPAINTED } from "../../base/text/palette.ts";
import { applicationsHtml, applicationsJson, applicationsText } from "./applications/report.ts";
import { badgeOf } from "./badge.ts";
import { captureOf, type WireEvent } from "./capture_file.ts";
import type { CaseFacts, GroupOf } from "./case.ts";
import { excuseOf, needsRepeat } from "./chance.ts";
import { about, changesOf, editsOf } from "./changes.ts";
import { type ExpectFile, knownIn, type Mode, readExpect, rewritten, testedOf } from "./expect.ts";
import { likeText } from "./like.ts";
import { isJudged, isTested, isUnrun, type Outcome } from "./outcome.ts";
import { pageOf } from "./page.ts";
import { jsonLine, junitReport, textReport, untestedText } from "./report.ts";
import type { CaseResult, ConformResults, JudgeOptions } from "./results.ts";
import { testedLines } from "./tested.ts";
import { counts, hasPassed, PLAIN_RULES, type Rules, verdictOf } from "./verdict.ts";

export const REPEATS = 10;
/** A case that always takes longer, or that crashes the program, gets a fifth of the repeats. */
const SLOW_MS = 1_000;
const SLOW_SHARE = 5;

/** What one mode tests. */
export interface Suite<C extends CaseFacts> {
  readonly mode: Mode;
  readonly groups: readonly GroupOf<CaseFacts>[];
  readonly cases: readonly C[];
  /** The tested program, as the page names it. */
  readonly tested: string;
  /** `ended` is null when cases are repeated. */
  run(cases: readonly C[], ended: Ended | null): Promise<Round>;
  /** A report other than the usual one. */
  readonly text?: (outcomes: readonly Outcome[], rules: Rules, palette: Palette) => string;
}

export type Ended = (outcome: Outcome, release: string) => void;

/** One run of some cases. */
export interface Round {
  readonly outcomes: readonly Outcome[];
  readonly release: string;
  /** Nodes that could not be removed. */
  readonly left?: readonly string[];
  /** The server has ended and did not come back, maybe only in the last case. */
  readonly isGone?: boolean;
  readonly reference?: Rules["reference"];
  readonly wire?: () => readonly WireEvent[];
}

/** The files of known failures, with their names for messages. */
export interface ExpectFiles {
  readonly read: { readonly name: string; readonly file: ExpectFile } | null;
  readonly written: {
    readonly name: string;
    /** The lines to begin with. */
    readonly file: ExpectFile;
    replace(text: string): void;
  } | null;
}

/** Rejects as the first run of the suite does. */
export async function judge<C extends CaseFacts>(
  suite: Suite<C>,
  options: JudgeOptions,
  { read, written }: ExpectFiles,
): Promise<ConformResults> {
  // Only the cases of a server say which applications it breaks.
  const isServer = suite.mode === "server";
  const caseResult = (outcome: Outcome, release: string): CaseResult =>
    JSON.parse(jsonLine(outcome, release, isServer ? applicationsJson(outcome) : {}));
  const first = await suite.run(
    suite.cases,
    (outcome, release) => options.onCase?.(caseResult(outcome, release)),
  );
  const { outcomes, release, reference = null } = first;
  const plain = { ...PLAIN_RULES, isStrict: options.strict === true, reference };
  const tries = new Tries(suite, options, first, plain);
  const file = read?.file ?? [];
  let rules: Rules = { ...plain, known: knownIn(file), tested: testedOf(file) };
  const edits: string[] = [];
  if (written === null) rules = { ...rules, excused: await excusedCases(tries, rules) };
  else edits.push(...await rewrite(suite, tries, written, plain));
  const trouble = tries.trouble === null || written === null
    ? tries.trouble
    : `${written.name} was not written, because ${tries.trouble}`;
  const isRight = trouble === null && hasPassed(outcomes, rules);
  const changes = read === null ? [] : changesOf(outcomes, rules, read.name, tries.trouble);
  const { groups } = suite;
  return {
    hasPassed: written === null ? isRight : trouble === null,
    trouble,
    cases: outcomes.map((outcome) => caseResult(outcome, release)),
    changes,
    notes: [
      ...tries.left.map((node) => `${node} could not be removed; please delete it`),
      ...edits,
    ],
    text(hasColours = false) {
      const palette = hasColours ? PAINTED : UNPAINTED;
      const report = suite.text?.(outcomes, rules, palette) ??
        textReport(outcomes, groups, release, palette, undefined, rules);
      const opening = changes.map((line, at) => `${at === 0 ? palette.bold(line) : line}\n`);
      return opening.join("") + (read === null ? "" : "\n") + report +
        (suite.mode === "client" ? untestedText(outcomes) : "") +
        (reference === null ? "" : likeText(outcomes, reference, palette)) +
        (isServer ? applicationsText(outcomes, palette) : "");
    },
    junit: () => junitReport(outcomes, groups, rules),
    html: () =>
      pageOf(
        outcomes,
        groups,
        release,
        suite.tested,
        rules,
        changes,
        isServer ? applicationsHtml(outcomes) : "",
      ),
    badge: () => badgeOf(outcomes, release, isRight),
    pcap: () => captureOf(first.wire?.() ?? []),
  };
}

/** Repeats the listed cases that look changed, and finds those that differed by chance. */
async function excusedCases(tries: Tries<CaseFacts>, rules: Rules): Promise<Map<string, string>> {
  await tries.repeat((all) => needsRepeat(all, rules));
  const excused = new Map<string, string>();
  for (const [id, all] of tries.byId) {
    const excuse = excuseOf(all, rules);
    if (excuse !== null) excused.set(id, excuse);
  }
  return excused;
}

/** Repeats all cases that can count, also those that passed, and writes the file. */
async function rewrite(
  { mode, groups }: Suite<CaseFacts>,
  tries: Tries<CaseFacts>,
  { name, file, replace }: NonNullable<ExpectFiles["written"]>,
  plain: Rules,
): Promise<string[]> {
  const before = knownIn(file);
  const belongs = (all: readonly Outcome[]): boolean =>
    before.has(all[0].case.id) || all.some((outcome) => counts(outcome, plain));
  await tries.repeat((all) => belongs(all) || plain.isStrict || all[0].case.level === "must");
  if (tries.trouble !== null) return [];
  const listed = new Map([...tries.byId].filter(([, all]) => belongs(all)));
  const tested = new Set([...testedOf(file), ...tries.byId.keys()]);
  const dropped = [...testedOf(file)].filter((id) => tries.skipped.has(id));
  for (const id of tries.skipped) tested.delete(id);
  const text = rewritten(file, mode, listed, testedLines(tested, groups));
  replace(text);
  return [
    ...editsOf(before, knownIn(readExpect(text, mode, groups, name)), listed, name),
    ...about("no longer tested", dropped),
  ];
}

/** All outcomes of each tested case, the first one first. */
class Tries<C extends CaseFacts> {
  readonly byId = new Map<string, Outcome[]>();
  /** The cases that the tested program has made skipped in some try. */
  readonly skipped = new Set<string>();
  readonly left: string[] = [];
  /** Why the test cannot be judged. */
  trouble: string | null = null;
  readonly #suite: Suite<C>;
  readonly #options: JudgeOptions;
  readonly #plain: Rules;
  readonly #testedCount: number;

  constructor(suite: Suite<C>, options: JudgeOptions, first: Round, plain: Rules) {
    this.#suite = suite;
    this.#options = options;
    this.#plain = plain;
    this.#testedCount = first.outcomes.filter(isTested).length;
    this.#add(first, suite.cases.length);
    this.trouble ??= whyUntested(first.outcomes) ?? this.#whyNotSetUp(first);
  }

  /** Runs the cases again, round after round, as long as `isDue` says so of their outcomes. */
  async repeat(isDue: (all: readonly Outcome[]) => boolean): Promise<void> {
    const { repeat = REPEATS, onRepeat } = this.#options;
    for (let round = 1; round <= repeat && this.trouble === null; round++) {
      const due = this.#suite.cases.filter(({ id }) => {
        const all = this.byId.get(id);
        if (all === undefined || !isDue(all)) return false;
        const isQuick = all.some(({ ms, hasCrashed }) => ms < SLOW_MS && hasCrashed !== true);
        return isQuick || round <= Math.ceil(repeat / SLOW_SHARE);
      });
      if (due.length === 0) return;
      onRepeat?.(round, due.length);
      try {
        const again = await this.#suite.run(due, null);
        this.#add(again, due.length);
        this.trouble ??= this.#whyNotSetUp(again);
      } catch (error) {
        if (!isFault(error)) throw error;
        this.trouble = `the cases could not be repeated: ${error.message}`;
      }
    }
  }

  #add({ outcomes, left = [], isGone = false }: Round, count: number): void {
    this.left.push(...left);
    for (const outcome of outcomes.filter(isTested)) {
      this.byId.set(outcome.case.id, [...this.byId.get(outcome.case.id) ?? [], outcome]);
    }
    for (const outcome of outcomes) {
      if (outcome.end === "does not apply") this.skipped.add(outcome.case.id);
    }
    const missing = count - outcomes.length;
    if (missing > 0 || this.#options.signal?.aborted === true) {
      this.trouble = `the test was stopped${missing > 0 ? `; ${missing} cases were not run` : ""}`;
    } else if (outcomes.some(({ end }) => end === "gone")) {
      this.trouble = "the server was gone for some cases";
    } else if (isGone) {
      this.trouble = "the server was gone at the end";
    }
  }

  /** A case that only uses a missing operation does not count: the server may lack it for good. */
  #whyNotSetUp({ outcomes }: Round): string | null {
    const { length } = outcomes.filter((outcome) =>
      verdictOf(outcome, this.#plain) === "unrun" &&
      (outcome.end !== "not judged" || outcome.lacks === undefined)
    );
    const isMost = 2 * length > this.#testedCount;
    return isMost ? `${length} of ${this.#testedCount} cases could not be set up` : null;
  }
}

/** No file of known failures may turn such a run green. */
function whyUntested(outcomes: readonly Outcome[]): string | null {
  if (!outcomes.some(isTested)) return "nothing was tested, because all cases were skipped";
  if (!outcomes.some(isJudged)) return "no case could be set up";
  // An open port without a server behind it, as that of a container, passes or fails a few cases.
  const hasSession = outcomes.some(({ said }) =>
    said.some(({ message }) => message?.layout.of === "connectResponse")
  );
  return outcomes.some(isUnrun) && !hasSession ? "no case got a session" : null;
}
