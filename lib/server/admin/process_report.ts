// What a member says about its process even while it does not serve, when Java's words tell nothing.
// A zkpeer sends it with its self-test report, as a line of text.

import type { Sid } from "../../base/ids.ts";
import { type EmptyStart, emptyStartIn, emptyStartLine } from "./empty_member.ts";

export interface ProcessReport {
  readonly sid: Sid;
  /** When it started, on two clocks. This tells two servers from one server under two names. */
  readonly start: string;
  /** Why its last role ended; empty if it has had none, or has served since. */
  readonly lastEnd: string;
  /** It travels in a line of its own. */
  readonly emptyStart: EmptyStart | null;
}

/** Anybody may read the line, so it names no file. */
export const processLine = ({ sid, start, lastEnd, emptyStart }: ProcessReport): string =>
  `Process: sid=${sid} start=${start} lastEnd=${
    lastEnd.replace(/(?<![\w\]])\/[^\s)]+/g, "a file").replace(/\s+/g, " ")
  }\n${emptyStartLine(emptyStart)}`;

/** Null if the text has no such line. */
export function processReportIn(text: string): ProcessReport | null {
  const found = /^Process: sid=(-?\d{1,19}) start=(\S+) lastEnd=(.*)$/m.exec(text);
  return found &&
    {
      sid: BigInt(found[1]),
      start: found[2],
      lastEnd: found[3],
      emptyStart: emptyStartIn(text),
    };
}
