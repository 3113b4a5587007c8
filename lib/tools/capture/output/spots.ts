// Says which moments of a capture a report must show: those of its findings or, while these are not
// known, those at which something happened that often is part of one.

import { MARGIN_NS } from "../incidents/findings/findings.ts";
import type { Decoded, Finding } from "../message.ts";
import { SLOW_NS } from "../protocols/handler.ts";
import { isAt } from "./criteria.ts";
import type { Spot } from "./selection.ts";

/** Of each kind of sign, this many of the first and of the last are remembered. */
const SIGNS_MAX = 3;
const KINDS_MAX = 32;
const SIGNS_APART_NS = 2e9;

/** The beginning and the end of each finding, its own rows, and the rare rows during it. */
export function spotsOf(findings: readonly Finding[]): Spot<Decoded>[] {
  return findings.flatMap((finding) => {
    const { from, until } = finding;
    const isDuring = ({ time }: Decoded): boolean =>
      time >= from - MARGIN_NS && time <= until + MARGIN_NS;
    return [
      { time: from },
      { time: until },
      { time: from, wants: (row) => isDuring(row) && isAbout(row, finding) },
      { time: from, wants: (row) => isDuring(row) && isRare(row) },
    ];
  });
}

function isAbout(row: Decoded, { sid, session, address, path }: Finding): boolean {
  if (session !== null) return "session" in row && row.session === session;
  if (path !== null) return "path" in row && row.path === path;
  if (sid !== null) return row.type === "message" && (row.fromSid === sid || row.toSid === sid);
  if (address === null || (row.type !== "message" && row.type !== "connection")) return false;
  return isAt([row.from, row.to], address);
}

/** A busy ensemble has thousands of other rows for each of these. */
export const isRare = (row: Decoded): boolean =>
  row.type === "message"
    ? row.protocol === "election" || row.kind === "connect" || row.kind === "connected"
    : row.type === "election" || row.type === "sync" || row.type === "epoch";

/** Guesses where findings will be, for a capture that is read only once. */
export class Signs {
  readonly #times = new Map<string, number[]>();

  /** Also the newest rows are kept, because a sign comes after its cause. */
  get spots(): Spot<Decoded>[] {
    const times = [0, ...[...this.#times.values()].flat(), Infinity];
    return [...times.map((time) => ({ time })), { time: Infinity, wants: isRare }];
  }

  note(row: Decoded): void {
    const kind = signOf(row);
    if (kind === null || (this.#times.size >= KINDS_MAX && !this.#times.has(kind))) return;
    const times = this.#times.get(kind) ?? [];
    if (row.time - (times.at(-1) ?? -Infinity) < SIGNS_APART_NS) return;
    if (times.push(row.time) > 2 * SIGNS_MAX) times.splice(SIGNS_MAX, 1);
    this.#times.set(kind, times);
  }
}

function signOf(row: Decoded): string | null {
  switch (row.type) {
    case "message":
      return row.kind === "reply" && (row.latency ?? 0) >= SLOW_NS ? "slow" : null;
    case "connection":
      return row.fate ?? (row.what === "closed" && row.protocol === "quorum" ? "quorum" : null);
    case "session":
      return row.what === "expired" || row.what === "refused" ? row.what : null;
    default:
      return isRare(row) ? row.type : null;
  }
}
