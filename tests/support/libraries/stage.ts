// One ensemble, all of Java or all of zkpeers, with everything that a bad day can do to it. Every
// link runs through a delay line. One follower stays sound: the rival and the writer of the changes
// are connected to it, and a client that reconnects on the day gets there.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import type { ZkClient } from "../../../lib/client/client.ts";
import { DelayLine, type Delays } from "../servers/delay_line.ts";
import { WITHOUT_DNS } from "../servers/java.ts";
import { MixedEnsemble } from "../servers/mixed_ensemble.ts";
import { hangDisk, slowDiskLibrary } from "../servers/secured.ts";
import { unbroken } from "../until.ts";
import type { Place } from "./figures.ts";
import { LOCKS, Rival } from "./rival.ts";

/** ZooKeeper's usual tick. */
export const TICK_MS = 2000;
/** The znode that readers read and writers write. */
export const DATA = "/data";
/** The znode that changes so long after the start of the day. */
export const changePath = (ms: number): string => `/changes-at-${ms}`;

const OBSERVER = 4;
const OWN_TIMEOUT_MS = 120_000;

/** The lines through which `from` dials `to`. */
interface MemberLink {
  readonly from: number;
  readonly to: number;
  readonly quorum: DelayLine;
  readonly election: DelayLine;
}

export class Stage {
  rival: Rival;
  #mixed: MixedEnsemble;
  #zk: ZkClient;
  #sids: Record<Place | "sound", number>;
  readonly #links: MemberLink[] = [];
  readonly #clientLines = new Map<Place, DelayLine>();
  #changesMs: number[] = [];
  #hasBegun = false;

  /** The folder with the servers' logs. */
  readonly dir = mkdtempSync(join(tmpdir(), "zkpeer-libraries-"));

  /** Starts the members, and an observer if that is among the places. */
  async build(kind: string, places: readonly Place[], syncLimit: number): Promise<void> {
    const env = { LD_PRELOAD: slowDiskLibrary(this.dir) };
    const members = Array(places.includes("observer") ? OBSERVER : 3).fill(kind);
    const mixed = this.#mixed = await MixedEnsemble.lay(members, {
      dir: this.dir,
      observers: [OBSERVER],
      env,
      javaEnv: env,
      jvmArgs: [WITHOUT_DNS],
      view: (from, to) => this.#view(from, to),
      settings: {
        tickTime: `${TICK_MS}`,
        initLimit: "10",
        syncLimit: `${syncLimit}`,
        maxSessionTimeout: `${OWN_TIMEOUT_MS}`,
        maxClientCnxns: "0",
      },
    });
    await this.#layLinks();
    await mixed.startAll();
    const leader = await mixed.leader();
    const [follower, sound] = [1, 2, 3].filter((sid) => sid !== leader);
    this.#sids = { leader, follower, sound, observer: OBSERVER };
    for (const place of places) {
      const target = () => {
        const { host, clientPort } = mixed.seat(this.#sids[this.#hasBegun ? "sound" : place]);
        return { host, port: clientPort };
      };
      this.#clientLines.set(place, await DelayLine.open(target().host, { target }));
    }
    this.#zk = mixed.client([sound], { timeoutMs: OWN_TIMEOUT_MS });
    this.rival = new Rival(this.#zk);
    for (const path of [DATA, LOCKS]) await mixed.makes(this.#zk, path);
  }

  async #layLinks(): Promise<void> {
    for (const { sid: to, host, quorumPort, electionPort } of this.#mixed.seats) {
      for (const from of this.#mixed.sids.filter((sid) => sid !== to)) {
        const quorum = await DelayLine.open(host, { target: () => ({ host, port: quorumPort }) });
        const election = await DelayLine.open(host, {
          target: () => ({ host, port: electionPort }),
          edit: (chunk) => this.#redirect(chunk, from, to),
        });
        this.#links.push({ from, to, quorum, election });
      }
    }
  }

  /** A member dials back to the address in the other's greeting, which would bypass the lines. */
  #redirect(chunk: Buffer, from: number, to: number): Buffer {
    const { host, electionPort } = this.#mixed.seat(from);
    const [own, line] = [electionPort, this.#view(to, from).electionPort].map((port) =>
      `${host}:${port}`
    );
    assert.equal(line.length, own.length, "the greeting keeps its length");
    return Buffer.from(chunk.toString("latin1").replace(own, line), "latin1");
  }

  #view(from: number, to: number) {
    const link = this.#links.find((link) => link.from === from && link.to === to);
    if (link === undefined) return null;
    const { host } = this.#mixed.seat(to);
    return { host, quorumPort: link.quorum.port, electionPort: link.election.port };
  }

  addressOf(place: Place): string {
    return `${this.#mixed.seat(this.#sids[place]).host}:${this.#clientLines.get(place).port}`;
  }

  /** Creates the znodes that will change at these times of the day. Later sessions see them. */
  async planChanges(timesMs: readonly number[]): Promise<void> {
    this.#changesMs = [...new Set(timesMs)];
    await Promise.all(this.#changesMs.map((ms) => this.#mixed.makes(this.#zk, changePath(ms))));
  }

  /** Begins the day. Rejects if the rival or a planned change fails before `signal` ends it. */
  async begin(signal: AbortSignal): Promise<void> {
    this.#hasBegun = true;
    const changes = this.#changesMs.map(async (ms) => {
      await wait(ms, null, { signal });
      await unbroken(() => this.#zk.set(changePath(ms), "", { signal }));
    });
    await Promise.all([this.rival.contend(signal), ...changes]);
  }

  /** No flush of any member returns for this time. */
  async stallDisks(ms: number): Promise<void> {
    const releases = this.#mixed.sids.map((sid) => hangDisk(this.#mixed, sid));
    await wait(ms);
    for (const release of releases) release();
  }

  async pauseLeader(ms: number): Promise<void> {
    this.#mixed.pause(this.#sids.leader);
    await wait(ms);
    this.#mixed.resume(this.#sids.leader);
  }

  /** Delays what the member gets from the others (`inMs`), and what it sends them (`outMs`). */
  delayMember(place: Place, delays: Partial<Delays>): void {
    const { inMs = 0, outMs = 0 } = delays;
    for (const { from, to, quorum, election } of this.#links) {
      for (const line of [quorum, election]) {
        if (to === this.#sids[place]) line.delay({ inMs, outMs });
        if (from === this.#sids[place]) line.delay({ inMs: outMs, outMs: inMs });
      }
    }
  }

  /** Delays what clients send (`inMs`), and what they get (`outMs`), also after a reconnect. */
  delayClients(delays: Partial<Delays>): void {
    for (const line of this.#clientLines.values()) line.delay(delays);
  }

  breakClients(): void {
    for (const line of this.#clientLines.values()) line.break();
  }

  async close(): Promise<void> {
    await this.#mixed?.close();
    for (const { quorum, election } of this.#links) [quorum, election].forEach((l) => l.close());
    for (const line of this.#clientLines.values()) line.close();
  }

  removeLogs(): void {
    rmSync(this.dir, { recursive: true });
  }
}
