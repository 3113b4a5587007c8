// `zkpeer observe`: joins a running ensemble as an observer that its configuration does not name,
// and prints what the ensemble commits: every transaction, or how many there are. It never votes,
// and it leaves nothing behind.

import { resolve } from "node:path";
import process from "node:process";
import { parseId } from "../../base/ids.ts";
import { globToRegExp } from "../../capture/output/filter.ts";
import { splitRoot } from "../../client/root.ts";
import { HostRandom } from "../../host/random.ts";
import type { Peer } from "../../peer/peer.ts";
import {
  type CommandSpec,
  helpText,
  type OptionRow,
  readArgs,
  wholeNumber,
} from "../frame/args.ts";
import { readLatin1 } from "../frame/config_files.ts";
import { parsePlaces, type Place, placesOf, type UsualPorts } from "./ask_members.ts";
import type { CliIo } from "../frame/io.ts";
import { type LogLevels, parseLevels } from "../frame/log.ts";
import { Observation, type View, type ViewContext } from "./observation.ts";
import { BACKUP_OPTIONS, type BackupOrder, backupOrder, BackupView } from "./backup.ts";
import { CompareView } from "./compare.ts";
import { type ChangesOptions, ChangesView } from "./changes.ts";
import { memberLines, observerConfig, type Source } from "./config.ts";
import { observerFolder } from "./folder.ts";
import { StatusView } from "./status_lines.ts";
import { MetricsKeeper } from "./metrics.ts";
import { QuietIo, TopView } from "./top.ts";

const BUFFER_MIB = 64;
const BUFFER_MIB_MAX = 4096;
const EVERY_SECONDS = 10;
const EVERY_SECONDS_MAX = 86_400;

const READ_MAX = 100_000;

const OPTIONS = [
  {
    name: "client",
    value: "HOST:PORT",
    help: "read the members from /zookeeper/config of this server (ZooKeeper 3.5 or later)",
  },
  { name: "top", help: "show who writes what, in an interactive table" },
  {
    name: "compare",
    help: "check that all members have the same data, and show where one differs",
  },
  { name: "changes", help: "print every committed transaction as a line of JSON" },
  {
    name: "after",
    value: "ZXID",
    help: "with --changes: begin after this transaction, the last one that you have",
  },
  {
    name: "path",
    value: "GLOB",
    many: true,
    help: "with --changes: only matching paths: * within a segment, ** across segments",
  },
  { name: "data", help: "with --changes: print the data of znodes, not only its length" },
  {
    name: "buffer",
    value: "MIB",
    help: `with --changes: buffer for a slow reader (default ${BUFFER_MIB})`,
  },
  {
    name: "every",
    value: "SECONDS",
    help: `without --changes: time between status lines (default ${EVERY_SECONDS})`,
  },
  {
    name: "ask",
    value: "HOST:PORT,...",
    help: "with --top and --compare: client ports of the members, if the configuration lacks them",
  },
  {
    name: "read-max",
    value: "ZNODES",
    help: `with --compare: read at most this many znodes of a member (default ${READ_MAX})`,
  },
  ...BACKUP_OPTIONS,
  { name: "client-port", value: "P", help: "also serve clients on this port" },
  {
    name: "metrics-port",
    value: "P",
    help: "serve metrics of the whole ensemble to Prometheus on this port",
  },
  {
    name: "data-dir",
    value: "DIR",
    help: "keep the data in this folder; default: a temporary folder that is removed at the end",
  },
  {
    name: "set",
    value: "KEY=VALUE",
    many: true,
    help: "set a zoo.cfg key, such as those for TLS; also -DKEY=VALUE",
  },
  {
    name: "log-level",
    value: "LEVELS",
    help: "error, warn (default), info or debug; per area: warn,zab=debug",
  },
] as const satisfies readonly OptionRow[];

