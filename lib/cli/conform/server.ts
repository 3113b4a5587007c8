// `zkpeer conform server`: runs the chosen cases against a server, and writes the results in every
// form that was asked for.

import { spawn } from "node:child_process";
import { addressText } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { wireOf } from "../../conform/capture_file.ts";
import type { Case } from "../../conform/case.ts";
import { GROUPS } from "../../conform/groups.ts";
import { likeText } from "../../conform/like.ts";
import { jsonLine } from "../../conform/report.ts";
import { type ConformPorts, releaseOf, type Result, runCases } from "../../conform/run.ts";
import { HostClock } from "../../host/clock.ts";
import { HostNetwork } from "../../host/network.ts";
import { HostRandom } from "../../host/random.ts";
import type { Address } from "../../ports.ts";
import type { Palette } from "../../text/palette.ts";
import { type MoreFiles, rulesOf, writeResults } from "./options.ts";
import type { CliIo } from "../frame/io.ts";

/** What was asked for on the command line. */
export interface Plan extends MoreFiles {
  readonly address: Address;
  readonly cases: readonly Case[];
  /** The release to compare with; null: the one that the server reports. */
  readonly as: string | null;
  readonly patienceMs: number;
  readonly strict: boolean;
  readonly expect: string | null;
  readonly restart: string | null;
  readonly second: Address | null;
  readonly minority: Address | null;
  /** The reference server. */
  readonly like: Address | null;
  readonly super: string | null;
  readonly "may-harm": boolean;
  readonly slow: boolean;
  readonly json: boolean;
  readonly junit: string | null;
}

/** How long the command of `--restart` may take. */
const COMMAND_MS = 60_000;

export async function testServer(plan: Plan, io: CliIo): Promise<number> {
  const { address, cases, patienceMs } = plan;
  const rules = rulesOf(plan, GROUPS, io);
  const ports: ConformPorts = {
    network: new HostNetwork(),
    newClock: () => new HostClock(),
    random: new HostRandom(),
  };
  const { like } = plan;
  const release = plan.as ?? await releaseOf(ports, like ?? address) ?? ZOOKEEPER_VERSION;
  const common = { ports, release, patienceMs, isStopped: () => io.signal.aborted };
  const command = plan.restart;
  const test = (): Promise<Result> =>
    runCases(cases, {
      ...common,
      address,
      second: plan.second ?? undefined,
      minority: plan.minority ?? undefined,
      superUser: plan.super ?? undefined,
      restart: command === null ? undefined : () => runCommand(command, io.cwd),
      mayHarm: plan["may-harm"],
      slow: plan.slow,
      ended: (outcome) => {
        if (plan.json) io.stdout.write(`${jsonLine(outcome, release)}\n`);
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
    after: (palette: Palette) => reference === null ? "" : likeText(outcomes, reference, palette),
  };
  return writeResults(outcomes, cases.length, results, io) ? 0 : 1;
}

/** Runs a shell command to its end. Returns what went wrong, or null. */
function runCommand(command: string, cwd: string): Promise<string | null> {
  const child = spawn(command, { shell: true, cwd, stdio: "ignore" });
  return new Promise((done) => {
    const alarm = setTimeout(() => {
      child.kill();
      const hint = "the server must run in the background";
      done(`the command of --restart did not end within ${COMMAND_MS / 1000} s; ${hint}`);
    }, COMMAND_MS);
    const end = (trouble: string | null): void => {
      clearTimeout(alarm);
      done(trouble);
    };
    child.on("error", (error) => end(`the command of --restart cannot run: ${error.message}`));
    child.on("exit", (code, signal) => {
      end(code === 0 ? null : `the command of --restart ended with ${code ?? signal}`);
    });
  });
}
