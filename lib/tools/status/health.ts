// Judges an ensemble: the verdict, its reasons, and what to do. Each check is one function.
// docs/protocol/heuristics.md lists their codes.

import { counterOf, hex, type Sid } from "../../base/ids.ts";
import {
  differenceText,
  failedDifferences,
  hindersWithout,
  moveAdvice,
  withoutFailuresOf,
} from "./addresses.ts";
import { differingMembers } from "./different_data.ts";
import { emptyStartText } from "../../server/admin/empty_member.ts";
import { gaugeOf } from "./facts.ts";
import { lateMembers } from "./lateness.ts";
import { provenLosses } from "./losses.ts";
import { notChecked, selfTestFindings, whyNoSuccession } from "./next_election.ts";
import { isGrave, type SelfTestCode } from "../../server/admin/self_test_report.ts";
import {
  active,
  type EnsembleView,
  LAG_MS,
  lagOf,
  leaderOf,
  linksOfLeader,
  nameOf,
  namesOf,
  type Rule,
  type SeenMember,
  sidsOf,
  SLOW_FLUSH_MS,
  withRole,
} from "./ensemble_view.ts";
import {
  adviceFor,
  isShutOut,
  isSilent,
  type Silence,
  TOO_SLOW,
} from "../../server/admin/silence.ts";
import { type Unknown, unknowns } from "./unknowns.ts";
import { wrongIds } from "./wrong_ids.ts";

export type Verdict = "healthy" | "degraded" | "down";

export interface Finding {
  readonly code:
    | "no-quorum"
    | "two-leaders"
    | "wrong-id"
    | "data-lost"
    | "digests-differ"
    | "memberships-differ"
    | "addresses-differ"
    | "member-down"
    | "member-waits"
    | "member-syncing"
    | "member-outside"
    | "member-late"
    | "member-lags"
    | "member-ahead"
    | "no-spare-voter"
    | "disk-full"
    | "disk-slow"
    | "memory-full"
    | "zxid-near-end"
    | "not-asked"
    | SelfTestCode;
  readonly members: readonly SeenMember[];
  readonly reason: string;
  readonly advice: string;
  /** The advice ends with this command, which must not be broken into lines. */
  readonly command?: string;
}

export interface Health {
  readonly verdict: Verdict;
  readonly reason: string;
  /** The worst comes first. */
  readonly findings: readonly Finding[];
  readonly unknown: readonly Unknown[];
}

/** The last sixteenth of the counter lasts three days at 1,000 writes a second. */
const COUNTER_HIGH = 0xf0000000n;
const NAME_ALL = "give the zoo.cfg, or the client ports of all members";
const COMPARE = "find the right data with zkpeer observe --compare, and follow " +
  "docs/operate/ensembles.md#if-a-member-and-its-leader-differ";

const CHECKS = [
  leaders,
  ids,
  quorum,
  provenLosses,
  digests,
  memberships,
  outdated,
  addresses,
  graveFailures,
  absent,
  dropped,
  late,
  disks,
  memories,
  lags,
  ahead,
  otherFailures,
  spare,
  succession,
  counter,
  unasked,
];

export function healthOf(view: EnsembleView): Health {
  const findings = CHECKS.flatMap((check) => [...check(view)]);
  const isDown = findings.some(({ code }) => code === "no-quorum" || code === "two-leaders");
  return {
    verdict: isDown ? "down" : findings.length > 0 ? "degraded" : "healthy",
    reason: (findings[0]?.reason ?? allWell(view)) + (isDown ? "" : notChecked(view)),
    findings,
    unknown: [...unknowns(view)],
  };
}

export interface StopAnswer {
  readonly isSafe: boolean;
  readonly reason: string;
}

/**
 * Whether the others could elect and commit without this member, and no data would be replaced.
 * Each of them counts by its own list of voters. In doubt, the answer is no.
 */
