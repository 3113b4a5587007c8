// What the tests of `zkpeer conform` share on the command line: options and results.

import { Fault, isFault } from "../../base/errors.ts";
import { REPEATS } from "../../tools/conform/judge.ts";
import { isRelease } from "../../tools/conform/release.ts";
import type { ConformResults, JudgeOptions } from "../../tools/conform/results.ts";
import { writeClosedFile } from "../../host/disk/modes.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { USUAL_PORTS } from "../../tools/remote/target.ts";
import { PAINTED } from "../../base/text/palette.ts";
import { coloursFor } from "../frame/colour.ts";
import type { CliIo } from "../frame/io.ts";
import { address, kind, timeUpTo, whole } from "../../base/text/kinds.ts";
import { type Options, Refusal, type Values } from "../../base/text/options.ts";
import type { Progress } from "./progress.ts";

const WAIT_MAX_SECONDS = 3600;
const REPEATS_MAX = 1000;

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
  html: { value: "FILE", help: "also write a page with all results and messages" },
  expect: { value: "FILE", help: "known failures: only a change makes the exit code 1" },
  "write-expect": {
    value: "FILE",
    help: "write the failures as such a file, and exit with code 0",
  },
  repeat: {
    kind: whole(0, REPEATS_MAX),
    fallback: REPEATS,
    help: "how often these two repeat a case to find out whether it is flaky",
  },
  wait: {
    kind: timeUpTo(WAIT_MAX_SECONDS),
    fallback: `${seconds}s`,
    help: `how long to wait for ${awaited}`,
  },
} as const satisfies Options);

/** The options of tests that compare with Java. For a proxy, every difference counts. */
export const VERDICT_OPTIONS = {
  strict: { help: "failures of should cases count too" },
  badge: { value: "FILE", help: "also write an SVG image with the number of passed cases" },
  pcap: { value: "FILE", help: "also write the conversation, for zkpeer decode" },
} as const satisfies Options;

export const LIST_OPTION = { help: "list the cases and run none" } as const;

type Plan = Values<ReturnType<typeof runOptions>> & Partial<Values<typeof VERDICT_OPTIONS>>;

const FORMS = ["junit", "html", "badge", "pcap"] as const;

/** What the command line says about the verdict. Cases are printed and counted as they end. */
export function judgeOptions(plan: Plan, progress: Progress, io: CliIo): JudgeOptions {
  const pathOf = (file: string | null) => file === null ? undefined : wholePath(io.cwd, file);
  return {
    strict: plan.strict,
    expect: pathOf(plan.expect),
    writeExpect: pathOf(plan["write-expect"]),
    repeat: plan.repeat,
    signal: io.signal,
    onCase(result) {
      progress.add(result);
      if (plan.json) io.stdout.write(`${JSON.stringify(result)}\n`);
    },
    onRepeat: (round, count) => progress.repeats(round, count),
  };
}

/**
 * Empties the files for results, so that a run that fails leaves no old ones. A reader that closes
 * the pipe does not end the test, which must still clean up and find its exit code.
 */
export function prepareOutput(plan: Plan, io: CliIo): void {
  for (const stream of [io.stdout, io.stderr]) stream.closed = () => {};
  const known = [plan.expect, plan["write-expect"]].map((file) => file && wholePath(io.cwd, file));
  for (const form of FORMS) {
    const file = plan[form];
    if (file && known.includes(wholePath(io.cwd, file))) {
      throw new Refusal(`--${form} would overwrite the known failures in ${file}`);
    }
    write(file, () => "", io);
  }
}

function write(file: string | null | undefined, text: () => string | Uint8Array, io: CliIo): void {
  if (file === null || file === undefined) return;
  const content = text();
  try {
    writeClosedFile(wholePath(io.cwd, file), content);
  } catch (error) {
    throw new Fault("CONFIG", `cannot write ${file}: ${(error as Error).message}`);
  }
}

/** A server that cannot be reached gives exit code 1, and a wrong file 2. */
export const isUnreached = (error: unknown): error is Fault =>
  isFault(error) && error.code !== "CONFIG";

/** Writes the results in every form that was asked for. Returns the exit code. */
export function writeResults(results: ConformResults, name: string, plan: Plan, io: CliIo): number {
  const { changes, notes, trouble, hasPassed } = results;
  if (!plan.json) io.stdout.write(results.text(coloursFor(io, "stdout") === PAINTED));
  for (const form of FORMS) write(plan[form], results[form], io);
  for (
    const line of [...plan.json ? changes : [], ...notes, ...trouble === null ? [] : [trouble]]
  ) {
    io.stderr.write(`zkpeer ${name}: ${line}\n`);
  }
  return hasPassed ? 0 : 1;
}
