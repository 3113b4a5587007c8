// Durations, times, sizes and ranges of zxids, as people type them. A parser returns null for other
// text.

import { parseId, type Zxid } from "../ids.ts";
import type { Millis } from "../time.ts";

const MILLIS = { ns: 1e-6, us: 1e-3, "µs": 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5 };
const BYTES = { K: 2 ** 10, M: 2 ** 20, G: 2 ** 30, T: 2 ** 40 };

function amount(text: string, units: Readonly<Record<string, number>>): number | null {
  const [, count, unit = ""] = /^(\d{1,15}(?:\.\d+)?)(\D+)$/.exec(text) ?? [];
  return Object.hasOwn(units, unit) ? Number(count) * units[unit] : null;
}

/** `200us`, `1.5s` or `30d`, in milliseconds. */
export const parseDuration = (text: string): number | null => amount(text, MILLIS);

/** `500M` or `1.5G`, in bytes. */
export const parseSize = (text: string): number | null => amount(text, BYTES);

export const numberText = (count: number): string => count.toLocaleString("en-US");

/** `1 znode`, `1,200 znodes` */
export const countText = (count: number, noun: string): string =>
  `${numberText(count)} ${noun}${count === 1 ? "" : "s"}`;

export const znodesText = (count: number): string => countText(count, "znode");

export function sizeText(bytes: number): string {
  const units = ["bytes", "KiB", "MiB", "GiB"];
  let unit = 0;
  let size = bytes;
  for (; size >= 1024 && unit < units.length - 1; unit++) size /= 1024;
  return `${unit === 0 ? size : size.toFixed(1)} ${units[unit]}`;
}

/** Both ends are included; null is an open end. */
export interface ZxidRange {
  readonly from: Zxid | null;
  readonly to: Zxid | null;
}

/** `A..B`, `A..`, `..B`, or one zxid. */
export function parseZxidRange(text: string): ZxidRange | null {
  const [first, last = first, ...more] = text.split("..");
  const [from, to] = [parseId(first), parseId(last)];
  if (more.length > 0 || first + last === "") return null;
  if ((first !== "" && from === null) || (last !== "" && to === null)) return null;
  return from !== null && to !== null && from > to ? null : { from, to };
}

/** `10 minutes ago`, `1 hour ago` or `90s ago`. */
export function parseAgo(text: string, now: Millis): number | null {
  const match = /^([\d.]+) ?([smhd]|(?:sec|second|min|minute|hour|day)s?) ago$/.exec(text);
  const millis = match && parseDuration(match[1] + match[2][0]);
  return millis === null || millis > now ? null : now - Math.round(millis);
}

/** `zone` is Z, UTC, or an offset such as +02:00. */
export function offsetMinutes(zone: string): number {
  if (zone === "Z" || zone === "UTC") return 0;
  const minutes = Number(zone.slice(1, 3)) * 60 + Number(zone.slice(-2));
  return zone.startsWith("-") ? -minutes : minutes;
}
