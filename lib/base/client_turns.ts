// What sockets and pages know of how their server shares its time. requests/turns.ts decides it.

/** The kinds of work that share the time which small requests leave. */
export type Lane = "sending" | "events" | "handshakes" | "logins" | "pages";

export interface ClientTurns {
  /** False: this turn has done enough for clients. The next one follows at once. */
  readonly hasTime: boolean;
  /** Some work waits for a later turn. */
  readonly isCrowded: boolean;
  /** Some clients wait for memory. What a socket reads ahead of a large request would wait there too. */
  readonly isShortOfMemory: boolean;
  /** Counts work that the clock does not show, such as what the runtime will do right after a task. */
  spend(microseconds: number): void;
  /** Runs `task` in a later turn, after the earlier ones of its lane. */
  later(lane: Lane, task: () => void): void;
  /** The same, but at once if the turn is young and nothing waits. */
  run(lane: Lane, task: () => void): void;
}

/** Where the costly steps of a handshake wait for their turn. */
export interface Pace {
  readonly turns: ClientTurns;
  readonly lane: Lane;
}
