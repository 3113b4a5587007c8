// A badge for a README: an SVG image that says how many must cases passed.

import { escaped } from "../web/page.ts";
import { isUnrun, type Outcome } from "./outcome.ts";
import { levelCount } from "./report.ts";

const HEIGHT = 20;
/** The width of a letter of Verdana in 11 pixels, about. */
const LETTER = 6.6;
const PADDING = 12;
const [GREEN, RED] = ["#2a7d3f", "#b02a37"];

export function badgeOf(outcomes: readonly Outcome[], release: string, hasPassed: boolean): string {
  const left = `ZooKeeper ${release.split(".").slice(0, 2).join(".")}`;
  const unrun = outcomes.filter(isUnrun).length;
  const right = (levelCount(outcomes, "must") || "not tested") +
    (unrun === 0 ? "" : `, ${unrun} not run`);
  const [leftWidth, rightWidth] = [left, right].map((text) =>
    Math.round(text.length * LETTER + PADDING)
  );
  const width = leftWidth + rightWidth;
  const text = (at: number, words: string): string =>
    `<text x="${at}" y="14" text-anchor="middle">${escaped(words)}</text>`;
  const title = escaped(`${left} · ${right}`);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${HEIGHT}" role="img" aria-label="${title}">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${HEIGHT}" rx="3" fill="#444"/>`,
    `<path d="M${leftWidth} 0h${
      rightWidth - 3
    }a3 3 0 0 1 3 3v14a3 3 0 0 1-3 3H${leftWidth}z" fill="${hasPassed ? GREEN : RED}"/>`,
    `<g fill="#fff" font-family="Verdana,DejaVu Sans,sans-serif" font-size="11">`,
    text(leftWidth / 2, left) + text(leftWidth + rightWidth / 2, right),
    "</g></svg>\n",
  ].join("\n");
}