export function mayStop(
  view: EnsembleView,
  sid: Sid,
  { acceptsDifferentData = false }: { readonly acceptsDifferentData?: boolean } = {},
): StopAnswer {
  const no = (reason: string) => ({ isSafe: false, reason });
  const { members, rule } = view;
  const [grave] = [leaders, quorum, outdated, dropped, ahead]
    .flatMap((check) => [...check(view)]);
  if (grave !== undefined) return no(grave.reason);
  const leader = leaderOf(members);
  if (leader?.facts.role === "standalone") return no("it is the only server");
  if (leader === null && members.some(({ facts }) => isShutOut(facts))) {
    return no([...unasked(view)][0].reason);
  }
  if (rule === null) return no("the voters are unknown; give the zoo.cfg");
  if (leader === null) return no(`the leader did not answer; ${NAME_ALL}`);
  // An election, too, makes each zkpeer with other data copy the tree of the new leader.
  const [different] = acceptsDifferentData ? [] : digests(view);
  if (different !== undefined) {
    return no(`${different.reason}, and a restart or an election may replace it; ${COMPARE}`);
  }
  // It would come back with an older tree than it has acknowledged, and vote with that.
  const unsaved = selfTestFindings(view).find(({ code, members }) =>
    code === "files-missing" && sidsOf(members).has(sid)
  );
  if (unsaved !== undefined) return no(unsaved.reason);
  const others = withRole(members, "leader", "follower").filter((one) => one.sid !== sid);
  const differences = failedDifferences(view);
  // A member ignores votes for one that its lines lack, and cannot follow one at a wrong address.
  if (leader.sid === sid) {
    const [discord] = [
      ...Array.from(memberships({ members: others, rule }), ({ reason }) => reason),
      ...differences.filter((one) => hindersWithout(sid, one)).map(differenceText),
    ];
    if (discord !== undefined) return no(`it leads, and ${discord}; restart the leader last`);
  }
  // Its restart is the cure for its own wrong line, and the open links do not need that address.
  const cured = differences.filter(({ holders }) => sidsOf(holders).has(sid));
  const rules = new Map(others.map((one) => [one.membership, one.rule]));
  const answers = [...rules.size > 0 ? rules.values() : [rule]].map((own) =>
    remainsQuorum({ ...withoutFailuresOf(cured, view), rule: own ?? rule }, sid)
  );
  const refusal = answers.find((answer) => answer?.isSafe === false);
  if (refusal) return refusal;
  const yes = answers.find((answer) => answer !== null);
  if (!yes) return { isSafe: true, reason: "it does not vote" };
  const election = leader.sid === sid ? "; it leads, so clients will wait for an election" : "";
  return { isSafe: true, reason: `${yes.reason}${election}${notChecked(view)}` };
}

/** The answer by one list of voters. Null if the stop changes nothing for that list. */
function remainsQuorum(view: EnsembleView & { rule: Rule }, sid: Sid): StopAnswer | null {
  const no = (reason: string): StopAnswer => ({ isSafe: false, reason });
  const { rule } = view;
  if (!rule.voters.has(sid) && leaderOf(view.members)?.sid !== sid) return null;
  const voters = servingVoters(view).filter((voter) => voter.sid !== sid);
  const rest = voters.filter((voter) => !voter.isLagging && !voter.facts.isDiskFull);
  if (!rule.holds(sidsOf(rest))) {
    return no(
      `${rest.length} of ${rule.voters.size} voters would remain in good order, which is not a quorum`,
    );
  }
  const obstacle = whyNoSuccession(view, voters, rest, true);
  if (obstacle !== null) return no(`the others may be unable to elect and commit: ${obstacle}`);
  return { isSafe: true, reason: `a quorum remains with ${namesOf(rest)}` };
}

const servingVoters = ({ members, rule }: EnsembleView) =>
  withRole(members, "leader", "follower")
    .filter(({ sid }) => rule === null || sid === null || rule.voters.has(sid));

const isUnasked = ({ address, facts }: SeenMember): boolean => address === null || isShutOut(facts);

/** Without a membership, every listed member that is not an observer counts as a voter. */
const voterCount = ({ members, rule }: EnsembleView): number =>
  rule?.voters.size ?? members.length - withRole(members, "observer").length;

const isQuorum = (view: EnsembleView, some: readonly SeenMember[]): boolean =>
  view.rule?.holds(sidsOf(some)) ?? some.length > voterCount(view) / 2;

/** The serving voters without which there is no quorum. */
function indispensable(view: EnsembleView): SeenMember[] {
  const voters = servingVoters(view);
  return voters.filter((one) => !isQuorum(view, voters.filter((other) => other !== one)));
}

function allWell(view: EnsembleView): string {
  const { members, rule } = view;
  if (members.length === 1) return "the only server serves clients";
  const needed = indispensable(view);
  const margin = needed.length === 0 ? "any one may fail" : `the quorum needs ${namesOf(needed)}`;
  return rule === null
    ? `all ${members.length} listed members serve`
    : `all ${members.length} members serve, and ${margin}`;
}

// ---- the checks -----------------------------------------------------------------------------------

