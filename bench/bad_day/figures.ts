// Reads what the clients of a trial have printed (clients.py), and counts what they have noticed.

export interface Event {
  /** On the wall clock, in milliseconds. */
  readonly at: number;
  /** `ready`, `wrote`, `doubted`, `disconnected`, `expired` or `locked`. */
  readonly what: string;
  readonly who: string;
}

export interface Figures {
  readonly elections: number;
  readonly disconnects: number;
  /** Sessions of living clients that have expired. */
  readonly expired: number;
  /** Writes that were sent, and whose connection broke before the reply. */
  readonly inDoubt: number;
  /** The longest time between two acknowledged writes of one client; Infinity if one never recovered. */
  readonly pauseMs: number;
  /** From the death of the lock's holder until the next client had it; Infinity if none got it. */
  readonly lockMs: number;
}

/** A writer that has waited so long at the end has not recovered. */
const STUCK_MS = 5000;

/** Leaves out other output, and a last line that is not complete. */
export const eventsIn = (text: string): Event[] =>
  [...text.matchAll(/^event (\d+) (\w+) (\S+)\n/gm)]
    .map(([, at, what, who]) => ({ at: Number(at), what, who }));

/** The times of each writer's acknowledged writes. */
function writesOf(events: readonly Event[]): number[][] {
  const byWriter = new Map<string, number[]>();
  for (const { at, what, who } of events) {
    if (what !== "wrote") continue;
    if (byWriter.get(who)?.push(at) === undefined) byWriter.set(who, [at]);
  }
  return [...byWriter.values()];
}

/** The lock has its next holder, and each writer has written after `since`. */
export const hasRecovered = (events: readonly Event[], since: number): boolean =>
  events.some(({ what }) => what === "locked") &&
  writesOf(events).every((times) => times.some((at) => at > since));

/** The trouble began at `from`, and the watch ended at `to`. */
export interface Span {
  readonly from: number;
  readonly to: number;
  readonly holderDiedAt?: number;
}

export function figuresOf(
  events: readonly Event[],
  { from, to, holderDiedAt = from }: Span,
  elections: number,
): Figures {
  const during = events.filter(({ at }) => at >= from);
  const count = (kind: string): number => during.filter(({ what }) => what === kind).length;
  let pauseMs = 0;
  for (const times of writesOf(events)) {
    let last = from;
    for (const at of times.filter((at) => at >= from)) {
      pauseMs = Math.max(pauseMs, at - last);
      last = at;
    }
    pauseMs = Math.max(pauseMs, to - last < STUCK_MS ? to - last : Infinity);
  }
  return {
    elections,
    disconnects: count("disconnected"),
    expired: count("expired"),
    inDoubt: count("doubted"),
    pauseMs,
    lockMs: (during.find(({ what }) => what === "locked")?.at ?? Infinity) - holderDiedAt,
  };
}
