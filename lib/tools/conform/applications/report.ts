// The findings about applications as text, as HTML and as JSON. People see only those that break.
// JSON also has those that use a wrong operation, which are nearly all on an unfinished server.

import type { Json } from "../../../codec/bytes/json.ts";
import type { Palette } from "../../../base/text/palette.ts";
import { escaped } from "../../web/page.ts";
import type { Operation } from "../operations.ts";
import { idList } from "../report.ts";
import type { Outcome } from "../outcome.ts";
import { APPLICATIONS } from "./table.ts";
import { type Finding, findingsOf } from "./findings.ts";

const WARNING = "Applications that are not named here may fail too.";

/** What the reader must know beside the name of a missing operation. */
const NOTES: { readonly [operation in Operation]?: string } = {
  createTTL: ", as Java does by default",
  setWatches: ", which shows after a reconnect",
  setWatches2: ", which shows after a reconnect",
};

const breaksIn = (outcomes: readonly Outcome[]): Finding[] =>
  findingsOf(outcomes).filter(({ kind }) => kind === "breaks");

const headOf = ({ operation, ids }: Finding): string =>
  `breaks, because the server lacks ${operation}${NOTES[operation] ?? ""} (${idList(ids)}):`;

/** A line for each program. */
function linesOf({ applications }: Finding): string[] {
  return Array.from(new Set(applications.map(({ program }) => program)), (program) => {
    const [named, all] = [applications, APPLICATIONS].map((list) =>
      list.filter((one) => one.program === program).map(({ recipe }) => recipe)
    );
    const isAll = named.length === all.length && all.length > 1;
    return `${program}: ${isAll ? `all ${all.length} recorded recipes` : named.join(", ")}`;
  });
}

export function applicationsText(outcomes: readonly Outcome[], palette: Palette): string {
  const parts = breaksIn(outcomes).map((finding) => {
    const lines = linesOf(finding).map((line) => `  ${line}\n`);
    return `${palette.red(headOf(finding))}\n${lines.join("")}`;
  });
  return parts.length === 0
    ? ""
    : `\n${palette.bold("Applications")}\n${parts.join("")}${WARNING}\n`;
}

export function applicationsHtml(outcomes: readonly Outcome[]): string {
  const parts = breaksIn(outcomes).map((finding) =>
    `<p>${escaped(headOf(finding))}</p>` +
    `<ul>${linesOf(finding).map((line) => `<li>${escaped(line)}</li>`).join("")}</ul>`
  );
  return parts.length === 0 ? "" : `<h2>Applications</h2>${parts.join("")}<p>${WARNING}</p>`;
}

/** The fields that the JSON line of a case gains. */
export function applicationsJson(outcome: Outcome): { readonly [field: string]: Json } {
  const rows = findingsOf([outcome]).flatMap(({ kind, operation, applications }) =>
    applications.map(({ program, recipe }) => ({ program, recipe, finding: kind, operation }))
  );
  return {
    ...(outcome.lacks === undefined ? {} : { lacks: outcome.lacks }),
    ...(rows.length === 0 ? {} : { applications: rows }),
  };
}
