// `zkpeer restore`: rebuilds a past state from a backup or from the data directory of a server. It
// writes a data directory on which any ZooKeeper server can start, or calls restore_into.ts.

import { basename, dirname, join } from "node:path";
import { rangesOf } from "../../tools/backup/contents.ts";
import { epochAfter } from "../../tools/backup/epoch.ts";
import { endSessions, forgetMembership } from "../../tools/backup/rebuild.ts";
import type { Lookup, State } from "../../tools/backup/state.ts";
import { Fault } from "../../base/errors.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { versionDirs } from "../../server/store/data_dirs.ts";
import { countText, parseDuration } from "../../base/text/amounts.ts";
import { refuseJavaServer } from "../../host/wiring/java_servers.ts";
import { sourceAt, type StateOptions, written } from "../../host/wiring/saved_state.ts";
import { whileWritten } from "../../host/wiring/while_written.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { SOURCE_OPTIONS, warningsTo } from "../frame/saved_state.ts";
import { warnOfLosses } from "../frame/losses.ts";
import { kind } from "../../base/text/kinds.ts";
import { MOMENT, MOMENT_BEFORE, timeText } from "../frame/moment.ts";
import { showAccident } from "./accident.ts";
import { withProgress } from "../frame/progress.ts";
import { destinationOf, INTO_OPTIONS, restoreInto } from "./restore_into.ts";
import { acceptLosses, OPEN_LOSS, refusesForLoss } from "./open_loss.ts";
import { refuseBackup, warnRoot } from "./server_folders.ts";
import { rangesText, stateOf, stateText } from "./states.ts";

/** The exit code for a data directory that was written, but may not be one state. */
const MIXED = 4;

export const restore = command({
  name: "restore",
  words: "SOURCE",
  wordsMax: 1,
  summary: "bring back a past state, as a data directory or as a subtree of a running ensemble",
  options: {
    to: {
      kind: MOMENT,
      help: "the state to restore: 2026-05-04T14:03:00Z, '2026-05-04 14:03' or 14:03 (local " +
        "times), '10 minutes ago', 0x1000001ef, or latest",
    },
    at: { kind: MOMENT, excludes: "to", help: "the same as --to" },
    before: {
      kind: MOMENT_BEFORE,
      excludes: ["to", "at"],
      help: "the state just before this transaction or time",
    },
    "data-dir": {
      value: "DIR",
      help: "where to write the data directory; it must not have data yet",
    },
    "keep-sessions": {
      needs: "data-dir",
      help:
        "keep the state's sessions and ephemerals; safe only if none of their clients still runs",
    },
    check: {
      excludes: "data-dir",
      help: "write nothing, only check that the state can be restored",
    },
    "max-age": {
      kind: kind("TIME", "a time such as 10m or 2h", parseDuration),
      needs: "check",
      help: "with --to latest --check: also fail if the files end longer ago than this",
    },
    "accept-loss": {
      excludes: ["to", "at", "before", "data-dir", "check", "path", "into"],
      help: "accept that the ensemble has lost data that the backup has saved; --check then " +
        "passes again, and --keep may remove that data",
    },
    ...SOURCE_OPTIONS,
    ...INTO_OPTIONS,
  },
  more: `
  zkpeer restore /backup                                       # list the states
  zkpeer restore /backup --path /billing                       # the accident
  zkpeer restore /backup --before 0x10000075e --path /billing --into zk1:2181
  zkpeer restore /backup --to 14:03 --data-dir /var/lib/zookeeper/restored
  zkpeer restore /backup --to latest --check --max-age 10m
  zkpeer restore zoo.cfg --to latest --data-dir /var/lib/zookeeper/restored

SOURCE is the folder of zkpeer backup or a copy of it, the dataDir or zoo.cfg of a server
that is stopped, or one snapshot, such as that of the AdminServer. A time includes every transaction
up to then, by the leader's clock.

Java servers and zkpeer can start on a --data-dir. The output says how to use it in an ensemble.

--into prints its plan, creates the znodes that are missing, and compares the result with the saved
subtree. It deletes no znode. If it is interrupted, run the same command again.

Exit codes: 0 done; 1 SOURCE is damaged or needs its logs, or --into did not finish; 2 wrong
arguments, missing rights, or a state that SOURCE does not have; 3 the new data directory has data
or a server; 4 the new data directory may mix several states, or after --into, znodes differ or
cannot be compared, or the logs allow another state and --confirm is missing; 5 the ensemble has or
may have lost data, and nobody has accepted that; 10 disk.`,
  run(options, io, [source]) {
    if (source === undefined) {
      throw new Refusal("name a backup, a data directory, a zoo.cfg or a snapshot");
    }
    if (options["accept-loss"]) return acceptLosses(source, io);
    const { "data-dir": out, "data-log-dir": dataLogDir } = options;
    const target = options.before ?? options.to ?? options.at;
    const destination = destinationOf(source, options, io);
    const hasWork = out !== null || options.check || destination !== null;
    const { path } = options;
    if (path !== null && destination === null && (target !== null || hasWork)) {
      throw new Refusal("--path needs --into");
    }
    if (path !== null && target === null) {
      return withProgress(io, "reading the logs", async (working) => {
        warnOfLosses(source, working.io);
        if (!await showAccident(source, path, dataLogDir, working.io)) return 130;
        if (destination === null) return 0;
        throw new Refusal("no znode was changed; say which state: add --before ZXID, or --to");
      });
    }
    if (target === null && !hasWork) {
      return list(source, { cwd: io.cwd, signal: io.signal, dataLogDir, note: warningsTo(io) }, io);
    }
    if (target === null) {
      throw new Refusal("say which state: --to TIME, ZXID or latest, or --before ZXID");
    }
    if (!hasWork) {
      throw new Refusal(
        "name a new folder: --data-dir DIR, or an ensemble: --into SERVERS; or use --check",
      );
    }
    const { "max-age": maxAgeMs } = options;
    if (maxAgeMs !== null && target.kind !== "latest") {
      throw new Refusal("--max-age needs --to latest");
    }
    if (out !== null) refuseBackup(wholePath(io.cwd, out), wholePath(io.cwd, source));
    // A reader such as `head` must not end the writes halfway.
    io.stdout.closed = () => {};
    const began = Date.now();
    return withProgress(io, "rebuilding the state", async (working) => {
      const wanted = { ...target, isStrict: !options.check };
      const found = await stateOf(source, wanted, dataLogDir, working.io);
      if (found === 130) return found;
      const history = typeof found === "number" ? null : found.history;
      if (refusesForLoss(source, wanted, history, working.io)) return OPEN_LOSS;
      if (typeof found === "number") return found;
      if (!found.isExact) refuseMixed(wholePath(io.cwd, source), out !== null);
      if (maxAgeMs !== null && (found.until ?? -Infinity) < began - maxAgeMs) {
        working.io.stderr.write(staleText(found));
        return 2;
      }

      return destination === null
        ? writeFolder(found, out, options["keep-sessions"], working.io)
        : restoreInto(found, destination, options, working);
    });
  },
});

