// Reads and prints a moment of saved data: a zxid, a time, or the newest state.

import type { Point, Target } from "../../tools/backup/contents.ts";
import { hex, parseId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { offsetMinutes, parseAgo } from "../../base/text/amounts.ts";
import { kind } from "../../base/text/kinds.ts";

export const MOMENT = kind(
  "TIME|ZXID",
  "a time such as 2026-05-04T14:03:00Z, 14:03 or '10 minutes ago', a zxid such as " +
    "0x1000001ef, or latest",
  (text) => parseTarget(text, new Date()),
);

/** The value of `--before`. */
export const MOMENT_BEFORE = kind(
  "TIME|ZXID",
  "a zxid or a time, such as 0x1000001ef, 14:03 or '10 minutes ago'",
  (text): Target | null => {
    const target = parseTarget(text, new Date());
    if (target?.kind === "zxid") return { kind: "before", zxid: target.zxid };
    return target?.kind === "time" ? { kind: "time", time: target.time - 1 } : null;
  },
);

export const timeText = (time: Millis | null): string =>
  time === null ? "time unknown" : new Date(time).toISOString();

export const pointText = ({ zxid, time }: Point): string => `${hex(zxid)} (${timeText(time)})`;

const TIME =
  /^(?:(\d{4})-(\d\d)-(\d\d)[T ])?(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?\s?(Z|UTC|[+-]\d\d:?\d\d)?$/;

/**
 * Null if the text has none of these forms. Without a zone, a time is local; without a date,
 * today's.
 */
export function parseTarget(text: string, now: Date): Target | null {
  if (text === "latest") return { kind: "latest" };
  const zxid = parseId(text);
  if (zxid !== null) return zxid < 0n ? null : { kind: "zxid", zxid };
  const time = parseAgo(text, now.getTime()) ?? parseTime(text, now);
  return time === null ? null : { kind: "time", time };
}

function parseTime(text: string, now: Date): number | null {
  const match = TIME.exec(text);
  if (match === null) return null;
  const [, year, month, day, hour, minute, second = "0", fraction = "", zone] = match;
  // Without a date, it is today in that time zone.
  const offset = zone === undefined ? null : offsetMinutes(zone);
  const today = offset === null
    ? [now.getFullYear(), now.getMonth(), now.getDate()]
    : datePartsUtc(new Date(now.getTime() + offset * 60_000));
  const date = year === undefined ? today : [Number(year), Number(month) - 1, Number(day)];
  const clock = [
    Number(hour),
    Number(minute),
    Number(second),
    Number(fraction.padEnd(3, "0").slice(0, 3)),
  ];
  const fields: readonly number[] = [...date, ...clock];
  const [y, mo, d, h, mi, s, ms] = fields;
  const asUtc = new Date(Date.UTC(y, mo, d, h, mi, s, ms));
  // Date turns 31 April into 1 May.
  if (asUtc.getUTCDate() !== d || asUtc.getUTCMonth() !== mo || h > 23 || mi > 59 || s > 59) {
    return null;
  }
  return offset === null
    ? new Date(y, mo, d, h, mi, s, ms).getTime()
    : asUtc.getTime() - offset * 60_000;
}

const datePartsUtc = (date: Date): number[] => [
  date.getUTCFullYear(),
  date.getUTCMonth(),
  date.getUTCDate(),
];
