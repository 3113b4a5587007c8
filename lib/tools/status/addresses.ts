// Finds members that others know under another address than their own, as after a move. Lines may
// rightly differ, by a name or a proxy. So a difference is a fault only where a test has failed.

import { bracketed, isAnyHost } from "../../base/address.ts";
import type { Sid } from "../../base/ids.ts";
import type { Note } from "./losses.ts";
import { isBetween } from "../../server/admin/self_test_report.ts";
import {
  type EnsembleView,
  type Line,
  nameOf,
  namesOf,
  type SeenFailure,
  type SeenMember,
  withRole,
} from "./ensemble_view.ts";

export interface Difference {
  readonly member: SeenMember;
  readonly own: Line;
  readonly other: Line;
  /** The voters that have the other line. */
  readonly holders: readonly SeenMember[];
  /** The tests of the other address that have failed. */
  readonly failures: readonly SeenFailure[];
  /** Those that are under way. */
  readonly doubts: readonly SeenFailure[];
}

export const addressesText = ({ addresses }: Line): string =>
  addresses.map(({ host, quorumPort, electionPort }) =>
    `${bracketed(host).toLowerCase()}:${quorumPort}:${electionPort}`
  ).sort().join("|");

/** The line that `holder` has for `member`. */
const lineOf = ({ lines }: SeenMember, { sid }: SeenMember): Line | undefined =>
  sid === null ? undefined : lines?.members.get(sid);

export function differencesIn(members: readonly SeenMember[]): Difference[] {
  const voters = withRole(members, "leader", "follower");
  return voters.flatMap((member) => {
    const own = lineOf(member, member);
    if (own === undefined) return [];
    const found = new Map<string, { other: Line; holders: SeenMember[] }>();
    for (const holder of voters) {
      const other = lineOf(holder, member);
      if (other === undefined || fits(own, other)) continue;
      const text = addressesText(other);
      found.set(text, { other, holders: [...found.get(text)?.holders ?? [], holder] });
    }
    return Array.from(found, ([text, { other, holders }]) => {
      const told = (kind: "failures" | "doubts"): SeenFailure[] =>
        holders.flatMap(({ selfTestReport }) => selfTestReport?.[kind] ?? [])
          .filter((failure) => isBetween(failure) && failure.other === member.sid);
      const failures = [...told("failures"), ...member.outside.filter(({ at }) => at === text)];
      return { member, own, other, holders, failures, doubts: told("doubts") };
    });
  });
}

/** An own line with 0.0.0.0 fits any host. */
const fits = (own: Line, other: Line): boolean =>
  own.addresses.length === other.addresses.length &&
  own.addresses.every(({ host, quorumPort, electionPort }) =>
    other.addresses.some((one) =>
      one.quorumPort === quorumPort && one.electionPort === electionPort &&
      (isAnyHost(host) || one.host.toLowerCase() === host.toLowerCase())
    )
  );

export const failedDifferences = ({ members }: EnsembleView): Difference[] =>
  differencesIn(members).filter(({ failures }) => failures.length > 0);

/** A holder that does not test its links is taken to fail where another test has failed. */
export const hindersWithout = (sid: Sid, { member, holders, failures }: Difference): boolean =>
  member.sid !== sid &&
  holders.some(({ sid: own, selfTestReport }) =>
    own !== sid && (selfTestReport?.failures.some((failure) => failures.includes(failure)) ?? true)
  );

/** The view as it would be if the tests of these addresses had passed. */
export function withoutFailuresOf(
  differences: readonly Difference[],
  view: EnsembleView,
): EnsembleView {
  const isKept = (failure: SeenFailure): boolean =>
    !differences.some(({ failures, doubts }) =>
      failures.includes(failure) || doubts.includes(failure)
    );
  const members = view.members.map(({ selfTestReport, outside, ...member }) => ({
    ...member,
    outside: outside.filter(isKept),
    selfTestReport: selfTestReport &&
      {
        ...selfTestReport,
        failures: selfTestReport.failures.filter(isKept),
        doubts: selfTestReport.doubts.filter(isKept),
      },
  }));
  return { ...view, members };
}

export function differenceText({ member, own, other, holders, failures }: Difference): string {
  const failure = failures.length === 0 ? "" : `, where a test has failed: ${failures[0].why}`;
  return `${nameOf(member)} has the address ${addressesText(own)}, but ${namesOf(holders)} ` +
    `know${holders.length === 1 ? "s" : ""} it as ${addressesText(other)}${failure}`;
}

export const moveAdvice = ({ member, holders }: Difference): string =>
  `if it has moved, correct the line server.${member.sid} of ${namesOf(holders)}, and restart ` +
  "one at a time, the leader last";

/** The differences that no member tests by itself. */
export const untestedDifferences = ({ members }: EnsembleView): Note[] =>
  differencesIn(members)
    .filter(({ failures, holders }) =>
      failures.length === 0 && holders.every((one) => !one.selfTestReport)
    )
    .map((one) => ({ what: differenceText(one), advice: moveAdvice(one) }));
