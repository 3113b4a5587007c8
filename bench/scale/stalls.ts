// Single events that give a server much work, and how long they stall another client. These parts
// measure no memory, so Java has the collector with the shortest pauses.

import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { eventually } from "../../tests/support/until.ts";
import type { Ask } from "../support/load.ts";
import { createAsk, EPHEMERAL, getAsk, setAsk } from "../support/measures.ts";
import { counted } from "../support/table.ts";
import { JAVA_ZNODE_BYTES, tunedJava } from "../support/tuned_java.ts";
import { childOf, connectMany, creates, request, send, watches } from "./bulk.ts";
import { bystanderOf } from "./bystander.ts";
import { expectGauge, gauge } from "./gauges.ts";
import type { Part, Trial } from "./trial.ts";

const PARENT = "/parent";
const pathOf = (i: number): string => childOf(PARENT, i);
const CLOSE: Ask = { op: OpCode.closeSession, write: () => {} };
const LIST: Ask = { ...getAsk(PARENT), op: OpCode.getChildren };

async function prepare(trial: Trial, znodes: number) {
  // ZGC has wider pointers, and needs free room while it collects.
  const server = await trial.server(tunedJava(3 * znodes * JAVA_ZNODE_BYTES, "Z"));
  const client = await trial.connect(server);
  await request(client, createAsk(PARENT));
  return { server, client, ...await bystanderOf(trial, server) };
}

export const EPHEMERALS: Part = {
  name: "ephemerals",
  title: "a session with 100,000 ephemerals ends, unwatched and watched",
  run: async (trial) => {
    const count = trial.size(100_000);
    const { server, client, during } = await prepare(trial, count);
    for (const isWatched of [false, true]) {
      const owner = await trial.connect(server);
      const fill = (): Promise<void> => send(owner, creates(count, pathOf, EPHEMERAL));
      await (isWatched ? fill() : during(`${counted(count)} ephemerals are created`, fill));
      await expectGauge(server, "ephemerals_count", count);
      if (isWatched) await send(client, watches(count, pathOf));
      await during(
        isWatched ? "the same, with a watch on each" : "their session ends",
        async () => {
          await request(owner, CLOSE);
          if (isWatched) await eventually(() => client.events === count, "an event for each");
        },
      );
      await expectGauge(server, "ephemerals_count", 0);
    }
  },
};

export const EVENT: Part = {
  name: "event",
  title: "one write sends an event to 15,000 connections",
  run: async (trial) => {
    const count = trial.size(15_000);
    const { server, client, during } = await prepare(trial, 0);
    const watchers = await connectMany(trial, server, count);
    await Promise.all(watchers.map((one) => request(one, getAsk(PARENT, true))));
    await during(`an event for ${counted(count)} watchers`, async () => {
      const begun = performance.now();
      await request(client, setAsk(PARENT));
      const hasArrived = (): boolean => watchers.every(({ events }) => events === 1);
      await eventually(hasArrived, "an event for each watcher", { everyMs: 5 });
      trial.record("from the write to the last event", performance.now() - begun, "ms");
    });
  },
};

export const LISTING: Part = {
  name: "listing",
  title: "a znode gets a million children, and a client lists them",
  run: async (trial) => {
    const count = trial.size(1_000_000);
    const { server, client, during } = await prepare(trial, count);
    const before = await gauge(server, "znode_count");
    await during(
      `${counted(count)} children are created`,
      () => send(client, creates(count, pathOf)),
    );
    await expectGauge(server, "znode_count", before + count);
    await during("they are listed", async () => {
      const begun = performance.now();
      await request(client, LIST);
      trial.record("the listing takes", performance.now() - begun, "ms");
    });
  },
};
