// The usage of a whole ensemble, as `zkpeer top` and the console show it: the sum of the members'
// accounts, what members without an account tell of their connections, and what is missing.

import { countText, numberText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import { wrapped } from "../../base/text/table.ts";
import type { UsageReport } from "./report.ts";
import { FIRST_LOOK, stateLines } from "./state/lines.ts";
import type { StateReport } from "./state/report.ts";
import { stateTables } from "./state/tables.ts";
import { growthLine, herdLine } from "./suspects.ts";
import { type Table, tableLines } from "./table.ts";
import { usageSummary, usageTables } from "./tables.ts";

export interface UsageMember {
  /** Its id, or its address if that is unknown. */
  readonly member: string;
  /** `account`: it is in the sum. `connections`: only `cons` and `wchs` were read. */
  readonly source: "account" | "connections" | null;
  readonly isJava: boolean;
  /** Why it has told less than a server of its kind can; null if it has not. */
  readonly trouble: string | null;
  /** From `wchs`, which counts no watches on children. */
  readonly dataWatches: number | null;
  /** Why its account came without the state of the tree; else null. */
  readonly lacksState: "first look" | null;
}

/** The sessions of one host on one member, from `cons`. */
export interface HostConnections {
  readonly client: string;
  readonly member: string;
  readonly sessions: number;
  /** Pings count too. */
  readonly requestsPerSecond: number;
  /** Of its busiest session, in the words of `cons`. */
  readonly lastOp: string;
}

export interface EnsembleUsage extends UsageReport {
  /** Null: no member has told it. */
  readonly state: StateReport | null;
  readonly members: readonly UsageMember[];
  /** So many more observers follow than were found, and their clients are missing. Null: unknown. */
  readonly unlistedObservers: number | null;
  /** The busiest first. */
  readonly connections: readonly HostConnections[];
}

const counted = ({ members }: EnsembleUsage): UsageMember[] =>
  members.filter(({ source }) => source === "account");

export const titleOf = (usage: EnsembleUsage): string =>
  `accounts of ${counted(usage).length} of ${countText(usage.members.length, "member")}`;

export function summaryOf(usage: EnsembleUsage): string[] {
  const watches = usage.members.flatMap(({ member, dataWatches }) =>
    dataWatches === null ? [] : `${numberText(dataWatches)} on member ${readable(member)}`
  );
  const hasSuspects = growthLine(usage).length + herdLine(usage).length > 0;
  return [
    ...counted(usage).length > 0 ? usageSummary(usage) : [],
    ...usage.state === null ? [] : stateLines(usage.state, hasSuspects),
    ...watches.length > 0 ? [`data watches: ${watches.join(", ")}`] : [],
  ];
}

/** Sentences about what the tables lack. */
export function gapsOf(usage: EnsembleUsage): string[] {
  const { members, unlistedObservers } = usage;
  const java = members.filter(({ isJava }) => isJava).map(({ member }) => member);
  const who = java.length === 1 ? `member ${java[0]} runs` : `members ${java.join(", ")} run`;
  const table = usage.connections.length > 0 ? ": see the table connections" : "";
  const ofJava = `${who} Java, which tells no paths, sizes or costs${table}. ` +
    "zkpeer observe --top shows the writes of all members, and zkpeer decode shows reads in a capture";
  return [
    ...members.flatMap(({ member, trouble }) => trouble ? `member ${member}: ${trouble}` : []),
    ...java.length > 0 ? [ofJava] : [],
    ...stateGaps(usage),
    ...unlistedWords(unlistedObservers),
  ].map(readable);
}

function stateGaps({ members, state }: EnsembleUsage): string[] {
  const hosts = state === null ? "" : ", so its sessions may lack a host";
  const gaps = members.filter(({ lacksState }) => lacksState)
    .map(({ member }) => `member ${member}: ${FIRST_LOOK}${hosts}`);
  const unseen =
    "not looked at: queues, ephemerals, subtrees and large znodes; zkpeer observe --top shows them";
  return state === null ? [...gaps, unseen] : gaps;
}

function unlistedWords(count: number | null): string[] {
  if (count === 0) return [];
  const what = count === null
    ? "no leader has answered mntr, so there may be observers"
    : `the ensemble has ${countText(count, "observer")}`;
  return [
    `${what} that the configuration does not list; name those with clients among the servers`,
  ];
}

export function tablesOf(usage: EnsembleUsage): Table[] {
  const connections: Table = {
    title: "connections",
    numbers: ["reqs/s", "sessions"],
    name: "client",
    note: "on a member without an account",
    sort: 0,
    rows: usage.connections.map(({ client, member, sessions, requestsPerSecond, lastOp }) => ({
      numbers: [requestsPerSecond, sessions],
      name: readable(client),
      note: readable(`member ${member}, last operation ${lastOp}`),
    })),
  };
  if (counted(usage).length === 0) return [connections];
  const hasOthers = usage.members.some(({ source }) => source === "connections");
  const ofState = usage.state === null ? [] : stateTables(usage.state);
  return [...usageTables(usage), ...hasOthers ? [connections] : [], ...ofState];
}

export const gapLines = (usage: EnsembleUsage, width: number): string[] =>
  gapsOf(usage).flatMap((gap) => wrapped(gap, width));

/** For output that is not a terminal. */
export const linesOf = (usage: EnsembleUsage, rowsMax: number): string[] => [
  titleOf(usage),
  ...summaryOf(usage),
  ...gapLines(usage, 100),
  ...tablesOf(usage).filter(({ rows }) => rows.length > 0)
    .flatMap((table) => ["", `${table.title}:`, ...tableLines(table, rowsMax)]),
];
