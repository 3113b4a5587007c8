// Asks one address for all that it allows, again and again. It remembers what a single answer cannot
// tell: who served there, which words are refused, and how the disk did before.

import { gaugeOf, type MemberFacts, type Serving } from "../status/facts.ts";
import type { SelfTestFailure } from "../../server/admin/self_test_report.ts";
import { lacksDigests, LAG_MS, lagOf, type SeenMember } from "../status/ensemble_view.ts";
import type { Silence } from "../../server/admin/silence.ts";
import { addressText } from "../../base/address.ts";
import type { Sid, Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Membership } from "../../server/config/dynamic_config.ts";
import { QuorumRule } from "../../server/zab/quorums.ts";
import { digestsOf, gaugesOf, readFacts } from "./facts.ts";
import { flushInProgress, FlushTimes } from "./flush_times.ts";
import { type Identity, identityBySession, identityInConf, votersText } from "./identity.ts";
import { pause, type Remote, usesTls } from "./remote.ts";
import type { Place } from "./target.ts";
import { withTlsCause } from "./tls_mismatch.ts";
import { type askMember, countdown } from "./words.ts";

/** The time between the first two samples of a disk that was slow once. */
const SAMPLE_MS: Millis = 1000;
const CATCH_UP_STEP_MS: Millis = 200;
/** A word by way of the AdminServer, or a session with a login, needs several round trips. */
const ROUND_TRIPS = 6;

const LATE_SESSION = ["conf", { state: "slow", why: "it gave no session in time" }] as const;

export interface Asking {
  /** How long a member may take to answer. */
  readonly within: Millis;
  readonly ask: typeof askMember;
  /** How long a look waits for self-tests that are under way. */
  readonly testsWithin: Millis;
  /** For a decision: all tests are repeated, and ports that nobody tests are tried from here. */
  readonly isThorough: boolean;
}

export class Probe {
  /** Where the member was expected. */
  readonly origin: Place;
  /** Where it was found at the last look. */
  place: Place;
  /** The member that last served here. */
  sid: Sid | null = null;
  /** Null while it does not serve. */
  membership: Membership | null = null;
  readonly #remote: Remote;
  readonly #asking: Asking;
  readonly #flushTimes = new FlushTimes();
  /** By word. Java logs each refusal, so refused words rest until {@link forget}. */
  readonly #silences = new Map<string, Silence>();
  /** If it is slow after it has answered once, TLS is not the cause. */
  #hasAnswered = false;
  #bySession: Promise<Identity | null> | null = null;
  #isSessionLate = false;

  constructor(remote: Remote, place: Place, asking: Asking) {
    this.#remote = remote;
    this.origin = this.place = place;
    this.#asking = asking;
  }

  /** Makes the next look ask everything again. */
  forget(): void {
    this.#silences.clear();
    this.#bySession = null;
  }

