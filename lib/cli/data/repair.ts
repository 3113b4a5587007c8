// `zkpeer repair`: says what a damaged data directory still holds and what is lost. With --yes, it
// makes that state the one on which a server starts.

import { dirsOf, type HistoryFolder } from "../../tools/backup/histories.ts";
import { offlineTreeOptions } from "../../tools/backup/rebuild.ts";
import { type Salvage, salvage } from "../../tools/backup/salvage.ts";
import { epochOf, hex, maxOf, type Zxid } from "../../base/ids.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { lockFolder } from "../../host/disk/folder_lock.ts";
import type { Closable, Disk } from "../../ports.ts";
import { follows } from "../../server/store/log/history.ts";
import { readMark, shortfall } from "../../server/store/mark.ts";
import { filesOf, SNAPSHOT } from "../../server/store/names.ts";
import { type Survey, survey } from "../../server/store/survey.ts";
import { countText, znodesText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import { finished } from "../../host/wiring/saved_state.ts";
import { command } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { SOURCE_OPTIONS, warningsTo } from "../frame/saved_state.ts";
import { damageOf } from "./inspect_data.ts";
import { withProgress } from "../frame/progress.ts";
import { epochsOf, fingerprint, foldersOf, replaceFiles } from "./repair_files.ts";
import { refuseRunning, requireLogs, serverFolders, warnRoot } from "./server_folders.ts";

const FOR_MEMBERS = "This is a member of an ensemble. If the others have a leader, do not repair " +
  "it: stop it, and move version-2 away from its dataDir and dataLogDir. At its next start, it " +
  "copies their data, and nothing is lost.";

export const repair = command({
  name: "repair",
  words: "DIR | zoo.cfg",
  wordsMin: 1,
  wordsMax: 1,
  summary: "show what a damaged data directory still holds, and make it usable again",
  options: {
    yes: { help: "give up what is lost, and move the original files to a subfolder" },
    ...SOURCE_OPTIONS,
  },
  more: `
  zkpeer repair /conf/zoo.cfg          # changes nothing
  zkpeer repair /conf/zoo.cfg --yes

Stop the server first, and run the command as the server's user.

Exit codes: 0 undamaged or repaired; 1 damaged; 2 wrong arguments; 3 a server uses the folder;
10 disk.`,
  async run({ yes, "data-log-dir": dataLogDir }, terminal, [name]) {
    const disk = new HostDisk();
    const advice = "zkpeer restore lists the states that it still has";
    const history = serverFolders(disk, name, { cwd: terminal.cwd, dataLogDir }, advice);
    const locks: Closable[] = [];
    terminal.stdout.closed = () => {};
    try {
      if (yes) {
        const dirs = dirsOf(history);
        await refuseRunning(name, dirs, terminal);
        warnRoot(dirs, terminal);
        for (const dir of foldersOf(dirs)) locks.push(lockFolder(dir));
      }
      return await withProgress(
        terminal,
        "working on the files",
        ({ io }) => examine(disk, history, yes, io),
      );
    } finally {
      for (const lock of locks) lock.close();
    }
  },
});

async function examine(
  disk: Disk,
  history: HistoryFolder,
  mayWrite: boolean,
  io: CliIo,
): Promise<number> {
  const [dirs, note] = [dirsOf(history), warningsTo(io)];
  const say = (line: string): void => io.stdout.write(`${readable(line)}\n`);
  const seen = fingerprint(dirs);
  requireLogs(disk, history, note);
  const mark = readMark(disk, dirs);
  const found = await finished(survey(disk, dirs, offlineTreeOptions(note)), io.signal);
  if (found === null) return 130;
  const problems = problemsOf(disk, history, found);
  const less = found.damage === null ? shortfall(mark, found) : null;
  if (less !== null) problems.unshift(less);
  if (problems.length === 0) {
    say(`nothing to repair: ${hex(found.tree.lastZxid)}, ${znodesText(found.tree.nodeCount)}`);
    return 0;
  }
  for (const problem of problems) say(`damage: ${problem}`);
  const saved = await finished(salvage(disk, history, note), io.signal);
  if (saved === null) return 130;
  // With no file left, the state to go on from is the empty one.
  const tree = saved.tree ?? (found.damage === null && found.lastZxid === null ? found.tree : null);
  say(
    `holds: ${
      tree === null ? "no complete state" : `${hex(tree.lastZxid)}, ${znodesText(tree.nodeCount)}`
    }`,
  );
  const losses = lossesOf(saved, found.snapshot?.reach ?? 0n, mark?.zxid ?? 0n);
  for (const loss of losses) say(`lost: ${loss}`);
  if (tree === null) {
    say(`This folder cannot be repaired: ${found.damage?.detail.hint ?? "restore a backup"}.`);
    return 1;
  }
  if (losses.length === 0) say("lost: no transaction, as far as the files show");
  let { epochs } = epochsOf(
    disk,
    dirs.snapshots,
    saved.runs.map(({ last }) => last).reduce(maxOf, tree.lastZxid),
  );
  if (!mayWrite) {
    if (epochs !== null) say(FOR_MEMBERS);
    say(
      "Nothing was changed. To repair the folder and give up what is lost, stop the server and add --yes.",
    );
    return 1;
  }
  // Votes compare the current epoch first, so a member must not claim one whose history it lost.
  if (epochs !== null && losses.length > 0) epochs = { ...epochs, current: epochOf(tree.lastZxid) };
  const kept = await replaceFiles(disk, dirs, tree, epochs, seen);
  say(`repaired: a server starts at ${hex(tree.lastZxid)}`);
  for (const folder of kept) say(`originals: ${folder}`);
  if (losses.length > 0) say("Restart the clients that have seen a later zxid.");
  return 0;
}

/** zkpeer starts in spite of the remains of a crash, but some of them stop a Java server. */
function problemsOf(disk: Disk, { files }: HistoryFolder, found: Survey): string[] {
  const { damage, snapshot, repairs, tree } = found;
  const unused = filesOf(disk, files, SNAPSHOT).filter(({ zxid }) =>
    zxid > (snapshot?.zxid ?? -1n)
  );
  const remains = repairs.filter(({ kind }) => kind === "cut" || kind === "remove");
  const paths = new Set([...unused, ...remains.map(({ file }) => file)].map(({ path }) => path));
  // The hint of a start tells how to give up data by hand.
  const worst = damageOf(found)?.replace(`; ${damage?.detail.hint}`, "");
  return [
    ...worst === undefined ? [] : [worst],
    ...[...paths].map((path) => `${path} is incomplete or unreadable`),
    ...epochsOf(disk, files, tree.lastZxid).problems,
  ];
}

/** `reach`: a snapshot shows signs of the transactions up to this zxid. `marked`: the logs had this one. */
function lossesOf({ tree, runs, ends, snapshots }: Salvage, reach: Zxid, marked: Zxid): string[] {
  const range = (first: Zxid, last: Zxid): string =>
    `${countText(Number(last - first) + 1, "transaction")}, ${hex(first)}${
      last > first ? ` to ${hex(last)}` : ""
    }`;
  const losses: string[] = [];
  let known = tree?.lastZxid ?? null;
  for (const { file, first, last } of runs) {
    if (known !== null && first > known && !follows(known, first)) {
      const gap = epochOf(first) === epochOf(known)
        ? range(known + 1n, first - 1n)
        : `the transactions between ${hex(known)} and ${hex(first)}`;
      losses.push(`${gap}: missing or unreadable`);
    }
    losses.push(`${range(first, last)}: readable in ${file.name}, but not usable`);
    known = maxOf(known ?? last, last);
  }
  for (const { file, at } of ends) losses.push(`whatever ${file.name} had from byte ${at} on`);
  const newest = snapshots.map(({ zxid }) => zxid).reduce(maxOf, reach);
  if (newest > (known ?? 0n)) {
    losses.push(`the transactions up to ${hex(newest)}, which only a snapshot had`);
  }
  if (marked > maxOf(newest, known ?? 0n)) {
    losses.push(
      `an unknown number of transactions, whose logs are gone: up to ${hex(marked)} at least`,
    );
  }
  return losses;
}
