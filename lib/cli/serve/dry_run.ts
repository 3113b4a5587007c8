// `zkpeer serve --dry-run`: rehearses a start beside the server that it will replace, and prints
// the result, with the worst line first. wiring/dry_run/rehearsal.ts runs the start.

import { ExitCode } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import { VERSION } from "../../base/version.ts";
import type { Config } from "../../server/config/config.ts";
import { tuneEngine } from "../../host/system/engine.ts";
import { memoryLimit, memorySource } from "../../host/system/memory_limit.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { numberText, sizeText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import { columns } from "../../base/text/table.ts";
import { growthComplaints } from "../../host/wiring/dry_run/growth_check.ts";
import { nameFindings } from "../../host/wiring/dry_run/name_check.ts";
import { type Loaded, rehearse } from "../../host/wiring/dry_run/rehearsal.ts";
import {
  listenersBeside,
  removedLogComplaints,
  type Running,
  runningOn,
} from "../../host/wiring/dry_run/running_server.ts";
import { isEpochStart, type Served, servedAt } from "../../host/wiring/dry_run/served_data.ts";
import { isDoubt } from "../../host/wiring/start_check.ts";
import { printComplaints } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import { warningsTo } from "../frame/saved_state.ts";
import { closingsOf } from "./closings.ts";
import { changedDefaults, isNewerThanKnown } from "./java_defaults.ts";
import { argumentsOf, isUnread, type Loss, lossesOf, worstFirst } from "./losses.ts";
import { settleMemory } from "./memory.ts";
import type { ServeOptions } from "./options.ts";
import { portChanges } from "./port_changes.ts";
import { judgeUnknown } from "./unknown_keys.ts";

type Row = readonly [name: string, text: string];

/** Returns the exit code that a start would have, or 0 if it would serve as the running server does. */
export async function dryRun(options: ServeOptions, io: CliIo): Promise<number> {
  await tuneEngine();
  const [dataDir, dataLogDir] = [options.config.dataDir, options.config.dataLogDir]
    .map((dir) => wholePath(io.cwd, dir));
  const config = { ...options.config, dataDir, dataLogDir };
  const ofMemory: Parameters<Trace["note"]>[] = [];
  settleMemory(options, io.env.ZK_SERVER_HEAP, (...line) => {
    if (line[0] !== "info") ofMemory.push(line);
  });
  const running = await runningOn(config, options.replacedClient);
  const { others, own } = listenersBeside(running);
  const at = running === null ? null : options.replacedClient ?? config.client;
  const { loaded, served, notes, failure } = await rehearse(
    config,
    others,
    () => servedAt(at, config),
  );

  const { pid = null, isJava = true, release = null } = running ?? {};
  const javaFlags = isJava && pid !== null ? argumentsOf(pid) : [];
  const unknown = judgeUnknown(options, javaFlags);
  const names = await nameFindings(config);
  const removed = failure === null ? removedLogComplaints(pid) : [];
  const errors = [...removed, ...names?.errors ?? [], ...unknown.errors];
  const warnings = [...names?.warnings ?? [], ...unknown.warnings];
  const ports = own === null ? [] : await portChanges(config, own, others);
  const defaults = release === null
    ? []
    : changedDefaults(config, release, javaFlags, own !== null);
  const flags = lossesOf(config, pid, options.readsScripts, io, isJava);
  const changes = worstFirst([...flags, ...ports, ...defaults]);
  const commands = running && loaded && await closingsOf(config, loaded.tree, running, own);

  const show = (rows: readonly (Row | Loss)[], indent = ""): string =>
    columns(rows.map(([name, text]) => [readable(name), readable(text)]), indent);
  const section = (title: string, rows: readonly (Row | Loss)[]): void => {
    if (rows.length > 0) io.stdout.write(`${title}\n${show(rows, "  ")}\n`);
  };
  const opened = changes.filter(([, , weight]) => weight === "opens");
  if (failure !== null) io.stderr.write(`error: ${readable(failure.fault.message)}\n`);
  printComplaints(io, [...errors, ...await growthComplaints(config, loaded?.tree)]);
  section("A swap would open:", opened);
  const note = warningsTo(io);
  const isNewer = release !== null && isNewerThanKnown(release);
  if (isNewer) note("warn", "serve", newerText(release));
  for (const line of [...notes, ...ofMemory]) note(...line);
  printComplaints(io, warnings);
  section("A swap would close:", [...commands?.closed ?? [], ...names?.closings ?? []]);
  section("A swap would lose:", changes.filter((change) => !opened.includes(change)));
  io.stdout.write(show([
    ["settings", `${config.configPath ?? "no file"}: ${roleOf(config)}`],
    ["data", [...new Set([dataDir, dataLogDir])].join(" and ")],
    ["runs there", running?.name ?? "no server was found"],
    ...release === null ? [] : [["its release", release] as const],
    ...names === null ? [] : [["members' ports", names.summary] as const],
    ...loaded === null ? [] : factsOf(loaded, config),
  ]));
  const gaps = [
    ...gapsOf(running, own !== null, served),
    ...flags.some(isUnread) ? ["Some flags of the running server could not be read."] : [],
    ...commands?.gaps ?? [],
    ...names?.gaps ?? [],
  ];
  if (gaps.length > 0) io.stdout.write(`\n${gaps.join("\n")}\n`);
  if (failure !== null || errors.length > 0) {
    io.stdout.write("\nThe rehearsal has failed; see the errors at the top.\n");
    return failure?.exitCode ?? removed.at(0)?.exitCode ?? ExitCode.invocation;
  }
  const after = running === null ? "" : ", after the running server has stopped";
  io.stdout.write(`\nNothing was found that would stop the start${after}.\n`);
  const doubts = [
    opened.length > 0 && "But read first what the swap would open, at the top.\n",
    options.warnings.some(isDoubt) && "But its key store has not passed the check.\n",
    names?.warnings.some(isDoubt) && "But a member would be refused later; see the warnings.\n",
    (gaps.length > 0 || isNewer) && "But not everything could be checked; see above.\n",
  ].filter(Boolean);
  io.stdout.write(doubts.join(""));
  return doubts.length > 0 ? ExitCode.doubt : 0;
}

