// The results of a run: as text for people, as JSON lines, and as a JUnit file for CI servers. For a
// failed case each of them shows what was sent, what came, what Java does and where the protocol
// reference says so.

import { toHex } from "../base/hex_bytes.ts";
import { fieldsText, hexText } from "../capture/output/text.ts";
import { jsonOf } from "../capture/output/fields.ts";
import type { Json } from "../codec/json.ts";
import { type Palette, UNPAINTED } from "../text/palette.ts";
import { opName, packetName } from "../txn/opcodes.ts";
import { escaped } from "../web/page.ts";
import type { CaseFacts, GroupOf, Level } from "./case.ts";
import type { Said } from "./conversation.ts";
import { isEvent, type Shown } from "./message.ts";
import type { Outcome } from "./run.ts";
import { PLAIN_RULES, type Rules, type Verdict, verdictOf } from "./verdict.ts";
import { readable } from "../text/safe.ts";

export { hasPassed } from "./verdict.ts";

type Group = GroupOf<CaseFacts>;

/** How many of the messages before the last two a report shows. */
const MESSAGES_BEFORE = 8;
/** How many bytes of a message a report shows. */
const BYTES_MAX = 256;

/** `docs/protocol/client.md, section 3.7`. */
export const reference = (one: CaseFacts): string =>
  `docs/protocol/${one.see.replace(" ", ", section ")}`;

const isOf = (group: Group) => (outcome: Outcome): boolean => group.cases.includes(outcome.case);

/** How many cases of a level ran and passed: `must 112/113`; empty when none ran. */
export function levelCount(outcomes: readonly Outcome[], level: Level): string {
  const ran = outcomes.filter((one) => one.case.level === level && one.result !== "skipped");
  const passed = ran.filter(({ result }) => result === "passed").length;
  return ran.length === 0 ? "" : `${level} ${passed}/${ran.length}`;
}

// ---- text ---------------------------------------------------------------------------------------

/**
 * A line for each group, then each failure, then the totals. Cases that failed before anything was
 * said have the same few reasons, such as a server that has ended, so they are counted.
 */
export function textReport(
  outcomes: readonly Outcome[],
  groups: readonly Group[],
  release: string,
  palette: Palette,
  whySkipped = "that release does not do it yet",
  rules: Rules = PLAIN_RULES,
): string {
  const are = (...verdicts: readonly Verdict[]): Outcome[] =>
    outcomes.filter((outcome) => verdicts.includes(verdictOf(outcome, rules)));
  const lines = groups.flatMap((group) => {
    const own = outcomes.filter(isOf(group));
    return own.length === 0 ? [] : [groupLine(group, own, palette, rules)];
  });
  const failed = are("failed", "told");
  const details = failed.filter(({ said }) => said.length > 0)
    .map((outcome) => `\n${failureText(outcome, palette)}`);
  const others = counted(failed.filter(({ said }) => said.length === 0))
    .map(([why, count]) => `\n${count} further cases: ${why}\n`);
  const fixed = are("fixed").map((outcome) =>
    `\n${palette.red(outcome.case.id)} passes now: remove it from the list of known failures\n`
  );
  const skipped = counted(are("skipped"), whySkipped)
    .map(([why, count]) => `${count} skipped, because ${why}`);
  const known = are("known").length;
  const alike = are("alike").length;
  const total = [
    levelCount(outcomes, "must"),
    levelCount(outcomes, "should"),
    ...(known === 0 ? [] : [`${known} known to fail`]),
    ...(alike === 0 ? [] : [`${alike} fail on the reference server too`]),
    ...(skipped.length === 1 ? skipped : []),
  ].filter((part) => part !== "").join(", ");
  const more = skipped.length === 1 ? [] : skipped.map((sentence) => `${sentence}\n`);
  return `${lines.join("\n")}\n${details.join("")}${others.join("")}${fixed.join("")}\n` +
    `compared with Java ${release}: ${total}\n${more.join("")}`;
}

/** The reasons of outcomes, each with its count. */
function counted(outcomes: readonly Outcome[], otherwise = ""): [why: string, count: number][] {
  const counts = new Map<string, number>();
  for (const { wrong } of outcomes) {
    const why = wrong.length === 0 ? otherwise : readable(wrong.join("; "));
    counts.set(why, (counts.get(why) ?? 0) + 1);
  }
  return Array.from(counts);
}

function groupLine(
  group: Group,
  outcomes: readonly Outcome[],
  palette: Palette,
  rules: Rules,
): string {
  const ran = outcomes.filter(({ result }) => result !== "skipped");
  const passed = ran.filter(({ result }) => result === "passed").length;
  const ids = (verdict: Verdict, paint: (id: string) => string): string[] =>
    outcomes.filter((outcome) => verdictOf(outcome, rules) === verdict)
      .map((outcome) => paint(outcome.case.id));
  const failed = [...ids("failed", palette.red), ...ids("fixed", palette.red)];
  const told = ids("told", palette.yellow);
  const known = [...ids("known", palette.dim), ...ids("alike", palette.dim)];
  const count = `${passed}/${ran.length}`.padStart(7);
  const paint = failed.length > 0 ? palette.red : told.length > 0 ? palette.yellow : palette.green;
  const others = known.length === 0 ? "" : `(${known.join(" ")})`;
  const list = [...failed, ...told, others].join(" ");
  return `${group.name.padEnd(10)}${paint(count)}  ${list}`.trimEnd();
}

