// Reads the results of a test file from its JUnit report, and sums up the results of several runs.
// A test counts once, on however many runtimes it ran. A `describe` does not count as a test.

export interface Outcome {
  readonly passed: number;
  /** Titles. */
  readonly failed: readonly string[];
  readonly skipped: readonly string[];
  /** Each failure's message, shortened to one line, in the order of `failed`. */
  readonly reasons: readonly string[];
}

export interface FileResult extends Outcome {
  /** The folder, for files that may share a process. */
  readonly file: string;
  readonly log: string;
  readonly wallSeconds: number;
  /** Includes the servers whose end the file has waited for. */
  readonly processorSeconds: number;
}

const TEST_CASE = /<testcase name="([^"]*)"(?:\s+[\w-]+="[^"]*")*\s*(?:\/>|>(.*?)<\/testcase>)/gs;
const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", quot: '"', apos: "'" };

const FAILURE = /<(?:failure|error)(?:[^>]*? message="([^"]*)")?/;
/** What is kept of a long message. If it ends with a server's log, its last lines have the cause. */
const REASON = { beginning: 300, end: 650 };

const unescaped = (text: string): string =>
  text.replaceAll("&amp;", "&").replace(/&(lt|gt|quot|apos);/g, (_, name) => ENTITIES[name]);

function reasonOf(message: string): string {
  const line = message.replace(/(\s|&#x?\w+;)+/g, " ");
  if (line.length <= REASON.beginning + REASON.end) return line;
  return `${line.slice(0, REASON.beginning)} […] ${line.slice(-REASON.end)}`;
}

export function readReport(xml: string): Outcome {
  const cases = [...xml.matchAll(TEST_CASE)]
    .map(([, title, body = ""]) => ({ title: unescaped(title), body }));
  // Deno also lists each `describe`, and calls its tests "outer > inner".
  const innermost = (some: typeof cases): typeof cases =>
    some.filter(({ title }) => !some.some((other) => other.title.startsWith(`${title} > `)));
  const casesWith = (element: RegExp): typeof cases =>
    innermost(cases.filter(({ body }) => element.test(body)));
  const failures = casesWith(FAILURE);
  return {
    passed: innermost(cases).filter(({ body }) => !/<(failure|error|skipped)/.test(body)).length,
    failed: failures.map(({ title }) => title),
    skipped: casesWith(/<skipped/).map(({ title }) => title),
    reasons: failures.map(({ body }) => reasonOf(unescaped(FAILURE.exec(body)?.[1] ?? ""))),
  };
}

/** Counts the worst run of each file, and of equally good runs the one with most tests. */
export function totalsOf(
  results: readonly FileResult[],
): Record<"passed" | "failed" | "skipped", number> {
  const worstLast = results.toSorted((a, b) =>
    a.failed.length - b.failed.length || a.skipped.length - b.skipped.length || a.passed - b.passed
  );
  const totals = { passed: 0, failed: 0, skipped: 0 };
  for (const result of new Map(worstLast.map((each) => [each.file, each])).values()) {
    totals.passed += result.passed;
    totals.failed += result.failed.length;
    totals.skipped += result.skipped.length;
  }
  return totals;
}
