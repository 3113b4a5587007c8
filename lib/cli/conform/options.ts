// What the tests of `zkpeer conform` share on the command line: options with their checks, the
// command of the tested program, and the results.

import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { Fault, isFault } from "../../base/errors.ts";
import { badgeOf } from "../../conform/badge.ts";
import { captureOf, type WireEvent } from "../../conform/capture_file.ts";
import type { CaseFacts, GroupOf } from "../../conform/case.ts";
import { pageOf } from "../../conform/page.ts";
import { isRelease } from "../../conform/release.ts";
import { hasPassed, junitReport, textReport } from "../../conform/report.ts";
import type { Outcome } from "../../conform/run.ts";
import { PLAIN_RULES, readKnown, type Rules, writtenKnown } from "../../conform/verdict.ts";
import type { Palette } from "../../text/palette.ts";
import { coloursFor } from "../frame/colour.ts";
import type { CliIo } from "../frame/io.ts";

export const JSON_OPTION = { name: "json", help: "print one JSON object per case" } as const;

export const JUNIT_OPTION = {
  name: "junit",
  value: "FILE",
  help: "also write the results as JUnit XML",
} as const;

/** For a program that is not finished. */
export const KNOWN_OPTIONS = [
  {
    name: "expect",
    value: "FILE",
    help: "known failures, a line for each: its id and a reason",
  },
  {
    name: "write-expect",
    value: "FILE",
    help: "write the failures of this run as such a list, and exit with code 0",
  },
] as const;

/** Forms of the results for people. */
export const PAGE_OPTIONS = [
  { name: "html", value: "FILE", help: "also write a page with all results and messages" },
  {
    name: "badge",
    value: "FILE",
    help: "also write an SVG image with the number of passed cases",
  },
  { name: "pcap", value: "FILE", help: "also write the conversation, for zkpeer decode" },
] as const;

export const LIST_OPTION = { name: "list", help: "list the cases and run none" } as const;

export const onlyOption = (examples: string) =>
  ({
    name: "only",
    value: "GROUP|CASE",
    many: true,
    help: `only these cases, such as ${examples}`,
  }) as const;

export const waitOption = (seconds: number, what = "one answer") =>
  ({
    name: "wait",
    value: "SECONDS",
    help: `how long to wait for ${what}; default: ${seconds}`,
  }) as const;

const WAIT_MAX_SECONDS = 3600;

/** What is wrong with the values of --as and --wait; null when nothing is. */
export function faultIn(
  { as = null, wait }: { readonly as?: string | null; readonly wait: string | null },
): string | null {
  if (as !== null && !isRelease(as)) {
    return `--as wants a release such as 3.8 or 3.8.4, not ${as}`;
  }
  const seconds = wait === null ? 1 : Number(wait);
  return seconds > 0 && seconds <= WAIT_MAX_SECONDS
    ? null
    : "--wait wants a number of seconds above 0";
}

/** Divides arguments at `--`, behind which is the command that starts the tested program. */
export function splitCommand(args: readonly string[]): { own: string[]; command: string[] } {
  const end = args.indexOf("--");
  return end < 0
    ? { own: [...args], command: [] }
    : { own: args.slice(0, end), command: args.slice(end + 1) };
}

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
    return readKnown(readFileSync(resolve(io.cwd, file), "utf8"), ids, file);
  } catch (error) {
    if (isFault(error)) throw error;
    throw new Fault("CONFIG", `cannot read the known failures: ${String(error)}`);
  }
}

/** The files of {@link KNOWN_OPTIONS} and {@link PAGE_OPTIONS}. */
export interface MoreFiles {
  readonly "write-expect": string | null;
  readonly html: string | null;
  readonly badge: string | null;
  readonly pcap: string | null;
}

export interface ResultOptions {
  /** The command, as messages name it. */
  readonly name: string;
  readonly json: boolean;
  readonly junit: string | null;
  readonly groups: readonly GroupOf<CaseFacts>[];
  readonly release: string;
  readonly rules?: Rules;
  readonly more?: MoreFiles & {
    /** The tested program, as the page names it. */
    readonly tested: string;
    readonly wire: () => readonly WireEvent[];
  };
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
  const write = (file: string | null | undefined, text: () => string | Uint8Array): void => {
    if (file !== null && file !== undefined) writeFileSync(resolve(io.cwd, file), text());
  };
  write(junit, () => junitReport(outcomes, groups, rules));
  write(more?.html, () => pageOf(outcomes, groups, release, more?.tested ?? "", rules));
  write(more?.badge, () => badgeOf(outcomes, release, rules));
  write(more?.pcap, () => captureOf(more?.wire() ?? []));
  const missing = count - outcomes.length;
  if (missing > 0) {
    io.stderr.write(`zkpeer ${name}: stopped; ${missing} cases were not run\n`);
    return false;
  }
  const known = more?.["write-expect"] ?? null;
  write(known, () => writtenKnown(outcomes, rules));
  return known !== null || hasPassed(outcomes, rules);
}
