// Decides which rows the report shows and which one is selected. Each change is an event of `changes`.
// The filter is a line of options, which the code of `zkpeer decode` reads and applies.

import { parseId } from "../../../../base/ids.ts";
import { type Criteria, matcherOf, type Subject } from "../../../capture/output/criteria.ts";
import { criteriaOf, FILTER_OPTIONS, unknownOp } from "../../../capture/output/filter_options.ts";
import { parse, Refusal } from "../../../../base/text/options.ts";
import { shellWord } from "../../../../base/text/safe.ts";
import { data, type Row } from "./data.ts";

export const END = data.end || 1;
const RANGE_MIN_MS = 0.001;
const SYNTAX = { name: "decode", summary: "", options: FILTER_OPTIONS, wordsMax: Infinity };

/** `from` and `to` are the ends of the time line. `doubt` is a sentence for the user, or empty. */
export const filter = { text: "", criteria: {} as Criteria, from: 0, to: END, doubt: "" };
export const view: { rows: Row[]; selected: Row | null } = { rows: [], selected: null };
export const changes = new EventTarget();

const ALL = [...data.messages, ...data.incidents.filter(({ type }) => type !== "write")]
  .sort((a, b) => a.time - b.time).map((row) => ({ row, subject: subjectOf(row) }));

function subjectOf(row: Row): Subject {
  const idOf = (text: string | null): bigint | null => text === null ? null : parseId(text);
  const { names, path, parts, addresses, hasFailed } = row;
  const [time, took] = [Math.round(row.time * 1e6), row.took && Math.round(row.took * 1e6)];
  const [session, zxid, sids] = [idOf(row.session), idOf(row.zxid), row.sids.map(idOf)];
  return { time, names, path, parts, session, sids, addresses, zxid, hasFailed, took };
}

/** Splits a line as a shell does. A quote may be open, because the user is still typing. */
const wordsOf = (line: string): string[] =>
  (line.match(/(?:'[^']*'?|"[^"]*"?|\S)+/g) ?? [])
    .map((word) => word.replace(/'([^']*)'?|"([^"]*)"?|\\(.)/g, "$1$2$3"));

/** The option that a word without one stands for. */
function optionOf(word: string): string {
  if (word.startsWith("/")) return "path";
  if (FILTER_OPTIONS.since.kind.read(word) !== null) return "since";
  if (word.startsWith("0x")) {
    return ALL.some(({ row }) => row.session === word) ? "session" : "zxid";
  }
  return /[.:]/.test(word) ? "client" : "op";
}

/** The criteria of a line, or what is wrong with it. */
function read(text: string): Criteria | string {
  try {
    const args = wordsOf(text);
    const first = parse(SYNTAX, args);
    const named = first === "help" ? [] : first.words.map((word) => `--${optionOf(word)}=${word}`);
    const given = parse(SYNTAX, [...named, ...args]);
    if (given === "help") return "Point at an option below to see what it keeps.";
    return criteriaOf(given.options, BigInt(data.origin));
  } catch (error) {
    if (error instanceof Refusal) return error.message;
    throw error;
  }
}

export function narrow(text: string): void {
  const criteria = read(text);
  filter.text = text;
  if (typeof criteria === "string") [view.rows, filter.doubt] = [[], criteria];
  else {
    const meets = matcherOf(criteria);
    view.rows = ALL.filter(({ subject }) => meets(subject)).map(({ row }) => row);
    [filter.criteria, filter.doubt] = [criteria, doubtAbout(criteria)];
    [filter.from, filter.to] = rangeOf(criteria);
  }
  changes.dispatchEvent(new Event("rows"));
}

function rangeOf({ since = 0, until = Infinity }: Criteria): [number, number] {
  const from = Math.min(END, Math.max(0, since / 1e6));
  return [from, Math.max(from + RANGE_MIN_MS, Math.min(END, until / 1e6))];
}

/** Whether the page may lack messages that the command shows for these options. */
export function isCut(text: string): boolean {
  const criteria = read(text);
  if (typeof criteria === "string") return false;
  const [first, last] = rangeOf(criteria);
  if (data.gaps.some(([from, to]) => from < last && to > first)) return true;
  const meets = matcherOf(criteria);
  const meetsOthers = matcherOf({ ...criteria, ops: undefined, paths: undefined });
  return ALL.some(({ row, subject }) =>
    "lacksParts" in row && meetsOthers(subject) && !meets(subject)
  );
}

function doubtAbout(criteria: Criteria): string {
  const hint = view.rows.length === 0 ? unknownOp([...criteria.ops ?? []]) : "";
  if (hint !== "") return `nothing matches${hint}`;
  return filter.text !== "" && isCut(filter.text)
    ? "This page lacks some messages or parts of long multis, so zkpeer decode may find more."
    : "";
}

const lineOf = (words: readonly string[]): string => words.map(shellWord).join(" ");

export const show = (...words: readonly string[]): void => narrow(lineOf(words));

/** Replaces options of the filter, and keeps the others. An option with `false` is removed. */
export function change(
  options: Partial<Record<keyof typeof FILTER_OPTIONS, string | boolean>>,
): void {
  const words = wordsOf(filter.text);
  for (const [name, value] of Object.entries(options)) {
    for (let at; (at = words.findIndex((word) => word.split("=")[0] === `--${name}`)) >= 0;) {
      words.splice(at, name === "errors" || words[at].includes("=") ? 1 : 2);
    }
    if (value !== false) words.push(`--${name}`, ...value === true ? [] : [value]);
  }
  show(...words);
}

/** Shows this stretch of time. */
export function zoom(from = 0, to = END): void {
  const offset = (micros: number): string => `+${micros / 1e6}`;
  change({
    since: from > 0 && offset(Math.floor(from * 1000)),
    until: to < END && offset(Math.ceil(Math.max(from, to, 0) * 1000)),
  });
}

export function select(row: Row | undefined): void {
  if (row === undefined) return;
  view.selected = row;
  if (row.time < filter.from || row.time > filter.to) zoom();
  changes.dispatchEvent(new Event("selected"));
}
