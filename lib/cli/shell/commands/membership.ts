// zkCli's commands that show and change the members of an ensemble.

import { isFault } from "../../../base/errors.ts";
import { isZkError, nullOn } from "../../../client/errors.ts";
import { textOf } from "../../../client/values.ts";
import { dynamicFileText, parseMembership } from "../../../server/config/dynamic_config.ts";
import { changedMembership } from "../../../server/peer/changed_membership.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import type { Call, ShellCommands } from "../call.ts";
import { Failure } from "../failure.ts";
import { readData } from "../files.ts";
import { STAT_FLAG, WATCH_FLAG } from "./reads.ts";

export const MEMBERSHIP: ShellCommands = {
  config: {
    usage: "[-c] [-w] [-s]",
    summary: "print the members",
    flags: { c: "only the version and the client addresses", ...WATCH_FLAG, ...STAT_FLAG },
    wordsRead: 0,
    async run(call) {
      const { data, stat } = await call.tree.getConfig();
      const config = call.flags.has("c") ? clientLine(textOf(data)) : textOf(data);
      call.withStat(stat, { config }, config.split("\n"));
    },
  },
  reconfig: {
    usage: "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] " +
      "| [-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
    summary: "change the members",
    flags: {
      ...STAT_FLAG,
      "v HEX": "only if the membership has this version",
      "file FILE": "all members, from a file",
      "members LIST": "all members",
      "add LIST": "new or changed members",
      "remove IDS": "members that leave",
    },
    wordsRead: 0,
    run: reconfig,
  },
};

function clientLine(config: string): string {
  const addresses = config.matchAll(/^server\.[^;\n]*(?:;([^;\n]*))?/gm);
  const version = /^version=(.*)/m.exec(config)?.[1] ?? "";
  return `${version} ${Array.from(addresses, ([, address]) => address).join(",")}`;
}

async function reconfig(call: Call): Promise<void> {
  const { zk, flags, signal } = call;
  const [add, remove, members] = ["add", "remove", "members"].map((name) =>
    flags.get(name)?.toLowerCase().split(",").map((item) => item.trim()).filter(Boolean)
  );
  const [file, version] = [flags.get("file"), flags.get("v") ?? "-1"];
  if (!(add || remove || members || file)) throw call.misuse();
  if (!/^(-1|[0-7]?[\da-f]{1,15})$/i.test(version)) {
    throw new Failure("-v must be followed by a long (configuration version)");
  }
  if ((file || members) && (add || remove)) {
    throw new Failure(
      "Can't use -file or -members together with -add or -remove (mixing incremental and " +
        "non-incremental modes is not allowed)",
    );
  }
  if (file && members) {
    throw new Failure("Can't use -file and -members together (conflicting non-incremental modes)");
  }
  if (remove?.some((sid) => /\D/.test(sid))) throw new Failure("-remove wants server ids: 3,4");
  const change = { add, remove, members: file ? await membersIn(call, file) : members };
  const { data, stat } = await zk.reconfig({
    ...change,
    version: version === "-1" ? -1n : BigInt(`0x${version}`),
    signal,
  }).catch(async (error: unknown) => {
    if (!isZkError(error, ErrorCode.BADARGUMENTS)) throw error;
    const why = await whyRefused(call, change) ?? "the leader's log may have the reason";
    throw new Failure(`Arguments are not valid : ${why}`, { cause: error });
  });
  const config = textOf(data);
  call.withStat(stat, { config }, ["Committed new configuration:", ...config.split("\n")]);
}

/** The reply has no reason, so this repeats the checks that do not depend on the leader's settings. */
async function whyRefused(
  { zk }: Call,
  { add, remove, members }: Record<"add" | "remove" | "members", string[] | undefined>,
): Promise<string | null> {
  const config = await nullOn(zk.getConfig());
  if (config === null) return null;
  const asked = {
    joiningServers: add?.join() ?? null,
    leavingServers: remove?.join() ?? null,
    newMembers: members?.join() ?? null,
  };
  const rules = { multiAddress: true, standaloneEnabled: false };
  let reason: string | null = null;
  try {
    changedMembership(
      parseMembership(textOf(config.data)),
      asked,
      rules,
      0n,
      (why) => reason = why,
    );
  } catch (error) {
    if (!isFault(error)) throw error;
  }
  return reason;
}

async function membersIn(call: Call, file: string): Promise<string[]> {
  const text = (await readData(call, file)).toString("latin1");
  try {
    return dynamicFileText(parseMembership(text)).trim().split("\n");
  } catch (error) {
    throw isFault(error) ? new Failure(`Error processing ${file}: ${error.message}`) : error;
  }
}
