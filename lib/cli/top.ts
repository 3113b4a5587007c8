// `zkpeer top`: which clients and paths make the load of an ensemble.

import { setTimeout as wait } from "node:timers/promises";
import type { Millis } from "../base/time.ts";
import { type Status, statusOf } from "../tools/status/status.ts";
import { Monitor } from "../tools/remote/monitor.ts";
import { UsageReader } from "../tools/remote/usage.ts";
import { readableJson } from "../base/text/safe.ts";
import {
  type EnsembleUsage,
  gapLines,
  linesOf,
  summaryOf,
  tablesOf,
  titleOf,
} from "../server/usage/ensemble.ts";
import { SECONDS_KEPT } from "../server/usage/report.ts";
import type { Frame } from "../server/usage/screen.ts";
import { OLD_SECONDS } from "../server/usage/state/members.ts";
import { command } from "./frame/command.ts";
import type { CliIo } from "./frame/io.ts";
import { timeUpTo, whole } from "../base/text/kinds.ts";
import { TableScreen } from "./frame/table_screen.ts";
import { ENSEMBLE_OPTIONS, ENSEMBLE_WORD, ensembleOf } from "./frame/target.ts";

const REFRESH_MS: Millis = 1000;
/** While all members answer, they are looked for again after this time. */
const LOOK_MS: Millis = 15_000;
/** For so many seconds, a single report waits for a new survey of the tree. */
const SURVEY_WAITS = 3;

export const top = command({
  name: "top",
  summary: "show which clients and paths make the load",
  ...ENSEMBLE_WORD,
  options: {
    last: {
      kind: timeUpTo(SECONDS_KEPT),
      fallback: "10s",
      help: "how far back to count, at most 1m",
    },
    once: { help: "print the tables and end, as when the output is not a terminal" },
    rows: { kind: whole(1, 1000), fallback: 5, help: "rows of each printed table" },
    json: { excludes: "once", help: "print all rows as JSON and end" },
    ...ENSEMBLE_OPTIONS,
  },
  more: "zkpeer members need their AdminServer. If the world may not read every znode, log in as " +
    "the super user. The password of --sasl is sent only over TLS or to localhost; give it with " +
    "--auth to send it in the clear. " +
    "Java members tell only their connections. " +
    "The exit code is 0 if every member has told what it can, and else 1.",
  async run(options, io, words) {
    const target = ensembleOf(options, io, words);
    const monitor = new Monitor(target, { within: options.timeout, testsWithin: 0 });
    const reader = new UsageReader(target, options.timeout);
    const caller = {
      digest: target.digest,
      sasl: target.sasl,
      hasCertificate: options["key-store"] !== null,
      advice: "log in with --auth or --key-store",
    };
    let status: Status | null = null;
    const read = async (): Promise<EnsembleUsage> => {
      if (status === null || Date.now() - status.time > LOOK_MS) {
        status = statusOf(await monitor.look(), Date.now());
      }
      const seconds = Math.ceil(options.last / 1000);
      const usage = await reader.read(status.members, monitor.serving, caller, seconds);
      if (usage.members.some(({ source }) => source === null)) status = null;
      return usage;
    };
    const hasScreen = io.isTerminal.stdout && io.env.TERM !== "dumb";
    if (hasScreen && !options.once && !options.json) return await show(read, io);
    let usage = await read();
    // A member surveys a large tree seldom until somebody asks.
    for (
      let left = SURVEY_WAITS;
      left > 0 && (usage.state?.ageSeconds ?? 0) >= OLD_SECONDS;
      left--
    ) {
      await wait(1000);
      usage = await read();
    }
    const text = options.json ? readableJson(usage, 2) : linesOf(usage, options.rows).join("\n");
    io.stdout.write(`${text}\n`);
    return exitCodeOf(usage);
  },
});

const exitCodeOf = ({ members }: EnsembleUsage): number =>
  Number(members.some(({ trouble }) => trouble !== null));

/** Until the user quits. Resolves to the exit code of the last look. */
async function show(read: () => Promise<EnsembleUsage>, io: CliIo): Promise<number> {
  let usage = await read();
  let time = new Date();
  const frame = (): Frame => ({
    title: titleOf(usage),
    time: time.toTimeString().slice(0, 8),
    summary: [...summaryOf(usage), ...gapLines(usage, io.columns)],
    tables: tablesOf(usage),
  });
  const end = new AbortController();
  const quit = (): void => end.abort();
  if (io.signal.aborted) quit();
  io.signal.addEventListener("abort", quit);
  const screen = new TableScreen(io, { frame, quit });
  try {
    for (;;) {
      screen.paint();
      const goesOn = await wait(REFRESH_MS, true, { signal: end.signal }).catch(() => false);
      if (!goesOn) return exitCodeOf(usage);
      usage = await read();
      time = new Date();
    }
  } finally {
    screen.close();
  }
}