/**
 * The AdminServer's `snapshot` gives such a file whenever clients write, and it comes without logs.
 * It may be the only backup, so it can become a data directory, but not with exit code 0.
 */
function refuseMixed(file: string, writesFolder: boolean): void {
  const hasLogs = basename(dirname(file)) === "version-2";
  if (!hasLogs && writesFolder) return;
  throw new Fault("CORRUPT", "this snapshot may mix several states, so it needs its logs", {
    where: file,
    hint: hasLogs
      ? "name its data directory, which has the logs; if they are lost, restore a copy of the file"
      : "name the data directory of its server, or take a snapshot while nobody writes; if " +
        "neither is possible, --data-dir writes what the file has",
  });
}

const MIXED_TEXT = `
not confirmed: this data directory may be a state that the ensemble never had. If clients wrote
during the snapshot, it has only parts of their writes, also of one multi: a znode that they moved
may be missing in both places. Prefer a backup, or the data directory of a member. If you have
neither, follow the steps above, and check the data before applications use it.
`;

const staleText = ({ until }: State): string =>
  `check failed: ${
    until === null
      ? "the files do not tell when they end"
      : `nothing was saved after ${timeText(until)}, which is longer ago than --max-age`
  }\nCheck that zkpeer backup runs, and that the ensemble has a leader.\n`;

async function list(name: string, options: StateOptions, io: CliIo): Promise<number> {
  const disk = new HostDisk();
  const source = sourceAt(disk, name, options);
  if (source.kind === "snapshot") {
    throw new Refusal("a snapshot has only one state: use --to latest");
  }
  const ranges = await whileWritten(disk, () => rangesOf(disk, source.histories, options.note));
  io.stdout.write(`${name} has the states\n${rangesText(ranges)}\n`);
  warnOfLosses(name, io);
  return 0;
}

/** Without `out`, nothing is written. Faults: CORRUPT, DATA_DIR, DISK, DISK_FULL. */
async function writeFolder(
  found: Lookup & State,
  out: string | null,
  keepsSessions: boolean,
  io: CliIo,
): Promise<number> {
  const { stdout, cwd } = io;
  if (out === null) {
    stdout.write(`can be restored: ${stateText(found)}`);
    return 0;
  }
  const disk = new HostDisk();
  const dataDir = wholePath(cwd, out);
  const dirs = versionDirs(dataDir, dataDir);
  refuseJavaServer(dirs);
  warnRoot(dirs, io);
  const newest = epochAfter(disk, found.ranges, found.tree.lastZxid);
  const state = stateText(found);
  forgetMembership(found.tree);
  const ended = keepsSessions ? "" : endedText(found.tree.sessions.size, endSessions(found.tree));
  // Java's snapshot lacks the sessions that began after it, but may have their ephemerals.
  if (found.history === null) found.tree.killOrphanEphemerals();
  disk.makeDir(dataDir, true);
  const { path } = await written(disk, dirs.snapshots, found.tree, newest);
  stdout.write(`restored: ${state}${ended}written: ${path}\n${nextSteps(dataDir)}`);
  if (found.isExact) return 0;
  io.stderr.write(MIXED_TEXT);
  return MIXED;
}

const endedText = (sessions: number, ephemerals: number): string =>
  sessions === 0
    ? ""
    : `ended: ${countText(sessions, "session")} with ${countText(ephemerals, "ephemeral")}, ` +
      "because their clients may have seen later states\n";

const nextSteps = (dataDir: string): string => `
One server: start it with dataDir=${dataDir}
  If it has a dataLogDir, first move version-2 away from there. Its logs would undo the restore.

Members that are gone for good: follow docs/recover/lost_quorum.md, and skip the steps below.

An ensemble:
  1. Stop all members, including observers.
  2. On each, move version-2 away from its dataDir and from its dataLogDir. A member that still has
     newer data would copy it to the others.
  3. Copy ${join(dataDir, "version-2")} into the dataDir of each member, with its epoch
     files, and give it to the server's user. Leave myid and zoo.cfg as they are.
  4. Start all members.
`;
