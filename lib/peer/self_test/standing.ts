// What a member says about its process when another one tests its election port. It travels as a line
// of text behind the outlook, which earlier releases ignore.

import type { Millis } from "../../ports.ts";

export interface Standing {
  readonly uptimeMs: Millis;
  /** For how much longer it takes no part in an early election (needless_election.ts). */
  readonly patientMs: Millis;
}

export const standingLine = ({ uptimeMs, patientMs }: Standing): string =>
  `Standing: uptimeMs=${Math.floor(uptimeMs)} patientMs=${Math.floor(patientMs)}\n`;

/** Null if the text has no such line. */
export function standingIn(text: string): Standing | null {
  const found = /^Standing: uptimeMs=(\d{1,15}) patientMs=(\d{1,15})\b/m.exec(text);
  return found && { uptimeMs: Number(found[1]), patientMs: Number(found[2]) };
}
