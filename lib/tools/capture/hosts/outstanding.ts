// Chooses the hosts for a table that has no room for all.

import type { HostRow } from "../host_rows.ts";

export const bytesOf = ({ sent, received }: HostRow): number => sent.bytes + received.bytes;

/** How far a host stands out in each column. */
const COLUMNS: readonly ((row: HostRow) => number)[] = [
  bytesOf,
  ({ expiredSessions }) => expiredSessions,
  ({ errors }) => errors,
  ({ longestMs, unansweredMs }) => Math.max(longestMs ?? 0, unansweredMs ?? 0),
  ({ connections }) => connections,
  ({ closedByServer, closedByUnknown }) => closedByServer + closedByUnknown,
  ({ sent }) => sent.records,
  ({ timeouts: [first] }) => first === undefined ? 0 : Math.abs(first.askedMs - first.givenMs),
  ({ errors, replies }) => errors / Math.max(1, replies),
  ({ opened }) => opened,
  ({ usualMs }) => usualMs ?? 0,
];

/**
 * `count` of the rows, by bytes. The host with the trouble is often a quiet one, so the first host
 * of each column is chosen, then the second of each, and so on.
 */
export function outstanding(rows: readonly HostRow[], count: number): HostRow[] {
  const byBytes = (a: HostRow, b: HostRow): number => bytesOf(b) - bytesOf(a);
  const sorted = [...rows].sort(byBytes);
  if (rows.length <= count) return sorted;
  const rankings = COLUMNS.map((valueOf) =>
    sorted.filter((row) => valueOf(row) > 0).sort((a, b) => valueOf(b) - valueOf(a))
  );
  const chosen = new Set<HostRow>();
  for (let place = 0; place < rows.length && chosen.size < count; place++) {
    for (const ranking of rankings) {
      if (place < ranking.length && chosen.size < count) chosen.add(ranking[place]);
    }
  }
  return [...chosen].sort(byBytes);
}
