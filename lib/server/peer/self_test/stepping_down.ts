// Whether a leader may leave its place to the others. While it leads, they commit without its disk.
// If they could not elect one of them, its step would end all writes.

import { obstacleOf } from "../../admin/prospects.ts";
import type { Sid } from "../../../base/ids.ts";
import type { SelfTest } from "./self_test.ts";

/** The followers of a leader that answer in time. */
export interface Followers {
  readonly sids: readonly Sid[];
  isQuorum(sids: ReadonlySet<Sid>): boolean;
}

/** Null: the followers could elect and commit. `own` is the sid of the leader. */
export function whyStay(own: Sid, { sids, isQuorum }: Followers, tests: SelfTest): string | null {
  if (!isQuorum(new Set(sids))) return "the others are not a quorum";
  tests.renewEverywhere();
  const { failures, doubts } = tests.report;
  const reports = new Map([[own, [...failures, ...doubts]]]);
  for (const [sid, { report }] of tests.voters) {
    if (report !== null) reports.set(sid, [...report.failures, ...report.doubts]);
  }
  // Without our own answer, what a follower has told may be old.
  const unknown = sids.filter((sid) => doubts.some(({ other }) => other === sid));
  const fit = sids.filter((sid) => !unknown.includes(sid));
  return obstacleOf({ voters: sids, fit, leader: null, isQuorum }, reports);
}
