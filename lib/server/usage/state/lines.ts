// What `top` and `observe --top` say about the state above their tables.

import { numberText } from "../../../base/text/amounts.ts";
import { counterLines } from "./counters.ts";
import { lookedAtText, stateFindings } from "./findings.ts";
import { OLD_SECONDS } from "./members.ts";
import { STATE_TABLES, type StateReport } from "./report.ts";

/** For each table, so that a screen has room left. */
const FINDINGS_MAX = 3;

export const FIRST_LOOK = "the first look at the tree is not complete";

/** `hasOthers`: other lines name a suspect, so "no findings" would be wrong. */
export function stateLines(report: StateReport, hasOthers: boolean = false): string[] {
  const findings = stateFindings(report);
  const lines = STATE_TABLES.flatMap((name) => {
    const own = findings.filter(({ table }) => table === name);
    const rest = own.length > FINDINGS_MAX ? `; and ${own.length - FINDINGS_MAX} more` : "";
    return own.slice(0, FINDINGS_MAX)
      .map(({ label, text }, i) => `${label}: ${text}${i === FINDINGS_MAX - 1 ? rest : ""}`);
  });
  if (report.counters !== undefined) lines.unshift(...counterLines(report.counters, FINDINGS_MAX));
  if (lines.length === 0 && !hasOthers) lines.push(`no findings in ${lookedAtText(report)}`);
  else if (!report.knowsRises) lines.push("it is too early to judge the growth of the tree");
  if (report.ageSeconds >= OLD_SECONDS) {
    lines.push(`the last look at the tree is ${numberText(report.ageSeconds)} s old`);
  }
  return lines;
}
