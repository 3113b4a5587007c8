// Chooses what a report shows of all that was said in a case: the messages that the verdict is about,
// and the last ones. Pings and repeated votes come all the time, so they are shown only if the verdict
// is about them. Each gap says what it hides.

import { Xid } from "../../codec/txn/opcodes.ts";
import { nameOf, xidOf } from "./message.ts";
import type { Said } from "./said.ts";

/** An entry, or the sentence that stands for a gap. */
export type Row = { readonly entry: Said; readonly hasBytes: boolean } | string;

/** A program that repeats itself without a pause would fill the memory. */
const SAID_MAX = 10_000;
/** How many of the last entries are shown, and how many messages byte by byte. */
const [LAST_MAX, WITH_BYTES_MAX] = [14, 2];
/** Of many entries that matter, so many of the first and of the last are shown. */
const MARKED_MAX = 3;
/** How many kinds of messages a gap names. */
const KINDS_MAX = 5;

/** Adds an entry. When the list is full, one entry takes the place of its older half. */
export function keep(said: Said[], entry: Said): void {
  if (said.length >= SAID_MAX) {
    const dropped = countOf(said.splice(0, SAID_MAX / 2));
    const text = `${dropped} older entries were not kept`;
    said.unshift({ on: "test", what: "silent", message: null, text, dropped });
  }
  said.push(entry);
}

/** The verdict is about these entries. */
export function mark(entries: readonly (Said | undefined)[]): void {
  for (const entry of entries) if (entry !== undefined) entry.matters = true;
}

export function transcriptOf(said: readonly Said[]): Row[] {
  const marked = said.filter(({ matters }) => matters === true);
  const last = withoutRoutine(said).slice(-LAST_MAX);
  const shown = new Set([...marked.slice(0, MARKED_MAX), ...marked.slice(-MARKED_MAX), ...last]);
  const withBytes = (marked.length > 0 ? marked : last.slice(-WITH_BYTES_MAX))
    .filter(({ message }) => message !== null).slice(-WITH_BYTES_MAX);
  const rows: Row[] = [];
  let gap: Said[] = [];
  for (const entry of said) {
    if (!shown.has(entry)) {
      gap.push(entry);
      continue;
    }
    if (gap.length > 0) rows.push(gapText(gap));
    gap = [];
    rows.push({ entry, hasBytes: withBytes.includes(entry) });
  }
  return gap.length === 0 ? rows : [...rows, gapText(gap)];
}

function withoutRoutine(said: readonly Said[]): Said[] {
  const votes = new Map<string, string>();
  return said.filter((entry) => {
    const { on, what, message } = entry;
    if (message?.layout.of !== "notification") return kindOf(entry) !== "ping";
    const before = votes.get(`${on} ${what}`);
    votes.set(`${on} ${what}`, message.bytes.join());
    return before !== message.bytes.join();
  });
}

/** A ping and its reply are of one kind. */
function kindOf({ on, what, message, dropped }: Said): string {
  if (dropped !== undefined) return "older";
  if (on === "program") return "program line";
  if (message === null) return what === "closed" || what === "cut" ? "close" : "note";
  const isPong = message.layout.of === "reply" && xidOf(message) === Xid.ping;
  const name = nameOf(message);
  return isPong || name === "PING" ? "ping" : name;
}

/** `806 left out: getData ×400, reply ×400, ping ×6`. */
function gapText(gap: readonly Said[]): string {
  const counts = new Map<string, number>();
  for (const entry of gap) tally(counts, kindOf(entry), entry.dropped);
  const kinds = Array.from(counts).sort(([, left], [, right]) => right - left)
    .map(([kind, count]) => count === 1 ? kind : `${kind} ×${count}`);
  const more = kinds.length > KINDS_MAX ? ", …" : "";
  return `${countOf(gap)} left out: ${kinds.slice(0, KINDS_MAX).join(", ")}${more}`;
}

const countOf = (entries: readonly Said[]): number =>
  entries.reduce((sum, { dropped = 1 }) => sum + dropped, 0);

export function tally(counts: Map<string, number>, name: string, count = 1): void {
  counts.set(name, (counts.get(name) ?? 0) + count);
}

// ---- words for a wait in vain, during which other messages may have come ------------------------

type Count = readonly [count: number, one: string, many?: string];

/** `2 PINGs and 1 ACK`; empty if all counts are 0. */
export const listed = (counts: readonly Count[]): string =>
  counts.filter(([count]) => count > 0)
    .map(([count, one, many = `${one}s`]) => `${count} ${count === 1 ? one : many}`).join(" and ");

/** Follows `no such notification came`. */
export const onlyOthers = ({ length }: readonly unknown[]): string =>
  length === 0 ? "" : ", only others";
