// A server with a full budget, and readers that take its replies at a given speed.

import { MIB } from "../../lib/base/memory.ts";
import { createFrame, PING, Reader, readers } from "../support/fakes/crowd.ts";
import { FakeServer } from "../support/fakes/server.ts";

export const LIMIT = 4 * MIB;
export const SIZE = 300_000;

/**
 * A server whose budget is full, so that unsent bytes have only their own share. Replies of
 * different znodes are copies here, like different lists, because lent data is not counted.
 */
export function stage(count, options, znodes = count, size = SIZE) {
  const limits = { inTransitBytes: LIMIT, ...znodes > 1 && { sharedFromBytes: Infinity } };
  const world = new FakeServer({ limits, server: { slowRequestMs: 0 } });
  const all = readers(world, count, options);
  const quiet = new Reader(world);
  for (let i = 0; i < znodes; i++) quiet.client.raw(createFrame(`/${i}`, size));
  quiet.frames = [];
  for (const one of all) one.isFast = false;
  return { world, all, quiet, fill: () => world.limits.budgetBytes = 0 };
}

/** Lets time pass, while the readers take so many bytes a second and everybody pings. */
export function run(world, reading, pinging, ms, bytesPerSecond, look = () => {}) {
  for (let at = 0; at < ms; at += 100) {
    for (const one of reading) one.take(bytesPerSecond / 10);
    if (at % 1000 === 0) { for (const one of pinging) if (!one.client.isHeld) one.says(PING); }
    world.pass(100);
    look();
  }
}
