// What one look at a whole ensemble has found. remote/monitor.ts fills it, and health.ts judges it.

import { counterOf, epochOf, type Sid, type Zxid } from "../../base/ids.ts";
import { gaugeOf, type MemberFacts, type Serving } from "./facts.ts";
import type { LostHistoryReport } from "../../server/admin/lost_history.ts";
import type { SelfTestFailure, SelfTestReport } from "../../server/admin/self_test_report.ts";
import type { ProcessReport } from "../../server/admin/process_report.ts";
import type { Silence } from "../../server/admin/silence.ts";
import type { TreeReport } from "../../server/admin/tree_report.ts";

export interface EnsembleView {
  readonly members: readonly SeenMember[];
  /** Null if neither a member nor a zoo.cfg names the voters. */
  readonly rule: Rule | null;
}

export interface Rule {
  readonly voters: ReadonlySet<Sid>;
  holds(sids: Iterable<Sid>): boolean;
}

export interface SeenMember {
  readonly sid: Sid | null;
  /** Its client port. Null if that is unknown, so that it was not asked. */
  readonly address: string | null;
  readonly facts: MemberFacts;
  /** Its own idea of who votes, as text that is equal for equal ideas. */
  readonly membership: string | null;
  /** The `server.N` lines that it runs with. */
  readonly lines: { readonly members: ReadonlyMap<Sid, Line> } | null;
  /** The quorums by those lines. */
  readonly rule: Rule | null;
  readonly digests: ReadonlyMap<Zxid, bigint> | null;
  /** These two are null unless it is a zkpeer that tells them. */
  readonly processReport: ProcessReport | null;
  readonly tree: TreeReport | null;
  /** Its folders `lost-history-N`, if it is a zkpeer that tells them. */
  readonly lost?: readonly LostHistoryReport[];
  /** Whether a learner has its leader's digest now; null if that is unknown. */
  readonly fitsLeader: boolean | null;
  /** By the address of another member: whether both showed the same tree at the same zxid. */
  readonly sameAs: ReadonlyMap<string | null, boolean>;
  readonly flushes: Flushes | null;
  /** Why it has not answered further words, by word. */
  readonly silences: ReadonlyMap<string, Silence>;
  /** After {@link LAG_MS}, it still lacked a txn that the leader had applied. */
  readonly isLagging: boolean;
  /** After {@link LAG_MS}, the leader still lacked a txn that this member had applied. */
  readonly isAhead: boolean;
  /** Null: it does not test itself. */
  readonly selfTestReport: SelfTestReport | null;
  /** What was found from outside. */
  readonly outside: readonly SeenFailure[];
  /** Its ports for members were tried from outside. */
  readonly isTestedFromOutside: boolean;
}

/** Where other members reach a member. */
export interface Line {
  readonly addresses: readonly {
    readonly host: string;
    readonly quorumPort: number;
    readonly electionPort: number;
  }[];
}

export interface SeenFailure extends SelfTestFailure {
  /** The address that was tried, if it is not the member's own, and the own one works. */
  readonly at?: string;
}

export type ServingMember = SeenMember & { readonly facts: Serving };

export type Flushes =
  | { readonly meanMs: number; readonly span: "lately" | "since its start" }
  /** Before 3.6, Java only counts the flushes above `fsync.warningthresholdms`. */
  | { readonly newWarnings: number };

export const LAG_MS = 2000;
export const SLOW_FLUSH_MS = 100;

export const withRole = <M extends SeenMember>(
  members: readonly M[],
  ...roles: string[]
): (M & ServingMember)[] =>
  members.filter((member): member is M & ServingMember =>
    member.facts.state === "serving" && roles.includes(member.facts.role)
  );

/** The members that accept writes. */
export const active = <M extends SeenMember>(members: readonly M[]): (M & ServingMember)[] =>
  withRole(members, "leader", "follower", "observer", "standalone");

/** Null unless exactly one member leads. */
export function leaderOf<M extends SeenMember>(members: readonly M[]): (M & ServingMember) | null {
  const leaders = withRole(members, "leader", "standalone");
  return leaders.length === 1 ? leaders[0] : null;
}

/** The links that the leader has to followers and observers. Null if its `mntr` is unknown. */
export function linksOfLeader(members: readonly SeenMember[]): number | null {
  const leader = leaderOf(members);
  return leader && (gaugeOf(leader.facts, "learners") ?? gaugeOf(leader.facts, "followers"));
}

/** Releases before 3.6 have no digests. */
export const lacksDigests = ({ release }: Pick<Serving, "release">): boolean =>
  /^3\.[0-5]\./.test(release ?? "");

/** How many txns of the leader's epoch a member lacks. */
export function lagOf(zxid: Zxid, leader: Zxid): number {
  if (zxid >= leader) return 0;
  return Number(epochOf(zxid) === epochOf(leader) ? leader - zxid : counterOf(leader));
}

export const sidsOf = (members: readonly SeenMember[]): Set<Sid> =>
  new Set(members.flatMap(({ sid }) => sid ?? []));

/** That nobody reaches a member that is down is no news. */
export const isCurrent = ({ other }: SelfTestFailure, members: readonly SeenMember[]): boolean =>
  other === null || sidsOf(active(members)).has(other);

export const doubtsOf = (
  { selfTestReport }: SeenMember,
  members: readonly SeenMember[],
): SelfTestFailure[] => selfTestReport?.doubts.filter((doubt) => isCurrent(doubt, members)) ?? [];

/** The other voters that test the ports of this member. */
export const testersOf = (member: SeenMember, members: readonly SeenMember[]): SeenMember[] =>
  withRole(members, "leader", "follower").filter((one) =>
    one !== member && one.selfTestReport !== null
  );

export const nameOf = ({ sid, address }: SeenMember): string => `member ${sid ?? address}`;

/** "member 1" or "members 1, 2" */
export const namesOf = (members: readonly SeenMember[]): string =>
  `member${members.length === 1 ? "" : "s"} ${
    members.map(({ sid, address }) => sid ?? address).join(", ")
  }`;
