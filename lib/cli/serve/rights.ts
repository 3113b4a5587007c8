// The permissions that Deno gives to a server, from its configuration. Reading and the network stay
// open, because a reconfig adds members and key stores are links that move.

import { existsSync, realpathSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { isFault } from "../../base/errors.ts";
import type { Config } from "../../server/config/config.ts";
import { mayHaveEpoll } from "../../host/net/epoll/load.ts";
import { isRefusal } from "../../host/system/proc.ts";
import { toolPath } from "../../host/system/tools.ts";
import { isTooOldToServe } from "../../host/system/runtime.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { auditPath } from "../../host/wiring/audit_log.ts";
import { usesKerberos } from "../../host/wiring/kerberos.ts";
import { readLatin1 } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import { parse, Refusal } from "../../base/text/options.ts";
import { configOf, SERVE } from "./options.ts";

const ALL = ["--allow-all"];
/** For proc.ts, launcher.ts and disk/operations.ts in lib/host. None of them writes a file. */
const TOOLS = `--allow-run=${["cat", "df", "ls", "readlink", "tail", "test"].map(toolPath)}`;
const READING = ["--allow-read", "--allow-env", "--allow-sys", TOOLS];
/** Deno opens these only with all permissions. */
const GUARDED = /^\/(dev|proc|sys)\//;
/** A comma would split Deno's list of paths, and a line end the launcher's list of flags. */
const SEPARATOR = /[,\n]/;
/** Keys that name a file which a server reads after its configuration. */
const READ_LATER = /\.location$|\.passwordPath$|^oraclePath$/;

/** `args` are the arguments of `zkpeer serve`. */
export function serverRights(
  args: readonly string[],
  io: CliIo,
  setup: Setup | null = validSetup(args, io),
): string[] {
  // Elsewhere, the lock of the data directory needs `flock` or `ps`.
  if (process.platform !== "linux") return ALL;
  // With fewer, an old Deno would warn of files in /proc before the server refuses it.
  if (isTooOldToServe()) return ALL;
  // Reading is enough to print the help or the errors.
  if (setup === null) return loadSetup(args, io) === "guarded" ? ALL : READING;
  const [written, read] = [writtenPaths(setup), readPaths(setup.config)]
    .map((paths) => paths.map((path) => wholePath(io.cwd, path)));
  // Kerberos needs native code, which Deno cannot restrict.
  if (usesKerberos(setup.config) || [...written, ...read].some(isGuarded)) return ALL;
  // The check tries the folders above those that are missing, and resolves the members' names.
  if (args.includes("--check-config")) return [...READING, "--allow-write", "--allow-net"];
  if (args.includes("--dry-run")) return [...READING, "--allow-net"];
  const paths = written.flatMap(namesOf);
  if (paths.some((path) => SEPARATOR.test(path))) return ALL;
  // The server gives this permission up as soon as it has bound the calls for its sockets.
  const native = setup.config.usesEpoll && mayHaveEpoll() ? ["--allow-ffi"] : [];
  return [...READING, "--allow-net", `--allow-write=${[...new Set(paths)]}`, ...native];
}

interface Setup {
  readonly config: Config;
  readonly hasXmx?: boolean;
  readonly logFile: string | null;
}

export function validSetup(args: readonly string[], io: CliIo): Setup | null {
  const setup = loadSetup(args, io);
  return setup === "guarded" ? null : setup;
}

/** "guarded": only a program with all permissions can find out. Null: it is not valid. */
function loadSetup(args: readonly string[], io: CliIo): Setup | "guarded" | null {
  if (args.some((arg) => GUARDED.test(arg))) return "guarded";
  // The configuration takes some files that it cannot read for a reason to warn, and goes on.
  let hasGuarded = false;
  const readFile = (path: string): string | null => {
    hasGuarded ||= isGuarded(wholePath(io.cwd, path));
    return readLatin1(io, path);
  };
  try {
    const given = parse(SERVE, args, io.env);
    if (given === "help") return null;
    const result = configOf(given.options, io, given.words, { readFile });
    if (hasGuarded) return "guarded";
    return result.ok ? { ...result, logFile: given.options["log-file"] } : null;
  } catch (error) {
    if (isRefusal(error)) return "guarded";
    if (error instanceof Refusal || isFault(error)) return null;
    throw error;
  }
}

/** Also by way of a link, such as a data directory that leads to /dev/shm. */
function isGuarded(path: string): boolean {
  try {
    return GUARDED.test(`${path}/`) || namesOf(path).some((name) => GUARDED.test(`${name}/`));
  } catch (error) {
    if (isRefusal(error)) return true;
    throw error;
  }
}

function readPaths({ effective, metricsSettings }: Config): string[] {
  const given = effective.filter(({ isSet }) => isSet).map(({ key, value }) => [key.name, value]);
  return [...given, ...metricsSettings].flatMap(([key, path]) => READ_LATER.test(key) ? path : []);
}

function writtenPaths({ config, logFile }: Setup): string[] {
  const { dataDir, dataLogDir, configPath, dynamicConfigPath } = config;
  const files = [
    logFile,
    auditPath(config),
    ...config.reconfigEnabled ? [configPath, dynamicConfigPath] : [],
  ];
  return [
    ...[dataDir, dataLogDir].flatMap((dir) => [dir, `${dir}/version-2`]),
    ...files.flatMap((file) => file === null ? [] : [dirname(file), file]),
  ];
}

/** A path and the target of its links. For a missing path, the first folder that must be made. */
function namesOf(path: string): string[] {
  if (existsSync(path)) return [path, realpathSync(path)];
  return existsSync(dirname(path)) ? [path] : namesOf(dirname(path));
}
