// `zkpeer conform server`: hands its options to conformServer, and writes the results in every form
// that was asked for.

import { type Address, addressText } from "../../base/address.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { choose } from "../../tools/conform/groups.ts";
import { PATIENCE_SECONDS } from "../../tools/conform/run.ts";
import { conformServer } from "../../host/wiring/conform.ts";
import { LOGIN } from "../../base/text/kinds.ts";
import { type Options, Refusal, type Values } from "../../base/text/options.ts";
import {
  isUnreached,
  judgeOptions,
  prepareOutput,
  RELEASE,
  runOptions,
  SERVER,
  VERDICT_OPTIONS,
  writeResults,
} from "./options.ts";
import { Progress } from "./progress.ts";
import { runCommand } from "./restart.ts";
import { isSameAddress } from "./same_address.ts";
import type { CliIo } from "../frame/io.ts";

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
  using progress = new Progress(choose(plan.only).length, io);
  prepareOutput(plan, io);
  for (const option of ["like", "second"] as const) {
    const other = plan[option];
    if (other === null || !await isSameAddress(other, address)) continue;
    throw new Refusal(`--${option} names the tested server, so it compares nothing; name another`);
  }
  const [like, second, minority] = [plan.like, plan.second, plan.minority]
    .map((other) => other === null ? undefined : addressText(other));
  const restart = async (command: string): Promise<void> => {
    const trouble = await runCommand(command, io.cwd);
    if (trouble !== null) throw new Error(trouble);
  };
  try {
    const results = await conformServer(addressText(address), {
      ...judgeOptions(plan, progress, io),
      only: plan.only,
      as: plan.as ?? undefined,
      waitMs: plan.wait,
      like,
      second,
      minority,
      superUser: plan.super === null ? undefined : `${plan.super.user}:${plan.super.password}`,
      restart: plan.restart === null ? undefined : restart.bind(null, plan.restart),
      mayHarm: plan["may-harm"],
      slow: plan.slow,
    });
    return writeResults(results, "conform", plan, io);
  } catch (error) {
    if (!isUnreached(error)) throw error;
    const names = addressText(address) + (like === undefined ? "" : ` or ${like}`);
    io.stderr.write(`zkpeer conform: cannot reach ${names}: ${error.message}\n`);
    return 1;
  }
}
