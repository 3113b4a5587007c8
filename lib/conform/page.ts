// The results as one HTML page without scripts and without other files: a square for each case, and
// for each case that did not pass the whole conversation.

import { UNPAINTED } from "../text/palette.ts";
import type { CaseFacts, GroupOf } from "./case.ts";
import { escaped, failureText, levelCount, reference } from "./report.ts";
import type { Outcome } from "./run.ts";
import { type Rules, type Verdict, verdictOf } from "./verdict.ts";

const STYLE = `
:root{color-scheme:light dark}
body{font:15px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem}
h1{font-size:1.4rem}h2{font-size:1.1rem;margin:1.6rem 0 .3rem}
.cases{display:flex;flex-wrap:wrap;gap:.3rem}
.cases a{min-width:2.2rem;padding:.1rem .3rem;text-align:center;border-radius:.2rem;color:#fff;
text-decoration:none;font-variant-numeric:tabular-nums}
.passed{background:#2a7d3f}.failed,.fixed{background:#b02a37}.told{background:#8a5a00}
.known,.alike,.skipped{background:#667}
article{border-top:1px solid #8886;padding:.6rem 0}
article:target{outline:2px solid #2a6fdb;outline-offset:.3rem}
pre{overflow-x:auto;font-size:12px}
`;

const WORDS: { readonly [verdict in Verdict]: string } = {
  passed: "passed",
  skipped: "skipped",
  failed: "failed",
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
): string {
  const levels = [levelCount(outcomes, "must"), levelCount(outcomes, "should")];
  const total = levels.filter((part) => part !== "").join(", ");
  const sections = groups.flatMap((group) => {
    const own = outcomes.filter((outcome) => group.cases.includes(outcome.case));
    if (own.length === 0) return [];
    const squares = own.map((outcome) => square(outcome, verdictOf(outcome, rules)));
    const others = own.filter(({ result }) => result !== "passed")
      .map((outcome) => article(outcome, verdictOf(outcome, rules)));
    return [
      `<h2>${escaped(group.name)}: ${escaped(group.about)}</h2>`,
      `<div class="cases">${squares.join("")}</div>`,
      ...others,
    ];
  });
  const title = `${tested} compared with ZooKeeper ${release}`;
  return [
    "<!doctype html>",
    `<html lang="en"><head><meta charset="utf-8">`,
    `<meta name="viewport" content="width=device-width">`,
    `<title>${escaped(title)}</title><style>${STYLE}</style></head><body>`,
    `<h1>${escaped(title)}</h1><p>${escaped(total)}</p>`,
    ...sections,
    "</body></html>\n",
  ].join("\n");
}

const square = ({ case: { id, title } }: Outcome, verdict: Verdict): string => {
  const label = escaped(`${id}: ${title} (${WORDS[verdict]})`);
  const [, number] = id.split("/");
  const target = verdict === "passed" || verdict === "fixed" ? "" : ` href="#${escaped(id)}"`;
  return `<a class="${verdict}"${target} title="${label}" aria-label="${label}">${number}</a>`;
};

function article(outcome: Outcome, verdict: Verdict): string {
  const { case: one, result, wrong } = outcome;
  const head = `<article id="${escaped(one.id)}"><b>${escaped(one.id)}</b> ${escaped(one.title)}`;
  const why = wrong.map((sentence) => `<br>${escaped(sentence)}`).join("");
  if (result === "skipped") {
    return `${head}<br>skipped${
      wrong.length === 0 ? ": that release does not do it yet" : why
    }</article>`;
  }
  return `${head} <i>${WORDS[verdict]}</i>${why}<br>see ${escaped(reference(one))}` +
    `<details><summary>messages</summary><pre>${escaped(failureText(outcome, UNPAINTED))}</pre>` +
    "</details></article>";
}
