// `zkpeer health`: probes the server of a zoo.cfg on this machine, ours or Java's. It asks the client
// port, because the AdminServer may be off or belong to another server.

import { existsSync } from "node:fs";
import { selfTestReportIn } from "../server/admin/self_test_report.ts";
import { selfTestRequest } from "../server/admin/self_test_request.ts";
import { LIVE, type Probe, readinessOf } from "../server/admin/readiness.ts";
import type { Silence } from "../server/admin/silence.ts";
import { addressText, isAnyHost } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import { type DiskObstacle, Fault } from "../base/errors.ts";
import type { Millis } from "../base/time.ts";
import type { Config } from "../server/config/config.ts";
import { HostDisk } from "../host/disk/disk.ts";
import { wholePath } from "../host/system/whole_path.ts";
import { readFacts } from "../tools/remote/facts.ts";
import type { Remote } from "../tools/remote/remote.ts";
import type { Place } from "../tools/remote/target.ts";
import { askMember, countdown } from "../tools/remote/words.ts";
import { versionDirs } from "../server/store/data_dirs.ts";
import { SpaceWatch } from "../server/store/space_watch.ts";
import { hostRemote } from "../host/wiring/connect.ts";
import { tlsRemotes } from "./frame/client_config.ts";
import { command, Refusal } from "./frame/command.ts";
import { localConfig, printComplaints, SCRIPT_OPTIONS } from "./frame/config_files.ts";
import type { CliIo } from "./frame/io.ts";
import { ACCESS_OPTIONS, ENSEMBLE_OPTIONS, namesServers } from "./frame/target.ts";

export const health = command({
  name: "health",
  words: "[zoo.cfg]",
  wordsMax: 1,
  summary: "probe whether the server on this machine is ready for clients",
  options: {
    live: { help: "ask only whether it answers" },
    mode: { excludes: ["live"], help: "print its mode, as zkServer.sh status does" },
    timeout: { ...ENSEMBLE_OPTIONS.timeout, fallback: "5s" },
    ...SCRIPT_OPTIONS,
    ...ACCESS_OPTIONS,
  },
  more: `
A server is ready if it has a quorum, has finished its sync and can write its disk. Without an
argument, zoo.cfg is looked up in $ZOOCFGDIR and $ZOO_DATA_DIR. zkpeer status judges an ensemble.

Exit codes: 0 yes, 1 no, 2 wrong arguments or configuration.`,
  async run(options, io, [path = usualFile(io)]) {
    if (namesServers(path) && !existsSync(wholePath(io.cwd, path))) {
      throw new Refusal(
        `name the zoo.cfg of a server on this machine, or run zkpeer status ${path}`,
      );
    }
    const result = localConfig(io, { path, readsScripts: !options["no-scripts"] });
    if (!result.ok) {
      printComplaints(io, result.complaints);
      return 2;
    }
    const { config } = result;
    const listener = config.client ?? config.secureClient;
    if (listener === null) throw new Fault("CONFIG", "there is no client port", { where: path });
    const { host, port } = listener;
    const client = { host: host === null || isAnyHost(host) ? "localhost" : host, port };
    const isSecure = config.client === null;
    const remotes = isSecure ? tlsRemotes(options, io) : [hostRemote()];
    const place = { sid: config.sid, client, admin: null };
    const { remote, answer } = await firstAnswer(remotes, place, options.timeout);
    const facts = typeof answer === "string" ? readFacts(answer) : answer;
    const mode = facts.state === "serving" ? facts.role : null;

    const report = ({ isGood, line }: Probe): number => {
      io.stdout.write(line);
      return isGood ? 0 : 1;
    };
    if (options.mode) {
      const at = `Client port found: ${port}. Client address: ${client.host}.`;
      const state = mode
        ? `Mode: ${mode}`
        : "Error contacting service. It is probably not running.";
      return report({ isGood: mode !== null, line: `${at} Client SSL: ${isSecure}.\n${state}\n` });
    }
    if (facts.state !== "serving" && facts.state !== "looking") {
      const why = typeof answer === "string" ? "it is not a ZooKeeper server" : facts.why;
      return report({ isGood: false, line: `not live: ${addressText(client)}: ${why}\n` });
    }
    if (options.live) return report(LIVE);
    const told = facts.state === "serving" && facts.isZkpeer
      ? await askMember(remote, place, selfTestRequest(null), options.timeout)
      : null;
    const failures = typeof told === "string" ? selfTestReportIn(told)?.failures ?? [] : [];
    return report(readinessOf({ mode, zabState: null, disk: diskObstacle(config, io), failures }));
  },
});

interface Asked {
  readonly remote: Remote;
  readonly answer: string | Silence;
}

/** Asks `srvr` in each way until the server answers. All ways together take at most `within`. */
async function firstAnswer(
  remotes: Iterable<Remote>,
  place: Place,
  within: Millis,
): Promise<Asked> {
  let first: Asked | undefined;
  let left: (() => Millis) | undefined;
  for (const remote of remotes) {
    left ??= countdown(remote, within);
    const answer = await askMember(remote, place, "srvr", left());
    if (typeof answer === "string" || answer.state === "looking") return { remote, answer };
    first ??= { remote, answer };
  }
  assert(first !== undefined, "there is a way to ask");
  return first;
}

function usualFile({ env }: CliIo): string {
  const files = [env.ZOOCFGDIR, env.ZOO_DATA_DIR].flatMap((dir) => dir ? `${dir}/zoo.cfg` : []);
  const found = files.find((file) => existsSync(file));
  if (found === undefined) throw new Refusal("name the server's zoo.cfg");
  return found;
}

function diskObstacle(
  { dataDir, dataLogDir, diskReserveKb }: Config,
  { cwd }: CliIo,
): DiskObstacle | null {
  const dirs = versionDirs(wholePath(cwd, dataDir), wholePath(cwd, dataLogDir));
  const watch = new SpaceWatch(new HostDisk(), Number(diskReserveKb) * 1024);
  const free = watch.free(dirs);
  if (free <= watch.relief) return "full";
  watch.lookForObstacle(dirs);
  if (free !== Infinity) return watch.obstacle;
  throw new Fault("CONFIG", "the free disk space cannot be read", {
    where: dirs.logs,
    hint: "run this command as the server's user, in its working directory",
  });
}
