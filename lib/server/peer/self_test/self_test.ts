// Keeps testing what the next election, the next write and the next start of this server will need,
// and sums the results up in its report. status.md lists the tests. All run on alarms of their
// own, so a request pays nothing for them.

import {
  certificateFailure,
  failureText,
  type SelfTestFailure,
  type SelfTestReport,
} from "../../admin/self_test_report.ts";
import { Fault } from "../../../base/errors.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type { CertificateEnd, Certificates, Clock, Disk, Done } from "../../../ports.ts";
import type { Store } from "../../store/store.ts";
import type { LateLoop } from "../operators/late_loop.ts";
import { DiskTest } from "./disk.ts";
import { FilesTest, type TestedFiles } from "./files.ts";
import { Hang, LOOK_EVERY } from "./hang.ts";
import { Routine, type Test } from "./routine.ts";
import type { VoterTests } from "./voter.ts";

/** Links to each other member, a listener, epoch files, a log and a snapshot, with some to spare. */
const HANDLES_NEEDED = 16;
/** A disk may take this long for a flush, however short the ticks are. */
const HANG_MIN: Millis = 2000;
/** While its followers commit without it, a leader's disk costs less than an election would. */
const STEP_DOWN_MIN: Millis = 30_000;
/** How long the results of all voters count for a decision of their leader. */
const SURVEY_MS: Millis = 30_000;

export interface SelfTestPorts {
  readonly disk: Disk;
  readonly note: Trace["note"];
  readonly certificates?: Certificates;
  readonly files?: TestedFiles;
  readonly lateLoop?: LateLoop | null;
  /** Whether this process could open so many more files. */
  readonly hasHandles?: (count: number) => boolean;
  newClock(): Clock;
}

/** The part of a member of an ensemble. */
export interface TestedMember {
  /** The tests of its own ports. */
  readonly portTest: Test;
  /** The other voters; empty if this member does not vote. */
  otherVoters(): Iterable<Sid>;
  newTests(sid: Sid, newClock: () => Clock): VoterTests;
  /** The results may have changed. */
  tested(): void;
}

export class SelfTest {
  readonly #ports: SelfTestPorts;
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #hangMs: Millis;
  readonly #disk: DiskTest;
  readonly #files: FilesTest | null;
  readonly #logHang: Hang;
  readonly #longLogHang: Hang;
  readonly #testHang: Hang;
  readonly #own: Routine[];
  readonly #voters = new Map<Sid, VoterTests>();
  #surveyedAt: Millis = -Infinity;
  #member: TestedMember | null = null;
  /** The failures that the log has told, by code and member. */
  #told = new Map<string, SelfTestFailure>();

  /** `syncMs`: how long members wait for each other. A flush that takes longer hangs. */
  constructor(ports: SelfTestPorts, store: Store, syncMs: Millis) {
    this.#ports = ports;
    this.#store = store;
    this.#clock = ports.newClock();
    this.#hangMs = Math.max(syncMs, HANG_MIN);
    this.#logHang = new Hang(this.#hangMs);
    this.#longLogHang = new Hang(Math.max(this.#hangMs, STEP_DOWN_MIN));
    this.#testHang = new Hang(this.#hangMs);
    this.#disk = new DiskTest(ports.disk, this.#clock, store.dirs);
    const { hasHandles, certificates, files } = ports;
    this.#files = files ? new FilesTest(files) : null;
    const tests = [
      this.#files,
      hasHandles &&
      instantTest(
        "few-handles",
        () => hasHandles(HANDLES_NEEDED) ? null : `it cannot open ${HANDLES_NEEDED} more files`,
      ),
      certificates && testOf("certificate-not-loaded", (done) => certificates.lookAtFiles(done)),
      certificates && instantTest("certificate-unfit", () => certificates.whyUnfit()),
    ];
    this.#own = [
      new Routine(ports.newClock(), this.#disk),
      ...tests.flatMap((test) => test ? new Routine(ports.newClock(), test) : []),
    ];
    this.#lookLater();
  }

  include(member: TestedMember): void {
    this.#member = member;
    this.#own.push(new Routine(this.#ports.newClock(), member.portTest));
  }

  stop(): void {
    this.#clock.wakeAt(null, () => {});
    for (const routine of this.#routines) routine.stop();
  }

  /** After {@link stop} and the last role: writes the files that are missing by now, if it can. */
  runLast(done: Done): void {
    const files = this.#files;
    if (files === null) return done(null);
    files.runLast(this.#clock, () => {
      const why = files.failure?.why;
      if (why === undefined) return done(null);
      this.#ports.note("error", "peer", "stopping without all files", { why });
      done(
        new Fault("DISK", "the next start will lack data, because files are missing", {
          hint:
            "before that start, put the files back; a member can also start without its data, and copy it from the leader",
        }),
      );
    });
  }

