// The messages and incidents of the report, with their words and colours.

import type { IncidentRow, MessageRow, ReportData } from "../../report_data.ts";
import { pageData } from "../dom.ts";

export type Row = MessageRow | IncidentRow;

export const data = pageData<ReportData>();
export const byNumber = new Map(data.messages.map((message) => [message.n, message]));
export const protocols = [...new Set(data.messages.map(({ protocol }) => protocol))].sort();

const TOPICS: Record<string, string> = { session: "client", sync: "quorum", epoch: "quorum" };
const protocolOf = (row: Row): string => "n" in row ? row.protocol : TOPICS[row.type] ?? row.type;
export const isBad = (row: Row): boolean =>
  row.hasFailed || ("n" in row ? row.lost > 0 : row.type === "loss");
export const colourOf = (row: Row): string =>
  isBad(row) ? "bad" : "type" in row && row.type === "epoch" ? "warn" : protocolOf(row);

/** 0 if there is none. */
export const waitOf = (row: Row): number => "n" in row ? row.took ?? 0 : 0;

export function clock(time: number): string {
  const micros = Number((BigInt(data.origin) / 1000n) % 86_400_000_000n) + Math.round(time * 1000);
  return new Date(micros / 1000).toISOString().slice(11, 23) + `00${micros % 1000}`.slice(-3);
}

export const duration = (ms: number): string =>
  ms < 1000 ? `${ms.toFixed(ms < 10 ? 3 : 1)} ms` : `${(ms / 1000).toFixed(2)} s`;

export const labelOf = (message: MessageRow): string =>
  [
    message.name,
    message.target,
    message.result !== "OK" && message.result,
    message.protocol === "quorum" && message.zxid !== "0xffffffffffffffff" && message.zxid,
    (message.protocol === "election" || message.name === "connect") && message.note,
    waitOf(message) > 0 && duration(waitOf(message)),
    message.lost > 0 && `(${message.lost} bytes lost)`,
  ].filter(Boolean).join(" ");
