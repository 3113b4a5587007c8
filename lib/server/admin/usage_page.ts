// Reads the page `usage` of another server. Its text comes from outside, so its form is checked.

import * as z from "zod/mini";
import { readJson } from "../../base/text/json.ts";
import type { UsagePage } from "../usage/report.ts";

const COUNT = z.number().check(z.gte(0));
const COUNTS = {
  cost: COUNT,
  reads: COUNT,
  writes: COUNT,
  errors: COUNT,
  bytes: COUNT,
  largest: COUNT,
  micros: COUNT,
  opened: COUNT,
  closed: COUNT,
  watchesSet: COUNT,
  events: COUNT,
  created: COUNT,
};
const [client, path, op] = [z.string(), z.string(), z.string()];
const WHO = { session: z.nullable(z.string()), client: z.nullable(client) };
const ROW = {
  path,
  ...WHO,
  growth: z.number(),
  rise: z.nullable(z.object({ gain: COUNT, seconds: COUNT })),
};
const AGE = z.nullable(COUNT);
const STATE = z.object({
  ageSeconds: COUNT,
  seconds: COUNT,
  growthSeconds: COUNT,
  knowsRises: z.boolean(),
  counts: z.object({ queues: COUNT, owners: COUNT, subtrees: COUNT, data: COUNT, lists: COUNT }),
  queues: z.array(z.object({
    ...ROW,
    first: z.string(),
    waiting: COUNT,
    most: z.nullable(z.object({ ...WHO, znodes: COUNT })),
    ageSeconds: AGE,
    waitSeconds: AGE,
  })),
  owners: z.array(z.object({ ...ROW, ephemerals: COUNT })),
  subtrees: z.array(z.object({ ...ROW, znodes: COUNT, bytes: COUNT })),
  data: z.array(z.object({ ...ROW, bytes: COUNT })),
  lists: z.array(z.object({ ...ROW, children: COUNT, bytes: COUNT })),
  counters: z.object({
    count: COUNT,
    rows: z.array(z.object({ path, counter: z.number(), left: COUNT })),
  }),
});
const REPORT = z.object({
  seconds: COUNT,
  sampling: COUNT,
  slack: COUNT,
  all: z.object(COUNTS),
  clients: z.array(z.object({ client, ...COUNTS })),
  paths: z.array(z.object({ path, ...COUNTS })),
  actions: z.array(z.object({ client, op, path, ...COUNTS, error: z.nullable(z.string()) })),
  holders: z.array(z.object({
    client,
    sessions: COUNT,
    watches: COUNT,
    sessionGrowth: z.number(),
    watchGrowth: z.number(),
    sessionJump: COUNT,
    watchJump: COUNT,
  })),
  state: z.nullable(STATE),
});
const REFUSAL = z.object({ error: z.string() });

/** The report, or the server's reason why it gives none. */
export const readUsagePage = (body: string): UsagePage | string =>
  readJson(REPORT, body) ?? readJson(REFUSAL, body)?.error ?? "its answer is not a page of usage";
