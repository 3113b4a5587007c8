// The file of known failures, which `--expect` reads and `--write-expect` writes in every mode. A
// line names a case, and may have a mark, a symptom and a note:
//
//   create/3  [fails] `create #2: header.err is -1 (SYSTEMERROR); …`  our bug 17
//   watch/5  [flaky] events come late
//   acl/1  a line without a mark accepts any failure

import { Fault } from "../../base/errors.ts";
import type { CaseFacts, GroupOf } from "./case.ts";
import type { Outcome } from "./outcome.ts";
import { CRASH, fits, patternsOf, shapeOf, symptomsOf } from "./symptoms.ts";
import { testedIn } from "./tested.ts";

export type Mode = "server" | "client" | "peer" | "proxy";

export interface Entry {
  readonly id: string;
  /** `flaky`: the case may also pass. */
  readonly mark: "fails" | "flaky" | null;
  /** The symptom that is known; null: any. */
  readonly pattern: string | null;
  readonly note: string;
}

/** The lines of a file. Comments and empty lines have no entry. */
export type ExpectFile = readonly {
  readonly text: string;
  readonly entry: Entry | null;
  /** The cases that the line names as tested; null for any other line. */
  readonly tested: readonly string[] | null;
}[];

/** The entries of each listed case, by its id. */
export type Known = ReadonlyMap<string, readonly Entry[]>;

const HEAD = "# Known failures of zkpeer conform ";
const ENTRY = /^(\S+)\s*(?:\[(fails|flaky)\]\s*(?:`([^`]*)`)?)?\s*(.*)$/s;

/** Throws Fault "CONFIG" for a file of another mode, an unknown case and a misplaced symptom. */
export function readExpect(
  text: string,
  mode: Mode,
  groups: readonly GroupOf<CaseFacts>[],
  name: string,
): ExpectFile {
  const ids = new Set(groups.flatMap((group) => group.cases.map(({ id }) => id)));
  const lines = text.trim() === "" ? [] : text.trimEnd().split(/\r?\n/);
  return lines.map((text, at) => {
    const line = text.trim();
    const where = `${name}, line ${at + 1}`;
    if (line.startsWith(HEAD) && !line.startsWith(HEAD + mode)) {
      const hint = `conform ${mode} needs a file of its own`;
      const other = line.slice(HEAD.length);
      throw new Fault("CONFIG", `these are known failures of conform ${other}`, { where, hint });
    }
    const [, id = "#", mark, pattern = null, note] = ENTRY.exec(line) ?? [];
    if (id.startsWith("#")) return { text, entry: null, tested: testedIn(line, ids) };
    if (!ids.has(id)) {
      const hint = `remove the line, if this is the file for conform ${mode}`;
      throw new Fault("CONFIG", `there is no case ${id}`, { where, hint });
    }
    const entry = { id, mark: (mark ?? null) as Entry["mark"], pattern, note };
    const problem = problemOf(entry);
    if (problem === null) return { text, entry, tested: null };
    const hint = `write "${id}  [${mark ?? "fails"}] \`SYMPTOM\`  NOTE", or no backtick at all`;
    throw new Fault("CONFIG", `${problem}, so the line would excuse any failure`, { where, hint });
  });
}

/** Why a line that seems to name a symptom has none; null: it is right. */
function problemOf({ mark, pattern, note }: Entry): string | null {
  if (pattern !== null || !note.includes("`")) return null;
  if (note.split("`").length === 2) return "the symptom lacks one of its two backticks";
  return mark === null
    ? "the symptom has no [fails] or [flaky] right behind the id"
    : "the symptom stands behind a note";
}

export function knownIn(file: ExpectFile): Known {
  const known = new Map<string, Entry[]>();
  for (const { entry } of file) {
    if (entry !== null) known.set(entry.id, [...known.get(entry.id) ?? [], entry]);
  }
  return known;
}

export const testedOf = (file: ExpectFile): Set<string> =>
  new Set(file.flatMap(({ tested }) => tested ?? []));

export const isFlaky = (entries: readonly Entry[]): boolean =>
  entries.some(({ mark }) => mark === "flaky");

/** A mark alone does not excuse a crash. A line without a mark does. */
const accepts = ({ mark, pattern }: Entry, symptom: string): boolean =>
  pattern === null ? mark === null || symptom !== CRASH : fits(pattern, symptom);

/** The symptoms of a failure that no entry accepts. */
export const newSymptoms = (outcome: Outcome, entries: readonly Entry[]): string[] =>
  symptomsOf(outcome).filter((symptom) => !entries.some((entry) => accepts(entry, symptom)));

/**
 * The text of the file after a run. `tries` has all outcomes of each case that belongs in the file
 * or is there already. Comments, notes, marks of flaky cases and the lines of other cases stay.
 * `tested` are the new lines that name the tested cases.
 */
export function rewritten(
  file: ExpectFile,
  mode: Mode,
  tries: ReadonlyMap<string, readonly Outcome[]>,
  tested: readonly string[],
): string {
  const known = knownIn(file);
  const due = new Map(tries);
  const take = (id: string): string[] => {
    const outcomes = due.get(id);
    due.delete(id);
    return outcomes === undefined ? [] : entriesAfter(outcomes, known.get(id) ?? []).map(lineOf);
  };
  const lines = file.filter((line) => line.tested === null).flatMap(({ text, entry }) =>
    entry !== null && tries.has(entry.id) ? take(entry.id) : [text]
  );
  const head = lines.some((line) => line.trim().startsWith(HEAD)) ? [] : [HEAD + mode];
  const added = [...due.keys()].flatMap(take);
  return [...head, ...lines, ...added, ...tested].map((line) => `${line}\n`).join("");
}

/** The entries of a case after its tries. A few passes do not prove that a flaky case is mended. */
function entriesAfter(tries: readonly Outcome[], old: readonly Entry[]): readonly Entry[] {
  const failures = tries.filter(({ end }) => end !== "passed");
  if (failures.length === 0) return isFlaky(old) ? old : [];
  const ways = failures.map((one) => [...new Set(symptomsOf(one).map(shapeOf))].sort().join("\n"));
  const varies = failures.length < tries.length || new Set(ways).size > 1;
  const mark = varies || isFlaky(old) ? "flaky" : "fails";
  const seen = failures.flatMap(symptomsOf);
  const kept = old.filter((entry) =>
    entry.mark !== null && (isFlaky(old) || seen.some((symptom) => accepts(entry, symptom)))
  );
  const added = patternsOf(seen.filter((symptom) => !kept.some((one) => accepts(one, symptom))))
    .map((pattern) => ({ id: tries[0].case.id, pattern, note: "" }));
  const notes = old.filter((entry) => !kept.includes(entry)).map(({ note }) => note);
  return [...kept, ...added].map((entry, at) => {
    const all = [entry.note, ...at === 0 ? notes : []].filter((note) => note !== "");
    // Without a symptom before it, a note with backticks would be refused.
    const note = entry.pattern === null ? all.join("; ").replaceAll("`", "'") : all.join("; ");
    return { ...entry, mark, note };
  });
}

function lineOf({ id, mark, pattern, note }: Entry): string {
  const failure = mark === null ? "" : `[${mark}]${pattern === null ? "" : ` \`${pattern}\``}`;
  return [id, failure, note].filter((part) => part !== "").join("  ");
}