function* leaders(view: EnsembleView): Iterable<Finding> {
  const members = withRole(view.members, "leader", "standalone");
  if (members.length < 2) return;
  yield {
    code: "two-leaders",
    members,
    reason: `${namesOf(members)} each lead or stand alone`,
    advice:
      "a leader that is cut off gives up after syncLimit; if this lasts, these are separate " +
      "ensembles: stop the writers, and compare the server.N lines",
  };
}

function ids(view: EnsembleView): Finding[] {
  const advice = "write the N of each server's own server.N line into the file myid in its " +
    "dataDir, and restart the changed ones; if the ids are right, check the addresses";
  return wrongIds(view).map((found) => ({ code: "wrong-id", ...found, advice }));
}

function* quorum(view: EnsembleView): Iterable<Finding> {
  const { members, rule } = view;
  const lost = (reason: string): Finding => ({
    code: "no-quorum",
    members: [],
    reason: `no quorum: ${reason}`,
    advice: `start the voters that are down; if they run, ${
      ids(view).length > 0 ? "mend their ids" : "check the quorum and election ports between them"
    }`,
  });
  // Members that are too slow may be frozen, but they may also be the rest of a quorum.
  const slow = members.filter(({ facts }) => facts.state === "slow");
  const unlessSlow = (finding: Finding): Finding =>
    slow.length === 0 || !isQuorum(view, [...slow, ...servingVoters(view)]) ? finding : {
      ...finding,
      reason: `no quorum can be seen: ${namesOf(slow)} did not answer in time`,
      advice: adviceFor(TOO_SLOW, "srvr"),
    };
  if (active(members).length === 0) {
    if (members.some(({ facts }) => isShutOut(facts))) return;
    const advice = "check the addresses, and start the servers";
    return yield unlessSlow(
      members.every(({ facts }) => isSilent(facts))
        ? { ...lost("no member answers"), advice }
        : lost("no member that was asked has a leader"),
    );
  }
  if (rule === null || [...leaders(view)].length > 0) return;
  const possibleVoters = members.filter(({ sid }) => sid === null || rule.voters.has(sid));
  if (possibleVoters.some(isUnasked)) return;
  const voters = servingVoters(view);
  if (withRole(members, "leader", "standalone").length === 0) {
    // With leaderServes=no, the leader answers as if it were looking.
    const isHidden = voters.length === rule.voters.size - 1 &&
      possibleVoters.some(({ facts }) => facts.state === "looking");
    if (!isHidden) yield unlessSlow(lost("no leader answers"));
  } else if (!isQuorum(view, voters) && rule.voters.size > 2) { // one of two may have an oracle
    yield unlessSlow(lost(`${voters.length} of ${rule.voters.size} voters can be seen serving`));
  }
}

function* digests(view: EnsembleView): Iterable<Finding> {
  const members = differingMembers(view);
  if (members.length === 0) return;
  yield {
    code: "digests-differ",
    members,
    reason: `digests or numbers of znodes show different data on ${namesOf(members)}`,
    advice: `restart no member yet; ${COMPARE}`,
  };
}

function* memberships({ members }: EnsembleView): Iterable<Finding> {
  const ideas = [...new Set(members.flatMap(({ membership }) => membership ?? []))];
  if (ideas.length < 2) return;
  const sides = ideas.map((idea) =>
    `${idea} (${namesOf(members.filter(({ membership }) => membership === idea))})`
  );
  yield {
    code: "memberships-differ",
    members: [],
    reason: `the members disagree on the membership: ${sides.join(" against ")}`,
    advice: "if these addresses are of one ensemble, give all members the same server.N lines, " +
      "and restart the changed ones one at a time, the leader last",
  };
}

/** If no member tells its membership, the voters come from a zoo.cfg, which may be old. */
function* outdated({ members, rule }: EnsembleView): Iterable<Finding> {
  const leader = leaderOf(members);
  if (leader === null || rule === null) return;
  if (members.some(({ membership }) => membership !== null)) return;
  const least = gaugeOf(leader.facts, "quorum_size") ??
    1 + (gaugeOf(leader.facts, "synced_followers") ?? 0);
  if (least <= rule.voters.size) return;
  yield {
    code: "memberships-differ",
    members: [],
    reason:
      `the leader counts ${least} voters, but the given server.N lines name ${rule.voters.size}`,
    advice: "give the zoo.cfg that the leader uses",
  };
}

function addresses(view: EnsembleView): Finding[] {
  return failedDifferences(view).map((one) => ({
    code: "addresses-differ",
    members: one.holders,
    reason: differenceText(one),
    advice: `${moveAdvice(one)}; otherwise check the way to that address`,
  }));
}

