// Reads the page `usage` of another server. Its text comes from outside, so its form is checked.

import * as z from "zod/mini";
import { readJson } from "../text/json.ts";
import type { UsageReport } from "../usage/report.ts";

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
});
const REFUSAL = z.object({ error: z.string() });

/** The report, or the server's reason why it gives none. */
export const readUsagePage = (body: string): UsageReport | string =>
  readJson(REPORT, body) ?? readJson(REFUSAL, body)?.error ?? "its answer is not a page of usage";