  /** `told` gets the membership as soon as it is known. */
  async look(told: (membership: Membership) => void): Promise<SeenMember> {
    const [srvr, patience] = await this.#find();
    const seen = unknownMember(this.sid, addressText(this.place.client), factsIn(srvr));
    if (typeof srvr !== "string" || seen.facts.state !== "serving") {
      this.forget();
      this.membership = null;
      return seen;
    }
    const { role } = seen.facts;
    const isMember = role !== "standalone" && role !== "read-only";
    if (!isMember) this.membership = null;
    const [measured, hash] = await Promise.all([
      this.#measure(srvr, patience),
      isMember && !lacksDigests(seen.facts) ? this.#optional("hash", patience) : null,
      isMember && this.#identify(patience).then(() => this.membership && told(this.membership)),
    ]);
    return {
      ...seen,
      ...measured,
      sid: this.sid,
      membership: this.membership && votersText(this.membership),
      lines: this.membership,
      rule: this.membership && new QuorumRule(this.membership),
      digests: hash === null ? null : digestsOf(hash),
      silences: new Map([...this.#silences, ...this.#isSessionLate ? [LATE_SESSION] : []]),
    };
  }

  /** Nothing at a guessed port does not mean that the member is down, if its line names another. */
  async #find(): Promise<[string | Silence, Millis]> {
    const { origin } = this;
    const left = countdown(this.#remote, this.#asking.within);
    const isMissing = ([srvr]: [string | Silence, Millis]): boolean =>
      typeof srvr !== "string" && srvr.state === "unreachable";
    this.place = origin;
    const guessed = await this.#askFirst();
    // A secureClientPort beside a line with the plain port is usual, and not worth a second wait.
    const isLate = usesTls(this.#remote) && left() <= 0;
    if (origin.named === undefined || !isMissing(guessed) || isLate) return guessed;
    this.place = { ...origin, client: origin.named };
    const named = await this.#askFirst();
    if (!isMissing(named)) return named;
    this.place = origin;
    return guessed;
  }

  /** The answer to `srvr`, and how long each further question may take at that speed. */
  async #askFirst(): Promise<[string | Silence, Millis]> {
    const { within } = this.#asking;
    const left = countdown(this.#remote, within);
    const srvr = await this.ask("srvr");
    this.#hasAnswered ||= typeof srvr === "string" || srvr.state === "looking";
    if (typeof srvr === "string") return [srvr, within + ROUND_TRIPS * (within - left())];
    if (this.#hasAnswered && srvr.state === "slow") return [srvr, within];
    return [await withTlsCause(this.#remote, this.place.client, srvr, within), within];
  }

  /** Members answer at different moments, so a lower zxid counts only if it stays lower. */
  async awaitZxid(zxid: Zxid): Promise<Partial<SeenMember>> {
    const left = countdown(this.#remote, LAG_MS);
    for (;;) {
      const isLast = left() <= 0;
      const facts = factsIn(await this.ask("srvr"));
      if (facts.state !== "serving") return { facts };
      if (lagOf(facts.zxid, zxid) === 0) return {};
      if (isLast) return { isLagging: true };
      await pause(this.#remote, CATCH_UP_STEP_MS);
    }
  }

  /** Finds a flush of a Java member that takes longer than {@link LAG_MS}. */
  async awaitFlush(facts: Serving): Promise<SelfTestFailure[]> {
    const flush = flushInProgress(facts);
    const left = countdown(this.#remote, LAG_MS);
    while (flush !== null) {
      await pause(this.#remote, CATCH_UP_STEP_MS);
      const isLast = left() <= 0;
      const mntr = await this.#optional("mntr", this.#asking.within);
      if (mntr === null || flushInProgress({ gauges: gaugesOf(mntr) }) !== flush) break;
      const why = `a flush has not ended for ${LAG_MS / 1000} s`;
      if (isLast) return [{ code: "disk-hangs", other: null, why }];
    }
    return [];
  }

  /** Null if it does not tell. */
  async countMismatches(): Promise<number | null> {
    const mntr = await this.#optional("mntr", this.#asking.within);
    return gaugeOf({ gauges: gaugesOf(mntr ?? "") }, "digest_mismatches_count");
  }

  /** Null if it does not serve. */
  async serving(): Promise<Serving | null> {
    const facts = factsIn(await this.ask("srvr"));
    return facts.state === "serving" ? facts : null;
  }

  /** Opens and closes a session, which makes two txns with a digest unless sessions are local. */
  async visit(): Promise<void> {
    await identityBySession(this.#remote, this.place.client, ROUND_TRIPS * this.#asking.within);
  }

  ask(word: string, within = this.#asking.within, place = this.place): Promise<string | Silence> {
    return this.#asking.ask(this.#remote, place, word, within);
  }

  async #optional(word: string, within: Millis, place = this.place): Promise<string | null> {
    if (this.#silences.get(word)?.state === "refusing") return null;
    const answer = await this.ask(word, within, place);
    if (typeof answer === "string") this.#silences.delete(word);
    else this.#silences.set(word, answer);
    return typeof answer === "string" ? answer : null;
  }

  async #measure(
    srvr: string,
    within: Millis,
    left = countdown(this.#remote, this.#asking.within),
  ): Promise<Partial<SeenMember>> {
    const mntr = await this.#optional("mntr", within);
    const facts = mntr === null ? null : readFacts(srvr, mntr);
    if (facts?.state !== "serving") return {};
    const flushes = this.#flushTimes.add(facts, this.#remote.newClock().now().mono);
    if (!this.#flushTimes.needsAnother(facts) || left() < SAMPLE_MS) return { facts, flushes };
    await pause(this.#remote, SAMPLE_MS);
    return { facts, flushes, ...await this.#measure(srvr, within, left) };
  }

  async #identify(within: Millis): Promise<void> {
    // The page `conf` has no membership.
    const conf = await this.#optional("conf", within, { ...this.place, admin: null });
    this.#isSessionLate = false;
    const identity = conf !== null ? identityInConf(conf) : await this.#identityBySession(within);
    this.sid = identity?.sid ?? this.sid;
    this.membership = identity?.membership ?? null;
  }

  async #identityBySession(within: Millis): Promise<Identity | null> {
    const left = countdown(this.#remote, within);
    const identity =
      await (this.#bySession ??= identityBySession(this.#remote, this.place.client, within));
    this.#isSessionLate = identity === null && left() <= 0;
    if (this.#isSessionLate) this.#bySession = null;
    return identity;
  }
}

const factsIn = (srvr: string | Silence): MemberFacts =>
  typeof srvr === "string" ? readFacts(srvr) : srvr;

export function unknownMember(
  sid: Sid | null,
  address: string | null,
  facts: MemberFacts,
): SeenMember {
  const unknown = { membership: null, lines: null, rule: null, digests: null, flushes: null };
  const unseen = {
    isLagging: false,
    isAhead: false,
    isTestedFromOutside: false,
    selfTestReport: null,
    outside: [],
  };
  const uncompared = { processReport: null, tree: null, fitsLeader: null, sameAs: new Map() };
  return { sid, address, facts, ...unknown, ...unseen, ...uncompared, silences: new Map() };
}
