// Prints the results of a bad day: one row for each library, and a line for each difference.

import type { Figures, Result } from "./figures.ts";
import { hasTwoHolders, type Verdict } from "./judge.ts";

/** An event counts as late after this time, whatever the reason is. */
const LATE_MS = 1000;

const seconds = (ms: number): string => ms === Infinity ? "never" : (ms / 1000).toFixed(1);
const sum = (numbers: number[]): number => numbers.reduce((a, b) => a + b, 0);

type Session = Figures & Pick<Result, "timeoutMs">;

const COLUMNS: Readonly<Record<string, (sessions: Session[]) => string | number>> = {
  "disconnects": (all) => sum(all.map(({ disconnects }) => disconnects)),
  "first, % of timeout": (all) => {
    const share = Math.min(
      ...all.map((one) => (one.states[0]?.afterMs ?? Infinity) / one.timeoutMs),
    );
    return share === Infinity ? "-" : Math.round(100 * share);
  },
  "expired": (all) => all.filter(({ isExpired }) => isExpired).length,
  "longest wait, s": (all) => seconds(Math.max(...all.map(({ longestWaitMs }) => longestWaitMs))),
  "late events": (all) =>
    all.flatMap((one) => one.eventDelaysMs).filter((ms) => ms > LATE_MS).length,
  "holders": (all) => all.filter(({ hasHeld }) => hasHeld).length,
  "last lock free, s": (all) => {
    const times = all.map(({ lockFreeAfterMs }) => lockFreeAfterMs).filter(Number.isFinite);
    return times.length === 0 ? "-" : seconds(Math.max(...times));
  },
  "second holders": (all) => all.filter((one) => hasTwoHolders(one, one.timeoutMs)).length,
};

/** Each entry has zkpeer's figure, then Java's. */
export function tableOf(results: readonly Result[]): string {
  const rows = [...new Set(results.map(({ library }) => library))].map((library) => {
    const own = results.filter((result) => result.library === library);
    const sides = ["ours", "java"].map((side) =>
      own.map((result) => ({ ...result[side], timeoutMs: result.timeoutMs }))
    );
    return [library.name, ...Object.values(COLUMNS).map((column) => sides.map(column).join(" / "))];
  });
  const all = [["zkpeer / Java", ...Object.keys(COLUMNS)], ...rows];
  const widths = all[0].map((_, at) => Math.max(...all.map((row) => row[at].length)));
  return all.map((row) => row.map((text, at) => text.padEnd(widths[at])).join("  ").trimEnd())
    .join("\n");
}

export function lineOf({ library, role, place, timeoutMs }: Result, verdict: Verdict): string {
  const { kind, change, ours, java } = verdict;
  const isCount = kind === "disconnects" || kind === "session";
  const figures = [ours, java].map((value) => isCount ? value : seconds(value)).join(" / ");
  const what = kind === "event" ? `event at ${change}` : kind === "session" ? "session lost" : kind;
  return `${library.name}, ${role.name} of ${
    timeoutMs / 1000
  } s at the ${place}: ${what} ${figures}`;
}

/** What the library has said at each side, for the search for a cause. */
export function statesOf({ ours, java }: Result): string {
  const said = ({ states }: Figures) =>
    states.map(({ state, afterMs }) => `${state} ${seconds(afterMs)}`).join(", ") || "nothing";
  return `${said(ours)} / ${said(java)}`;
}
