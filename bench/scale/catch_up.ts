// An empty member joins a large tree over a narrow link, while a client writes. Measures how long it
// takes, and how much memory the leader needs for it.

import { setTimeout as wait } from "node:timers/promises";
import type { Tap } from "../../tests/support/servers/doors.ts";
import type { TestServer } from "../../tests/support/servers/java.ts";
import type { MixedEnsemble } from "../../tests/support/servers/mixed_ensemble.ts";
import { burstOf } from "../support/load.ts";
import { createAsk, setAsk, times } from "../support/measures.ts";
import { residentBytes } from "../support/servers.ts";
import { tunedJava } from "../support/tuned_java.ts";
import { request } from "./bulk.ts";
import { expectGauge, gauge } from "./gauges.ts";
import type { Memory } from "./memory.ts";
import { BURSTS_PER_SECOND, underStream } from "./stream.ts";
import type { Part, Trial } from "./trial.ts";

const MB = 1e6;
const ZNODE_BYTES = MB / 2;
/** In bytes a second. */
const WRITE_RATE = 10 * MB;
const LINK_RATE = 22 * MB;
/** The link may be ahead of its rate by this much, because timers are coarse. */
const LINK_BURST_MS = 20;
const JOINER = 3;
const START_MS = 60_000;
const SAMPLE_MS = 100;
const COLLECT_EVERY = 50;

export const CATCH_UP: Part = {
  name: "catch-up",
  title: "an empty member joins 800 MB under 10 MB/s of writes",
  run: async (trial) => {
    const znodes = trial.size(800 * MB / ZNODE_BYTES);
    const bytes = znodes * ZNODE_BYTES;
    const { ensemble, sentBytes } = await withNarrowLink(trial, bytes);
    await ensemble.start(1, 2);
    await ensemble.serving([1, 2]);
    const leader = ensemble.server(await ensemble.leader());
    const writer = await trial.connect(leader);
    const data = new Uint8Array(ZNODE_BYTES).fill(7);
    for (let i = 0; i < znodes; i++) await request(writer, createAsk(`/n${i}`, 0, data));
    const write = burstOf([setAsk("/", data.subarray(0, WRITE_RATE / BURSTS_PER_SECOND))]);

    const join = async (): Promise<void> => {
      await ensemble.start(JOINER);
      await ensemble.serving([JOINER], START_MS + 2000 * bytes / (LINK_RATE - WRITE_RATE));
      // A new session is a txn, so the member has applied all earlier ones when it answers.
      await trial.connect(ensemble.server(JOINER));
    };
    const before = await trial.memory(leader);
    const joined = underStream(writer, write, join);
    const peak = await peakUntil(trial, leader, joined);
    trial.record("leader before: live memory", before.live / MB, "MB");
    trial.record("leader's peak: live memory", peak.live / MB, "MB");
    if (!trial.isJava) {
      trial.record("leader before: resident memory", before.resident / MB, "MB");
      trial.record("leader's peak: resident memory", peak.resident / MB, "MB");
    }
    trial.record("sent over the link", sentBytes() / MB, "MB");
    const { seconds, rate } = await joined;
    await expectGauge(ensemble.server(JOINER), "znode_count", await gauge(leader, "znode_count"));
    trial.record(`the member catches up with ${bytes / MB} MB`, seconds, "s");
    trial.record("writes answered", rate * WRITE_RATE / BURSTS_PER_SECOND / MB, "MB/s");
  },
};

/** Three members. A proxy holds back the bytes for the joiner when they exceed the link's rate. */
async function withNarrowLink(
  trial: Trial,
  treeBytes: number,
): Promise<{ ensemble: MixedEnsemble; sentBytes: () => number }> {
  let [sent, freeAt] = [0, 0];
  const quorumTap = (learner: number, leader: number): Tap => ({
    in: () => {},
    out: ({ length }) => {
      if (learner !== JOINER) return;
      const now = performance.now();
      sent += length;
      freeAt = Math.max(freeAt, now - LINK_BURST_MS) + 1000 * length / LINK_RATE;
      if (freeAt <= now) return;
      ensemble.cut(leader, JOINER);
      setTimeout(() => ensemble.heal(), freeAt - now);
    },
  });
  const options = { doors: true, quorumTap, jvmArgs: tunedJava(3 * treeBytes) };
  const ensemble = await trial.ensemble(times(3, () => trial.kind), options);
  return { ensemble, sentBytes: () => sent };
}

/** The highest memory until `work` succeeds or fails. */
async function peakUntil(
  trial: Trial,
  server: TestServer,
  work: Promise<unknown>,
): Promise<Memory> {
  let [isOver, live, resident] = [false, 0, 0];
  void Promise.allSettled([work]).then(() => isOver = true);
  for (let sample = 1; !isOver; sample++) {
    await wait(SAMPLE_MS);
    resident = Math.max(resident, residentBytes(server.pid));
    if (isOver || sample % COLLECT_EVERY === 0) {
      live = Math.max(live, (await trial.memory(server)).live);
    }
  }
  return { live, resident };
}
