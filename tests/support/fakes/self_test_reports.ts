// Results of self-tests, and members that report them.

import { servingFacts } from "../../../lib/tools/status/facts.ts";
import { unknownMember } from "../../../lib/tools/remote/probe.ts";

const WAYS = { election: "election-port-unreachable", quorum: "quorum-port-unreachable" };

/** "disk-fails" is about the member itself, "election 2" and "quorum 2" about the way to member 2. */
export function failure(text: string) {
  const [code, other] = text.split(" ");
  return { code: WAYS[code] ?? code, other: other === undefined ? null : BigInt(other), why: code };
}

export const selfTestReport = ({ failures = [], doubts = [], mute = [] } = {}) => ({
  failures: failures.map(failure),
  doubts: doubts.map(failure),
  mute,
});

/** `role` is the mode of `srvr`, "looking" or "unreachable". */
export function seenMember(sid: number, role: string, more = {}) {
  const facts = role === "looking" || role === "unreachable"
    ? { state: role, why: "" }
    : servingFacts("3.9.5", { mode: role, lastZxid: 1n }, new Map());
  return { ...unknownMember(BigInt(sid), `h${sid}:2181`, facts), ...more };
}

export const majorityOf = (voters: number) => (sids) => new Set(sids).size > voters / 2;
