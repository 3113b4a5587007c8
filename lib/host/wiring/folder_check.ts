// Tries the folders that a server will write, so that it does not fail, or forget a membership,
// long after its start. Leaves nothing behind.

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isAnyHost } from "../../base/address.ts";
import { ExitCode, Fault, isFault } from "../../base/errors.ts";
import type { Complaint, Config } from "../../server/config/config.ts";
import { HostDisk } from "../disk/disk.ts";
import { isOpenToAll, warningForRoot } from "../disk/ownership.ts";
import { procText } from "../system/proc.ts";
import { sandboxHint } from "../system/sandbox.ts";
import { wholePath } from "../system/whole_path.ts";
import {
  type DataDirs,
  type FolderDisk,
  openDataDirs,
  versionDirs,
} from "../../server/store/data_dirs.ts";
import { auditPath } from "./audit_log.ts";

/** `isCheck` includes the data directories. A start opens those itself, with the same code. */
export function folderComplaints(
  config: Config,
  cwd: string,
  isCheck: boolean,
  disk: FolderDisk = new HostDisk(),
): Complaint[] {
  const ofSandbox = [...sandboxComplaints(config, cwd, disk)];
  if (ofSandbox.length > 0) return ofSandbox;
  return [
    ...membershipComplaints(config, cwd, disk),
    ...auditComplaints(config, disk),
    ...ownerComplaints(config, cwd),
    ...openDataComplaints(config, cwd),
    ...(isCheck ? dataComplaints(config, cwd, disk) : []),
  ];
}

/** Under systemd, the advice about owners and mounts below would not help. */
function* sandboxComplaints(config: Config, cwd: string, disk: FolderDisk): Iterable<Complaint> {
  const { dataDir, dataLogDir, configPath } = config;
  const isStored = config.reconfigEnabled && config.mode === "quorum" && configPath !== null;
  const dirs = dirsOfConfig(config, cwd);
  const folders: (readonly [key: string, folder: string, written: string])[] = [
    ["dataDir", wholePath(cwd, dataDir), dirs.snapshots],
  ];
  if (dirs.logs !== dirs.snapshots) {
    folders.push(["dataLogDir", wholePath(cwd, dataLogDir), dirs.logs]);
  }
  if (isStored) {
    const folder = dirname(wholePath(cwd, configPath));
    folders.push(["reconfigEnabled", folder, folder]);
  }
  for (const [key, folder, written] of folders) {
    const hint = sandboxHint(written, folder);
    if (hint === null || disk.isWritable(nearest(written))) continue;
    const exitCode = key === "reconfigEnabled" ? ExitCode.invocation : ExitCode.dataDir;
    const message = `${folder} cannot be written, which ${key} needs`;
    yield { severity: "error", exitCode, key, where: null, message, hint };
  }
}

const nearest = (path: string): string =>
  path === dirname(path) || existsSync(path) ? path : nearest(dirname(path));

function* membershipComplaints(config: Config, cwd: string, disk: FolderDisk): Iterable<Complaint> {
  if (!config.reconfigEnabled || config.mode !== "quorum") return;
  const about = { exitCode: ExitCode.invocation, key: "reconfigEnabled", where: config.configPath };
  const why = config.configPath === null
    ? null
    : whyNotReplaceable(wholePath(cwd, config.configPath), disk);
  if (why !== null) {
    yield {
      ...about,
      severity: "error",
      message: `a changed membership could not be stored: ${why}`,
      hint:
        "copy the file to a writable folder that outlives the server, or set reconfigEnabled=false",
    };
  }
  if (config.configPath === null) {
    const message = "without a zoo.cfg, a restart forgets each change of the membership";
    yield { ...about, severity: "warning", message, hint: "put the settings into a file" };
  }
  const own = config.membership.members.get(config.sid)?.addresses ?? [];
  for (const { host } of own.filter(({ host }) => isAnyHost(host))) {
    yield {
      ...about,
      severity: "warning",
      message: `server.${config.sid} has the address ${host}, which all members adopt when this ` +
        "server leads",
      hint: "write the address that the others reach, and set quorumListenOnAllIPs=true",
    };
  }
}

