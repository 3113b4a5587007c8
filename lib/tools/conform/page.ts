// The results as one HTML page without scripts and without other files. It opens with the causes
// and the conversations of their cases. A square for each case follows, and skipped cases come last.

import { UNPAINTED } from "../../base/text/palette.ts";
import { CONFORM_CSS } from "../web/built.ts";
import { escaped, htmlPage } from "../web/page.ts";
import type { CaseFacts, GroupOf } from "./case.ts";
import { causesOf, NOT_YET } from "./causes.ts";
import { failureText, levelCount, reference } from "./report.ts";
import type { Outcome } from "./run.ts";
import { sentencesOf } from "./sentences.ts";
import { type Rules, type Verdict, verdictOf } from "./verdict.ts";

const WORDS: { readonly [verdict in Verdict]: string } = {
  passed: "passed",
  skipped: "skipped",
  failed: "failed",
  unrun: "not run",
  told: "failed, does not count",
  known: "known to fail",
  fixed: "passes, but is in the list of known failures",
  alike: "fails on the reference server too",
};

export function pageOf(
  outcomes: readonly Outcome[],
  groups: readonly GroupOf<CaseFacts>[],
  release: string,
  tested: string,
  rules: Rules,
  changes: readonly string[],
  applications = "",
): string {
  const levels = [levelCount(outcomes, "must"), levelCount(outcomes, "should")];
  const total = levels.filter((part) => part !== "").join(", ");
  const sections = groups.flatMap((group) => {
    const own = outcomes.filter((outcome) => group.cases.includes(outcome.case));
    if (own.length === 0) return [];
    const squares = own.map((outcome) => square(outcome, verdictOf(outcome, rules)));
    return [
      `<h2>${escaped(group.name)}: ${escaped(group.about)}</h2>`,
      `<div class="cases">${squares.join("")}</div>`,
    ];
  });
  const part = (heading: string, ...verdicts: Verdict[]): string[] => {
    const articles = verdicts.flatMap((verdict) =>
      outcomes.filter((one) => verdictOf(one, rules) === verdict).map((one) =>
        article(one, verdict)
      )
    );
    return articles.length === 0 ? [] : [`<h2>${heading}: ${articles.length}</h2>`, ...articles];
  };
  const causes = causesOf(outcomes, rules);
  const list = causes.map(({ text }, i) => `<li><a href="#cause-${i}">${escaped(text)}</a></li>`);
  // A proxy may differ in several ways in one case. Its square leads to the worst.
  const isFirst = (outcome: Outcome, at: number): boolean =>
    causes.findIndex(({ outcomes }) => outcomes.some((one) => one.case === outcome.case)) === at;
  const failures = [
    ...causes.length === 0 ? [] : [`<h2>Causes, worst first</h2><ol>${list.join("")}</ol>`],
    ...causes.flatMap(({ text, outcomes }, i) => [
      `<h2 id="cause-${i}">${escaped(text)}</h2>`,
      ...outcomes.map((one) => article(one, verdictOf(one, rules), isFirst(one, i))),
    ]),
    ...part("Known failures", "fixed", "known", "alike"),
  ];
  const legend = [...new Set(outcomes.map((one) => verdictOf(one, rules)))]
    .map((verdict) => `<span class="${verdict}">${WORDS[verdict]}</span>`);
  const title = `${tested} compared with ZooKeeper ${release}`;
  const body = [
    `<h1>${escaped(title)}</h1><p>${escaped(total)}</p>`,
    ...changes.length === 0 ? [] : [`<pre>${escaped(changes.join("\n"))}</pre>`],
    ...failures.length === 0 ? ["<p>No case failed.</p>"] : failures,
    applications,
    `<h2>All cases</h2><div class="cases">${legend.join("")}</div>`,
    ...sections,
    ...part("Skipped", "skipped"),
  ].join("\n");
  return htmlPage({ title, body, style: CONFORM_CSS });
}

const square = ({ case: { id, title } }: Outcome, verdict: Verdict): string => {
  const label = escaped(`${id}: ${title} (${WORDS[verdict]})`);
  const [, number] = id.split("/");
  const target = verdict === "passed" ? "" : ` href="#${escaped(id)}"`;
  return `<a class="${verdict}"${target} title="${label}" aria-label="${label}">${number}</a>`;
};

function article(outcome: Outcome, verdict: Verdict, hasId = true): string {
  const { case: one, wrong } = outcome;
  const id = hasId ? ` id="${escaped(one.id)}"` : "";
  const head = `<article${id}><b>${escaped(one.id)}</b> ${escaped(one.title)}`;
  const why = sentencesOf(outcome).map((sentence) => `<br>${escaped(sentence)}`).join("");
  if (verdict === "skipped") {
    return `${head}<br>skipped${wrong.length === 0 ? `: ${NOT_YET}` : why}</article>`;
  }
  return `${head} <i>${WORDS[verdict]}</i>${why}<br>see ${escaped(reference(one))}` +
    `<details><summary>messages</summary><pre>${escaped(failureText(outcome, UNPAINTED))}</pre>` +
    "</details></article>";
}
