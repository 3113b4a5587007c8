// Writes down how a history began: in its folder for `restore`, and in the log for the operator.

import { shellWord } from "../../base/text/safe.ts";
import type { Beginning, Restore, Size } from "./beginning.ts";
import { type HistoryFolder, historyFolder } from "./histories.ts";
import type { BackupPorts } from "./history_writer.ts";
import {
  type Loss,
  LOSS_TEXT,
  recordLoss,
  recordRecovered,
  recordUncompared,
  UNCOMPARED_TEXT,
} from "./losses.ts";

/** Faults: DISK, DISK_FULL. */
export function recordVerdict(
  ports: BackupPorts,
  backup: string,
  folder: HistoryFolder,
  beginning: Beginning,
): void {
  const { disk, note } = ports;
  if (beginning.kind === "loss") {
    recordLoss(disk, folder, beginning.facts);
    noteLoss(ports, backup, { isProven: true, facts: beginning.facts });
  } else if (beginning.kind === "unknown") {
    recordUncompared(disk, folder);
    noteLoss(ports, backup, { isProven: false, facts: null });
  } else if (beginning.kind === "restore") {
    recordRecovered(disk, folder, beginning.recovered);
    noteRestore(ports, backup, beginning);
  } else if (beginning.kind === "return") {
    recordRecovered(disk, folder, beginning.recovered);
    const text = "the ensemble has the lost data again, but lacks any write made since the loss";
    note("warn", "backup", text, {
      lastSavedIn: historyFolder(backup, beginning.left.history).path,
      znodesLastSaved: beginning.left.znodes,
      hint: "those writes stay in the backup for the time of --keep",
    });
  }
}

export function noteLoss(
  { note }: BackupPorts,
  backup: string,
  { isProven, facts }: Omit<Loss, "history">,
): void {
  const command = `zkpeer restore ${shellWord(backup)}`;
  note("error", "backup", isProven ? LOSS_TEXT : UNCOMPARED_TEXT, {
    ...facts && { znodesBefore: facts.good.znodes, znodesAfter: facts.znodes, why: facts.why },
    hint: isProven
      ? `the last good state is kept; to see how to restore it, run: ${command}`
      : `the old files are kept; to see what to do, run: ${command}`,
  });
}

function noteRestore({ note }: BackupPorts, backup: string, { from, newer, open }: Restore): void {
  const pathOf = ({ history }: Size): string => historyFolder(backup, history).path;
  const sizes = (saved?: Size) =>
    saved && { znodesRestored: from.znodes, znodesSaved: saved.znodes, savedIn: pathOf(saved) };
  note("info", "backup", "the ensemble was restored from this backup", { from: pathOf(from) });
  if (newer !== null) {
    note("warn", "backup", "the restored state is older than the last saved one", sizes(newer));
  }
  for (const { facts } of open) {
    note("error", "backup", "the restored state lacks data from before a loss, which stays open", {
      ...sizes(facts?.good),
      hint: `restore the last good state, or run: zkpeer restore ${
        shellWord(backup)
      } --accept-loss`,
    });
  }
}
