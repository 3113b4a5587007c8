// `zkpeer restore`: writes a data directory with a past state, from a backup or from the data
// directory of a server. Any ZooKeeper server can start on it.

import { join, resolve } from "node:path";
import {
  find,
  type Found,
  type Missing,
  type Point,
  type Range,
  rangesIn,
  type Target,
} from "../../backup/contents.ts";
import { rebuildSteps } from "../../backup/rebuild.ts";
import { epochOf, hex } from "../../base/ids.ts";
import { HostDisk } from "../../host/disk.ts";
import type { Millis, Trace } from "../../ports.ts";
import type { Tree } from "../../tree/tree.ts";
import { type CommandSpec, helpText, type OptionRow, readArgs } from "../frame/args.ts";
import { txnText } from "./show.ts";
import type { CliIo } from "../frame/io.ts";
import { finished, written } from "../observe/backup.ts";
import { parseTarget } from "./restore_target.ts";
import { whileWritten } from "./while_written.ts";

const OPTIONS = [
  {
    name: "to",
    value: "TIME|ZXID",
    help: "the state to restore: 2026-05-04T14:03:00Z, '2026-05-04 14:03' or 14:03 (local " +
      "times), 0x1000001ef, or latest",
  },
  {
    name: "data-dir",
    value: "DIR",
    help: "where to write the data directory; it must not have data yet",
  },
  { name: "check", help: "write nothing, only check that the state can be restored" },
] as const satisfies readonly OptionRow[];

const SPEC: CommandSpec<typeof OPTIONS> = {
  name: "restore",
  words: "DIR",
  wordsMax: 1,
  summary: "write a data directory with the state of a backup at a time or zxid",
  options: OPTIONS,
  more: `
  zkpeer restore /backup                                       # list the states
  zkpeer restore /backup --to 14:03 --data-dir /tmp/restored
  zkpeer restore /backup --to latest --check

DIR is the folder of zkpeer observe --backup, a copy of it, or the data directory of a server that
is stopped. A time includes every transaction up to then, by the leader's clock.

Java servers and zkpeer can start on the result. The output says how to use it in an ensemble.

Exit codes: 0 done; 1 the backup is damaged; 2 wrong arguments, or a state that the backup does not
have; 3 the data directory has data already; 10 disk.`,
};

export const help = helpText(SPEC);

export async function run(args: string[], io: CliIo): Promise<number> {
  const parsed = readArgs(SPEC, args);
  if (!parsed.ok) return refused(io, parsed.error);
  if (parsed.isHelp) {
    io.stdout.write(help);
    return 0;
  }
  const { options, words: [word] } = parsed;
  const { to, check: isCheck, "data-dir": out } = options;
  if (word === undefined) return refused(io, "name the folder of the backup");
  const path = resolve(io.cwd, word);
  const disk = new HostDisk();
  if (to === null) {
    if (out !== null || isCheck) return refused(io, "say which state: --to TIME, ZXID or latest");
    const ranges = await whileWritten(disk, () => rangesIn(disk, path));
    io.stdout.write(`${word} has the states\n${rangesText(ranges)}\n`);
    return 0;
  }
  const target = parseTarget(to, new Date());
  if (target === null) {
    const forms = "a time such as 2026-05-04T14:03:00Z or 14:03, a zxid such as 0x1000001ef, " +
      "or latest";
    return refused(io, `--to wants ${forms}, not ${to}`);
  }
  if ((out === null) !== isCheck) {
    return refused(
      io,
      isCheck
        ? "--check writes nothing: leave out --data-dir"
        : "name a new folder: --data-dir DIR",
    );
  }
  return await new Restoration(disk, path, io).run(target, out);
}

function refused(io: CliIo, text: string): number {
  io.stderr.write(`${text}\ntry zkpeer restore --help\n`);
  return 2;
}

class Restoration {
  readonly #disk: HostDisk;
  readonly #path: string;
  readonly #io: CliIo;

  constructor(disk: HostDisk, path: string, io: CliIo) {
    this.#disk = disk;
    this.#path = path;
    this.#io = io;
  }

  /** Faults: CONFIG, CORRUPT, DATA_DIR, DISK, DISK_FULL. */
  async run(target: Target, out: string | null): Promise<number> {
    const { stdout, stderr, cwd } = this.#io;
    const { ranges, found, tree } = await whileWritten(this.#disk, () => this.#read(target));
    if (!("point" in found)) {
      const near = found.nearest.map(pointText).join(" or ");
      stderr.write(`the backup does not have ${targetText(target)}. It has\n`);
      stderr.write(`${rangesText(ranges)}\nnearest: ${near}\n`);
      return 2;
    }
    if (tree === null) return 130;
    if (out === null) {
      stdout.write(`can be restored: ${stateText(found, tree)}`);
      return 0;
    }
    const dataDir = resolve(cwd, out);
    // A member must not reuse a zxid that a client has seen.
    const newest = ranges.map(({ last }) => epochOf(last.zxid)).reduce((a, b) => a > b ? a : b);
    const { path } = await written(this.#disk, join(dataDir, "version-2"), tree, newest);
    stdout.write(`restored: ${stateText(found, tree)}written: ${path}\n${nextSteps(dataDir)}`);
    return 0;
  }

  /** The tree is null when the backup does not have the target, or after an interruption. */
  async #read(target: Target): Promise<{
    readonly ranges: readonly Range[];
    readonly found: Found | Missing;
    readonly tree: Tree | null;
  }> {
    const { stderr, signal } = this.#io;
    const ranges = rangesIn(this.#disk, this.#path);
    const found = find(this.#disk, ranges, target);
    if (!("point" in found)) return { ranges, found, tree: null };
    const { range: { history }, point } = found;
    const note: Trace["note"] = (_level, _area, text, detail) =>
      stderr.write(`${text}: ${detail?.why ?? ""}\n`);
    const tree = await finished(rebuildSteps(this.#disk, history, point.zxid, note), signal);
    return { ranges, found, tree };
  }
}

const timeText = (time: Millis | null): string =>
  time === null ? "time unknown" : new Date(time).toISOString();

const pointText = ({ zxid, time }: Point): string => `${hex(zxid)} (${timeText(time)})`;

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

function stateText({ point, next, range }: Found, tree: Tree): string {
  const after = next === null
    ? `the end of this part of the backup, ${timeText(range.until)}`
    : txnText(next);
  return `${pointText(point)}, ${tree.nodeCount} znodes, digest ${hex(tree.digest())}\n` +
    `not in it: ${after}\n`;
}

const nextSteps = (dataDir: string): string => `
One server: start it with dataDir=${dataDir}

An ensemble:
  1. Stop all members, including observers.
  2. On each, move version-2 away from its dataDir and from its dataLogDir. A member that still has
     newer data would copy it to the others.
  3. Copy ${join(dataDir, "version-2")} into the dataDir of each member, with its epoch
     files. Leave myid and zoo.cfg as they are.
  4. Start all members.
`;
