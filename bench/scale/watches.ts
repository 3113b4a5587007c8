// The memory of a watch, and the stalls while watches are set and while their sessions end.

import type { Burst } from "../support/load.ts";
import { createAsk } from "../support/measures.ts";
import { counted } from "../support/table.ts";
import { JAVA_ZNODE_BYTES, tunedJava } from "../support/tuned_java.ts";
import {
  childOf,
  connectMany,
  creates,
  displaceRecentTxns,
  request,
  send,
  watches,
} from "./bulk.ts";
import { bystanderOf } from "./bystander.ts";
import { expectGauge } from "./gauges.ts";
import type { Bound, Part, Trial } from "./trial.ts";

const SESSIONS = 200;
const pathOf = (i: number): string => childOf("/service", i);

export const SHARED_WATCHES: Part = {
  name: "shared-watches",
  title: "200 sessions watch the same 100,000 paths, and end",
  run: (trial) => {
    const paths = trial.size(100_000);
    const all = [...watches(paths, pathOf)];
    return measure(trial, { paths, each: paths, of: () => all, bound: { atMost: 8 } });
  },
};

export const LONE_WATCHES: Part = {
  name: "lone-watches",
  title: "the same with a million paths that have one watcher each",
  run: (trial) => {
    const each = trial.size(1_000_000 / SESSIONS);
    const of = (session: number) => watches(each, (i) => pathOf(session * each + i));
    return measure(trial, { paths: each * SESSIONS, each, of });
  },
};

interface Watching {
  readonly paths: number;
  /** The number of watches of each session. */
  readonly each: number;
  readonly of: (session: number) => Iterable<Burst>;
  /** For the bytes of a watch. */
  readonly bound?: Bound;
}

async function measure(trial: Trial, { paths, each, of, bound }: Watching): Promise<void> {
  const count = each * SESSIONS;
  const server = await trial.server(tunedJava(paths * JAVA_ZNODE_BYTES));
  const sessions = await connectMany(trial, server, SESSIONS);
  await request(sessions[0], createAsk("/service"));
  await send(sessions[0], creates(paths, pathOf));
  await displaceRecentTxns(sessions[0]);
  const { during } = await bystanderOf(trial, server);

  const before = await trial.memory(server);
  await during(`${counted(count)} watches are set`, async () => {
    for (const [i, session] of sessions.entries()) await send(session, of(i));
  });
  trial.recordBytes("a watch", count, before, await trial.memory(server), bound);
  await expectGauge(server, "watch_count", count);

  await during(
    `their ${SESSIONS} sessions end`,
    () => Promise.all(sessions.map((one) => one.close())),
  );
}
