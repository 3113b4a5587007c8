// The results of a run: as text for people, as JSON lines, and as a JUnit file for CI servers. For a
// failed case each of them shows what was sent, what came, what Java does and where the protocol
// reference says so.

import { grouped } from "../../base/grouped.ts";
import { toHex } from "../../base/hex_bytes.ts";
import { fieldsText, hexText } from "../capture/output/text.ts";
import { jsonOf } from "../capture/output/fields.ts";
import { isJsonObject, type Json } from "../../codec/bytes/json.ts";
import { type Palette, UNPAINTED } from "../../base/text/palette.ts";
import { ErrorCode, OpCode, opName } from "../../codec/txn/opcodes.ts";
import { escaped } from "../web/page.ts";
import type { CaseFacts, GroupOf, Level } from "./case.ts";
import { type Cause, causesOf, NOT_YET } from "./causes.ts";
import type { Said } from "./conversation.ts";
import { nameOf, read, type Shown } from "./message.ts";
import { isJudged, isTested, isUnrun, type Outcome, resultOf } from "./outcome.ts";
import { sentencesOf } from "./sentences.ts";
import { transcriptOf } from "./transcript.ts";
import { isDropped, PLAIN_RULES, type Rules, type Verdict, verdictOf } from "./verdict.ts";
import { readable } from "../../base/text/safe.ts";

type Group = GroupOf<CaseFacts>;

/** How many bytes of a message a report shows. */
const BYTES_MAX = 256;
/** How many ids stand beside a cause, how many sentences below a case, how many items of a list. */
const [IDS_MAX, SENTENCES_MAX, ITEMS_MAX] = [6, 8, 12];
/** How many characters of an item a report shows. */
const ITEM_MAX = 200;

/** `docs/protocol/client.md, section 3.7`. */
export const reference = (one: CaseFacts): string =>
  `docs/protocol/${one.see.replace(" ", ", section ")}`;

const isOf = (group: Group) => (outcome: Outcome): boolean => group.cases.includes(outcome.case);

/** How many cases of a level ran and passed: `must 112/113`; empty when none ran. */
export function levelCount(outcomes: readonly Outcome[], level: Level): string {
  const ran = outcomes.filter((one) => one.case.level === level && isJudged(one));
  const passed = ran.filter(({ end }) => end === "passed").length;
  return ran.length === 0 ? "" : `${level} ${passed}/${ran.length}`;
}

// ---- text ---------------------------------------------------------------------------------------

/**
 * The causes, a line for each group, the failures in the order of their causes, then the totals.
 */
export function textReport(
  outcomes: readonly Outcome[],
  groups: readonly Group[],
  release: string,
  palette: Palette,
  whySkipped = NOT_YET,
  rules: Rules = PLAIN_RULES,
): string {
  const are = (...verdicts: readonly Verdict[]): Outcome[] =>
    outcomes.filter((outcome) => verdicts.includes(verdictOf(outcome, rules)));
  const lines = groups.flatMap((group) => {
    const own = outcomes.filter(isOf(group));
    return own.length === 0 ? [] : [groupLine(group, own, palette, rules)];
  });
  const causes = causesOf(outcomes, rules);
  const skipped = Array.from(grouped(are("skipped"), ({ end }) => end === "not judged"))
    .flatMap(([isUnjudged, some]) =>
      counted(some, whySkipped)
        .map(([why, count]) => `${count} skipped${isUnjudged ? " and" : ", because"} ${why}`)
    );
  const unrun = are("unrun").length;
  const again = outcomes.filter((one) => one.isSecondTry === true && one.end === "passed");
  const known = are("known").length;
  const alike = are("alike").length;
  const total = [
    levelCount(outcomes, "must"),
    levelCount(outcomes, "should"),
    ...(unrun === 0 ? [] : [`${unrun} not run`]),
    ...(known === 0 ? [] : [`${known} known to fail`]),
    ...(alike === 0 ? [] : [`${alike} fail on the reference server too`]),
    ...(skipped.length === 1 ? skipped : []),
  ].filter((part) => part !== "").join(", ");
  const more = skipped.length === 1 ? [] : skipped.map((sentence) => `${sentence}\n`);
  if (again.length > 0) more.push(`passed at the second try, alone: ${idsOf(again)}\n`);
  return `${causesText(causes, palette)}${lines.join("\n")}\n` +
    `${detailsText(causes, palette)}\n` +
    `compared with Java ${release}: ${total}\n${more.join("")}`;
}

