// Tells the reader of a backup about its open losses: what was lost, and the two ways to go on.

import { statSync } from "node:fs";
import { dirname } from "node:path";
import { historiesAround, historiesIn, historyFolder } from "../../tools/backup/histories.ts";
import {
  isAfter,
  type Loss,
  LOSS_TEXT,
  openLosses,
  UNCOMPARED_TEXT,
} from "../../tools/backup/losses.ts";
import { hex } from "../../base/ids.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { znodesText } from "../../base/text/amounts.ts";
import { readable, shellWord } from "../../base/text/safe.ts";
import type { CliIo } from "./io.ts";
import { pointText } from "./moment.ts";

/** The open losses of a backup, or those before one of its histories, oldest first. Fault DISK. */
export function lossesOf(name: string, { cwd }: CliIo): Loss[] {
  const [disk, path] = [new HostDisk(), wholePath(cwd, name)];
  const isFolder = disk.size(path) !== null && statSync(path).isDirectory();
  const newest = isFolder ? historiesIn(disk, path).at(-1) : undefined;
  if (newest === undefined) return [];
  return openLosses(disk, historiesAround(disk, newest)).filter((loss) => isAfter(newest, loss));
}

/** For a command that only shows data, or that was given an exact state. */
export function warnOfLosses(name: string, io: CliIo): void {
  const losses = lossesOf(name, io);
  if (losses.length > 0) io.stderr.write(`warning: ${lossesText(losses)}`);
}

/** The newest loss comes first, each with its own command. */
export function lossesText(losses: readonly Loss[]): string {
  const backup = dirname(losses[0].history.path);
  const parts = losses.toReversed().map((loss) => lossText(loss) + remedyText(loss, backup));
  return `${losses.some(({ isProven }) => isProven) ? LOSS_TEXT : UNCOMPARED_TEXT}\n` +
    parts.join("An earlier loss is open too:\n") +
    "If the ensemble has the data that you want now, accept the loss:\n" +
    `  zkpeer restore ${readable(shellWord(backup))} --accept-loss\n`;
}

function remedyText({ isProven, facts }: Loss, backup: string): string {
  if (!isProven) {
    return "Look at the ensemble's data yourself. To find the damaged file, run:\n" +
      `  zkpeer inspect data ${readable(shellWord(backup))}\n`;
  }
  const good = facts === null
    ? `${shellWord(backup)} --to ZXID`
    : `${shellWord(historyFolder(backup, facts.good.history).path)} --to ${hex(facts.good.zxid)}`;
  return "To restore the last good state, run this with a new folder as DIR:\n" +
    `  zkpeer restore ${readable(good)} --data-dir DIR\n`;
}

export function lossText({ history, isProven, facts }: Loss): string {
  const after = `in ${readable(history.path)}`;
  if (!isProven) return `  not compared: the first state ${after}\n`;
  if (facts === null) return `  loss.json is damaged, ${after}; that history began with the loss\n`;
  const { good, znodes, why } = facts;
  return `  before: ${znodesText(good.znodes)}, at ${pointText(good)}\n` +
    `  after:  ${znodesText(znodes)}, ${after}\n` +
    `  proof:  ${readable(why)}\n`;
}
