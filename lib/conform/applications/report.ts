// The findings about applications as text, as HTML and as JSON. Without a finding, each is empty.

import type { Json } from "../../codec/json.ts";
import type { Palette } from "../../text/palette.ts";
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

function headOf({ kind, operation, ids }: Finding): string {
  const cases = idList(ids);
  return kind === "breaks"
    ? `breaks, because the server lacks ${operation}${NOTES[operation] ?? ""} (${cases}):`
    : `uses an operation that is wrong here, ${operation} (${cases}):`;
}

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
  const parts = findingsOf(outcomes).map((finding) => {
    const paint = finding.kind === "breaks" ? palette.red : palette.yellow;
    return `${paint(headOf(finding))}\n${linesOf(finding).map((line) => `  ${line}\n`).join("")}`;
  });
  return parts.length === 0
    ? ""
    : `\n${palette.bold("Applications")}\n${parts.join("")}${WARNING}\n`;
}

export function applicationsHtml(outcomes: readonly Outcome[]): string {
  const parts = findingsOf(outcomes).map((finding) =>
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
