// Many sessions on three members: their memory, and whether all of them outlive the leader.

import { setTimeout as wait } from "node:timers/promises";
import { eventually } from "../../tests/support/until.ts";
import { times } from "../support/measures.ts";
import { counted } from "../support/table.ts";
import { tunedJava } from "../support/tuned_java.ts";
import { startClients } from "./client_process.ts";
import type { CrowdPlan, SessionCounts } from "./crowd_main.ts";
import { expectGauge } from "./gauges.ts";
import type { Memory } from "./memory.ts";
import { type Part, targetOf } from "./trial.ts";

/** Each has its own process and its own addresses, so neither handles nor ports run out. */
const CROWDS = 3;
const TIMEOUT_MS = 30_000;
const TIMEOUT_MS_MIN = 6000;
/** A server expires a session at the tick after its timeout. */
const TICK_MS = 2000;
const RETURN_MS = 120_000;

export const sumOf = <K extends string>(all: readonly Record<K, number>[], key: K): number =>
  all.reduce((sum, one) => sum + one[key], 0);

export const SESSIONS: Part = {
  name: "sessions",
  title: "36,000 sessions on three members, whose leader is killed",
  run: async (trial) => {
    const sessions = trial.size(36_000 / CROWDS);
    const count = sessions * CROWDS;
    const timeoutMs = Math.max(TIMEOUT_MS_MIN, trial.size(TIMEOUT_MS));
    const options = { jvmArgs: tunedJava(), settings: { tickTime: String(TICK_MS) } };
    const ensemble = await trial.ensemble(times(3, () => trial.kind), options);
    await ensemble.startAll();
    const servers = ensemble.sids.map((sid) => ensemble.server(sid));
    const memory = async (): Promise<Memory> => {
      const all = await Promise.all(servers.map((server) => trial.memory(server)));
      return { live: sumOf(all, "live"), resident: sumOf(all, "resident") };
    };

    const before = await memory();
    const begun = performance.now();
    const crowds = times(CROWDS, (i) => {
      const targets = servers.map(targetOf);
      const plan: CrowdPlan = { network: `127.${1 + i}`, targets, sessions, timeoutMs };
      return startClients<SessionCounts>("crowd_main.ts", plan);
    });
    for (const { stop } of crowds) trial.defer(stop);
    const countSessions = (): Promise<SessionCounts[]> =>
      Promise.all(crowds.map(({ ask }) => ask()));
    let last = await countSessions();
    trial.record(`${counted(count)} sessions connect`, (performance.now() - begun) / 1000, "s");
    trial.recordBytes("a session, on all members", count, before, await memory());

    const settled = (): Promise<boolean> =>
      eventually(async () => {
        last = await countSessions();
        const lost = sumOf(last, "lost");
        return lost >= leastLost && sumOf(last, "back") + sumOf(last, "expired") === lost;
      }, () =>
        `only ${sumOf(last, "back")} of ${sumOf(last, "lost")} are back`, { limitMs: RETURN_MS });
    const leader = await ensemble.leader();
    // The other zkpeers keep their clients.
    const leastLost = trial.isJava ? count : Math.floor(sessions / 3) * CROWDS;
    const killedAt = performance.now();
    await ensemble.kill(leader);
    await settled();
    trial.record(
      "from kill -9 until all have an answer",
      (performance.now() - killedAt) / 1000,
      "s",
    );

    // A session that is back still expires if the new leader does not learn of its pings.
    await wait(timeoutMs + TICK_MS);
    await settled();
    const expired = sumOf(last, "expired");
    trial.record("sessions that had to reconnect", sumOf(last, "lost"), "");
    trial.record("expired sessions", expired, "", { atMost: 0 });
    if (expired > 0) throw new Error(`${expired} of ${count} sessions expired`);
    await expectGauge(ensemble.server(await ensemble.leader()), "global_sessions", count);
  },
};
