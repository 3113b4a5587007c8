// The losses of data that a backup has found, and which of them are still open. Each fact is a file
// in the history that began with it. Such a file is written once, so a person can accept a loss while
// the backup runs, and a copy that never deletes files gives the same answer.
//
//   history-002/loss.json        the ensemble lacked writes of an earlier history
//   history-002/not-compared     the earlier history was damaged, so a loss would not have shown
//   history-002/loss-accepted    a person has accepted one of those two
//   history-003/recovered.json   the ensemble had the good states of these losses again

import * as z from "zod/mini";
import { hex, parseId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Disk } from "../../ports.ts";
import { join } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { readJson } from "../../base/text/json.ts";
import type { Point } from "./contents.ts";
import { hasBegun, type HistoryFolder, numberInName } from "./histories.ts";

export const LOSS_TEXT = "the ensemble has lost data that this backup has saved";
export const UNCOMPARED_TEXT =
  "the ensemble may have lost data: the last saved state is damaged, so it could not be compared";

const LOSS = "loss.json";
const UNCOMPARED = "not-compared";
const RECOVERED = "recovered.json";
const ACCEPTED = "loss-accepted";
/** Release 1.3.0 wrote this after any restore. It does not show that the data is back. */
const RESTORED = "restored.json";
/** In the order in which they may be removed. */
const MARKS = [LOSS, UNCOMPARED, ACCEPTED, RESTORED, RECOVERED];

export interface LossFacts {
  /** The last saved state before the loss, and the number of its history. */
  readonly good: Point & { readonly history: number; readonly znodes: number };
  /** The size of the ensemble's tree afterwards. */
  readonly znodes: number;
  /** A fact that proves the loss. */
  readonly why: string;
}

export interface Loss {
  /** The first history after the loss. */
  readonly history: HistoryFolder;
  /** False if the backup could not compare. */
  readonly isProven: boolean;
  /** Null without a proof, or if the file is damaged. The loss counts all the same. */
  readonly facts: LossFacts | null;
}

/**
 * The losses that nobody has accepted, and that nothing has undone, oldest first. A history
 * counts from its first snapshot: without one, the next history was judged in its place.
 */
export function openLosses(disk: ReadingDisk, histories: readonly HistoryFolder[]): Loss[] {
  let open: Loss[] = [];
  for (const history of histories) {
    const has = (name: string): boolean => disk.size(join(history.path, name)) !== null;
    if (!MARKS.some(has) || !hasBegun(disk, history)) continue;
    const over = has(RECOVERED) ? read(disk, history, RECOVERED, RECOVERED_FORM)?.losses ?? [] : [];
    open = open.filter((loss) => !over.includes(numberInName(loss.history)));
    if (has(ACCEPTED)) continue;
    if (has(LOSS)) open.push({ history, isProven: true, facts: factsIn(disk, history) });
    else if (has(UNCOMPARED)) open.push({ history, isProven: false, facts: null });
  }
  return open;
}

/** Whether the states of this history are from after the loss. */
export const isAfter = (history: HistoryFolder, loss: Loss): boolean =>
  numberInName(history) >= numberInName(loss.history);

export function recordLoss(disk: Disk, history: HistoryFolder, facts: LossFacts): void {
  write(disk, history, LOSS, { ...facts, good: { ...facts.good, zxid: hex(facts.good.zxid) } });
}

export function recordUncompared(disk: Disk, history: HistoryFolder): void {
  write(disk, history, UNCOMPARED, {});
}

export function recordRecovered(disk: Disk, history: HistoryFolder, losses: readonly Loss[]): void {
  if (losses.length === 0) return;
  write(disk, history, RECOVERED, { losses: losses.map((loss) => numberInName(loss.history)) });
}

export function acceptLoss(disk: Disk, { history }: Loss, now: Millis): void {
  write(disk, history, ACCEPTED, { time: now });
}

/** The paths that a history has of these files, in the order in which they may be removed. */
export const lossFilesOf = (disk: ReadingDisk, { path }: HistoryFolder): string[] =>
  MARKS.map((name) => join(path, name))
    .filter((file) => disk.size(file) !== null);

const RECOVERED_FORM = z.object({ losses: z.array(z.int()) });
const LOSS_FORM = z.object({
  good: z.object({
    history: z.int(),
    zxid: z.string(),
    time: z.nullable(z.number()),
    znodes: z.int(),
  }),
  znodes: z.int(),
  why: z.string(),
});

function factsIn(disk: ReadingDisk, history: HistoryFolder): LossFacts | null {
  const facts = read(disk, history, LOSS, LOSS_FORM);
  const zxid = parseId(facts?.good.zxid ?? "");
  return facts === undefined || zxid === null ? null : { ...facts, good: { ...facts.good, zxid } };
}

function read<T>(
  disk: ReadingDisk,
  { path }: HistoryFolder,
  name: string,
  form: z.ZodMiniType<T>,
): T | undefined {
  return readJson(form, new TextDecoder().decode(disk.read(join(path, name))));
}

function write(disk: Disk, { path }: HistoryFolder, name: string, value: object): void {
  const text = `${JSON.stringify(value, null, 2)}\n`;
  disk.replaceNow(join(path, name), new TextEncoder().encode(text));
}
