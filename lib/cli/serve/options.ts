// The arguments of `zkpeer serve`: the configuration and the form of the log. They are those of
// Java's launcher (operations.md 1.1): one argument is a configuration file; two to four are port,
// data directory, tick time and connections; none means a standalone server on port 2181.

import type { Fault } from "../../base/errors.ts";
import {
  type Complaint,
  type Config,
  type ConfigResult,
  type HostPort,
  type Override,
  standaloneArguments,
  WITHOUT_FILE,
} from "../../server/config/config.ts";
import { untouchedDisk } from "../../host/disk/untouched_disk.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import {
  clientOfFile,
  localConfig,
  printComplaints,
  SCRIPT_OPTIONS,
} from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import { oneOf } from "../../base/text/kinds.ts";
import type { Options, Syntax, Values } from "../../base/text/options.ts";
import { folderComplaints } from "../../host/wiring/folder_check.ts";
import { startComplaints } from "../../host/wiring/start_check.ts";
import { ConfigReader, type FileAccess } from "./config_reader.ts";
import { imageComplaints } from "./image_check.ts";
import { LOG_LEVELS, type LogFormat } from "../frame/log.ts";

const OPTIONS = {
  "client-port": { value: "P", help: "port for clients (clientPort)" },
  "data-dir": { value: "D", help: "data directory (dataDir)" },
  set: {
    value: "KEY=VALUE",
    many: true,
    help: "set a zoo.cfg key, overriding the file; also -DKEY=VALUE",
  },
  myid: {
    value: "N",
    help:
      'this server\'s id, overriding the file myid; "hostname" takes the number at the end of ' +
      "the host name, plus 1",
  },
  "check-config": {
    help: "print the resulting configuration and the source of each value, then exit",
  },
  "dry-run": {
    excludes: ["check-config", "json"],
    help: "rehearse the start beside the running server: write nothing, and open no port",
  },
  "accept-unknown": {
    value: "KEY",
    many: true,
    needs: "dry-run",
    help: "with --dry-run: accept that this unknown key or flag for security has no effect",
  },
  all: { help: "with --check-config: print all keys, with meaning and default" },
  json: { help: "with --check-config: print JSON" },
  "log-level": {
    kind: { ...LOG_LEVELS, read: (text: string) => LOG_LEVELS.read(text) && text },
    help: "error, warn, info or debug; per area: info,zab=debug,client=warn (log.level, or " +
      "ZKPEER_LOG_LEVEL; info by default)",
  },
  "log-format": {
    kind: oneOf(["text", "json"], "FORMAT"),
    env: "ZKPEER_LOG_FORMAT",
    fallback: "text",
    help: "text or json",
  },
  "log-file": { value: "FILE", help: "also write the log to this file, and rotate it" },
  ...SCRIPT_OPTIONS,
} as const satisfies Options;

export const SERVE: Syntax<typeof OPTIONS> = {
  name: "serve",
  words: "[zoo.cfg | port dataDir [tickTime [maxClientCnxns]]]",
  wordsMax: 4,
  summary: "run a ZooKeeper server, standalone or as a member of an ensemble",
  options: OPTIONS,
  more: `
  zkpeer serve                     standalone, port 2181, data in ./zkpeer-data
  zkpeer serve 2181 /var/lib/zk    standalone, without a configuration file
  zkpeer serve /etc/zookeeper/zoo.cfg
  zkpeer serve zoo.cfg --check-config
  zkpeer serve zoo.cfg --dry-run

Without a file, the AdminServer is off; --set admin.enableServer=true turns it on.

The keys are those of Apache ZooKeeper's zoo.cfg; --check-config --all lists them. A value comes
from the first of: these options, environment variables ZKPEER_<KEY> (such as ZKPEER_TICKTIME and
ZKPEER_SERVER_1), the file, Java's -D flags (JVMFLAGS, java.env, ...), the default. (In a Java server
the file overrides -D.) ZKPEER_MYID sets --myid.

Exit codes: 1 unexpected error, 2 arguments or configuration,
  3 data directory, 4 AdminServer port, 10 disk, 13 truncating the log,
  14 election port, 128+N ended by signal N. With --check-config: 0,
  1, 2 or 3 if the configuration has errors, or 5 for a certificate that
  others would refuse. With --dry-run: 0, the code that a start would have,
  1 if the free memory is too small to find out, 2 for an unknown key that
  may concern security and for a member whose certificate would be refused
  for its names, or 5 if the server would start, but something was not
  compared, a swap would open something, or another member would refuse a
  certificate.`,
};