  /** A flush of the log has taken so long that a leader should step down. */
  get doesLogHang(): boolean {
    return this.#longLogHang.isSure;
  }

  /** Any flush has not ended in time, or too many txns wait for one. */
  get doesDiskHang(): boolean {
    return this.#logHang.isSure || this.#testHang.isSure || this.#store.isOverrun;
  }

  get voters(): ReadonlyMap<Sid, VoterTests> {
    return this.#voters;
  }

  get report(): SelfTestReport {
    const now = this.#clock.now();
    const hang = (why: string): SelfTestFailure => ({ code: "disk-hangs", other: null, why });
    const { doesDiskHang } = this;
    const isSuspected = this.#logHang.isSuspected || this.#testHang.isSuspected;
    const whyHung = this.#store.isOverrun
      ? "a flush has not ended, and too many txns wait for the next one"
      : `a flush has not ended for ${this.#hangMs / 1000} s`;
    const ends: readonly CertificateEnd[] = this.#ports.certificates?.ends() ?? [];
    const failures = [
      doesDiskHang ? hang(whyHung) : null,
      this.#files?.failure ?? null,
      ...ends.map((end) => certificateFailure(end, now.wall)),
      ...this.#routines.map(({ failure }) => failure),
      ...Array.from(this.#voters.values(), (tests) => tests.certificateFailure(now)),
    ];
    const doubts = [
      isSuspected && !doesDiskHang ? hang("a flush has not ended yet") : null,
      // The test of a disk that hangs cannot end.
      ...this.#routines.map(({ doubt }) =>
        doesDiskHang && (doubt?.code === "disk-fails" || doubt?.code === "files-missing")
          ? null
          : doubt
      ),
    ];
    const lateness = this.#ports.lateLoop?.lateness;
    return {
      failures: failures.filter((failure) => failure !== null),
      doubts: doubts.filter((doubt) => doubt !== null),
      mute: [...this.#voters].filter(([, { isMute }]) => isMute).map(([sid]) => sid),
      ...lateness && { lateness },
    };
  }

  /** Repeats the tests whose results are older. The report has doubts until they have ended. */
  renew(ageMs: Millis): void {
    this.#followMembership();
    const since = this.#clock.now().mono - ageMs;
    for (const routine of this.#routines) routine.renew(since);
  }

  /** The same here and on the other voters. Call it until the doubts are gone. */
  renewEverywhere(): void {
    const now = this.#clock.now().mono;
    if (now - this.#surveyedAt >= SURVEY_MS) this.#surveyedAt = now;
    for (const routine of this.#routines) routine.renew(this.#surveyedAt);
    for (const tests of this.#voters.values()) tests.consult(this.#surveyedAt, now);
  }

  get #routines(): Routine[] {
    return [...this.#own, ...[...this.#voters.values()].flatMap(({ routines }) => routines)];
  }

  #lookLater(): void {
    this.#clock.wakeAt(this.#clock.now().mono + LOOK_EVERY, () => {
      this.#ports.lateLoop?.look(this.#clock.now().mono, this.#clock.lateMs);
      this.#lookLater();
      this.#logHang.look(this.#store.flushBegan);
      this.#longLogHang.look(this.#store.flushBegan);
      this.#testHang.look(this.#disk.began);
      this.#followMembership();
      this.#tell();
      this.#member?.tested();
    });
  }

  #followMembership(): void {
    const member = this.#member;
    if (member === null) return;
    const sids = new Set(member.otherVoters());
    for (const [sid, { routines }] of this.#voters) {
      if (sids.delete(sid)) continue;
      for (const routine of routines) routine.stop();
      this.#voters.delete(sid);
    }
    for (const sid of sids) this.#voters.set(sid, member.newTests(sid, this.#ports.newClock));
  }

  /** Logs each failure when it comes and when it goes. */
  #tell(): void {
    const { note } = this.#ports;
    const found = new Map(
      this.report.failures.map((failure) => [`${failure.code} ${failure.other}`, failure]),
    );
    for (const [key, failure] of found) {
      if (this.#told.has(key)) continue;
      note("warn", "peer", "a self-test has found a fault", {
        code: failure.code,
        why: failureText(failure),
      });
    }
    for (const [key, failure] of this.#told) {
      if (found.has(key)) continue;
      note("info", "peer", "a fault is gone", { code: failure.code, was: failureText(failure) });
    }
    this.#told = found;
  }
}

function instantTest(code: SelfTestFailure["code"], problem: () => string | null): Test {
  return testOf(code, (done) => done(problem()));
}

function testOf(
  code: SelfTestFailure["code"],
  look: (done: (why: string | null) => void) => void,
): Test {
  const about = { code, other: null };
  const run: Test["run"] = (done) =>
    look((why) => done({ failure: why === null ? null : { ...about, why } }));
  return { about, run };
}
