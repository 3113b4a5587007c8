// Measures how long some work stalls a client that has no part in it. That client has a process of
// its own, so the load generator cannot block it.

import { setTimeout as wait } from "node:timers/promises";
import type { TestServer } from "../../tests/support/servers/java.ts";
import { processorSeconds } from "../support/servers.ts";
import type { Waits } from "./bystander_main.ts";
import { startClients } from "./client_process.ts";
import { type Bound, targetOf, type Trial } from "./trial.ts";

const STALL: Bound = { atMost: 100, orJava: true };
/** A server is idle when it uses less than this share of a core for this time. */
const IDLE_SHARE = 0.3;
const IDLE_MS = 200;
const IDLE_TRIES = 300;

export interface Bystander {
  /** Records the longest waits from the start of `work`, by default until the server is idle again. */
  during<T>(title: string, work: () => Promise<T>, options?: { untilIdle: boolean }): Promise<T>;
  stop(): void;
}

export async function bystanderOf(trial: Trial, server: TestServer): Promise<Bystander> {
  const { ask, stop } = startClients<Waits>("bystander_main.ts", targetOf(server));
  trial.defer(stop);
  await ask();
  return {
    stop,
    during: async (title, work, { untilIdle } = { untilIdle: true }) => {
      await ask();
      const result = await work();
      if (untilIdle) await whenIdle(server);
      const { readMs, writeMs } = await ask();
      trial.record(`${title}: longest read`, readMs, "ms", STALL);
      trial.record(`${title}: longest write`, writeMs, "ms", STALL);
      return result;
    },
  };
}

/** A server may put off a part of the work until after its reply. */
async function whenIdle({ pid, name }: TestServer): Promise<void> {
  for (let i = 0; i < IDLE_TRIES; i++) {
    const before = processorSeconds(pid);
    await wait(IDLE_MS);
    if (1000 * (processorSeconds(pid) - before) < IDLE_SHARE * IDLE_MS) return;
  }
  throw new Error(`${name} is still busy ${IDLE_TRIES * IDLE_MS / 1000} s after the work`);
}
