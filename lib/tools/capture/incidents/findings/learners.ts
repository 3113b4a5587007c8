// Finds learners in trouble: syncs that fail or repeat, and followers that lose a working leader.

import { grouped } from "../../../../base/grouped.ts";
import { packetName } from "../../../../codec/txn/opcodes.ts";
import type { Members } from "../../members.ts";
import { type Draft, type IsExplained, type Sign, span } from "./finding.ts";
import { type Term, termsOf } from "./leaders.ts";
import type { Link } from "./link.ts";
import { closerWords, type HasEnded, PROCESS_ENDED, whyLeft, whyNotSynced } from "./link_words.ts";
import { MEMBER_SID_MAX } from "./voters.ts";

/** A learner that syncs this often with one leader does more than restart. */
const REPEATS = 3;

export function learnerFindings(
  all: readonly Link[],
  members: Members,
  hasEnded: HasEnded,
  isExplained: IsExplained,
): Draft[] {
  const terms = termsOf(all);
  const isBroken = (link: Link): boolean =>
    link.end.closer !== null && !isExplained(signOf(link, terms));
  const ofMembers = withoutEchoes(all)
    .filter(({ conn }) => (conn.sids[conn.clientSide] ?? 0n) <= MEMBER_SID_MAX);
  const byLearner = grouped(ofMembers, ({ conn }) => members.nameOf(conn, conn.clientSide));
  return [...byLearner].flatMap(([name, links]): Draft[] => {
    const syncs = links.filter(({ hasSync }) => hasSync);
    const failed = syncs.filter(({ serving, conn, end }) =>
      serving === Infinity && end.closer !== null && conn.lost === 0
    );
    const repeated = [...grouped(syncs, ({ epoch }) => epoch).values()].find(({ length }) =>
      length >= REPEATS
    );
    const left = links.filter((link) => link.serving < Infinity && isBroken(link));
    const isFailing = failed.length >= REPEATS || failed.some(isBroken);
    const shown = isFailing ? failed : repeated ?? left;
    if (shown.length === 0) return [];
    const last = shown[shown.length - 1];
    const { conn, step } = last;
    const { closed: closeTime, began: firstTime, lastPacket: lastTime } = last.end;
    const sid = members.sidOf(conn, conn.clientSide);
    const from = shown === left ? leftAt(shown[0], links) : shown[0].end.began;
    const common = {
      severity: "warning",
      from,
      until: lastTime,
      sid,
      address: sid === null ? conn.client : null,
    } as const;
    const often = shown.length === 1 ? "" : ` ${shown.length} times`;
    const closed = (shown.length === 1 ? "" : "the last time, ") + closerWords(last);
    if (isFailing) {
      const text = `${name} failed to sync${often}: ${closed} after ${
        span(closeTime - firstTime)
      }; the last step was ${packetName(step)}`;
      const { more = "", ...advice } = whyNotSynced(last);
      return [{ ...common, ...advice, what: "failed sync", text: text + more }];
    }
    if (shown === repeated) {
      const text = `${name} synced${often} with the same leader within ${span(firstTime - from)}`;
      const ended = shown.findLast((link) => link.end.closer !== null) ?? last;
      const { more = "", ...advice } = whyLeft(ended);
      const end = more === "" ? "" : `; the last link ended${more.slice(1)}`;
      return [{ ...common, ...advice, what: "repeated sync", text: text + end }];
    }
    const back = links.find(({ serving }) => serving > closeTime && serving < Infinity);
    const after = back === undefined
      ? ""
      : `; it follows again ${span(back.serving - closeTime)} later`;
    const { more = "", ...advice } = whyLeft(last);
    const role = last.isObserver ? "observing" : "following";
    return [{
      ...common,
      ...advice,
      ...!last.end.isForeignReset && hasEnded(name, from) ? PROCESS_ENDED : {},
      what: "follower left",
      subjects: [name],
      text: `${name} stopped ${role}${often}: ${closed}${more}${after}`,
    }];
  });
}

/** A FIN waits behind bytes that do not get through. The learner may have a new link before it. */
function leftAt({ serving, end: { closed, stalled } }: Link, links: readonly Link[]): number {
  const isBack = links.some((next) => next.serving > serving && next.serving < closed);
  return isBack ? stalled ?? closed : closed;
}

function signOf({ serving, epoch, end: { closed } }: Link, terms: readonly Term[]): Sign {
  const isOld = terms.some((term) => term.epoch > epoch && term.from < serving);
  const cause = serving === Infinity ? "syncing" : isOld ? "old epoch" : "serving";
  return { what: "link end", cause, from: closed, until: closed, serving };
}

/** An end that has missed a reset goes on sending. That looks like a link without a handshake. */
function withoutEchoes(links: readonly Link[]): Link[] {
  return [...grouped(links, ({ conn }) => `${conn.client} ${conn.server}`).values()]
    .flatMap((same) => same.filter(({ conn }, at) => at === 0 || conn.flow.opener !== null));
}
