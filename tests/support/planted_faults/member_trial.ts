// Runs cases of `zkpeer conform peer` on a server in this process, which may have a planted fault.

import type { PeerCase } from "../../../lib/tools/conform/peer/case.ts";
import { PEER_GROUPS } from "../../../lib/tools/conform/peer/groups.ts";
import { runPeerCases } from "../../../lib/tools/conform/peer/run.ts";
import type { Outcome } from "../../../lib/tools/conform/run.ts";
import { sentencesOf } from "../../../lib/tools/conform/sentences.ts";
import { faultyMember, type MemberFault } from "./faulty_member.ts";
import type { Manner, Planted } from "./member_faults.ts";

export const PEER_CASES = PEER_GROUPS.flatMap(({ cases }) => cases);

/** The machine may be busy. Only where nothing comes, the kit waits until the time is over. */
const TIMES: Readonly<Record<Manner, Parameters<typeof faultyMember>[1]>> = {
  wrong: { patienceMs: 20_000, quietMs: 2_000, limitTicks: 100 },
  silent: { patienceMs: 3_000, quietMs: 300, limitTicks: 100 },
  deaf: { patienceMs: 3_000, quietMs: 300, limitTicks: 5 },
};

/**
 * All servers share one event loop. With dozens of them, a pass of it takes seconds on a busy
 * machine, and their dials time out.
 */
const TRIALS_AT_ONCE = 8;
const waiting: (() => void)[] = [];
let running = 0;

async function trial(
  cases: readonly PeerCase[],
  fault: MemberFault,
  times: Parameters<typeof faultyMember>[1],
): Promise<readonly Outcome[]> {
  if (++running > TRIALS_AT_ONCE) await new Promise((begin) => waiting.push(begin));
  let member;
  try {
    member = await faultyMember(fault, times);
    const { outcomes } = await runPeerCases(cases, { ...member.options, release: "3.9.6" });
    return outcomes;
  } finally {
    member?.clear();
    running -= 1;
    waiting.shift()?.();
  }
}

/** What is wrong with our own server; empty when it passes these cases. */
export async function isPassed(cases: readonly PeerCase[], limitTicks = 100): Promise<string[]> {
  const outcomes = await trial(cases, {}, { patienceMs: 20_000, quietMs: 50, limitTicks });
  return outcomes.filter(({ end }) => end !== "passed")
    .map((one) => `${one.case.id}: ${sentencesOf(one).join("; ")}`);
}

/** Null when the case that a fault is planted for fails, and says what is wrong. */
export async function isFound({ id, says, manner, fault }: Planted): Promise<string | null> {
  const cases = PEER_CASES.filter((one) => one.id === id);
  const [{ end, wrong }] = await trial(cases, fault, TIMES[manner]);
  const text = sentencesOf({ wrong }).join("; ");
  return end === "failed" && says.test(text) ? null : `${end}: ${text}`;
}
