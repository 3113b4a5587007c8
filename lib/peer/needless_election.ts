// Keeps a needless early election from being repeated (quorum.md 7.14). Each election starts all
// session timeouts again, so with many of them a dead client would keep its lock for ever. When a
// leader that was left for its silence turns out to have been alive, the voters wait for syncLimit
// during the next ten minutes. They learn it from the answers to their self-tests.

import type { Sid } from "../base/ids.ts";
import type { Millis, Trace } from "../ports.ts";
import type { Standing } from "./self_test/standing.ts";

export const PATIENT_FOR: Millis = 600_000;
/** A shorter rest of another voter's patience is not taken over: it may be the echo of our own. */
const SHARED_MIN: Millis = 30_000;

export class NeedlessElections {
  readonly #note: Trace["note"];
  /** The leader that this voter has left last, until it is known whether it was alive. */
  #deposed: { readonly sid: Sid; readonly silentSince: Millis } | null = null;
  #patientUntil: Millis = -Infinity;

  constructor(note: Trace["note"]) {
    this.#note = note;
  }

  /** For how much longer this voter takes no part in an early election. */
  patientMs(now: Millis): Millis {
    return Math.max(0, this.#patientUntil - now);
  }

  /** This voter has left its leader early. */
  left(sid: Sid, silentSince: Millis): void {
    this.#deposed = { sid, silentSince };
  }

  /** Whether an answer of this voter would show if the last early election was needless. */
  awaits(sid: Sid): boolean {
    return this.#deposed?.sid === sid;
  }

  /** Another voter has answered a self-test. */
  answered(sid: Sid, { uptimeMs, patientMs }: Standing, now: Millis): void {
    const deposed = this.#deposed;
    if (deposed?.sid === sid) {
      this.#deposed = null;
      const silentMs = now - deposed.silentSince;
      if (uptimeMs >= silentMs && silentMs < PATIENT_FOR) {
        const why = `server ${sid} was replaced as leader for its silence, but it was alive`;
        return this.#bePatient(PATIENT_FOR, why, now);
      }
    }
    if (this.patientMs(now) > 0 || patientMs < SHARED_MIN) return;
    const why = `server ${sid} reports that a leader was replaced for its silence, but was alive`;
    this.#bePatient(Math.min(patientMs, PATIENT_FOR), why, now);
  }

  #bePatient(ms: Millis, why: string, now: Millis): void {
    this.#patientUntil = now + ms;
    this.#note("warn", "peer", "waiting for syncLimit before the next silent leader is replaced", {
      why,
      forSeconds: Math.round(ms / 1000),
      hint: "check that leader's machine and network; raise maxLeaderSilence if this is normal",
    });
  }
}