/** What went wrong in a case, with the last messages byte by byte. */
export function failureText({ case: one, wrong, said }: Outcome, palette: Palette): string {
  const paint = one.level === "must" ? palette.red : palette.yellow;
  const last = said.slice(-2);
  const before = said.slice(0, said.length - last.length);
  const left = before.length - MESSAGES_BEFORE;
  return [
    `${paint(one.id)} (${one.level}): ${palette.bold(one.title)}\n`,
    ...wrong.map((sentence) => `  ${paint(readable(sentence))}\n`),
    ...(one.java === undefined ? [] : [`  Java's newest release fails too: it ${one.java}\n`]),
    `  see ${reference(one)}\n`,
    ...(left > 0 ? [`  … ${left} messages before\n`] : []),
    ...before.slice(-MESSAGES_BEFORE).map((entry) => `  ${line(entry, palette)}`),
    ...last.map((entry) => `  ${line(entry, palette)}${bytesText(entry.message, palette)}`),
  ].join("");
}

/** A message in one line without colours: its name and fields. */
export const messageText = (message: Shown): string =>
  `${nameOf(message)} ${fieldsText(message, UNPAINTED).trim()}`.trimEnd();

function line(entry: Said, palette: Palette): string {
  const { on, what, message, text } = entry;
  if (text !== undefined) return `${on}: ${readable(text)}\n`;
  switch (what) {
    case "sent":
    case "came": {
      const name = message === null ? "" : nameOf(message);
      const fields = message === null ? "\n" : fieldsText(cut(message), palette).trimStart();
      return `${on} ${what}  ${name} ${fields === "" ? "\n" : fields}`;
    }
    case "closed":
      return `${on}: the server closed the connection\n`;
    case "cut":
      return `${on}: the connection was cut by this test\n`;
    case "silent":
      return `${on}: nothing came\n`;
    case "garbage":
      return `${on}: bytes came that are not a frame\n`;
  }
}

const bytesText = (message: Shown | null, palette: Palette): string =>
  message === null ? "" : hexText(cut(message), palette);

const cut = (message: Shown): Shown =>
  message.bytes.length <= BYTES_MAX
    ? message
    : { ...message, bytes: message.bytes.subarray(0, BYTES_MAX) };

function nameOf({ layout, bytes }: Shown): string {
  switch (layout.of) {
    case "connectRequest":
      return "connect request";
    case "connectResponse":
      return "connect response";
    case "request":
      return opName(new DataView(bytes.buffer, bytes.byteOffset).getInt32(8));
    case "reply":
      return isEvent(bytes) ? "watch event" : "reply";
    case "greeting":
    case "notification":
      return layout.of;
    case "packet":
      return packetName(new DataView(bytes.buffer, bytes.byteOffset).getInt32(0));
    default:
      return "bytes";
  }
}

// ---- JSON ---------------------------------------------------------------------------------------

/** One JSON object, without a newline. */
export function jsonLine(outcome: Outcome, release: string): string {
  const { case: one, result, wrong, said, ms } = outcome;
  const line: Json = {
    id: one.id,
    level: one.level,
    result,
    title: one.title,
    see: reference(one),
    release,
    ms: Math.round(ms),
  };
  if (result === "skipped") return JSON.stringify({ ...line, why: wrong.join("; ") });
  if (result === "passed") return JSON.stringify(line);
  return JSON.stringify({ ...line, wrong: [...wrong], said: said.map(saidJson) });
}

const saidJson = ({ on, what, message, text }: Said): Json =>
  message === null ? { on, what, ...(text === undefined ? {} : { text }) } : {
    on,
    what,
    name: nameOf(message),
    fields: jsonOf(cut(message)),
    hex: toHex(cut(message).bytes),
  };

// ---- JUnit --------------------------------------------------------------------------------------

/** A suite for each group. A failure that does not count for the exit code is called skipped. */
export function junitReport(
  outcomes: readonly Outcome[],
  groups: readonly Group[],
  rules: Rules = PLAIN_RULES,
): string {
  const suites = groups.flatMap((group) => {
    const own = outcomes.filter(isOf(group));
    if (own.length === 0) return [];
    const tags = own.map((outcome) => junitTag(verdictOf(outcome, rules)));
    const count = (tag: string): number => tags.filter((one) => one === tag).length;
    const counts = `tests="${own.length}" failures="${count("failure")}" skipped="${
      count("skipped")
    }"`;
    return [
      `  <testsuite name="${group.name}" ${counts}>\n`,
      ...own.map((outcome) => junitCase(outcome, rules)),
      "  </testsuite>\n",
    ];
  });
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites name="zkpeer conform">\n` +
    `${suites.join("")}</testsuites>\n`;
}

function junitTag(verdict: Verdict): "failure" | "skipped" | null {
  if (verdict === "passed") return null;
  return verdict === "failed" || verdict === "fixed" ? "failure" : "skipped";
}

function junitCase(outcome: Outcome, rules: Rules): string {
  const { case: one, result, wrong, ms } = outcome;
  const name = escaped(`${one.id} ${one.title}`);
  const head = `    <testcase classname="conform.${one.id.split("/")[0]}" name="${name}"` +
    ` time="${(ms / 1000).toFixed(3)}"`;
  const verdict = verdictOf(outcome, rules);
  const tag = junitTag(verdict);
  if (tag === null) return `${head}/>\n`;
  const reasons = verdict === "fixed"
    ? ["it passes now: remove it from the list of known failures"]
    : verdict === "known"
    ? [`known: ${rules.known.get(one.id)}`, ...wrong]
    : wrong;
  const message = escaped(readable(reasons.join("; ")));
  const text = result === "failed" ? escaped(failureText(outcome, UNPAINTED)) : "";
  return `${head}>\n      <${tag} message="${message}">${text}</${tag}>\n    </testcase>\n`;
}
