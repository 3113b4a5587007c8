// One report of state from those of several members. They all have the same tree, so nothing is added
// up. But only a session's own member knows its host.

import { namedIn, type StateReport, type StateRow, withClients } from "./report.ts";

/** Reports whose ages differ by less are equally new. */
export const OLD_SECONDS = 5;

/** `hosts`: by session, from members without a report. Null if there is no report. */
export function joinedState(
  reports: readonly StateReport[],
  hosts: Iterable<readonly [string, string]> = [],
): StateReport | null {
  const age = ({ ageSeconds }: StateReport): number => Math.floor(ageSeconds / OLD_SECONDS);
  const best = reports.toSorted((a, b) =>
    Number(b.knowsRises) - Number(a.knowsRises) || age(a) - age(b) || b.seconds - a.seconds
  ).at(0);
  if (best === undefined) return null;
  const clients = new Map(hosts);
  for (const { session, client } of reports.flatMap(namedIn)) {
    if (session !== null && client !== null) clients.set(session, client);
  }
  const named = withClients(best, (session) => clients.get(session));
  // Members look at different moments, so each may name another of a znode's writers.
  const borrowing = <T extends StateRow>(rowsIn: (report: StateReport) => readonly T[]): T[] => {
    const known = reports.flatMap(rowsIn).filter(({ client }) => client !== null);
    const byPath = new Map(known.map(({ path, session, client }) => [path, { session, client }]));
    return rowsIn(named).map((row) => row.client ? row : { ...row, ...byPath.get(row.path) });
  };
  return {
    ...named,
    subtrees: borrowing(({ subtrees }) => subtrees),
    data: borrowing(({ data }) => data),
    lists: borrowing(({ lists }) => lists),
  };
}
