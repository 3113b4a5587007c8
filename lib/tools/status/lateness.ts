// What `status` says of a server whose event loop runs late. peer/operators/late_loop.ts measures that, and
// the result travels in the server's self-test report.

import type { Note } from "./losses.ts";
import { LATENESS_ADVICE } from "../../server/admin/self_test_report.ts";
import { type EnsembleView, nameOf, type SeenMember } from "./ensemble_view.ts";

interface Late {
  readonly member: SeenMember;
  readonly why: string;
  readonly advice: string;
}

export function* lateMembers({ members }: EnsembleView, isLasting: boolean): Iterable<Late> {
  for (const member of members) {
    const lateness = member.selfTestReport?.lateness;
    if (lateness?.isLasting !== isLasting) continue;
    yield { member, why: lateness.why, advice: LATENESS_ADVICE[lateness.cause] };
  }
}

/** A pause that is over changes no verdict. */
export const recentPauses = (view: EnsembleView): Note[] =>
  Array.from(lateMembers(view, false), ({ member, why, advice }) => (
    { what: `${nameOf(member)} ran late within the last minute: ${why}`, advice }
  ));
