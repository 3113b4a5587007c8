// A leader steps down under many sessions and watches. No session should have to reconnect.

import { setTimeout as wait } from "node:timers/promises";
import { freePorts } from "../../tests/support/servers/java.ts";
import { administered, askToStepDown } from "../../tests/support/step_down.ts";
import { times } from "../support/measures.ts";
import { startClients } from "./client_process.ts";
import type { CrowdPlan, SessionCounts } from "./crowd_main.ts";
import { gauge } from "./gauges.ts";
import { sumOf } from "./sessions.ts";
import { type Part, targetOf } from "./trial.ts";

const CROWDS = 3;
const WATCHES = 67;
const TIMEOUT_MS = 30_000;
const TIMEOUT_MS_MIN = 10_000;

export const STEP_DOWN: Part = {
  name: "step-down",
  title: "15,000 sessions with a million watches, whose leader steps down",
  run: async (trial) => {
    if (trial.isJava) return void trial.notes.push("a Java leader cannot step down");
    const sessions = trial.size(15_000 / CROWDS);
    const timeoutMs = Math.max(TIMEOUT_MS_MIN, trial.size(TIMEOUT_MS));
    const adminPorts = await freePorts(3);
    const ensemble = await trial.ensemble(adminPorts.map((port) => administered(port)), {});
    await ensemble.startAll();
    const servers = ensemble.sids.map((sid) => ensemble.server(sid));
    const crowds = times(CROWDS, (i) => {
      const [network, targets] = [`127.${1 + i}`, servers.map(targetOf)];
      const plan: CrowdPlan = { network, targets, sessions, timeoutMs, watches: WATCHES };
      return startClients<SessionCounts>("crowd_main.ts", plan);
    });
    for (const { stop } of crowds) trial.defer(stop);
    const countSessions = (): Promise<SessionCounts[]> =>
      Promise.all(crowds.map(({ ask }) => ask()));
    await countSessions();

    await askToStepDown(adminPorts[await ensemble.leader() - 1]);
    // The sessions must also outlive their first timeout under the new leader.
    await wait(1.2 * timeoutMs);
    const heldMs = servers.map((server) => Number(/heldMs=(\d+)/.exec(server.log())?.[1]));
    const counts = await Promise.all(servers.map((server) => gauge(server, "watch_count")));
    const lost = sumOf(await countSessions(), "lost");
    trial.record("the longest hold of a member", Math.max(...heldMs), "ms");
    trial.record("sessions that had to reconnect", lost, "", { atMost: 0 });
    const watches = counts.reduce((sum, count) => sum + count);
    if (watches !== (CROWDS * sessions - lost) * WATCHES) throw new Error(`${watches} watches`);
  },
};