const SPEC: CommandSpec<typeof OPTIONS> = {
  name: "observe",
  words: "[zoo.cfg | HOST:2888:3888,...]",
  wordsMax: 1,
  summary: "join a running ensemble as an observer and show what happens in it",
  options: OPTIONS,
  more: `
  zkpeer observe zk1:2888:3888,zk2:2888:3888,zk3:2888:3888
  zkpeer observe /etc/zookeeper/zoo.cfg --top
  zkpeer observe --client zk1:2181 --changes | jq 'select(.type == "delete")'

You change no configuration and restart no server. The observer does not vote, takes an id that no
member has, and leaves nothing behind. Name all voters, with their quorum and election ports. The
first is server.1, the second server.2; write 5=HOST:2888:3888 for server.5.

--changes begins with the first transaction after joining, or after the one that --after names. With
--data-dir, the next start continues where the output ended. Each transaction is printed once, in
zxid order, even when the leader changes. The fields are those of zkpeer inspect log --json. If
transactions would be missing, the command says why and ends: the reader was too slow, or the leader
no longer has them.

The log goes to standard error.

Exit codes: 0 asked to stop, or the output was closed; 1 the changes cannot continue, or an
unexpected error, or --compare found a member that differs or cannot be read; 2 wrong arguments or configuration; 3 data folder; 10 disk.`,
};

export const help = helpText(SPEC);

interface Order {
  readonly source: Source;
  readonly changes: ChangesOptions | null;
  readonly isTop: boolean;
  /** The most znodes to read from a member; null: members are not compared. */
  readonly readMax: number | null;
  readonly everySeconds: number;
  /** Client ports of the members. */
  readonly ask: string | null;
  readonly backup: BackupOrder | null;
  readonly clientPort: number | null;
  readonly metricsPort: number | null;
  readonly dataDir: string | null;
  readonly settings: readonly string[];
  readonly levels: LogLevels;
}

export async function run(args: string[], io: CliIo): Promise<number> {
  const order = readOrder(args, io);
  if (typeof order === "number") return order;
  if (typeof order === "string") {
    io.stderr.write(`${order}\ntry zkpeer observe --help\n`);
    return 2;
  }
  const dataDir = order.dataDir === null ? null : resolve(io.cwd, order.dataDir);
  const folder = observerFolder(dataDir);
  process.on("exit", folder.release); // the process may end early, when its output is closed
  try {
    const { config, usual } = await observerConfig(order.source, {
      dataDir: folder.path,
      isKept: order.dataDir !== null,
      clientPort: order.clientPort,
      metricsPort: order.metricsPort,
      settings: order.settings,
      env: io.env,
      readFile: (path) => readLatin1(io, path),
      random: new HostRandom(),
    });
    const places = placesFor(order.ask, usual);
    const quiet = order.isTop && io.isTerminal.stdout ? new QuietIo(io) : null;
    const view = (context: ViewContext): View => {
      const shown = viewOf(order, context, places, quiet);
      return order.backup === null ? shown : new BackupView(context, order.backup, shown);
    };
    const metrics = order.metricsPort === null ? null : new MetricsKeeper(places);
    return await new Observation(config, order.levels, quiet?.io ?? io, view, metrics).run();
  } finally {
    process.off("exit", folder.release);
    folder.release();
  }
}

type Places = (peer: Peer) => readonly Place[];

/** Where members can be asked: as the command line names them, else as their configuration does. */
function placesFor(ask: string | null, usual: UsualPorts): Places {
  const named = ask === null ? null : parsePlaces(ask, usual);
  return ({ guest }) => named ?? (guest === null ? [] : placesOf(guest.membership, usual));
}

function viewOf(order: Order, context: ViewContext, places: Places, quiet: QuietIo | null): View {
  const { changes, isTop, readMax, everySeconds } = order;
  if (changes !== null) return new ChangesView(context, changes);
  if (readMax !== null) return new CompareView(context, { places, znodesMax: readMax });
  if (isTop) return new TopView(context, { places, everySeconds }, quiet);
  return new StatusView(context, everySeconds);
}

// ---- arguments ----------------------------------------------------------------------------------

