// Finds learners in trouble: syncs that fail or repeat, and followers that lose a working leader.

import { packetName } from "../../../txn/opcodes.ts";
import type { Members } from "../../members.ts";
import { type Draft, grouped, span } from "./finding.ts";
import { TOGETHER_NS } from "./leaders.ts";
import type { Link } from "./link.ts";

/** A learner that syncs this often with one leader does more than restart. */
const REPEATS = 3;

/** `changes` of the leader explain the links that end during them. */
export function learnerFindings(
  all: readonly Link[],
  changes: readonly Draft[],
  members: Members,
): Draft[] {
  const isBroken = ({ conn: { flow: { closeTime } } }: Link): boolean =>
    closeTime < Infinity &&
    !changes.some(({ from, until }) => closeTime > from - TOGETHER_NS && closeTime <= until);
  const byLearner = grouped(all, ({ conn }) => members.nameOf(conn, conn.clientSide));
  return [...byLearner].flatMap(([name, links]): Draft[] => {
    const syncs = links.filter(({ hasSync }) => hasSync);
    const failed = syncs.filter(({ serving, conn }) =>
      serving === Infinity && conn.flow.closer !== null && conn.lost === 0
    );
    const repeated = [...grouped(syncs, ({ epoch }) => epoch).values()].find(({ length }) =>
      length >= REPEATS
    );
    const left = links.filter((link) =>
      !link.isObserver && link.serving < Infinity && isBroken(link)
    );
    const isFailing = failed.length >= REPEATS || failed.some(isBroken);
    const shown = isFailing ? failed : repeated ?? left;
    if (shown.length === 0) return [];
    const { conn, step } = shown[shown.length - 1];
    const { closer, closeTime, firstTime, lastTime } = conn.flow;
    const sid = members.sidOf(conn, conn.clientSide);
    const from = shown === left ? shown[0].conn.flow.closeTime : shown[0].conn.flow.firstTime;
    const common = {
      severity: "warning",
      from,
      until: lastTime,
      sid,
      address: sid === null ? conn.client : null,
    } as const;
    const often = shown.length === 1 ? "" : ` ${shown.length} times`;
    const closed = `${closer === conn.serverSide ? "the leader" : "it"} closed the connection`;
    if (isFailing) {
      const text = `${name} failed to sync${often}: ${closed} after ${
        span(closeTime - firstTime)
      }; the last step was ${packetName(step)}`;
      return [{ ...common, what: "failed sync", text }];
    }
    if (shown === repeated) {
      const text = `${name} synced${often} with the same leader within ${span(firstTime - from)}`;
      const guess = "it restarts, or does not answer within syncLimit";
      return [{ ...common, what: "repeated sync", text, guess }];
    }
    const back = links.find(({ serving }) => serving > closeTime && serving < Infinity);
    const after = back === undefined
      ? ""
      : `; it follows again ${span(back.serving - closeTime)} later`;
    return [{
      ...common,
      what: "follower left",
      text: `${name} stopped following${often}: ${closed}${after}`,
    }];
  });
}