/** The rules that the tested program has left untested, because it cannot do what they need. */
export const untestedText = (outcomes: readonly Outcome[]): string =>
  outcomes.filter((outcome) => !isTested(outcome))
    .map(({ case: { id, level, title } }) => `untested: ${id} (${level}): ${title}\n`).join("");

/** The first ids of a list. */
export const idList = (ids: readonly string[]): string =>
  ids.slice(0, IDS_MAX).join(" ") + (ids.length > IDS_MAX ? " …" : "");

const idsOf = (outcomes: readonly Outcome[]): string => idList(outcomes.map((one) => one.case.id));

/** A line for each cause, and an empty one behind them. */
export const causesText = (causes: readonly Cause[], palette: Palette): string =>
  causes.map(({ text, counts, outcomes }) =>
    `${(counts ? palette.red : palette.yellow)(readable(text))} (${idsOf(outcomes)})\n`
  ).join("") + (causes.length === 0 ? "" : "\n");

/** The first case of each cause with its messages, and the others in two lines each. */
export const detailsText = (causes: readonly Cause[], palette: Palette): string =>
  causes.map(({ outcomes }) => {
    const first = outcomes.find(({ said }) => said.length > 0);
    const others = outcomes.filter((one) => one !== first && one.end === "failed")
      .map(({ case: { id, level, title }, wrong }) =>
        `${id} (${level}): ${title}\n  ${readable(sentencesOf({ wrong }).slice(0, 2).join("; "))}\n`
      );
    return [first === undefined ? "" : failureText(first, palette), others.join("")]
      .map((text) => text === "" ? "" : `\n${text}`).join("");
  }).join("");

