// What a member says about its folders `lost-history-N`; status/losses.ts judges it. A zkpeer sends
// it with its self-test report, as a line of text. The line has paths, because the command that
// restores the data needs them.

import * as z from "zod/mini";
import { readJson } from "../../base/text/json.ts";
import { shellWord } from "../../base/text/safe.ts";

export interface LostHistoryReport {
  /** The folder in `dataDir`, and that in `dataLogDir`, which may be the same. */
  readonly snapshots: string;
  readonly logs: string;
  /** Both are null if the folder has no record, as from 1.2.0 and before. */
  readonly isProven: boolean | null;
  readonly zxid: string | null;
}

const LABEL = "Lost: ";
/** The line tells so many folders, the proven ones first. */
const TOLD_MAX = 20;
const PATH = z.string().check(z.regex(/^[^-]/));
const REPORTS = z.array(z.object({
  snapshots: PATH,
  logs: PATH,
  isProven: z.nullable(z.boolean()),
  zxid: z.nullable(z.string().check(z.regex(/^0x[\da-f]{1,16}$/))),
}));

/** Empty without such a folder. */
export function lostLine(reports: readonly LostHistoryReport[]): string {
  const rank = ({ isProven }: LostHistoryReport): number => isProven === true ? 0 : 1;
  const told = reports.toSorted((a, b) => rank(a) - rank(b)).slice(0, TOLD_MAX);
  return told.length === 0 ? "" : `${LABEL}${JSON.stringify(told)}\n`;
}

export function lostHistoriesIn(text: string): LostHistoryReport[] {
  const line = text.split("\n").find((line) => line.startsWith(LABEL));
  return line === undefined ? [] : readJson(REPORTS, line.slice(LABEL.length)) ?? [];
}

/** The command that copies the znodes of a lost history into the ensemble at `servers`. */
export function restoreCommand(
  { snapshots, logs, zxid }: Omit<LostHistoryReport, "isProven">,
  servers: string | null,
): string {
  const logDir = logs === snapshots ? "" : ` --data-log-dir ${shellWord(logs)}`;
  return `zkpeer restore ${shellWord(snapshots)}${logDir} --to ${zxid ?? "latest"} --path / ` +
    `--confirm --into ${shellWord(servers ?? "HOST:PORT")}`;
}

export const foldersOf = (
  { snapshots, logs }: Pick<LostHistoryReport, "snapshots" | "logs">,
): string => [...new Set([snapshots, logs])].join(" and ");