export interface ServeOptions {
  readonly config: Config;
  readonly warnings: readonly Complaint[];
  readonly hasXmx: boolean;
  readonly readsScripts: boolean;
  /** The client port of the file, if an option or a variable has replaced it. */
  readonly replacedClient: HostPort | null;
  /** The unknown keys and flags that do not make a rehearsal fail. */
  readonly accepted: readonly string[];
  /** Reads the configuration again. Null: there is no file. */
  readonly readAgain: (() => Promise<ConfigResult | Fault>) | null;
  readonly format: LogFormat;
  readonly isCheck: boolean;
  readonly isAll: boolean;
  readonly isJson: boolean;
}

const overrideOf = (where: string, key: string, value: string | null): readonly Override[] =>
  value === null ? [] : [{ key, value, where }];

export const configOf = (
  options: Values<typeof OPTIONS>,
  io: CliIo,
  words: readonly string[],
  files: FileAccess,
): ConfigResult =>
  localConfig(io, {
    ...files,
    servesClients: true,
    path: words.length === 1 ? words[0] : null,
    defaults: words.length === 0 ? WITHOUT_FILE : standaloneArguments(words) ?? [],
    overrides: [
      ...options.set,
      ...overrideOf("--client-port", "clientPort", options["client-port"]),
      ...overrideOf("--data-dir", "dataDir", options["data-dir"]),
      ...overrideOf("--log-level", "log.level", options["log-level"]),
    ],
    myid: options.myid,
    readsScripts: !options["no-scripts"],
  });

/** Loads the configuration. Returns an exit code if it printed errors. */
export function loadServe(
  options: Values<typeof OPTIONS>,
  io: CliIo,
  words: readonly string[],
): ServeOptions | number {
  const path = words.length === 1 ? words[0] : null;
  const reader = new ConfigReader(io, (files) => configOf(options, io, words, files));
  const result = reader.now();
  const { "check-config": isCheck, "dry-run": isDry } = options;
  const ofStart = result.ok
    ? [
      ...imageComplaints(result.config, io.env),
      ...startComplaints(result.config),
      ...folderComplaints(result.config, io.cwd, isCheck, isDry ? untouchedDisk() : undefined),
    ]
    : [];
  const hindrance = ofStart.find(({ severity }) => severity === "error");
  if (!result.ok || hindrance !== undefined) {
    const complaints = result.ok ? [...ofStart, ...result.warnings] : result.complaints;
    if (isCheck && options.json) {
      io.stdout.write(JSON.stringify({ ok: false, complaints }, null, 2) + "\n");
    } else printComplaints(io, complaints);
    return result.ok ? hindrance?.exitCode ?? 2 : result.exitCode;
  }
  // A reconfig writes the names of files next to this one into it. They must be absolute, because
  // the next start may have another working directory (operations.md 1.5).
  const configPath = path === null ? null : wholePath(io.cwd, path);
  const usual = path === null ? null : clientOfFile(io, path);
  const { client } = result.config;
  return {
    config: { ...result.config, configPath },
    warnings: [
      ...result.warnings,
      ...ofStart.filter(({ key }) => isCheck || isDry || key !== null),
    ],
    hasXmx: result.hasXmx === true,
    readsScripts: !options["no-scripts"],
    replacedClient: usual?.port === client?.port && usual?.host === client?.host ? null : usual,
    accepted: options["accept-unknown"],
    readAgain: path === null ? null : () => reader.later(path),
    format: options["log-format"],
    isCheck,
    isAll: options.all,
    isJson: options.json,
  };
}
