// `zkpeer conform server`: runs the chosen cases against a server, and writes the results in every
// form that was asked for.

import { addressText } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import {
  applicationsHtml,
  applicationsJson,
  applicationsText,
} from "../../conform/applications/report.ts";
import { wireOf } from "../../conform/capture_file.ts";
import { choose, GROUPS } from "../../conform/groups.ts";
import { likeText } from "../../conform/like.ts";
import { jsonLine } from "../../conform/report.ts";
import { releaseOf, type Result, runCases } from "../../conform/run.ts";
import type { Address } from "../../ports.ts";
import type { Palette } from "../../text/palette.ts";
import { hostRemote } from "../../wiring/connect.ts";
import { LOGIN } from "../frame/kinds.ts";
import type { Options, Values } from "../frame/options.ts";
import {
  prepareOutput,
  RELEASE,
  rulesOf,
  runOptions,
  SERVER,
  VERDICT_OPTIONS,
  writeResults,
} from "./options.ts";
import { Progress } from "./progress.ts";
import { runCommand } from "./restart.ts";
import type { CliIo } from "../frame/io.ts";

const PATIENCE_SECONDS = 5;

export const SERVER_OPTIONS = {
  ...runOptions("watch or create/7", PATIENCE_SECONDS),
  as: {
    kind: RELEASE,
    help: "compare with this release of Java, such as 3.4 or 3.8.4; default: the one that the " +
      `server reports to srvr, else ${ZOOKEEPER_VERSION}`,
  },
  like: {
    kind: SERVER,
    help: "run the cases on this server too, and report only what differs from it",
  },
  ...VERDICT_OPTIONS,
  restart: {
    value: "COMMAND",
    help: "shell command that stops the server if it runs, starts it, and ends",
  },
  second: { kind: SERVER, help: "another member of the same ensemble" },
  minority: { kind: SERVER, help: "a member of any ensemble that has lost its majority" },
  super: { kind: LOGIN, help: "a super user of the server" },
  "may-harm": { help: "also run cases that disturb other clients" },
  slow: { help: "also run cases that wait, such as for the end of a session" },
} as const satisfies Options;

export async function testServer(
  address: Address,
  plan: Values<typeof SERVER_OPTIONS>,
  io: CliIo,
): Promise<number> {
  const cases = choose(plan.only);
  const patienceMs = plan.wait;
  const rules = rulesOf(plan, GROUPS, io);
  prepareOutput(plan, io);
  for (const option of ["like", "second"] as const) {
    const other = plan[option];
    if (other === null || addressText(other) !== addressText(address)) continue;
    io.stderr.write(
      `zkpeer conform: warning: --${option} names the tested server, so it compares nothing\n`,
    );
  }
  const ports = hostRemote();
  const { like } = plan;
  const release = plan.as ?? await releaseOf(ports, like ?? address) ?? ZOOKEEPER_VERSION;
  const common = { ports, release, patienceMs, isStopped: () => io.signal.aborted };
  const command = plan.restart;
  using progress = new Progress(cases.length, io);
  const test = (): Promise<Result> =>
    runCases(cases, {
      ...common,
      address,
      second: plan.second ?? undefined,
      minority: plan.minority ?? undefined,
      superUser: plan.super === null ? undefined : `${plan.super.user}:${plan.super.password}`,
      restart: command === null ? undefined : () => runCommand(command, io.cwd),
      mayHarm: plan["may-harm"],
      slow: plan.slow,
      ended: (outcome) => {
        progress.add(outcome);
        if (plan.json) {
          io.stdout.write(`${jsonLine(outcome, release, applicationsJson(outcome))}\n`);
        }
      },
    });
  const refer = async (): Promise<Result | null> =>
    like === null ? null : await runCases(cases, { ...common, address: like, slow: plan.slow });
  let ended: [Result, Result | null];
  try {
    ended = await Promise.all([test(), refer()]);
  } catch (error) {
    if (!isFault(error)) throw error;
    const names = [address, ...(like === null ? [] : [like])].map(addressText).join(" or ");
    io.stderr.write(`zkpeer conform: cannot reach ${names}: ${error.message}\n`);
    return 1;
  }
  const [{ outcomes, left }, second] = ended;
  const reference = second === null
    ? null
    : new Map(second.outcomes.map((outcome) => [outcome.case.id, outcome]));
  for (const path of [left, second?.left ?? null]) {
    if (path === null) continue;
    io.stderr.write(`zkpeer conform: ${path} could not be removed; please delete it\n`);
  }
  const results = {
    ...plan,
    name: "conform",
    groups: GROUPS,
    release,
    rules: { ...rules, reference },
    more: { ...plan, tested: addressText(address), wire: () => wireOf(outcomes, address) },
    applications: applicationsHtml(outcomes),
    after: (palette: Palette) =>
      (reference === null ? "" : likeText(outcomes, reference, palette)) +
      applicationsText(outcomes, palette),
  };
  return writeResults(outcomes, cases.length, results, io) ? 0 : 1;
}