/** The order, an exit code when help was printed, or what is wrong. */
function readOrder(args: readonly string[], io: CliIo): Order | number | string {
  const parsed = readArgs(SPEC, args);
  if (!parsed.ok) return parsed.error;
  if (parsed.isHelp) {
    io.stdout.write(help);
    return 0;
  }
  const { options, words } = parsed;
  const source = sourceOf(words[0] ?? null, options.client);
  if (typeof source === "string") return source;
  if (!options.changes && options.data) return "--data needs --changes";
  if (!options.changes && options.buffer !== null) return "--buffer needs --changes";
  if (!options.changes && options.after !== null) return "--after needs --changes";
  if (!options.changes && options.path.length > 0) return "--path needs --changes";
  const relative = options.path.find((glob) => !/^(\/|\*\*)/.test(glob));
  if (relative !== undefined) return `--path wants a pattern such as '/app/**', not ${relative}`;
  const after = options.after === null ? null : parseId(options.after);
  if (options.after !== null && (after === null || after < 0n)) {
    return `--after must be a zxid such as 0x100000103, not ${options.after}`;
  }
  if (options.changes && options.every !== null) return "--every has no effect with --changes";
  const views = (["top", "compare", "changes"] as const).filter((name) => options[name]);
  if (views.length > 1) return `--${views[0]} and --${views[1]} exclude each other`;
  if (options["read-max"] !== null && !options.compare) return "--read-max needs --compare";
  const readMax = wholeNumber(options["read-max"], READ_MAX, 1, 999_999);
  if (readMax === null) return `--read-max must be 1 to 999999, not ${options["read-max"]}`;
  const { ask } = options;
  const metrics = options["metrics-port"];
  const metricsPort = wholeNumber(metrics, 1, 1, 65535);
  if (metricsPort === null) return `--metrics-port must be 1 to 65535, not ${metrics}`;
  if (ask !== null && !options.top && !options.compare && metrics === null) {
    return "--ask needs --top, --compare or --metrics-port";
  }
  if (ask !== null && parsePlaces(ask, { client: 0, admin: 0 }) === null) {
    return `--ask must be HOST:PORT, or several separated by commas, not ${ask}`;
  }
  const buffer = wholeNumber(options.buffer, BUFFER_MIB, 1, BUFFER_MIB_MAX);
  if (buffer === null) return `--buffer must be 1 to ${BUFFER_MIB_MAX}, not ${options.buffer}`;
  const every = wholeNumber(options.every, EVERY_SECONDS, 1, EVERY_SECONDS_MAX);
  if (every === null) return `--every must be 1 to ${EVERY_SECONDS_MAX}, not ${options.every}`;
  const backup = backupOrder(options);
  if (typeof backup === "string") return backup;
  const port = options["client-port"];
  const clientPort = wholeNumber(port, 1, 1, 65535);
  if (clientPort === null) return `--client-port must be 1 to 65535, not ${port}`;
  const levelText = options["log-level"] ?? io.env.ZKPEER_LOG_LEVEL ?? "warn,store=error";
  const levels = parseLevels(`observe=info,${levelText}`);
  if (levels === null) return `--log-level wants LEVEL or LEVEL,AREA=LEVEL, not ${levelText}`;
  return {
    source,
    changes: options.changes
      ? {
        withData: options.data,
        paths: options.path.map(globToRegExp),
        bytesMax: buffer * 2 ** 20,
        after,
        isKept: options["data-dir"] !== null,
      }
      : null,
    isTop: options.top,
    readMax: options.compare ? readMax : null,
    everySeconds: every,
    ask,
    backup: backup && { ...backup, path: resolve(io.cwd, backup.path) },
    clientPort: port === null ? null : clientPort,
    metricsPort: metrics === null ? null : metricsPort,
    dataDir: options["data-dir"],
    settings: options.set,
    levels,
  };
}

function sourceOf(word: string | null, client: string | null): Source | string {
  if (client !== null) {
    // The connect string of an application may have a root path; the members are above it.
    if (word === null) return { kind: "client", servers: splitRoot(client)[0] };
    return `--client reads the members from ${client}: leave out ${word}`;
  }
  if (word === null) {
    return "name the ensemble: HOST:2888:3888,..., a zoo.cfg, or --client HOST:2181";
  }
  const lines = memberLines(word);
  if (lines !== null) return { kind: "members", lines };
  if (!/,|:\d+$/.test(word)) return { kind: "file", path: word };
  return `${word} is not a list of members: write HOST:QUORUMPORT:ELECTIONPORT for each, ` +
    "separated by commas, or --client HOST:PORT for a client port";
}
