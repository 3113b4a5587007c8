// `zkpeer status`: whether an ensemble is healthy, and whether a member may stop.

import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { mayStop, type StopAnswer } from "../../tools/status/health.ts";
import type { EnsembleView } from "../../tools/status/ensemble_view.ts";
import { type Status, statusOf } from "../../tools/status/status.ts";
import { skippedChecks, type Unknown } from "../../tools/status/unknowns.ts";
import type { Sid } from "../../base/ids.ts";
import { Monitor, TESTS_MS } from "../../tools/remote/monitor.ts";
import { readableJson } from "../../base/text/safe.ts";
import { coloursFor } from "../frame/colour.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { SID, timeUpTo } from "../../base/text/kinds.ts";
import { ENTER, LEAVE, screenRows } from "../frame/screen.ts";
import { ENSEMBLE_OPTIONS, ENSEMBLE_WORD, ensembleOf } from "../frame/target.ts";
import { labelled, statusLines } from "./lines.ts";

const EXIT_CODES = { healthy: 0, degraded: 1, down: 2 } as const;
const ANSWERS = {
  yes: { verb: "may", code: 0 },
  no: { verb: "must not", code: 1 },
  unsure: { verb: "should not", code: 4 },
} as const;

interface Answer extends StopAnswer {
  /** If there are any, only these checks keep the answer from being yes. */
  readonly unchecked: readonly Unknown[];
}

export const status = command({
  name: "status",
  summary: "show whether an ensemble is healthy, and what to do if not",
  ...ENSEMBLE_WORD,
  options: {
    json: { help: "print JSON; with --watch, one line for each look" },
    watch: { short: "w", help: "look again and again, until Ctrl-C" },
    every: {
      kind: timeUpTo(3600),
      fallback: "1s",
      needs: "watch",
      help: "pause between two looks",
    },
    "may-stop": {
      kind: SID,
      single: "answers for one member at a time",
      excludes: "watch",
      help: "exit with 0 if the others could elect and commit without member N, else with 1, " +
        "or with 4 if a check could not run",
    },
    "accept-different-data": {
      needs: "may-stop",
      help: "answer about the quorum alone, although a restart may replace a member's data",
    },
    "accept-unchecked": {
      needs: "may-stop",
      help: "answer by the checks that could run",
    },
    ...ENSEMBLE_OPTIONS,
  },
  more: "One address is enough if the other members can be found from it. " +
    "The exit code is 0 for healthy, 1 for degraded and 2 for down.",
  async run(options, io, words) {
    const sid = options["may-stop"];
    const monitor = new Monitor(ensembleOf(options, io, words), {
      within: options.timeout,
      ...(options.watch ? {} : { testsWithin: TESTS_MS, isThorough: sid !== null }),
    });
    if (options.watch) return await watch(monitor, options.every, options.json, io);
    const view = await monitor.look();
    const found = statusOf(view, Date.now());
    const answer = sid === null ? undefined : stopAnswer(view, sid, {
      acceptsDifferentData: options["accept-different-data"],
      acceptsUnchecked: options["accept-unchecked"],
    });
    const lines = linesOf(found, io);
    const word = answer?.isSafe ? "yes" : answer?.unchecked.length ? "unsure" : "no";
    if (answer !== undefined) {
      const text = `member ${sid} ${ANSWERS[word].verb} stop now: ${answer.reason}`;
      lines.push("", ...labelled(`${word}:`, text, widthFor(io), coloursFor(io, "stdout").bold));
    }
    io.stdout.write(
      `${options.json ? readableJson({ ...found, mayStop: answer }, 2) : lines.join("\n")}\n`,
    );
    return answer === undefined ? EXIT_CODES[found.verdict] : ANSWERS[word].code;
  },
});

const widthFor = (io: CliIo): number => io.isTerminal.stdout ? io.columns || 80 : Infinity;

const linesOf = (found: Status, io: CliIo): string[] =>
  statusLines(found, widthFor(io), coloursFor(io, "stdout"));

function stopAnswer(
  view: EnsembleView,
  sid: Sid,
  accepted: { readonly acceptsDifferentData: boolean; readonly acceptsUnchecked: boolean },
): Answer {
  const sids = new Set([
    ...view.members.flatMap(({ sid }) => sid ?? []),
    ...view.rule?.voters ?? [],
  ]);
  if (view.rule !== null && !sids.has(sid)) {
    throw new Refusal(`there is no member ${sid}; the members are ${[...sids].join(", ")}`);
  }
  const answer = { ...mayStop(view, sid, accepted), unchecked: [] };
  if (answer.isSafe) {
    const unchecked = accepted.acceptsUnchecked ? [] : [...skippedChecks(view, sid, accepted)];
    if (unchecked.length === 0) return answer;
    const checks = unchecked.map(({ what, advice }) => `${what} could not be checked: ${advice}`);
    const reason = `${checks.join("; ")}; to stop it all the same, add --accept-unchecked`;
    return { isSafe: false, reason, unchecked };
  }
  if (!mayStop(view, sid, { acceptsDifferentData: true }).isSafe) return answer;
  const wayOut = "to stop it all the same, add --accept-different-data";
  return { ...answer, reason: `${answer.reason}; ${wayOut}` };
}

/** Resolves to the exit code of the last verdict. */
async function watch(
  monitor: Monitor,
  everyMs: number,
  isJson: boolean,
  io: CliIo,
): Promise<number> {
  let found = statusOf(await monitor.look(), Date.now());
  const hasScreen = io.isTerminal.stdout && !isJson && io.env.TERM !== "dumb";
  const print = (): void => {
    const lines = [new Date(found.time).toISOString(), ...linesOf(found, io), ""];
    io.stdout.write(`${isJson ? readableJson(found) : lines.join("\n")}\n`);
  };
  const paint = (): void => {
    const clock = new Date(found.time).toTimeString().slice(0, 8);
    const lines = [`${clock}  ${found.verdict}  (Ctrl-C ends)`, "", ...linesOf(found, io)];
    if (lines.length > screenRows()) lines.splice(screenRows() - 1, Infinity, "…");
    // Erasing behind a full line would take its last character.
    io.stdout.write(`\x1b[H\x1b[J${lines.join("\r\n")}`);
  };
  if (hasScreen) {
    io.stdout.write(ENTER);
    process.stdout.on("resize", paint);
  }
  try {
    for (;;) {
      (hasScreen ? paint : print)();
      const goesOn = await wait(everyMs, true, { signal: io.signal }).catch(() => false);
      if (!goesOn) return EXIT_CODES[found.verdict];
      found = statusOf(await monitor.look(), Date.now());
    }
  } finally {
    if (hasScreen) {
      process.stdout.off("resize", paint);
      io.stdout.write(LEAVE);
      print();
    }
  }
}
