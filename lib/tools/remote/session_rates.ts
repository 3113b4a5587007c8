// How many requests each session of a member sends at present. `cons` has only counts since each
// connection began, so a rate needs two answers.

import type { Millis } from "../../base/time.ts";
import type { Silence } from "../../server/admin/silence.ts";
import { type ConnectedSession, sessionsOf } from "./facts.ts";
import type { Probe } from "./probe.ts";
import { pause, type Remote } from "./remote.ts";

/** The two answers are at least this far apart. */
const SAMPLE_MS: Millis = 1000;
/** A rate since an older answer would not be the present one. */
const SAMPLE_AGE_MAX: Millis = 5000;

export interface RatedSession extends ConnectedSession {
  /** Pings count too. */
  readonly requestsPerSecond: number;
}

interface Sample {
  readonly at: Millis;
  readonly sessions: readonly ConnectedSession[];
}

export class SessionRates {
  readonly #remote: Remote;
  readonly #within: Millis | undefined;
  readonly #samples = new WeakMap<Probe, Sample>();

  /** `within`: how long a member may take for each answer, if not as long as its probe allows. */
  constructor(remote: Remote, within?: Millis) {
    this.#remote = remote;
    this.#within = within;
  }

  async read(probe: Probe): Promise<RatedSession[] | Silence> {
    const now = this.#remote.newClock().now().mono;
    const kept = this.#samples.get(probe);
    const before = kept && now - kept.at < SAMPLE_AGE_MAX ? kept : await this.#sample(probe);
    if ("why" in before) return before;
    await pause(this.#remote, Math.max(0, Math.min(SAMPLE_MS, before.at + SAMPLE_MS - now)));
    const after = await this.#sample(probe);
    if ("why" in after) return after;
    this.#samples.set(probe, after);
    const earlier = new Map(before.sessions.map(({ client, received }) => [client, received]));
    const seconds = Math.max(1, after.at - before.at) / 1000;
    return after.sessions.map((session) => {
      const requests = session.received - (earlier.get(session.client) ?? 0);
      return { ...session, requestsPerSecond: Math.max(0, requests) / seconds || 0 };
    });
  }

  async #sample(probe: Probe): Promise<Sample | Silence> {
    const cons = await probe.ask("cons", this.#within);
    if (typeof cons !== "string") return cons;
    return { at: this.#remote.newClock().now().mono, sessions: sessionsOf(cons) };
  }
}

export const busiestFirst = (a: RatedSession, b: RatedSession): number =>
  b.requestsPerSecond - a.requestsPerSecond;
