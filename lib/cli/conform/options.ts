// What the tests of `zkpeer conform` share on the command line: options and results.

import { readFileSync, statSync, writeFileSync } from "node:fs";
import { Fault, isFault } from "../../base/errors.ts";
import { badgeOf } from "../../conform/badge.ts";
import { captureOf, type WireEvent } from "../../conform/capture_file.ts";
import type { CaseFacts, GroupOf } from "../../conform/case.ts";
import { pageOf } from "../../conform/page.ts";
import { isRelease } from "../../conform/release.ts";
import { hasPassed, junitReport, textReport } from "../../conform/report.ts";
import type { Outcome } from "../../conform/run.ts";
import { PLAIN_RULES, readKnown, type Rules, writtenKnown } from "../../conform/verdict.ts";
import { wholePath } from "../../host/whole_path.ts";
import { USUAL_PORTS } from "../../remote/target.ts";
import type { Palette } from "../../text/palette.ts";
import { coloursFor } from "../frame/colour.ts";
import type { CliIo } from "../frame/io.ts";
import { address, kind, timeUpTo } from "../frame/kinds.ts";
import type { Options, Values } from "../frame/options.ts";

const WAIT_MAX_SECONDS = 3600;

export const RELEASE = kind(
  "RELEASE",
  "a release such as 3.8 or 3.8.4",
  (text) => isRelease(text) ? text : null,
);
export const SERVER = address(USUAL_PORTS.client);

/** The options of every test. */
export const runOptions = (examples: string, seconds: number, awaited = "one answer") => ({
  only: { value: "GROUP|CASE", many: true, help: `only these cases, such as ${examples}` },
  json: { help: "print one JSON object per case" },
  junit: { value: "FILE", help: "also write the results as JUnit XML" },
  wait: {
    kind: timeUpTo(WAIT_MAX_SECONDS),
    fallback: `${seconds}s`,
    help: `how long to wait for ${awaited}`,
  },
} as const satisfies Options);

/** The options of tests of a server: which failures count, and results for people. */
export const VERDICT_OPTIONS = {
  strict: { help: "failures of should cases count too" },
  expect: { value: "FILE", help: "known failures, a line for each: its id and a reason" },
  "write-expect": {
    value: "FILE",
    help: "write the failures of this run as such a list, and exit with code 0",
  },
  html: { value: "FILE", help: "also write a page with all results and messages" },
  badge: { value: "FILE", help: "also write an SVG image with the number of passed cases" },
  pcap: { value: "FILE", help: "also write the conversation, for zkpeer decode" },
} as const satisfies Options;

export const LIST_OPTION = { help: "list the cases and run none" } as const;

/** What decides about a failure, from the command line. */
export function rulesOf(
  { strict, expect }: { readonly strict: boolean; readonly expect: string | null },
  groups: readonly GroupOf<CaseFacts>[],
  io: CliIo,
): Rules {
  return {
    ...PLAIN_RULES,
    isStrict: strict,
    known: expect === null ? new Map() : knownOf(expect, groups, io),
  };
}

function knownOf(
  file: string,
  groups: readonly GroupOf<CaseFacts>[],
  io: CliIo,
): Map<string, string> {
  const ids = new Set(groups.flatMap((group) => group.cases.map(({ id }) => id)));
  try {
    return readKnown(readFileSync(wholePath(io.cwd, file), "utf8"), ids, file);
  } catch (error) {
    if (isFault(error)) throw error;
    throw new Fault("CONFIG", `cannot read the known failures: ${String(error)}`);
  }
}

type ResultFiles = Partial<Readonly<Record<"junit" | "html" | "badge" | "pcap", string | null>>>;

/**
 * Empties the files for results, so that a run that fails leaves no old ones. A reader that closes
 * the pipe does not end the test, which must still clean up and find its exit code.
 */
export function prepareOutput({ junit, html, badge, pcap }: ResultFiles, io: CliIo): void {
  for (const stream of [io.stdout, io.stderr]) stream.closed = () => {};
  for (const file of [junit, html, badge, pcap]) write(file, () => "", io);
}

function write(file: string | null | undefined, text: () => string | Uint8Array, io: CliIo): void {
  if (file === null || file === undefined) return;
  const content = text();
  try {
    writeFileSync(wholePath(io.cwd, file), content);
  } catch (error) {
    throw new Fault("CONFIG", `cannot write ${file}: ${(error as Error).message}`);
  }
}

/** The lines of a list of known failures whose cases were not tested in this run. */
function untestedIn(
  file: string,
  outcomes: readonly Outcome[],
  options: ResultOptions,
  io: CliIo,
): [string, string][] {
  if (!statSync(wholePath(io.cwd, file), { throwIfNoEntry: false })?.isFile()) return [];
  const tested = new Set(outcomes.filter(isTested).map((outcome) => outcome.case.id));
  try {
    return [...knownOf(file, options.groups, io)].filter(([id]) => !tested.has(id));
  } catch (error) {
    if (!isFault(error)) throw error;
    return []; // it is no such list, and the user has asked to replace it
  }
}

const isTested = ({ result, isUnrun }: Outcome): boolean =>
  result !== "skipped" || isUnrun === true;

export interface ResultOptions {
  /** The command, as messages name it. */
  readonly name: string;
  readonly json: boolean;
  readonly junit: string | null;
  readonly groups: readonly GroupOf<CaseFacts>[];
  readonly release: string;
  readonly rules?: Rules;
  readonly more?: Partial<Values<typeof VERDICT_OPTIONS>> & {
    /** The tested program, as the page names it. */
    readonly tested: string;
    readonly wire?: () => readonly WireEvent[];
  };
  /** The section of the page about applications. */
  readonly applications?: string;
  /** What the text has behind the results. */
  readonly after?: (palette: Palette) => string;
}

/**
 * Writes the results of `count` cases. Returns whether the exit code is 0: all of them have run, and
 * those that count have passed or are written as known failures.
 */
export function writeResults(
  outcomes: readonly Outcome[],
  count: number,
  options: ResultOptions,
  io: CliIo,
): boolean {
  const { name, json, junit, groups, release, rules = PLAIN_RULES, more, after } = options;
  if (!json) {
    const palette = coloursFor(io, "stdout");
    io.stdout.write(textReport(outcomes, groups, release, palette, undefined, rules));
    io.stdout.write(after?.(palette) ?? "");
  }
  write(junit, () => junitReport(outcomes, groups, rules), io);
  write(
    more?.html,
    () => pageOf(outcomes, groups, release, more?.tested ?? "", rules, options.applications),
    io,
  );
  write(more?.badge, () => badgeOf(outcomes, release, rules), io);
  write(more?.pcap, () => captureOf(more?.wire?.() ?? []), io);
  const fail = (why: string): boolean => {
    io.stderr.write(`zkpeer ${name}: ${why}\n`);
    return false;
  };
  const missing = count - outcomes.length;
  if (missing > 0) return fail(`stopped; ${missing} cases were not run`);
  if (!outcomes.some(isTested)) return fail("nothing was tested, because all cases were skipped");
  const list = more?.["write-expect"] ?? null;
  if (list === null) return hasPassed(outcomes, rules);
  if (outcomes.some(({ isGone }) => isGone)) {
    return fail(`${list} was not written, because the server was gone for some cases`);
  }
  const known = new Map([...untestedIn(list, outcomes, options, io), ...rules.known]);
  write(list, () => writtenKnown(outcomes, { ...rules, known }), io);
  return true;
}
