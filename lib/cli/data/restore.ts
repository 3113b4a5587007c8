// `zkpeer restore`: writes a data directory with a past state, from a backup or from the data
// directory of a server. Any ZooKeeper server can start on it.

import { join, resolve } from "node:path";
import { type Range, rangesOf, type Target } from "../../backup/contents.ts";
import { epochAfter } from "../../backup/epoch.ts";
import { forgetMembership } from "../../backup/rebuild.ts";
import type { State } from "../../backup/state.ts";
import { Fault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { makePrivate } from "../../host/claimed_folder.ts";
import { HostDisk } from "../../host/disk.ts";
import { readable } from "../../text/safe.ts";
import { readState, sourceAt, type StateOptions, written } from "../../wiring/saved_state.ts";
import { whileWritten } from "../../wiring/while_written.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { SOURCE_OPTIONS, warningsTo } from "../frame/saved_state.ts";
import { MOMENT, pointText, timeText } from "../frame/moment.ts";
import { txnText } from "../frame/show.ts";

export const restore = command({
  name: "restore",
  words: "SOURCE",
  wordsMax: 1,
  summary: "write a data directory with the state of a backup at a time or zxid",
  options: {
    to: {
      kind: MOMENT,
      help: "the state to restore: 2026-05-04T14:03:00Z, '2026-05-04 14:03' or 14:03 (local " +
        "times), 0x1000001ef, or latest",
    },
    "data-dir": {
      value: "DIR",
      help: "where to write the data directory; it must not have data yet",
    },
    check: {
      excludes: "data-dir",
      help: "write nothing, only check that the state can be restored",
    },
    ...SOURCE_OPTIONS,
  },
  more: `
  zkpeer restore /backup                                       # list the states
  zkpeer restore /backup --to 14:03 --data-dir /tmp/restored
  zkpeer restore /backup --to latest --check
  zkpeer restore /conf/zoo.cfg --to latest --data-dir /tmp/restored

SOURCE is the folder of zkpeer observe --backup or a copy of it, the dataDir or zoo.cfg of a server
that is stopped, or one snapshot. A time includes every transaction up to then, by the leader's
clock.

Java servers and zkpeer can start on the result. The output says how to use it in an ensemble.

Exit codes: 0 done; 1 the backup is damaged; 2 wrong arguments, or a state that the backup does not
have; 3 the data directory has data already; 10 disk.`,
  run({ to: target, check: isCheck, "data-dir": out, "data-log-dir": dataLogDir }, io, [source]) {
    if (source === undefined) throw new Refusal("name the folder of the backup");
    const options = { cwd: io.cwd, signal: io.signal, dataLogDir, note: warningsTo(io) };
    const hasWork = out !== null || isCheck;
    if (target === null && !hasWork) return list(source, options, io);
    if (target === null) throw new Refusal("say which state: --to TIME, ZXID or latest");
    if (!hasWork) throw new Refusal("name a new folder: --data-dir DIR");
    return rebuild(source, { ...options, target }, out, io);
  },
});

async function list(name: string, options: StateOptions, io: CliIo): Promise<number> {
  const disk = new HostDisk();
  const source = sourceAt(disk, name, options);
  if (source.kind === "snapshot") throw new Refusal("a snapshot has one state: use --to latest");
  const ranges = await whileWritten(disk, () => rangesOf(disk, source.histories, options.note));
  io.stdout.write(`${name} has the states\n${rangesText(ranges)}\n`);
  return 0;
}

/** Without `out`, nothing is written. Faults: CONFIG, CORRUPT, DATA_DIR, DISK, DISK_FULL. */
async function rebuild(
  source: string,
  options: StateOptions & { readonly target: Target },
  out: string | null,
  { stdout, stderr, cwd }: CliIo,
): Promise<number> {
  const found = await readState(source, options);
  if (found === null) return 130;
  const { ranges } = found;
  if (!("tree" in found)) {
    const has = ranges.length === 0 ? "" : `. It has\n${rangesText(ranges)}`;
    stderr.write(`the backup does not have ${targetText(options.target)}${has}\n`);
    stderr.write(`nearest: ${found.nearest.map(pointText).join(" or ") || "unknown"}\n`);
    return 2;
  }
  if (!found.isExact) {
    throw new Fault("CORRUPT", "this snapshot alone does not give an exact state", {
      where: source,
      hint: "name its data directory, which has the logs",
    });
  }
  if (out === null) {
    stdout.write(`can be restored: ${stateText(found)}`);
    return 0;
  }
  const disk = new HostDisk();
  const dataDir = resolve(cwd, out);
  const newest = epochAfter(disk, ranges, found.tree.lastZxid);
  forgetMembership(found.tree);
  if (disk.list(dataDir) === null) {
    disk.makeDir(dataDir);
    makePrivate(dataDir);
  }
  const { path } = await written(disk, join(dataDir, "version-2"), found.tree, newest);
  stdout.write(`restored: ${stateText(found)}written: ${path}\n${nextSteps(dataDir)}`);
  return 0;
}

function rangesText(ranges: readonly Range[]): string {
  return ranges.map(({ first, last, until }) => {
    const rest = until !== null && until > (last.time ?? 0)
      ? `, no further transaction until ${timeText(until)}`
      : "";
    return `  ${pointText(first)} to ${pointText(last)}${rest}`;
  }).join("\n");
}

function targetText(target: Target): string {
  if (target.kind === "latest") return "a state";
  return target.kind === "zxid" ? hex(target.zxid) : timeText(target.time);
}

function stateText({ point, next, until, tree }: State): string {
  const after = next === null
    ? `the end of this part of the backup, ${timeText(until)}`
    : readable(txnText(next));
  return `${pointText(point)}, ${tree.nodeCount} znodes, digest ${hex(tree.digest())}\n` +
    `not in it: ${after}\n`;
}

const nextSteps = (dataDir: string): string => `
One server: start it with dataDir=${dataDir}
  If it has a dataLogDir, first move version-2 away from there. Its logs would undo the restore.

An ensemble:
  1. Stop all members, including observers.
  2. On each, move version-2 away from its dataDir and from its dataLogDir. A member that still has
     newer data would copy it to the others.
  3. Copy ${join(dataDir, "version-2")} into the dataDir of each member, with its epoch
     files. Leave myid and zoo.cfg as they are.
  4. Start all members.
`;