function whyNotReplaceable(path: string, disk: FolderDisk): string | null {
  if (!disk.isWritable(dirname(path))) return `${dirname(path)} cannot be written`;
  return isMounted(path) ? `${path} is mounted as a single file, so it cannot be replaced` : null;
}

/** As by `docker run -v zoo.cfg:/conf/zoo.cfg`. Only Linux can mount a file. */
function isMounted(path: string): boolean {
  if (!existsSync(path)) return false;
  const point = join(realpathSync(dirname(path)), basename(path)).replaceAll(" ", "\\040");
  return (procText("self/mountinfo") ?? "").split("\n").some((line) =>
    line.split(" ")[4] === point
  );
}

/** start_check.ts tries the file itself. */
function* auditComplaints(config: Config, disk: FolderDisk): Iterable<Complaint> {
  const path = auditPath(config);
  if (path === null || path.startsWith("/dev/") || disk.isWritable(dirname(path))) return;
  yield {
    severity: "warning",
    exitCode: ExitCode.invocation,
    key: "audit.enable",
    where: dirname(path),
    message: "the audit log cannot begin a new file in this folder",
    hint: sandboxHint(dirname(path)) ?? "make the folder writable",
  };
}

function* ownerComplaints(config: Config, cwd: string): Iterable<Complaint> {
  const message = warningForRoot(Object.values(dirsOfConfig(config, cwd)));
  if (message === null) return;
  const exitCode = ExitCode.dataDir;
  yield { severity: "warning", exitCode, key: "dataDir", where: null, message, hint: null };
}

/** A program that copies the files as another user would miss the new ones. */
function* openDataComplaints(config: Config, cwd: string): Iterable<Complaint> {
  const dirs = [...new Set(Object.values(dirsOfConfig(config, cwd)))].filter(isOpenToAll);
  if (dirs.length === 0) return;
  yield {
    severity: "warning",
    exitCode: ExitCode.dataDir,
    key: null,
    where: null,
    message: "every user of this machine can read the present data files, but not those that " +
      "zkpeer creates",
    hint: `add users that need them to the server's group, and run chmod -R o= ${dirs.join(" ")}`,
  };
}

/** The whole paths of a server's `version-2` folders. */
export const dirsOfConfig = (
  { dataDir, dataLogDir }: Pick<Config, "dataDir" | "dataLogDir">,
  cwd: string,
): DataDirs => versionDirs(wholePath(cwd, dataDir), wholePath(cwd, dataLogDir));

function* dataComplaints(config: Config, cwd: string, disk: FolderDisk): Iterable<Complaint> {
  const [dataDir, dataLogDir] = [config.dataDir, config.dataLogDir].map((dir) =>
    wholePath(cwd, dir)
  );
  try {
    openDataDirs(withoutCreating(disk), dataDir, dataLogDir, config.dataDirAutocreate);
  } catch (error) {
    if (!isFault(error, "DATA_DIR")) throw error;
    const { message } = error;
    yield {
      severity: "error",
      exitCode: ExitCode.dataDir,
      key: null,
      where: null,
      message,
      hint: null,
    };
  }
}

/** Instead of creating a folder, this disk tries the nearest one above it. */
function withoutCreating(disk: FolderDisk): FolderDisk {
  return {
    list: (dir) => disk.list(dir),
    isWritable: (dir) => disk.list(dir) === null || disk.isWritable(dir),
    makeDir(dir) {
      let above = dir;
      while (disk.list(above) === null && above !== dirname(above)) above = dirname(above);
      if (!disk.isWritable(above)) throw new Fault("DISK", `${above} cannot be written`);
    },
  };
}