function* absent(view: EnsembleView): Iterable<Finding> {
  const { members } = view;
  const misnamed = ids(view).flatMap((finding) => finding.members);
  const outside = members.filter(({ facts }) =>
    facts.state === "serving" ? facts.role === "read-only" : facts.state === "looking"
  );
  const areLinked = (linksOfLeader(members) ?? 0) >=
    withRole(members, "follower", "observer").length + outside.length;
  for (const member of members.filter((one) => !isUnasked(one) && !misnamed.includes(one))) {
    const start = member.processReport?.emptyStart ?? null;
    if (member.facts.state !== "serving" && isSilent(member.facts)) {
      yield { code: "member-down", members: [member], ...silenceText(member, member.facts) };
    } else if (start !== null && start.state !== "voted") {
      yield { code: "member-waits", members: [member], ...emptyStartText(start, nameOf(member)) };
    } else if (outside.includes(member) && areLinked) {
      yield {
        code: "member-syncing",
        members: [member],
        reason: `${nameOf(member)} has not finished its sync with the leader${lastEndOf(member)}`,
        advice: "wait; if the sync starts again and again, raise initLimit on all members",
      };
    } else if (outside.includes(member) && active(members).length > 0) {
      yield {
        code: "member-outside",
        members: [member],
        reason: `${nameOf(member)} runs, but is still looking for the leader or syncing${
          lastEndOf(member)
        }`,
        advice: lastEndOf(member) === ""
          ? "if this lasts, read its log, and check its myid, its server.N lines, initLimit and " +
            "its way to the quorum and election ports"
          : "if this lasts, read its log and that of the leader",
      };
    }
  }
}

const lastEndOf = ({ processReport: report }: SeenMember): string =>
  report?.lastEnd ? `; its last role has ended: ${report.lastEnd}` : "";

function silenceText(member: SeenMember, silence: Silence): Pick<Finding, "reason" | "advice"> {
  const say = (what: string, advice = adviceFor(silence, "srvr")) => (
    { reason: `${nameOf(member)} ${what}: ${silence.why}`, advice }
  );
  if (silence.state === "slow") return say("is too slow or frozen");
  if (silence.state === "closed") return say("accepts a connection, but gives no answer");
  return say(
    "is down or out of reach",
    `read the end of its log, and start it; if it runs, check that ${member.address} is its client port`,
  );
}

/** A follower may notice only after syncLimit that the leader has dropped it. */
function* dropped(view: EnsembleView): Iterable<Finding> {
  const leader = leaderOf(view.members);
  const counted = leader && gaugeOf(leader.facts, "synced_followers");
  const claimed = servingVoters(view).length - 1;
  if (counted === null || counted >= claimed) return;
  yield {
    code: "member-outside",
    members: [],
    reason: `the leader counts only ${counted} of the ${claimed} voters that claim to follow it`,
    advice: "the leader's log names the member that it has lost; check the link between them",
  };
}

/** These may be why a member does not serve, so they come before that. */
function graveFailures(view: EnsembleView): Finding[] {
  return selfTestFindings(view).filter(({ code }) => isGrave(code));
}

function otherFailures(view: EnsembleView): Finding[] {
  return selfTestFindings(view).filter(({ code }) => !isGrave(code));
}

function* late(view: EnsembleView): Iterable<Finding> {
  for (const { member, why, advice } of lateMembers(view, true)) {
    const reason = `${nameOf(member)} runs late: ${why}`;
    yield { code: "member-late", members: [member], reason, advice };
  }
}

function* memories({ members }: EnsembleView): Iterable<Finding> {
  for (const member of active(members)) {
    if (member.facts.gauges.get("memory_low") !== "1") continue;
    yield {
      code: "memory-full",
      members: [member],
      reason: `${nameOf(member)} has no memory for more znodes`,
      advice: "delete znodes or give it more memory; its log names the limit",
    };
  }
}

function* disks({ members }: EnsembleView): Iterable<Finding> {
  for (const member of active(members)) {
    if (member.facts.isDiskFull) {
      yield {
        code: "disk-full",
        members: [member],
        reason: `the disk of ${nameOf(member)} is almost full`,
        advice:
          "free some space or enlarge the disk; autopurge.purgeInterval removes old snapshots and logs",
      };
    }
    const { flushes } = member;
    if (flushes === null) continue;
    if ("meanMs" in flushes ? flushes.meanMs < SLOW_FLUSH_MS : flushes.newWarnings === 0) continue;
    const taken = "meanMs" in flushes
      ? `${Math.round(flushes.meanMs)} ms on average ${flushes.span}`
      : "longer than fsync.warningthresholdms";
    yield {
      code: "disk-slow",
      members: [member],
      reason: `the disk of ${nameOf(member)} is slow: flushes have taken ${taken}`,
      advice: "find what else uses that disk, or give dataLogDir a device of its own",
    };
  }
}