/** The reasons of outcomes, each with its count. */
function counted(outcomes: readonly Outcome[], otherwise = ""): [why: string, count: number][] {
  const counts = new Map<string, number>();
  for (const { wrong } of outcomes) {
    const why = wrong.length === 0 ? otherwise : readable(sentencesOf({ wrong }).join("; "));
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
  const ran = outcomes.filter(isJudged);
  const passed = ran.filter(({ end }) => end === "passed").length;
  const ids = (verdict: Verdict, paint: (id: string) => string): string[] =>
    outcomes.filter((outcome) => verdictOf(outcome, rules) === verdict)
      .map((outcome) => paint(outcome.case.id));
  const failed = [...ids("failed", palette.red), ...ids("fixed", palette.red)];
  const told = ids("told", palette.yellow);
  const known = [...ids("known", palette.dim), ...ids("alike", palette.dim)];
  const count = `${passed}/${ran.length}`.padStart(7);
  const unrun = ids("unrun", String).length;
  const paint = failed.length + unrun > 0
    ? palette.red
    : told.length > 0
    ? palette.yellow
    : palette.green;
  const others = known.length === 0 ? "" : `(${known.join(" ")})`;
  const list = [...failed, ...told, others, unrun === 0 ? "" : `${unrun} not run`]
    .filter((part) => part !== "").join(" ");
  return `${group.name.padEnd(10)}${paint(count)}  ${list}`.trimEnd();
}

/** What went wrong in a case, with the messages that matter byte by byte. */
export function failureText(outcome: Outcome, palette: Palette): string {
  const { case: one, said } = outcome;
  const wrong = sentencesOf(outcome);
  const paint = one.level === "must" ? palette.red : palette.yellow;
  return [
    `${paint(one.id)} (${isUnrun(outcome) ? "not run" : one.level}): ${palette.bold(one.title)}\n`,
    ...wrong.slice(0, SENTENCES_MAX).map((sentence) => `  ${paint(readable(sentence))}\n`),
    ...(wrong.length > SENTENCES_MAX ? [`  … ${wrong.length - SENTENCES_MAX} more\n`] : []),
    ...(one.java === undefined ? [] : [`  Java's newest release fails too: it ${one.java}\n`]),
    `  see ${reference(one)}\n`,
    ...transcriptOf(said).map((row) =>
      typeof row === "string"
        ? `  … ${row}\n`
        : `  ${line(row.entry, palette)}${
          row.hasBytes ? bytesText(row.entry.message, palette) : ""
        }`
    ),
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
      const lists = message === null ? [] : longListsOf(message);
      if (lists.length > 0) {
        const counts = lists.map(([field, items]) => `${items.length} ${field}`).join(", ");
        const items = lists.map((list) => listText(...list)).join("");
        return `${on} ${what}  ${name} with ${counts}\n${items}`;
      }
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

/** The lists of a message that is too long to be shown whole, such as parts or watched paths. */
function longListsOf(message: Shown): (readonly [field: string, items: readonly Json[]])[] {
  if (message.bytes.length <= BYTES_MAX) return [];
  const lists = Object.entries(read(message).fields).flatMap(([field, items]) =>
    Array.isArray(items) && items.length > 0 ? [[field, items] as const] : []
  );
  return lists.filter(([field, [first]]) => field === "parts" || typeof first === "string");
}

/** A line for each of the first items, and for the part that made a multi fail. */
function listText(field: string, items: readonly Json[]): string {
  const lines = items.flatMap((item, i) => {
    const { header, ...fields } = isJsonObject(item) ? item : { header: null };
    const { type, err } = isJsonObject(header) ? header : { type: null, err: null };
    const hasFailed = type === OpCode.error && err !== 0 && err !== ErrorCode.RUNTIMEINCONSISTENCY;
    if (i >= ITEMS_MAX && !hasFailed) return [];
    const text = JSON.stringify(type === null ? item : fields);
    const shown = text.length > ITEM_MAX ? `${text.slice(0, ITEM_MAX)}…` : text;
    const op = type === null ? "" : `${opName(Number(type))} `;
    return [`    ${field}[${i}] ${op}${readable(shown)}\n`];
  }).slice(0, 2 * ITEMS_MAX);
  const left = items.length - lines.length;
  return lines.join("") + (left === 0 ? "" : `    … ${left} more ${field}\n`);
}

const bytesText = (message: Shown | null, palette: Palette): string =>
  message === null ? "" : hexText(cut(message), palette);

const cut = (message: Shown): Shown =>
  message.bytes.length <= BYTES_MAX
    ? message
    : { ...message, bytes: message.bytes.subarray(0, BYTES_MAX) };

// ---- JSON ---------------------------------------------------------------------------------------

/** One JSON object, without a newline. */
export function jsonLine(
  outcome: Outcome,
  release: string,
  more: { [field: string]: Json } = {},
): string {
  const { case: one, end, said, ms } = outcome;
  const wrong = sentencesOf(outcome);
  const line: Json = {
    id: one.id,
    level: one.level,
    result: resultOf(outcome),
    title: one.title,
    see: reference(one),
    release,
    ms: Math.round(ms),
    ...(isUnrun(outcome) ? { notRun: true } : {}),
    ...(outcome.isSecondTry === true ? { secondTry: true } : {}),
    ...more,
  };
  if (!isJudged(outcome)) return JSON.stringify({ ...line, why: wrong.join("; ") });
  if (end === "passed") return JSON.stringify(line);
  return JSON.stringify({ ...line, wrong, said: said.map(saidJson) });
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

/**
 * A suite for each group. A failure that does not count for the exit code is called skipped.
 * A case that did not run is an error.
 */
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
    const errors = count("error") === 0 ? "" : ` errors="${count("error")}"`;
    return [
      `  <testsuite name="${group.name}" ${counts}${errors}>\n`,
      ...own.map((outcome) => junitCase(outcome, rules)),
      "  </testsuite>\n",
    ];
  });
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites name="zkpeer conform">\n` +
    `${suites.join("")}</testsuites>\n`;
}

function junitTag(verdict: Verdict): "failure" | "error" | "skipped" | null {
  if (verdict === "passed") return null;
  if (verdict === "unrun") return "error";
  return verdict === "failed" || verdict === "fixed" ? "failure" : "skipped";
}

function junitCase(outcome: Outcome, rules: Rules): string {
  const { case: one, end, ms } = outcome;
  const wrong = sentencesOf(outcome);
  const name = escaped(`${one.id} ${one.title}`);
  const head = `    <testcase classname="conform.${one.id.split("/")[0]}" name="${name}"` +
    ` time="${(ms / 1000).toFixed(3)}"`;
  const verdict = verdictOf(outcome, rules);
  const tag = junitTag(verdict);
  if (tag === null) return `${head}/>\n`;
  const reasons = verdict === "fixed"
    ? ["it passes now: remove it from the list of known failures"]
    : isDropped(outcome, rules)
    ? ["it is skipped now, but was tested before", ...wrong]
    : verdict === "known"
    ? [`known: ${rules.known.get(one.id)?.[0].note || "in the list of known failures"}`, ...wrong]
    : wrong;
  const message = escaped(readable(reasons.join("; ")));
  const text = end === "failed" ? escaped(failureText(outcome, UNPAINTED)) : "";
  return `${head}>\n      <${tag} message="${message}">${text}</${tag}>\n    </testcase>\n`;
}
