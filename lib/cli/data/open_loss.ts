// What `restore` does while a loss of data is open: when it refuses, and how a person accepts it.

import type { Target } from "../../tools/backup/contents.ts";
import type { HistoryFolder } from "../../tools/backup/histories.ts";
import { acceptLoss, isAfter } from "../../tools/backup/losses.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { readable } from "../../base/text/safe.ts";
import { sourceAt } from "../../host/wiring/saved_state.ts";
import { Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { lossesOf, lossesText, lossText } from "../frame/losses.ts";

/** The exit code of a refusal. */
export const OPEN_LOSS = 5;

/**
 * Reports the open losses of a source. Every check fails for them. A restore fails if `latest` or a
 * time has led it past one, into `history`; a zxid is taken at its word.
 */
export function refusesForLoss(
  source: string,
  target: Target,
  history: HistoryFolder | null,
  io: CliIo,
): boolean {
  const losses = lossesOf(source, io);
  if (losses.length === 0) return false;
  const isPast = history !== null && isAfter(history, losses[0]);
  const isExact = target.kind === "zxid" || target.kind === "before";
  const head = !target.isStrict ? "check failed" : isPast && !isExact ? "not restored" : "warning";
  io.stderr.write(`${head}: ${lossesText(losses)}`);
  return head !== "warning";
}

/** Faults: CONFIG, DISK, DISK_FULL. */
export function acceptLosses(source: string, io: CliIo): number {
  const disk = new HostDisk();
  const found = sourceAt(disk, source, io);
  if (found.kind === "snapshot" || found.histories[0].number === 0) {
    throw new Refusal("--accept-loss needs the folder of zkpeer backup, which has the histories");
  }
  const losses = lossesOf(source, io);
  for (const loss of losses) {
    acceptLoss(disk, loss, Date.now());
    io.stdout.write(`accepted the loss:\n${lossText(loss)}`);
  }
  io.stdout.write(
    losses.length === 0
      ? `${readable(source)} has no loss to accept\n`
      : "From now on, --keep may remove the states from before the loss.\n",
  );
  return 0;
}
