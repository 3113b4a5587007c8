// Lists what a look at an ensemble could not check, and why. None of it changes the verdict, but
// a member may not stop while a check for that could not run.

import type { Sid } from "../../base/ids.ts";
import { gaugeOf } from "./facts.ts";
import {
  active,
  doubtsOf,
  type EnsembleView,
  lacksDigests,
  leaderOf,
  namesOf,
  type SeenMember,
  type ServingMember,
  testersOf,
  withRole,
} from "./ensemble_view.ts";
import { adviceFor } from "../../server/admin/silence.ts";

export interface Unknown {
  readonly what: string;
  readonly advice: string;
}

export function* unknowns(view: EnsembleView): Iterable<Unknown> {
  const all = active(view.members);
  const terse = all.filter(({ facts }) => facts.gauges.size === 0);
  const untimed = all.filter((member) => member.flushes === null && !terse.includes(member));
  const java = all.filter(({ facts }) => !facts.isZkpeer);
  yield* unanswered("disk and data size", terse, "mntr");
  yield* about("disk speed", untimed, "it needs release 3.4.13 or later");
  yield* about("free disk space", java, "Java does not report it, so watch it on the host");
  if (all.length === 1 && all[0].facts.role === "standalone") return;
  if (view.rule === null) {
    yield { what: "whether there are more members", advice: "give the zoo.cfg" };
  }
  const old = all.filter(({ facts }) => lacksDigests(facts));
  const unhashed = all.filter((member) => member.digests === null && !old.includes(member));
  yield* about(
    "digests",
    old,
    "they need release 3.6; zkpeer observe --compare compares the trees",
  );
  yield* unanswered("digests", unhashed, "hash");
  yield* unanswered(
    "the server.N lines",
    all.filter(({ membership }) => membership === null),
    "conf",
    "it needs release 3.5, and conf in 4lw.commands.whitelist or a login",
  );
}

/**
 * The checks for a stop of `sid` that the members' releases allow, but that could not run. What a
 * release lacks is left out, as nobody could change that: next_election.ts only names it.
 */
export function* skippedChecks(
  { members, rule }: EnsembleView,
  sid: Sid,
  { acceptsDifferentData = false }: { readonly acceptsDifferentData?: boolean } = {},
): Iterable<Unknown> {
  const leader = leaderOf(members);
  if (leader === null) return;
  const voters = withRole(members, "leader", "follower");
  const isVoter = voters.some((one) => one.sid === sid);
  const others = isVoter ? voters.filter((one) => one.sid !== sid) : [];
  const isCompared = (one: ServingMember): boolean =>
    lacksDigests(one.facts) || lacksDigests(leader.facts) || one.fitsLeader !== null ||
    (one.tree !== null && leader.tree !== null && one.sameAs.has(leader.address));
  const terse = voters.filter((one) =>
    one.facts.gauges.size === 0 && (one === leader ? isVoter : others.includes(one))
  );
  yield* unanswered("the disks and links", terse, "mntr");
  yield* about(
    "the data",
    acceptsDifferentData
      ? []
      : withRole(members, "follower", "observer").filter((one) => !isCompared(one)),
    "that needs mntr and a global session; zkpeer observe --compare needs neither",
  );
  yield* about(
    "the server.N lines",
    others.filter((one) => one.membership === null && !one.facts.release?.startsWith("3.4.")),
    "add conf to 4lw.commands.whitelist, or give a login",
  );
  const strangers = voters.filter((one) => one.sid === null || !rule?.voters.has(one.sid));
  const counted = gaugeOf(leader.facts, "synced_non_voting_followers") ?? 0;
  if (leader.sid === sid && counted > strangers.length) {
    yield { what: "a follower that no server.N line names", advice: "give its zoo.cfg" };
  }
  yield* about(
    "the ports",
    others.filter((one) => !one.isTestedFromOutside && testersOf(one, members).length === 0),
    "ask on a member's machine",
  );
  // A member with missing files would come back with less than it has acknowledged.
  const isUnsure = (one: SeenMember): boolean =>
    doubtsOf(one, members).some(({ code }) => code === "files-missing" || code === "disk-fails");
  yield* about("the files", members.filter((one) => one.sid === sid && isUnsure(one)), "ask again");
}

const about = (what: string, members: readonly SeenMember[], advice: string): Unknown[] =>
  members.length === 0 ? [] : [{ what: `${what} of ${namesOf(members)}`, advice }];

/** One line for each cause for which members have not answered `word`. */
function unanswered(
  what: string,
  members: readonly SeenMember[],
  word: string,
  ifRefused = adviceFor({ state: "refusing" }, word),
): Unknown[] {
  const advice = members.map(({ silences }) => {
    const silence = silences.get(word);
    if (silence === undefined || silence.state === "refusing") return ifRefused;
    return `${word}: ${silence.why}; ${adviceFor(silence, word)}`;
  });
  return [...new Set(advice)].flatMap((text) =>
    about(what, members.filter((_, i) => advice[i] === text), text)
  );
}
