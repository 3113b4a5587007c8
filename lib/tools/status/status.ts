// The state of an ensemble as plain data. `status --json` prints it, and the table and the console
// show it. Ids are strings, because JSON numbers lose bits. Null always means "unknown".

import { hex } from "../../base/ids.ts";
import { untestedDifferences } from "./addresses.ts";
import { type Finding, healthOf, type Verdict } from "./health.ts";
import { recentPauses } from "./lateness.ts";
import { doubtedLosses, type Note, possibleLosses } from "./losses.ts";
import { type EnsembleView, lagOf, leaderOf } from "./ensemble_view.ts";
import { isShutOut, isSilent, type Silence } from "../../server/admin/silence.ts";
import type { Unknown } from "./unknowns.ts";

export interface Status {
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly verdict: Verdict;
  readonly reason: string;
  readonly findings: readonly Omit<Finding, "members">[];
  readonly unknown: readonly Unknown[];
  /** These change no verdict. */
  readonly notes: readonly Note[];
  readonly members: readonly MemberStatus[];
}

export interface MemberStatus {
  readonly id: string | null;
  readonly address: string | null;
  /** The mode of `srvr`, or `looking`, `syncing`, `down` or `unknown`. */
  readonly role: string;
  /** Why it has told nothing; null if it serves, or was not asked. */
  readonly silence: Silence["state"] | null;
  readonly server: "Java" | "zkpeer" | null;
  readonly release: string | null;
  readonly version: string | null;
  readonly zxid: string | null;
  /** Txns behind the leader. */
  readonly lag: number | null;
  /** Clients that are connected to this member. */
  readonly sessions: number | null;
  /** Since its start. */
  readonly latencyMs: Readonly<Record<"min" | "average" | "max", number>> | null;
  readonly packetsReceived: number | null;
  /** The requests that it has timed since its start, and their time together. */
  readonly timed: { readonly count: number; readonly sumMs: number } | null;
  readonly outstanding: number | null;
  readonly znodes: number | null;
  /** Those of the clients that are connected to this member. */
  readonly watches: number | null;
  readonly dataBytes: number | null;
  readonly findings: readonly Finding["code"][];
}

const roleOf = (silence: Silence): string =>
  isSilent(silence) ? "down" : isShutOut(silence) ? "unknown" : "looking";

export function statusOf(view: EnsembleView, wallMs: number): Status {
  const { verdict, reason, findings, unknown } = healthOf(view);
  const leader = leaderOf(view.members);
  const members = view.members.map((member): MemberStatus => {
    const { sid, address, facts } = member;
    const codes = findings.filter(({ members }) => members.includes(member)).map(({ code }) =>
      code
    );
    const told = facts.state === "serving" ? facts : null;
    const role = facts.state === "serving" ? facts.role : roleOf(facts);
    const [count, sumMs] = ["cnt", "sum"].map((part) =>
      Number(told?.gauges.get(`${part}_readlatency`)) +
      Number(told?.gauges.get(`${part}_updatelatency`))
    );
    const watches = Number(told?.gauges.get("watch_count"));
    return {
      id: sid?.toString() ?? null,
      address,
      role: address === null ? "unknown" : codes.includes("member-syncing") ? "syncing" : role,
      silence: facts.state === "serving" || address === null ? null : facts.state,
      server: told && (told.isZkpeer ? "zkpeer" : "Java"),
      release: told && told.release,
      version: told && told.version,
      zxid: told && hex(told.zxid),
      lag: told && leader && lagOf(told.zxid, leader.facts.zxid),
      sessions: told && Math.max(0, told.connections - 1), // one connection carried our question
      latencyMs: told && told.latencyMs,
      packetsReceived: told && told.received,
      timed: Number.isFinite(count + sumMs) ? { count, sumMs } : null,
      outstanding: told && told.outstanding,
      znodes: told && told.znodes,
      watches: Number.isFinite(watches) ? watches : null,
      dataBytes: told && told.dataBytes,
      findings: codes,
    };
  });
  return {
    time: wallMs,
    verdict,
    reason,
    findings: findings.map(({ members: _, ...finding }) => finding),
    unknown,
    notes: [possibleLosses, doubtedLosses, untestedDifferences, recentPauses]
      .flatMap((notesOf) => [...notesOf(view)]),
    members,
  };
}