const roleOf = ({ mode, sid }: Config): string =>
  mode === "quorum" ? `member ${sid} of an ensemble` : "a server that stands alone";

const newerText = (release: string): string =>
  `ZooKeeper ${release} is newer than the releases that zkpeer ${VERSION} knows, so it may have ` +
  "keys and defaults that the rehearsal misses; read its release notes, or upgrade zkpeer";

/** What could not be compared. Silence would say that there is no difference. */
function gapsOf(running: Running | null, hasSockets: boolean, served: Served | null): string[] {
  if (running === null) {
    return ["No server was seen, so no ports, flags or defaults were compared."];
  }
  const gaps: string[] = [];
  if (served === null) {
    gaps.push(
      "The data of the running server was not compared with the files. That needs a server that " +
        "serves, logs its txns, and answers srvr on a port without TLS.",
    );
  } else if (isEpochStart(served) && served.digest === null) {
    gaps.push(
      "The running server has had no write in its epoch, so only the numbers of znodes were " +
        "compared. Open a session, as with zkpeer shell ls /, and rehearse again.",
    );
  }
  if (!hasSockets) {
    gaps.push(
      "The sockets of the running server cannot be read, so its ports were not compared. " +
        "Rehearse on Linux, as its user and in its container.",
    );
  }
  if (running.pid === null) {
    gaps.push("The process of the running server was not seen, so its flags were not compared.");
  }
  if (running.isJava && running.release === null) {
    gaps.push("The release of the running server is unknown, so its defaults were not compared.");
  }
  return gaps;
}

function factsOf({ tree, millis, neededBytes }: Loaded, config: Config): Row[] {
  const allowed = `${memorySource()} allows ${sizeText(memoryLimit())}`;
  return [
    ["znodes", numberText(tree.nodeCount)],
    ["last zxid", tree.lastZxid > 0n ? hex(tree.lastZxid) : "none: the folder has no writes"],
    ["digest", config.digestEnabled ? String(tree.digest()) : "off"],
    ["memory", `about ${sizeText(neededBytes)} without clients; ${allowed}`],
    ["time", `${(millis / 1000).toFixed(1)} s to load the data from the system's cache`],
  ];
}
