// Finds out whether a silent leader is gone, or only the link to it has not recovered (quorum.md 7.14).
// After an outage, TCP may wait as long again before it repeats what was lost. So a voter calls the
// leader and the other voters at the same moment, each over a new connection. When a quorum has
// answered, the network works, and the leader gets a second call.
//
//   calling --the leader answers either call-----------> present
//      |----a quorum answers, and the leader does not--> absent
//      `----no quorum answers: the network is down-----> unknown

import type { Sid } from "../../base/ids.ts";
import type { Millis } from "../../ports.ts";

export type Attendance = "present" | "absent" | "unknown";

/** Enough for a lost SYN, or for TLS and SASL on a slow link. */
export const QUORUM_ANSWERS_WITHIN: Millis = 2500;

export interface RollCallOptions {
  readonly leader: Sid;
  /** The time that the leader has for each call, unless the quorum needs more. */
  readonly answerMs: Millis;
  /** Whether these voters are a quorum together with the one that calls. */
  isEnough(answered: ReadonlySet<Sid>): boolean;
}

export class RollCall {
  readonly #options: RollCallOptions;
  readonly #beganAt: Millis;
  readonly #answered = new Set<Sid>();
  #awaits: "quorum" | "first answer" | "second answer" = "quorum";
  #answerMs: Millis;
  #due: Millis;

  constructor(options: RollCallOptions, now: Millis) {
    this.#options = options;
    this.#beganAt = now;
    this.#answerMs = options.answerMs;
    this.#due = now + QUORUM_ANSWERS_WITHIN;
    this.#count(now);
  }

  get deadline(): Millis {
    return this.#due;
  }

  answered(sid: Sid, now: Millis): void {
    this.#answered.add(sid);
    this.#count(now);
  }

  /** The result, or what to do until there is one. */
  look(now: Millis): Attendance | "wait" | "call again" {
    if (this.#answered.has(this.#options.leader)) return "present";
    if (now < this.#due) return "wait";
    if (this.#awaits === "quorum") return "unknown";
    const isFirst = this.#awaits === "first answer";
    // If this process was late itself, the answer may be waiting to be read.
    if (!isFirst && now - this.#due <= this.#answerMs / 2) return "absent";
    this.#awaits = "second answer";
    this.#due = now + this.#answerMs;
    return isFirst ? "call again" : "wait";
  }

  #count(now: Millis): void {
    if (this.#awaits !== "quorum" || !this.#options.isEnough(this.#answered)) return;
    this.#awaits = "first answer";
    this.#answerMs = Math.max(this.#answerMs, now - this.#beganAt);
    this.#due = this.#beganAt + this.#answerMs;
  }
}
