// `zkpeer init`: prepares the folders of a server, with the arguments and words of Apache's
// zkServer-initialize.sh (operations.md 5.1).

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Fault } from "../../base/errors.ts";
import type { Sid } from "../../base/ids.ts";
import type { Config } from "../../server/config/config.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { lockedBy } from "../../host/disk/folder_lock.ts";
import { probePort } from "../../host/net/network.ts";
import { diskFault } from "../../host/system_errors.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { INITIALIZE, versionDirs } from "../../server/store/data_dirs.ts";
import { readable } from "../../base/text/safe.ts";
import { refuseJavaServer } from "../../host/wiring/java_servers.ts";
import { command, Refusal } from "../frame/command.ts";
import { localConfig, printComplaints } from "../frame/config_files.ts";
import { warnRoot } from "./server_folders.ts";

/** Lets the file of an ensemble load before this server has an id. */
const NO_MEMBER = (2n ** 62n) as Sid;

export const init = command({
  name: "init",
  words: "zoo.cfg",
  wordsMax: 1,
  summary: "prepare the data directory for a member of a new ensemble",
  options: {
    configfile: { value: "FILE", help: "the server's zoo.cfg, in place of the argument" },
    myid: { value: "N", help: "write this id to the file myid" },
    force: { help: "delete the snapshots, logs and myid that are there" },
  },
  more: `
The server may then vote although it has no data. Do not use this for a member that lost its data.

Exit codes: 0 done, 1 there is data, 2 arguments or configuration, 3 a server runs, 10 disk.`,
  async run({ configfile, myid, force }, io, [word]) {
    const path = configfile ?? word;
    if (path === undefined) throw new Refusal("name the server's zoo.cfg");
    if (configfile !== null && word !== undefined) {
      throw new Refusal(`give either ${word} or --configfile, not both`);
    }
    const input = { path, myid, readsScripts: false };
    let result = localConfig(io, input);
    if (!result.ok && myid === null) {
      result = localConfig(io, {
        ...input,
        unlistedId: () => NO_MEMBER,
      });
    }
    if (!result.ok) {
      printComplaints(io, result.complaints);
      return 2;
    }
    const { config } = result;
    const say = (line: string): void => io.stdout.write(`${line}\n`);
    const disk = new HostDisk();
    const [data, txnlog] = [config.dataDir, config.dataLogDir].map((dir) => wholePath(io.cwd, dir));
    const { snapshots, logs } = versionDirs(data, txnlog);
    const idFile = join(data, "myid");
    if (force) {
      refuseJavaServer({ snapshots, logs });
      await checkStopped(config, [snapshots, logs]);
      say("Force enabled, data/txnlog directories will be re-initialized");
      for (const path of [snapshots, logs, idFile]) {
        if (existsSync(path)) say(`Removing ${readable(path)}`);
        remove(path);
      }
    }
    for (const [kind, parent, dir] of [["data", data, snapshots], ["txnlog", txnlog, logs]]) {
      if (disk.list(dir) === null) continue;
      const hint = "or use --force to force re-initialization";
      say(`ZooKeeper ${kind} directory already exists at ${parent} (${hint})`);
      return 1;
    }
    if (!force) refuseJavaServer({ snapshots, logs });
    warnRoot({ snapshots, logs }, io);
    for (const dir of [snapshots, logs]) disk.makeDir(dir);
    if (myid === null) {
      say(`No myid provided, be sure to specify it in ${idFile} if using non-standalone`);
    } else {
      // Whoever may read zoo.cfg needs the id too, to find the server's port.
      disk.replaceNow(idFile, new TextEncoder().encode(`${config.sid}\n`), wholePath(io.cwd, path));
      say(`Using myid of ${config.sid}`);
    }
    disk.replaceNow(join(data, INITIALIZE), new Uint8Array());
    return 0;
  },
});

/** The port also shows a Java server whose process cannot be seen. */
async function checkStopped(config: Config, dirs: readonly string[]): Promise<void> {
  for (const fault of dirs.map(lockedBy)) if (fault !== null) throw fault;
  const at = config.client ?? config.secureClient;
  const fault = at && await probePort({ host: at.host ?? "", port: at.port });
  if (at === null || fault?.code !== "PORT_IN_USE") return;
  throw new Fault("DATA_DIR", `a server listens on port ${at.port}`, { hint: "stop it first" });
}

function remove(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true });
  } catch (error) {
    throw diskFault(error, "removing", path);
  }
}
