// The part of the verdict that looks ahead: what the self-tests and the checks from outside have
// found, what that means for a stop, and what nobody has checked. health.ts has the rest.

import type { Sid } from "../../base/ids.ts";
import { failedDifferences } from "./addresses.ts";
import {
  failureText,
  isBetween,
  isDisabling,
  isGrave,
  type SelfTestCode,
  type SelfTestFailure,
} from "../../server/admin/self_test_report.ts";
import { obstacleOf } from "../../server/admin/prospects.ts";
import {
  active,
  doubtsOf,
  type EnsembleView,
  isCurrent,
  leaderOf,
  nameOf,
  namesOf,
  type SeenMember,
  sidsOf,
  testersOf,
  withRole,
} from "./ensemble_view.ts";

const ADVICE: Readonly<Record<SelfTestCode, string>> = {
  "disk-hangs": "check its disk and the log of its system",
  "disk-fails": "check the device and the permissions of that folder",
  "disk-unwritable": "free some space or inodes, or mount the disk for writing",
  "files-missing": "do not stop it; its log names the files, and what keeps it from writing them",
  "few-handles": "raise its limit of open files, or lower maxCnxns",
  "port-closed": "check its server.N line, the firewall, and what else listens on that port",
  "certificate-expired": "renew it; without sslQuorumReloadCertFiles=true, restart the member then",
  "certificate-unfit":
    "issue it for clients too, or name one for clients in ssl.quorum.client.keyStore.location",
  "election-port-unreachable":
    "check names, firewalls, certificates and logins between the members",
  "quorum-port-unreachable": "open that port between all members: any of them may lead next",
  "certificate-ends": "renew it",
  "certificate-not-loaded":
    "check the files; if they are right, restart it, or set sslQuorumReloadCertFiles=true",
};

interface SelfTestFinding {
  readonly code: SelfTestCode;
  readonly members: readonly SeenMember[];
  readonly reason: string;
  readonly advice: string;
}

/** The gravest come first. Those at an address that differs are left to addresses.ts. */
export function selfTestFindings(view: EnsembleView): SelfTestFinding[] {
  const { members } = view;
  const explained = failedDifferences(view).flatMap(({ failures }) => failures);
  const rank = (failure: SelfTestFailure): number =>
    isGrave(failure.code) ? 0 : isBetween(failure) ? 1 : 2;
  const areLooking = (member: SeenMember, { other }: SelfTestFailure): boolean =>
    [member, members.find(({ sid }) => sid === other)].every((one) =>
      one?.facts.state === "looking"
    );
  const found = members.flatMap((member) =>
    [...member.selfTestReport?.failures ?? [], ...member.outside]
      .filter((failure) => !explained.includes(failure))
      .filter((failure) => isCurrent(failure, members) || areLooking(member, failure)).map((
        failure,
      ) => ({
        member,
        failure,
      }))
  ).sort((a, b) => rank(a.failure) - rank(b.failure)).map(({ member, failure }) => {
    const isOwn = failure.other === null || isBetween(failure);
    return {
      code: failure.code,
      members: isOwn ? [member] : members.filter(({ sid }) => sid === failure.other),
      reason: isOwn ? `${nameOf(member)}: ${failureText(failure)}` : failureText(failure),
      advice: ADVICE[failure.code],
    };
  });
  // Several members may have seen the same certificate.
  return [...new Map(found.map((finding) => [finding.reason, finding])).values()];
}

/**
 * Why the `voters` that serve may be unable to elect and commit, or null. `fit` are those of them that
 * pass the other checks. `isWary`: a test that has not passed counts as failed.
 */
export function whyNoSuccession(
  { members, rule }: EnsembleView,
  voters: readonly SeenMember[],
  fit: readonly SeenMember[],
  isWary: boolean,
): string | null {
  const reports = new Map<Sid, readonly SelfTestFailure[]>();
  const outside = new Map<Sid, string>();
  for (const member of withRole(members, "leader", "follower")) {
    const { sid, selfTestReport } = member;
    if (sid === null) continue;
    const seen = member.outside.find(isDisabling);
    if (seen !== undefined) outside.set(sid, `${nameOf(member)}: ${seen.why}`);
    if (selfTestReport === null) continue;
    const doubts = isWary ? [...selfTestReport.doubts, ...refusals(member, members)] : [];
    reports.set(sid, [...selfTestReport.failures, ...doubts]);
  }
  return obstacleOf({
    voters: [...sidsOf(voters)],
    fit: [...sidsOf(fit)],
    leader: leaderOf(voters)?.sid ?? null,
    isQuorum: (sids) => rule?.holds(sids) === true,
    outside,
  }, reports);
}

/** A member that tests itself also answers tests. It is mute only if it refuses the certificate. */
const refusals = (
  { selfTestReport }: SeenMember,
  members: readonly SeenMember[],
): SelfTestFailure[] =>
  members.filter(({ sid, selfTestReport: own }) =>
    own !== null && sid !== null && selfTestReport?.mute.includes(sid)
  )
    .map(({ sid }) => ({
      code: "election-port-unreachable",
      other: sid,
      why: "it closes the connection at once; its log has the reason",
    }));

/** For the end of the line with the verdict. Empty if all was checked. */
export function notChecked({ members }: EnsembleView): string {
  const all = active(members);
  const voters = withRole(members, "leader", "follower");
  const untesting = all.filter(({ selfTestReport }) => selfTestReport === null);
  const alone = untesting.filter((member) => !voters.includes(member));
  const mute = untesting.filter((member) => voters.includes(member));
  const unreached = voters.length < 2
    ? []
    : voters.filter((member) =>
      !member.isTestedFromOutside && testersOf(member, members).length === 0
    );
  const open = all.filter((member) => doubtsOf(member, members).length > 0);
  const parts = [
    [mute, `whether ${namesOf(mute)} can write new files and connect to the others`],
    [alone, `whether ${namesOf(alone)} can write new files`],
    [unreached, `the ports and certificates of ${namesOf(unreached)}`],
    [open, `tests of ${namesOf(open)} that have not ended`],
  ] as const;
  const texts = parts.filter(([some]) => some.length > 0).map(([, text]) => text);
  return texts.length === 0 ? "" : `; not checked: ${texts.join("; ")}`;
}