function* lags({ members }: EnsembleView): Iterable<Finding> {
  const leader = leaderOf(members);
  if (leader === null) return;
  for (const member of active(members).filter(({ isLagging }) => isLagging)) {
    const lag = lagOf(member.facts.zxid, leader.facts.zxid);
    yield {
      code: "member-lags",
      members: [member],
      reason: `${nameOf(member)} is more than ${LAG_MS / 1000} s behind the leader (lag ${lag})`,
      advice: "its clients read old data; check its disk, its processor and its link to the leader",
    };
  }
}

/** Another ensemble often has the same ids, so only its zxids give its members away. */
function* ahead({ members }: EnsembleView): Iterable<Finding> {
  for (const member of members.filter(({ isAhead }) => isAhead)) {
    yield {
      code: "member-ahead",
      members: [member],
      reason: `${nameOf(member)} has transactions that the leader still lacks after ${
        LAG_MS / 1000
      } s`,
      advice: `check that ${member.address} belongs to this ensemble; if so, read the leader's log`,
    };
  }
}

function* spare(view: EnsembleView): Iterable<Finding> {
  const [serving, all] = [servingVoters(view).length, voterCount(view)];
  if (serving >= all || view.members.some(isUnasked) || [...quorum(view)].length > 0) return;
  const needed = indispensable(view);
  if (needed.length === 0) return;
  yield {
    code: "no-spare-voter",
    members: [],
    reason:
      `no spare voter is left: ${serving} of ${all} serve, and one more failure can end the quorum`,
    advice: `do not stop ${namesOf(needed)} until another voter is back`,
  };
}

/** Voters that are needed only because of what the tests have found. */
function* succession(view: EnsembleView): Iterable<Finding> {
  if (view.rule === null || selfTestFindings(view).length === 0) return;
  const mended = withoutFailuresOf(failedDifferences(view), view);
  const voters = servingVoters(mended);
  const needed = voters.filter((one) => {
    const rest = voters.filter((other) => other !== one);
    return isQuorum(view, rest) && whyNoSuccession(mended, rest, rest, false) !== null;
  });
  if (needed.length === 0) return;
  yield {
    code: "no-spare-voter",
    members: [],
    reason: `the others may be unable to elect and commit after a stop of ${
      needed.map(nameOf).join(" or ")
    }`,
    advice: `do not stop ${namesOf(needed)} until the faults above are mended`,
  };
}

function* counter({ members }: EnsembleView): Iterable<Finding> {
  // A server that stands alone just counts on.
  for (const leader of withRole(members, "leader")) {
    if (counterOf(leader.facts.zxid) < COUNTER_HIGH) continue;
    yield {
      code: "zxid-near-end",
      members: [leader],
      reason: `the counter of zxid ${
        hex(leader.facts.zxid)
      } is near its end, which forces an election`,
      advice: `restart ${nameOf(leader)} at a quiet time; the next leader counts from 0`,
    };
  }
}

function* unasked(view: EnsembleView): Iterable<Finding> {
  for (const member of view.members.filter(isUnasked)) {
    if (member.facts.state === "serving") continue;
    yield {
      code: "not-asked",
      members: [member],
      reason: `${nameOf(member)} could not be asked, so its state is unknown: ${member.facts.why}`,
      advice: member.address !== null
        ? adviceFor(member.facts, "srvr")
        : (member.facts.state === "foreign"
          ? "check the myid of that server; if it is right, "
          : "") +
          "list the client ports of all members, or end each server.N line with ;PORT",
    };
  }
  if (
    view.rule !== null || withRole(view.members, "leader", "follower", "observer").length === 0
  ) return;
  const [leader] = withRole(view.members, "leader");
  const least = leader === undefined ? Infinity : gaugeOf(leader.facts, "quorum_size") ??
    Math.max(3, 1 + (gaugeOf(leader.facts, "synced_followers") ?? 0));
  if (voterCount(view) >= least) return;
  const reason = `the state of ${
    leader === undefined ? "the leader" : "the other voters"
  } is unknown`;
  yield { code: "not-asked", members: [], reason, advice: NAME_ALL };
}
