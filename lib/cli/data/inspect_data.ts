// `zkpeer inspect data`: prints the survey of a data directory, or of each history of a backup. That
// is what a start would load and repair, or why it would refuse.

import { dirsOf, isBackup } from "../../tools/backup/histories.ts";
import { damageIn, offlineTreeOptions } from "../../tools/backup/rebuild.ts";
import { refuseUnknownLogs } from "../../tools/backup/state.ts";
import { hex } from "../../base/ids.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { type Mark, readMark, shortfall } from "../../server/store/mark.ts";
import type { Repair } from "../../server/store/mend.ts";
import { type Survey, survey } from "../../server/store/survey.ts";
import { readable, readableJson } from "../../base/text/safe.ts";
import { finished, sourceAt } from "../../host/wiring/saved_state.ts";
import { followingRenames, whileWritten } from "../../host/wiring/while_written.ts";
import { noteMissingLogs } from "../../tools/backup/contents.ts";
import { Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { warningsTo } from "../frame/saved_state.ts";
import { adviceFor } from "../frame/file_kinds.ts";

const REPAIRS: Readonly<Record<Repair["kind"], string | null>> = {
  rename: "give a final name to",
  cut: "cut the torn end of",
  remove: "remove",
  setAside: "rename the files before",
  rewrite: null, // it changes no byte
};

export interface DataOptions {
  readonly dataLogDir: string | null;
  readonly isJson: boolean;
  readonly isQuiet: boolean;
}

/** False when the data are damaged, or a signal ended the work. Faults: CONFIG, DISK. */
export async function inspectData(name: string, options: DataOptions, io: CliIo): Promise<boolean> {
  const disk = followingRenames(new HostDisk());
  const source = sourceAt(disk, name, { ...options, cwd: io.cwd });
  if (source.kind === "snapshot") throw new Refusal(`${name}: ${adviceFor("snapshot", name)}`);
  const note = warningsTo(io);
  let isWhole = true;
  for (const history of source.histories) {
    refuseUnknownLogs(disk, history);
    noteMissingLogs(disk, history, note);
    const mark = readMark(disk, dirsOf(history));
    const found = await whileWritten(
      disk,
      () => finished(survey(disk, dirsOf(history), offlineTreeOptions(note)), io.signal),
    );
    if (found === null) return false;
    const damage = damageIn(disk, history, found);
    const facts = factsOf(history.files, { ...found, damage }, mark);
    if (!options.isQuiet) {
      const start = isBackup(disk, history) ? "a server that starts on these files" : "a start";
      io.stdout.write(`${options.isJson ? readableJson(facts) : textOf(facts, start)}\n`);
    }
    if (facts.damage !== null) io.stderr.write(`${readable(facts.damage)}\n`);
    isWhole &&= facts.damage === null;
  }
  return isWhole;
}

type Facts = {
  readonly folder: string;
  readonly lastZxid: string | null;
  readonly znodes: number;
  readonly snapshot: string | null;
  readonly replayed: number;
  readonly repairs: string[];
  readonly damage: string | null;
};

const factsOf = (folder: string, found: Survey, mark: Mark | null): Facts => ({
  folder,
  lastZxid: found.lastZxid === null ? null : hex(found.lastZxid),
  znodes: found.tree.nodeCount,
  snapshot: found.snapshot?.name ?? null,
  replayed: found.replayed,
  repairs: found.repairs.flatMap(({ kind, file }) =>
    REPAIRS[kind] === null ? [] : `${REPAIRS[kind]} ${file.name}`
  ),
  damage: damageOf(found) ?? shortfall(mark, found),
});

/** A server starts in spite of the later ones, as Java's does. */
export function damageOf({ damage, unreached, snapshot, tree, digest }: Survey): string | null {
  if (damage !== null) return damage.message;
  if (unreached.length > 0) {
    return `${unreached[0].path} is incomplete, and the logs end before its state`;
  }
  if (snapshot !== null && snapshot.reach > tree.lastZxid) {
    return `${snapshot.path} needs the logs up to ${hex(snapshot.reach)}`;
  }
  const isRight = tree.check.missed === null || digest.charset !== null;
  return isRight ? null : "the tree does not have the digest that the ensemble recorded";
}

function textOf(facts: Facts, start: string): string {
  const { folder, lastZxid, znodes, snapshot, replayed, repairs, damage } = facts;
  const state = lastZxid === null
    ? "no state"
    : `${lastZxid}, ${znodes} znodes, from ${snapshot} and ${replayed} transactions`;
  return [
    `${readable(folder)}: ${damage === null ? "" : "damaged; read so far: "}${state}`,
    ...repairs.map((repair) => `  ${start} would ${repair}`),
  ].join("\n");
}
