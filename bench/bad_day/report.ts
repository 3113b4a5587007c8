// Judges where zkpeer is worse than Java beyond noise, and prints the table with the trials that
// could not run.

import { aligned } from "../support/table.ts";
import type { Figures } from "./figures.ts";

export type Result = Figures | { readonly failure: string };

export interface Row {
  readonly name: string;
  zkpeer: Result;
  Java: Result;
  /** The cores were so busy that its times may be too long. */
  isCrowded: boolean;
}

interface Column {
  readonly key: keyof Figures;
  readonly title: string;
  /** By how much a second trial of Java could exceed this figure of it. */
  noise(java: number): number;
  text(figure: number): string;
}

const seconds = (ms: number): string => ms === Infinity ? "never" : (ms / 1000).toFixed(1);
/** Where clients are disconnected at all, chance decides about some of them. */
const some = (java: number): number => Math.ceil(java / 4);

const COLUMNS: readonly Column[] = [
  { key: "elections", title: "elections", noise: () => 0, text: String },
  { key: "disconnects", title: "disconnects", noise: some, text: String },
  { key: "expired", title: "expired", noise: () => 0, text: String },
  { key: "inDoubt", title: "in doubt", noise: some, text: String },
  { key: "pauseMs", title: "pause", noise: (java) => Math.max(500, java / 4), text: seconds },
  // Sessions expire at whole ticks, and a follower reports its sessions every half tick.
  { key: "lockMs", title: "lock free", noise: () => 3000, text: seconds },
];

/** The titles of the columns in which `ours` is worse. */
export const worseIn = (ours: Figures, java: Figures): string[] =>
  COLUMNS.filter(({ key, noise }) => ours[key] > java[key] + noise(java[key]))
    .map(({ title }) => title);

/** `isComplete`: every trial has its figures. */
export function reportOf(rows: readonly Row[]): { text: string; isComplete: boolean } {
  const head = ["zkpeer / Java", ...COLUMNS.map(({ title }) => title), ""];
  const table = aligned([head, ...rows.map(cellsOf)], [false, ...COLUMNS.map(() => true), false]);
  const failures = rows.flatMap((row) =>
    (["zkpeer", "Java"] as const).flatMap((kind) => {
      const result = row[kind];
      return "failure" in result ? [`  ${row.name}, ${kind}: ${result.failure}\n`] : [];
    })
  );
  const verdicts = rows.map(verdictOf).filter((verdict) => verdict !== null);
  const worse = verdicts.filter((titles) => titles.length > 0).length;
  const text = `${table}
Times are in seconds; "never" means not before the trial ended.
zkpeer is worse than Java in ${worse} of the ${verdicts.length} rows that were compared.
${failures.length === 0 ? "" : `\nThese trials have no result:\n${failures.join("")}`}`;
  return { text, isComplete: failures.length === 0 };
}

/** Null if a side has no figures. */
const verdictOf = ({ zkpeer, Java }: Row): string[] | null =>
  "failure" in zkpeer || "failure" in Java ? null : worseIn(zkpeer, Java);

function cellsOf(row: Row): string[] {
  const figures = COLUMNS.map(({ key, text }) =>
    [row.zkpeer, row.Java].map((side) => "failure" in side ? "-" : text(side[key])).join(" / ")
  );
  const verdict = verdictOf(row);
  const remarks = [
    ...verdict === null ? ["NOT COMPARED"] : [],
    ...verdict?.length ? [`WORSE: ${verdict.join(", ")}`] : [],
    ...row.isCrowded ? ["(busy machine)"] : [],
  ];
  return [row.name, ...figures, remarks.join(" ")];
}
