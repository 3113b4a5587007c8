// Compares all members with the leader, whose tree the observer has. It first finds out who answers
// at each address. Then it compares digests, and reads each member's znodes, because a digest knows
// neither the newest writes nor the access lists. A member that has not answered as itself is never called equal.

import { addressText } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { hex, type Sid } from "../../base/ids.ts";
import { ZkError } from "../../client/client.ts";
import type { UnlistedObserver } from "../../server/peer/unlisted_observer/unlisted_observer.ts";
import { digestsOf } from "../remote/facts.ts";
import type { Place } from "../remote/target.ts";
import { askMember } from "../remote/words.ts";
import { readable } from "../../base/text/safe.ts";
import { commonTop, type Digests, digestsAgree } from "./compare.ts";
import { type Reading, type ReadingOptions, readMember, SHOWN } from "./member_reading.ts";
import type { Members } from "./members.ts";

export interface Comparison extends ReadingOptions {
  readonly unlistedObserver: Pick<UnlistedObserver, "leader" | "membership" | "knowsMembers">;
  readonly members: Members;
  say(line: string): void;
}

const nameOf = ({ sid, client }: Place): string => `server ${sid} (${addressText(client)})`;

/** "failed": a member differs or cannot be read. "partial": none differs in what was compared. */
export type Outcome = "equal" | "partial" | "failed";

export async function compareMembers(comparison: Comparison): Promise<Outcome> {
  const { unlistedObserver: { leader }, members, tree, say, signal } = comparison;
  const { found, outcome } = await rollCall(comparison, leader);
  const answers = await Promise.all(found.map((place) => askMember(members.remote, place, "hash")));
  const digests = answers.map((answer) => digestsOf(typeof answer === "string" ? answer : ""));
  // Each transaction contains the leader's digest after it.
  const ours = tree.check.history.list().map(({ zxid, digest }) =>
    [zxid, BigInt.asUintN(64, digest)] as const
  );
  const leaders = digests[found.findIndex(({ sid }) => sid === leader)];
  const reference: Digests = new Map([...leaders ?? [], ...ours]);
  if (leaders === undefined) say(`server ${leader}: leads, the others are compared with it`);
  const outcomes = [outcome];
  for (const [i, place] of found.entries()) {
    if (signal.aborted) return "failed";
    const agreement = digestsAgree(digests[i], reference);
    if (place.sid === leader) {
      say(`${nameOf(place)}: leads, the others are compared with it`);
    } else {
      const answer = answers[i];
      const why = agreement === null
        ? `no digest to compare${typeof answer === "string" ? "" : ` (${readable(answer.why)})`}`
        : agreement.isEqual
        ? `equal at zxid ${hex(agreement.zxid)}, by its digest`
        : `DIFFERS: its digest at zxid ${hex(agreement.zxid)} is another`;
      say(`${nameOf(place)}: ${why}; reading its znodes`);
      outcomes.push(await compareZnodes(place, comparison));
      if (agreement?.isEqual === false) outcomes.push("failed");
    }
  }
  if (outcomes.includes("failed")) return "failed";
  if (!outcomes.includes("partial")) return "equal";
  say("not all was compared, so the members may still differ");
  return "partial";
}

/** The members that answer, under their own numbers. Says who is missing. */
async function rollCall(
  { unlistedObserver: { membership, knowsMembers }, members, say, signal }: Comparison,
  leader: Sid | null,
): Promise<{ found: Place[]; outcome: Outcome }> {
  const candidates = members.candidates(membership);
  const answers = await Promise.all(
    candidates.map((at) => members.identify(at, membership, signal)),
  );
  const found = new Map<Sid, Place>();
  for (const [i, sid] of answers.entries()) {
    if (typeof sid === "string" || found.has(sid)) continue;
    if (!knowsMembers || membership.members.has(sid)) found.set(sid, { ...candidates[i], sid });
  }
  const answerAt = ({ client }: Place): Sid | string =>
    answers[candidates.findIndex((at) => addressText(at.client) === addressText(client))];
  const expected = members.expected(membership);
  const absent = [...membership.members.keys()].filter((sid) => sid !== leader && !found.has(sid));
  // The user's numbers may be wrong. Then each place must have a server of its own.
  const unclaimed = new Set<Sid | string>(found.keys());
  const missing = knowsMembers && (!members.areNamed || absent.length === 0)
    ? expected.filter(({ sid }) => absent.includes(sid))
    : expected.filter((place) => !unclaimed.delete(answerAt(place)));
  for (const place of missing) {
    const answer = answerAt(place);
    const why = typeof answer === "string" ? answer : `server ${answer} answers there`;
    const hint = members.areNamed ? "" : "; --ask names the client ports";
    say(`${nameOf(place)}: cannot be read: ${readable(why)}${hint}`);
  }
  if (!knowsMembers) say("only the listed servers are compared: 3.4 does not tell its members");
  else if (missing.length === 0) {
    for (const sid of absent) say(`server ${sid}: not compared, because --ask does not name it`);
  }
  const hasOthers = [...found.keys()].some((sid) => sid !== leader);
  const isComplete = missing.length === 0 && (hasOthers || (knowsMembers && absent.length === 0));
  return {
    found: [...found.values()].sort((a, b) => Number(a.sid - b.sid)),
    outcome: !isComplete ? "failed" : knowsMembers && absent.length > 0 ? "partial" : "equal",
  };
}

/** Reads a member and says what differs. */
async function compareZnodes(place: Place, comparison: Comparison): Promise<Outcome> {
  const { members, say } = comparison;
  try {
    const reading = await readMember(members.remote, place.client, comparison);
    for (const line of linesOf(nameOf(place), reading)) say(line);
    const { different, isWhole, hidden, changing } = reading;
    if (different.size > 0) return "failed";
    return isWhole && hidden + changing === 0 ? "equal" : "partial";
  } catch (error) {
    if (!(error instanceof ZkError) && !isFault(error)) throw error;
    say(`${nameOf(place)}: cannot be read: ${error.message}`);
    return "failed";
  }
}

function linesOf(name: string, { different, read, hidden, changing, isWhole }: Reading): string[] {
  const limits = [
    ...(isWhole ? [] : ["the others were not read"]),
    ...(hidden > 0 ? [`${hidden} may not be read; log in with --auth or --sasl`] : []),
    ...(changing > 0 ? [`${changing} changed all the time`] : []),
  ];
  const of = `${read} znodes read${limits.length > 0 ? ` (${limits.join("; ")})` : ""}`;
  if (different.size === 0) return [`${name}: no difference in ${of}`];
  const top = readable(commonTop([...different.keys()]));
  return [
    `${name}: DIFFERS in ${different.size} of ${of}, all at or below ${top}`,
    ...[...different].slice(0, SHOWN).map(([path, how]) => `  ${readable(`${path} ${how}`)}`),
    ...(different.size > SHOWN ? [`  and ${different.size - SHOWN} more`] : []),
  ];
}
