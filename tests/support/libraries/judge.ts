// Decides whether a cell is worse at zkpeer than at Java, and whether that is allowed. A second
// holder at zkpeer is judged by itself, whatever Java does. quorum.md 7.16 and 7.17 have the reasons
// of the exceptions.

import type { Day } from "./days.ts";
import type { Figures, Result } from "./figures.ts";
import { TICK_MS } from "./stage.ts";

export interface Difference {
  readonly kind: "second holder" | "session" | "disconnects" | "wait" | "event" | "lock";
  readonly ours: number;
  readonly java: number;
  /** For an event: when its znode has changed, as a share of the timeout. */
  readonly change?: number;
}

export interface Verdict extends Difference {
  /** The name of the exception that allows it, or null for a failure. */
  readonly exception: string | null;
}

/** A busy machine may delay one side by this share of the timeout. */
const MARGIN_SHARE = 1 / 8;
/** The same for the timer of a library that gives up. */
const TWO_HOLDERS_MARGIN_SHARE = 1 / 16;
/** Libraries pause for a random time of up to this before they reconnect. */
const BACKOFF_MS = 2000;
/** A request is reported within half a tick, and an expiry is rounded up to a whole one. */
const EXPIRY_STEP_MS = 1.5 * TICK_MS;

export const hasTwoHolders = (figures: Figures, timeoutMs: number): boolean =>
  figures.twoHoldersMs > TWO_HOLDERS_MARGIN_SHARE * timeoutMs;

/** Everything in which the cell is worse at zkpeer. */
export function verdictsOf(day: Day, result: Result): Verdict[] {
  return differencesOf(day, result).map((difference) => ({
    ...difference,
    exception: Object.keys(EXCEPTIONS).find((name) => EXCEPTIONS[name](difference, result, day)) ??
      null,
  }));
}

function differencesOf(day: Day, result: Result): Difference[] {
  const { ours, java, role, timeoutMs } = result;
  const found: Difference[] = [];
  const compare = (kind: Difference["kind"], ours: number, java: number, margin = 0, more = {}) => {
    if (ours > java + margin) found.push({ kind, ours, java, ...more });
  };
  if (hasTwoHolders(ours, timeoutMs)) {
    found.push({ kind: "second holder", ours: ours.twoHoldersMs, java: java.twoHoldersMs });
  }
  // Where clients are cut off every session ends, whether or not its library says so.
  const isLostByTheDay = day.cutsClients !== undefined;
  if (!isLostByTheDay && hasLost(ours) && !hasLost(java)) {
    return [...found, { kind: "session", ours: 1, java: 0 }]; // all else follows from that
  }
  const marginMs = marginOf(day, result);
  role.changes?.forEach((change, at) => {
    // If a library gives up at about that time at Java too, chance decides whether it has the event.
    const gaveUpMs = java.states[0]?.afterMs ?? Infinity;
    if (isLostByTheDay && gaveUpMs <= (change + MARGIN_SHARE) * timeoutMs) return;
    compare("event", ours.eventDelaysMs[at], java.eventDelaysMs[at], marginMs, { change });
  });
  if (isLostByTheDay) {
    compare("lock", ours.lockFreeAfterMs, java.lockFreeAfterMs, lockMarginOf(result));
  } else if (hasLost(java)) {
    return found; // no wait and no disconnect is worse than that
  }
  compare("disconnects", ours.disconnects, java.disconnects);
  compare("wait", ours.longestWaitMs, java.longestWaitMs, marginMs);
  return found;
}

const hasLost = (figures: Figures): boolean =>
  figures.isExpired || figures.lockFreeAfterMs < Infinity;

/** After a disconnect, the time of an answer also depends on a library's pause. */
const marginOf = (day: Day, { ours, java, timeoutMs }: Result): number =>
  (day.marginShare ?? MARGIN_SHARE) * timeoutMs +
  (ours.disconnects > 0 && java.disconnects > 0 ? BACKOFF_MS : 0);

const lockMarginOf = ({ timeoutMs }: Result): number => MARGIN_SHARE * timeoutMs + EXPIRY_STEP_MS;

const isInDoubt = ({ role, timeoutMs }: Result, { doubtMs = 0 }: Day): boolean =>
  role.takes !== undefined && doubtMs > timeoutMs / 3;

type Exception = (difference: Difference, result: Result, day: Day) => boolean;

const EXCEPTIONS: Readonly<Record<string, Exception>> = {
  /** No server can tell a library that waits for a close which is lost. Java must be as bad. */
  "the library does not notice silence"({ kind }, { library, role, java, timeoutMs }, day) {
    const notices = library.notices === "always" || library.notices === "idle" && !role.isBusy;
    return kind === "second holder" && !notices && day.cutsClients === "both ways" &&
      hasTwoHolders(java, timeoutMs);
  },

  /**
   * A member without news for a third of the timeout cannot tell that from a cut. It stops
   * answering a holder, which may cost one disconnect, but not the session.
   */
  "prevents a second holder: the member is in doubt"({ kind, ours, java }, result, day) {
    const { timeoutMs } = result;
    if (!isInDoubt(result, day)) return false;
    if (kind === "disconnects") return ours === java + 1;
    if (kind !== "wait" && kind !== "event") return false;
    // kazoo and the crate zookeeper lose their watches with their connection.
    if (ours === Infinity) return result.ours.disconnects > result.java.disconnects;
    const silenceMs = Math.min(day.doubtMs, timeoutMs) - timeoutMs / 3 + TICK_MS / 2;
    return ours <= java + silenceMs + marginOf(day, result) + BACKOFF_MS * result.ours.disconnects;
  },

  /**
   * After that disconnect, some libraries end a session that still has its ephemeral: the crate
   * zookeeper at once if it was busy, and others if they find no server for about the timeout.
   */
  "prevents a second holder: the library then gives up"({ kind }, result, day) {
    const { states, isExpired, lockFreeAfterMs } = result.ours;
    return kind === "session" && isInDoubt(result, day) && isExpired &&
      states.at(-1).afterMs < lockFreeAfterMs && result.library.endsSessions;
  },

  /** An event would make a holder believe for more than a third of its timeout beyond its expiry. */
  "prevents a second holder: the holder is silent"({ kind, change }, { role }, day) {
    return kind === "event" && role.takes !== undefined && day.cutsClients !== undefined &&
      change > 2 / 3;
  },

  /** A request after a reconnect waits, and so do the pings behind it, until the library gives up. */
  "the move is not committed yet"({ kind, ours, java }, result, day) {
    const { library, role, timeoutMs } = result;
    if (day.moveWaitsMs === undefined) return false;
    if (kind === "wait") return ours <= day.moveWaitsMs + marginOf(day, result);
    return kind === "disconnects" && (role.repeats !== undefined || library.readsAtConnect) &&
      ours <= java + day.moveWaitsMs / (library.patience * timeoutMs);
  },

  /** A learner may send a holder nothing until the leader has confirmed that its session lasts. */
  "an extension waits for the leader"({ kind, ours, java }, result, day) {
    if (day.roundTripMs === undefined || (kind !== "wait" && kind !== "event")) return false;
    return result.role.takes !== undefined && result.place !== "leader" &&
      ours <= java + 3 * day.roundTripMs + marginOf(day, result);
  },

  "a dead holder was sent an event"({ kind, ours, java }, result) {
    const { role, timeoutMs } = result;
    return kind === "lock" && (role.changes ?? []).some((change) => change <= 2 / 3) &&
      ours <= java + timeoutMs / 3 + lockMarginOf(result);
  },
};
