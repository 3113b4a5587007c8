// Ensembles of three members for benchmarks: all Java, all ours, and ours with one Java member. All
// have the same settings. Java runs with its full compiler.

import { existsSync, mkdirSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { startWriters } from "../../tests/support/clients/writers.ts";
import { freePorts } from "../../tests/support/servers/java.ts";
import { MixedEnsemble, OURS } from "../../tests/support/servers/mixed_ensemble.ts";
import { administered, askToStepDown } from "../../tests/support/step_down.ts";
import type { Side } from "./contest.ts";
import type { Entrant } from "./entrants.ts";
import { burstOf, LoadConnection, type Target } from "./load.ts";
import { setAsk } from "./measures.ts";
import { residentBytes } from "./servers.ts";
import type { Tuning } from "./table.ts";

export interface Kind extends Entrant {
  /** How many of the members are Java servers. */
  readonly javaMembers: number;
  /** Ends the names of its rows, in place of the label. */
  readonly tag?: string;
  readonly tuning?: Tuning;
  readonly jvmArgs?: readonly string[];
}

const JVM = ["-Xmx1g"];
const SETTINGS = {
  tickTime: "2000",
  initLimit: "30",
  syncLimit: "5",
  maxSessionTimeout: "600000",
  maxClientCnxns: "0",
  snapCount: "10000000",
};
const SIDS = [1, 2, 3];

export class BenchEnsemble implements Side {
  readonly label: string;
  readonly tag: string | undefined;
  readonly tuning: Tuning | undefined;
  readonly isServer: boolean;
  readonly mixed: MixedEnsemble;
  readonly #adminPorts: readonly number[];
  /** The zkpeer of an older checkout cannot. */
  readonly #canStepDown: boolean;

  private constructor(kind: Kind, mixed: MixedEnsemble, adminPorts: readonly number[]) {
    this.#adminPorts = adminPorts;
    const { checkout } = kind.launch;
    this.#canStepDown = checkout === undefined ||
      // Release 1.4.0 has the second one.
      ["lib/server/peer", "lib/peer"].some((dir) => existsSync(`${checkout}/${dir}/step_down.ts`));
    this.label = kind.label;
    this.tag = kind.tag;
    this.tuning = kind.tuning;
    this.isServer = kind.isServer;
    this.mixed = mixed;
  }

  /** `settingsOf` gives further lines for the zoo.cfg of a member. */
  static async start(
    kind: Kind,
    dir: string,
    java: string,
    settingsOf: (sid: number) => Record<string, string> = () => ({}),
  ): Promise<BenchEnsemble> {
    mkdirSync(dir, { recursive: true });
    const adminPorts = await freePorts(SIDS.length);
    const specs = SIDS.map((sid) => {
      const { version, settings } = sid <= kind.javaMembers
        ? { version: java, settings: {} }
        : administered(adminPorts[sid - 1]);
      return { version, settings: { ...settings, ...settingsOf(sid) } };
    });
    const mixed = await MixedEnsemble.lay(specs, {
      dir,
      settings: SETTINGS,
      jvmArgs: kind.jvmArgs ?? JVM,
      isMeasured: true,
      launch: kind.launch,
      host: "127.0.0.1",
    });
    const made = new BenchEnsemble(kind, mixed, adminPorts);
    await mixed.start(...SIDS);
    await mixed.serving(SIDS);
    return made;
  }

  stop(): Promise<void> {
    return this.mixed.close();
  }

  target(sid: number): Target {
    const { host, clientPort } = this.mixed.seat(sid);
    return { host, port: clientPort };
  }

  get targets(): Target[] {
    return SIDS.map((sid) => this.target(sid));
  }

  pids(): number[] {
    return SIDS.map((sid) => this.mixed.server(sid).pid);
  }

  async roles(): Promise<{ leader: number; followers: number[] }> {
    for (;;) {
      const roles = await this.mixed.serving(SIDS);
      const leader = SIDS[roles.indexOf("leader")];
      if (leader !== undefined) {
        return { leader, followers: SIDS.filter((sid) => sid !== leader) };
      }
      await wait(50); // an election was in progress
    }
  }

  residentBytes(): number {
    return this.pids().reduce((sum, pid) => sum + residentBytes(pid), 0);
  }

  /** Milliseconds from kill -9 of the leader to the first acknowledged write. Then restarts it. */
  async failOver(): Promise<number> {
    const { leader, followers } = await this.roles();
    const burst = burstOf([setAsk("/bench/n1")]);
    const begun = performance.now();
    const gone = this.mixed.kill(leader);
    await firstWrite(followers.map((sid) => this.target(sid)), burst);
    const took = performance.now() - begun;
    await gone;
    await this.mixed.start(leader);
    await this.roles();
    return took;
  }

  /**
   * The median of the longest pauses of Apache's clients, which write at the followers while the
   * leader ends. A planned end stops a leader that cannot step down.
   */
  async writerPause(end: "kill" | "plan" | "freeze"): Promise<number> {
    const { mixed } = this;
    const { leader, followers } = await this.roles();
    await using writers = await startWriters(mixed, followers);
    if (end === "kill") await mixed.kill(leader);
    else if (end === "freeze") mixed.pause(leader);
    else if (mixed.seat(leader).kind !== OURS || !this.#canStepDown) await mixed.stop(leader);
    else await askToStepDown(this.#adminPorts[leader - 1]);
    await writers.allWrite();
    const { pauseMs } = writers.report();
    if (end === "freeze") await mixed.kill(leader);
    if (!mixed.isRunning(leader)) await mixed.start(leader);
    await this.roles();
    return pauseMs;
  }

  /** Milliseconds from the start of a follower without data until it serves clients. */
  async level(): Promise<number> {
    const { followers } = await this.roles();
    const sid = followers[followers.length - 1];
    await this.mixed.stop(sid);
    this.mixed.wipe(sid);
    const begun = performance.now();
    await this.mixed.start(sid);
    await this.mixed.server(sid).waitServing(180_000);
    return performance.now() - begun;
  }
}

/** Tries all targets every few milliseconds until a write is acknowledged. */
async function firstWrite(
  targets: readonly Target[],
  burst: ReturnType<typeof burstOf>,
): Promise<void> {
  const open = new Set<LoadConnection>();
  const deadline = performance.now() + 120_000;
  await new Promise<void>((done, failed) => {
    let isOver = false;
    const once = async (target: Target): Promise<void> => {
      const connection = await LoadConnection.open(target);
      open.add(connection);
      if (isOver) return;
      await connection.once(burst);
      if (connection.errors > 0) throw new Error("the write was refused");
      isOver = true;
      done();
    };
    const refused = (): void => {
      // A member that does not serve clients yet refuses or closes the connection. Try again.
    };
    const dial = setInterval(() => {
      if (isOver) return clearInterval(dial);
      if (performance.now() > deadline) failed(new Error("no write was acknowledged in 120 s"));
      for (const target of targets) once(target).catch(refused);
    }, 20);
  });
  for (const connection of open) connection.destroy();
}
