// `zkpeer serve`: runs one server in this process, from its configuration to its exit code.
// Connects the peer to this machine, prints its log, and shuts it down when a signal asks for that.

import { existsSync } from "node:fs";
import process from "node:process";
import type { Fault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import { listenerAddress } from "../../host/net/address_order.ts";
import { boundHost } from "../../host/net/any_host.ts";
import { releaseMemory, tuneEngine } from "../../host/system/engine.ts";
import { lockedBy } from "../../host/disk/folder_lock.ts";
import { GarbageWatch } from "../../host/system/garbage.ts";
import { onQuitSignal } from "../../host/system/harmless_signals.ts";
import { nativeCallsBound } from "../../host/net/epoll/load.ts";
import { probePort } from "../../host/net/network.ts";
import {
  type EndingSignal,
  exitCodeOf,
  exitCodeOfSignal,
  exitWithin,
  onEndingSignal,
  onUncaught,
} from "../../host/system/process.ts";
import { hostProcessor } from "../../host/system/processor.ts";
import { checkSystem } from "../../host/system/runtime.ts";
import { onToolFailure } from "../../host/system/tools.ts";
import { notOurs } from "../../server/peer/links/clients.ts";
import { complaintText, type Config, type HostPort } from "../../server/config/config.ts";
import { levelsOf } from "../../server/config/log_levels.ts";
import type { ConfigSource } from "../../server/peer/operators/reload.ts";
import { auditOf } from "../../server/peer/operators/audit.ts";
import { STATE_TEXT, stateOf } from "../../server/peer/operators/state_report.ts";
import { Peer } from "../../server/peer/peer.ts";
import { versionDirs } from "../../server/store/data_dirs.ts";
import { inUseBy, javaServerOn } from "../../host/wiring/java_servers.ts";
import { logLoopback, loopbackComplaints } from "../../host/wiring/loopback_check.ts";
import { command } from "../frame/command.ts";
import { checkConfig } from "./check_config.ts";
import { dirsOfConfig } from "../../host/wiring/folder_check.ts";
import { hostPorts } from "../../host/wiring/host_ports.ts";
import type { CliIo } from "../frame/io.ts";
import { Log } from "../frame/log.ts";
import { withLogFile } from "./log_file.ts";
import { settleMemory } from "./memory.ts";
import { loadServe, SERVE, type ServeOptions } from "./options.ts";
import { shellLine } from "./shell_line.ts";
import { transportOf } from "./transport.ts";
import { VERSION, ZOOKEEPER_VERSION } from "../../base/version.ts";

/** How long clients have to read their last replies and close, in milliseconds. */
const LINGER_MS = 1000;
/** Loading this many znodes leaves enough garbage to be worth a collection. */
const LARGE_TREE = 100_000;

export const serve = command({
  ...SERVE,
  async run(given, io, words) {
    if (!given["check-config"]) checkSystem();
    const options = loadServe(given, io, words);
    if (typeof options === "number") return options;
    if (options.isCheck) return checkConfig(await withNamesChecked(options), io);
    if (!given["dry-run"]) return await runServer(options, withLogFile(io, given["log-file"]));
    // main.ts explains `as string`.
    const { dryRun }: typeof import("./dry_run.ts") = await import("./dry_run.ts" as string);
    return await dryRun(await withNamesChecked(options), io);
  },
});

/** A start does not wait for name servers, so it logs the same while it runs. */
async function withNamesChecked(options: ServeOptions): Promise<ServeOptions> {
  return {
    ...options,
    warnings: [...options.warnings, ...await loopbackComplaints(options.config)],
  };
}

async function runServer(options: ServeOptions, io: CliIo): Promise<number> {
  await tuneEngine();
  const { config } = options;
  const log = new Log(io, {
    levels: levelsOf(config.logLevel),
    format: options.format,
    myid: config.mode === "quorum" ? String(config.sid) : null,
    now: () => Date.now(),
  });
  for (const warning of options.warnings) log.note("warn", "config", complaintText(warning));
  log.note("info", "serve", `zkpeer ${VERSION}, compatible with ZooKeeper ${ZOOKEEPER_VERSION}`, {
    mode: config.mode,
    dataDir: config.dataDir,
  });
  const note: Trace["note"] = (level, area, text, detail) => log.note(level, area, text, detail);
  onToolFailure((text, why) => note("warn", "serve", text, { why }));
  logLoopback(config, note);
  settleMemory(options, io.env.ZK_SERVER_HEAP, note);
  const transport = transportOf(config, note);
  const garbage = new GarbageWatch();
  garbage.start();
  const isFirstStart = !existsSync(versionDirs(config.dataDir, config.dataLogDir).snapshots);
  const inUse = await javaServerFault(options, io.cwd);
  await nativeCallsBound();
  return await new Promise<number>((done) => {
    let peer: Peer | null = null;
    let isOver = false;
    /** A peer cannot stop while it reads its disk, so a signal waits for this. */
    let starting = Promise.resolve();
    const end = (signal: EndingSignal): void => {
      if (isOver) return;
      log.note("info", "serve", `received ${signal}, shutting down`);
      // As for Java's servers, the exit code after SIGTERM is that of any process.
      const code = exitCodeOfSignal(signal);
      if (peer === null) over(code);
      else peer.stop((fault) => fault === null ? over(code) : failed(fault));
    };
    onQuitSignal(() => log.always("warn", "serve", STATE_TEXT, stateOf(peer)));
    const quiet = [
      onEndingSignal((signal) => void starting.then(() => end(signal))),
      onUncaught((error) => {
        // The state of the server is unknown now, so it must not answer anything more.
        const text = error instanceof Error ? error.stack ?? error.message : String(error);
        log.note("error", "serve", `Severe unrecoverable error: ${text}`);
        process.exit(1);
      }),
    ];
    const over = (code: number): void => {
      isOver = true;
      for (const stop of quiet) stop();
      // zkServer.sh stop reads this line.
      log.always("info", "serve", `Exiting with code ${code}`);
      exitWithin(LINGER_MS, code);
      done(code);
    };
    const failed = (fault: unknown, exitCode?: number): void => {
      const text = fault instanceof Error ? fault.message : String(fault);
      log.note("error", "serve", text);
      over(exitCode ?? exitCodeOf(fault));
    };
    const begin = async (): Promise<void> => {
      if (isOver) return;
      try {
        const bound = (port: number): void => {
          if (!isFirstStart) return;
          note("info", "serve", `to read and write znodes, type: ${shellLine(config, port, io)}`);
        };
        const ports = {
          ...hostPorts(config, note, transport),
          lookAtGarbage: garbage.look,
          processor: hostProcessor,
          configSource: configSource(options, log),
        };
        const made = new Peer(config, ports, { failed, bound });
        await garbage.run(made.startSteps());
        peer = made;
        if ((peer.tree?.nodeCount ?? 0) >= LARGE_TREE) releaseMemory();
      } catch (error) {
        failed(error);
      }
    };
    // A signal may have come while the configuration was read.
    if (io.signal.aborted) end(io.signal.reason);
    else if (inUse !== null) failed(inUse);
    else {
      ifPortsAreFree(config, () => void (starting = begin()), (fault) => {
        auditOf(config, hostPorts(config, note))?.started(true);
        failed(folderInUse(config) ?? fault);
      });
    }
  });
}

function configSource({ readAgain }: ServeOptions, log: Log): ConfigSource | undefined {
  if (readAgain === null) return undefined;
  return {
    read: (done) => void readAgain().then(done),
    setLogLevel: (levels) => log.setLevels(levelsOf(levels)),
    note: (...line) => log.always(...line),
  };
}

/** Two servers in one folder lose writes. A Java server takes no lock, so it must be looked for. */
async function javaServerFault(options: ServeOptions, cwd: string): Promise<Fault | null> {
  const dirs = dirsOfConfig(options.config, cwd);
  const server = javaServerOn(dirs);
  if (server !== null) return inUseBy(server);
  if (options.replacedClient === null) return null;
  const { inUseAt }: typeof import("../../host/wiring/folder_user.ts") = await import(
    "../../host/wiring/folder_user.ts" as string
  );
  const fault = await inUseAt(options.replacedClient, dirs);
  return fault && (folderInUse(options.config) ?? fault);
}

/**
 * Calls `start` if no other server uses our client ports. At its start a server deletes unfinished
 * files; if an unseen Java server runs in this folder, those would be its live
 * files. Java binds the port before it touches files, for the same effect.
 */
function ifPortsAreFree(config: Config, start: () => void, failed: (fault: Fault) => void): void {
  const { client, secureClient } = config;
  const look = (listener: HostPort | null, isSecure: boolean, next: () => void): void => {
    if (listener === null || listener.port === 0) return next();
    const at = { host: listener.host ?? "", port: listener.port };
    const asked = boundHost(at.host, config.listensOnIpv4Only);
    listenerAddress(asked, config, async (address) => {
      const fault = await probePort({ ...at, host: address instanceof Error ? asked : address });
      if (fault === null) next();
      else failed(notOurs(fault, at, isSecure));
    });
  };
  look(client, false, () => look(secureClient, true, start));
}

/**
 * The port is often in use by a server with the same configuration. Then the message names its
 * process.
 */
function folderInUse({ dataDir, dataLogDir }: Config): Fault | null {
  const { snapshots, logs } = versionDirs(dataDir, dataLogDir);
  return lockedBy(snapshots) ?? lockedBy(logs);
}
