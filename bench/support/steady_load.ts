// The processor time of servers that are far from their limit, as most are: 100 sessions send 1,000
// requests a second in all, of which nine in ten are reads.

import { setTimeout as wait } from "node:timers/promises";
import { inTurn, secondsOf, type Side } from "./contest.ts";
import { noErrors, openSpread } from "./load.ts";
import { MOSTLY_READS, nodes, type Scene } from "./measures.ts";
import { type Facts, type Row, rowsOf } from "./table.ts";

export const STEADY_LOAD: Facts = {
  name: "steady",
  title: "processor time at 1,000 requests a second",
  unit: "% of a core",
  expected: { atMost: 1 },
};

const SESSIONS = 100;
const EVERY_MS = 1;
const REQUESTS = 2000;

export async function steadyLoad(all: readonly Side[], counted: number): Promise<Row[]> {
  const sides = all.filter(({ isServer }) => isServer);
  const { figures } = await inTurn(sides, { warm: 2, counted }, sceneOf);
  return rowsOf(STEADY_LOAD, sides, figures);
}

async function sceneOf(side: Side): Promise<Scene> {
  await nodes(side.targets[0]);
  const connections = await openSpread(side.targets, SESSIONS);
  return {
    round: async () => {
      const senders = connections.map((one, i) => one.timed(MOSTLY_READS[i % MOSTLY_READS.length]));
      const [begun, before] = [performance.now(), secondsOf(side)];
      for (let sent = 0; sent < REQUESTS; await wait(0)) {
        const due = Math.min(REQUESTS, (performance.now() - begun) / EVERY_MS);
        while (sent < due) senders[sent++ % SESSIONS].send();
      }
      await Promise.all(senders.map((sender) => sender.latencies()));
      noErrors(connections);
      return 100 * (secondsOf(side) - before) / ((performance.now() - begun) / 1000);
    },
    end: async () => void await Promise.all(connections.map((one) => one.close())),
  };
}
