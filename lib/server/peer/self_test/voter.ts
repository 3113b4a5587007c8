// Keeps testing the way to one other voter, and remembers what that voter has told.

import {
  certificateFailure,
  type SelfTestFailure,
  type SelfTestReport,
} from "../../admin/self_test_report.ts";
import type { Address } from "../../../base/address.ts";
import type { CertificateLife } from "../../../base/certificate_life.ts";
import { plainReason } from "../../../base/errors.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Clock } from "../../../ports.ts";
import {
  type ConnectionTestPorts,
  testAnyAddress,
  testElectionPort,
  testQuorumPort,
} from "./test_connection.ts";
import { EVERY, Routine, type Test } from "./routine.ts";

/** The pause after a test that the other member has logged. */
const REST: Millis = 300_000;
/** The first tries are short, so that a fault shows soon. The last one waits as an election does. */
const FIRST_TRIES: readonly Millis[] = [2000, 3000];

/** The current facts about the other voter. */
export interface VoterPlace {
  election(): readonly Address[];
  /** Empty while it leads: a Java leader would log errors, and its port is in use anyway. */
  quorum(): readonly Address[];
  readonly connectTimeoutMs: Millis;
}

export class VoterTests {
  /** The test of the election port comes first. */
  readonly routines: readonly Routine[];
  /** Its latest answer; null if it gave none. */
  report: SelfTestReport | null = null;
  /** It has accepted the latest test without an answer. */
  isMute = false;
  readonly #sid: Sid;
  readonly #ports: ConnectionTestPorts;
  readonly #clock: Clock;
  readonly #place: VoterPlace;
  /** Its process has answered before. If it is mute now, it refuses our certificate. */
  #answers = false;
  #certificateLives: readonly CertificateLife[] = [];
  /** The next test asks it to repeat its own. */
  #consults = false;
  #consultedAt: Millis = -Infinity;

  constructor(sid: Sid, ports: ConnectionTestPorts, place: VoterPlace) {
    this.#sid = sid;
    this.#ports = ports;
    this.#clock = ports.newClock();
    this.#place = place;
    this.routines = [this.#electionTest(), this.#quorumTest()]
      .map((test) => new Routine(ports.newClock(), test));
  }

  /** A member that tests itself warns of its own certificate. */
  certificateFailure({ wall }: Instant): SelfTestFailure | null {
    if (this.#answers) return null;
    return certificateFailure({ use: "members", lives: this.#certificateLives }, wall, this.#sid);
  }

  /** It looks for a leader. It may have just started, as another program or with new keys. */
  looks(): void {
    this.#answers = false;
    this.#certificateLives = [];
    for (const routine of this.routines) routine.outdate();
  }

  /** Gets a report without doubts, for which it has repeated its tests after `since`. */
  consult(since: Millis, now: Millis): void {
    const [routine] = this.routines;
    if (this.report === null || routine.doubt !== null) return;
    this.#consults = this.#consultedAt < since;
    if (this.#consults || this.report.doubts.length > 0) routine.renew(now);
  }

  #within(failedRuns: number): Millis {
    return FIRST_TRIES[failedRuns] ?? Math.max(this.#place.connectTimeoutMs, ...FIRST_TRIES);
  }

  #electionTest(): Test {
    const about = { code: "election-port-unreachable", other: this.#sid } as const;
    const run: Test["run"] = (done, failedRuns) => {
      const [to, within] = [this.#place.election(), this.#within(failedRuns)];
      if (to.length === 0) return done({ failure: null });
      const ports = { ...this.#ports, consults: this.#consults && this.#answers };
      this.#consults = false;
      const began = this.#clock.now().mono;
      return testAnyAddress(testElectionPort, ports, to, within, (result) => {
        const { fault, isSeen, report } = result;
        this.report = report;
        if (ports.consults && report !== null) this.#consultedAt = began;
        this.isMute = fault === null && report === null;
        this.#answers ||= report !== null;
        this.#certificateLives = result.certificateLives;
        const why = fault !== null
          ? plainReason(fault)
          : this.isMute && this.#answers
          ? "it closes the connection at once; its log has the reason"
          : null;
        const restMs = isSeen && report === null ? REST : EVERY;
        done({ failure: why === null ? null : { ...about, why }, restMs });
      });
    };
    return { about, run };
  }

  #quorumTest(): Test {
    const about = { code: "quorum-port-unreachable", other: this.#sid } as const;
    const run: Test["run"] = (done, failedRuns) => {
      const [to, within] = [this.#place.quorum(), this.#within(failedRuns)];
      if (to.length === 0) return done({ failure: null });
      return testAnyAddress(testQuorumPort, this.#ports, to, within, ({ fault }) => {
        done({ failure: fault && { ...about, why: plainReason(fault) } });
      });
    };
    return { about, run };
  }
}
