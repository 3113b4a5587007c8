// The public table: programs side by side, from the results that `--json` prints. It has a row for
// each group; below it are the failures of each program.

import * as z from "zod/mini";
import { Fault } from "../../base/errors.ts";
import { readJson } from "../../base/text/json.ts";
import type { CaseFacts, GroupOf } from "./case.ts";

/** The results of one program. */
export interface Column {
  readonly name: string;
  /** The release of Java that it was compared with. */
  readonly release: string;
  /** By id. */
  readonly results: ReadonlyMap<string, "passed" | "failed" | "skipped">;
  /** How many cases were skipped because their set-up failed or the program was gone. */
  readonly unrun: number;
}

const RESULT = z.object({
  id: z.string(),
  result: z.enum(["passed", "failed", "skipped"]),
  release: z.string(),
  notRun: z.optional(z.boolean()),
});

/** Reads the lines that `--json` prints. Throws Fault "CONFIG" when `text` is something else. */
export function readColumn(name: string, text: string): Column {
  const results = new Map<string, "passed" | "failed" | "skipped">();
  let release = "";
  let unrun = 0;
  for (const [index, line] of text.split("\n").entries()) {
    if (line.trim() === "") continue;
    const json = readJson(RESULT, line);
    if (json === undefined) {
      throw new Fault("CONFIG", `${name} is not a list of results`, {
        where: `line ${index + 1}`,
        hint: "zkpeer conform server HOST:PORT --json prints one",
      });
    }
    results.set(json.id, json.result);
    release = json.release;
    if (json.notRun === true) unrun++;
  }
  if (results.size === 0) throw new Fault("CONFIG", `${name} has no results`);
  return { name, release, results, unrun };
}

/** Markdown. */
export function matrixText(
  columns: readonly Column[],
  groups: readonly GroupOf<CaseFacts>[],
): string {
  const cases = groups.flatMap((group) => group.cases);
  const count = (column: Column, some: readonly CaseFacts[]): string => {
    const ran = some.map(({ id }) => column.results.get(id)).filter((result) =>
      result === "passed" || result === "failed"
    );
    const passed = ran.filter((result) => result === "passed").length;
    return ran.length === 0 ? "–" : `${passed}/${ran.length}`;
  };
  const counts = (title: string, some: readonly CaseFacts[]): string =>
    row([title, ...columns.map((column) => count(column, some))]);
  const known = groups.filter((group) =>
    group.cases.some(({ id }) =>
      columns.some(({ results }) => results.has(id) && results.get(id) !== "skipped")
    )
  );
  return [
    row(["", ...columns.map(({ name }) => name)]),
    row(["---", ...columns.map(() => "---")]),
    row(["compared with Java", ...columns.map(({ release }) => release)]),
    counts("**must**", cases.filter(({ level }) => level === "must")),
    counts("**should**", cases.filter(({ level }) => level === "should")),
    ...(columns.every(({ unrun }) => unrun === 0)
      ? []
      : [row(["**not run**", ...columns.map(({ unrun }) => `${unrun}`)])]),
    ...known.map((group) => counts(group.name, group.cases)),
    ...columns.flatMap(({ name, results }) => {
      const failed = cases.filter(({ id }) => results.get(id) === "failed").map(({ id }) => id);
      return failed.length === 0 ? [] : [`\n${name} fails ${failed.join(", ")}.\n`];
    }),
  ].join("");
}

const row = (cells: readonly string[]): string =>
  `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replace(/\s+/g, " ")).join(" | ")} |\n`;
