// Runs cases against a server: a few at a time, each below a node of its own with sessions of its
// own. All nodes are below one with a random name, which is removed at the end. Nothing else on the
// server is written.
//
// A server that ends takes all cases of that moment with it. They run again one after the other, and
// the one in which the server ends once more is the cause. A case that times out also runs again,
// alone.

import { Buffer } from "node:buffer";
import type { Address } from "../../base/address.ts";
import type { Random } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { digestIdOf } from "../../server/auth/mod.ts";
import type { Clock } from "../../ports.ts";
import { pause } from "../remote/remote.ts";
import { AGAIN, deservesRetry, Retries } from "./again.ts";
import { type Case, exists, type Need, ok } from "./case.ts";
import { askWord, type ConnectionPorts, RawConnection } from "./connection.ts";
import { Conversation, type ConversationOptions, type Said } from "./conversation.ts";
import { Blame } from "./blame.ts";
import { Ground } from "./ground.ts";
import { Liveness } from "./liveness.ts";
import { type End, isTested, isUnrun, type Outcome } from "./outcome.ts";
import { isSince } from "./release.ts";
import { reason, type Wrong } from "./wrong.ts";

export interface ConformPorts extends ConnectionPorts {
  readonly random: Random;
}

/** What some cases need. Without it they are skipped. */
export interface Means {
  /** Another member of the ensemble. */
  readonly second?: Address;
  /** A member of an ensemble without a majority. */
  readonly minority?: Address;
  /** `user:password` of a super user. */
  readonly superUser?: string;
  /** Stops the server if it runs, and starts it. Returns what went wrong, or null. */
  readonly restart?: () => Promise<string | null>;
  readonly mayHarm?: boolean;
  /** Cases that wait for the end of sessions run too. */
  readonly slow?: boolean;
}

export interface RunOptions extends Means {
  readonly ports: ConformPorts;
  readonly address: Address;
  /** The release of Java that the server is compared with. */
  readonly release: string;
  readonly patienceMs: Millis;
  /** Called after each case, in the order in which they end. */
  readonly ended?: (outcome: Outcome) => void;
  /** True: no further case is started. */
  readonly isStopped?: () => boolean;
}

export type { Outcome };

export interface Result {
  /** In the order of the cases. */
  readonly outcomes: readonly Outcome[];
  /** The node that could not be removed; null: the run has left nothing behind. */
  readonly left: string | null;
  /** The server has ended and did not come back. */
  readonly isGone: boolean;
}

/** How long to wait for one answer, unless the user says. */
export const PATIENCE_SECONDS = 5;
const CASES_AT_ONCE = 4;
const VERSION_MS = 2_000;
const CLEAN_UPS_MAX = 2;
/** How long a server may take from its start until it gives sessions. */
const START_MS = 60_000;
const START_PAUSE_MS = 200;

/** The release that `srvr` reports; null when the server does not say one. */
export async function releaseOf(ports: ConnectionPorts, address: Address): Promise<string | null> {
  const text = await askWord(ports, address, "srvr", VERSION_MS);
  return /^Zookeeper version: (\d+\.\d+\.\d+)/m.exec(text)?.[1] ?? null;
}

/** Faults: LINK, RESOLVE, TIMEOUT when no connection to the server can be made. */
export async function runCases(cases: readonly Case[], options: RunOptions): Promise<Result> {
  const { ports, address, patienceMs } = options;
  (await RawConnection.open(ports, address, patienceMs)).cut();
  return await new Run(cases, options).result();
}

/** The option of the command line that gives what a case needs. */
export const NEEDS: { readonly [need in Need]: string } = {
  second: "--second",
  minority: "--minority",
  super: "--super",
  restart: "--restart",
  harm: "--may-harm",
  slow: "--slow",
};

function isMet(need: Need, means: Means): boolean {
  switch (need) {
    case "second":
      return means.second !== undefined;
    case "minority":
      return means.minority !== undefined;
    case "super":
      return means.superUser !== undefined;
    case "restart":
      return means.restart !== undefined;
    case "harm":
      return means.mayHarm === true;
    case "slow":
      return means.slow === true;
  }
}

const unmetNeeds = (one: Case, means: Means): Need[] =>
  (one.needs ?? []).filter((need) => !isMet(need, means));

/** Why the case cannot run; null: it can. */
function whySkipped(one: Case, options: RunOptions): Wrong[] | null {
  if (!isSince(options.release, one.since ?? "3.0")) return [];
  const missing = unmetNeeds(one, options);
  return missing.length === 0
    ? null
    : [{ kind: "needs", options: missing.map((need) => NEEDS[need]) }];
}

/** These cases disturb others that run at the same time. */
const isAlone = (one: Case): boolean =>
  one.needs?.some((need) => need === "restart" || need === "harm") === true;

/** A case whose first outcome may have another cause than the case itself. */
interface Suspect {
  readonly at: number;
  readonly outcome: Outcome;
}

class Run {
  readonly #cases: readonly Case[];
  readonly #options: RunOptions;
  readonly #clock: Clock;
  readonly #ground: Ground;
  readonly #blame: Blame;
  readonly #liveness: Liveness;
  readonly #owner: string;
  readonly #outcomes: Outcome[] = [];
  readonly #late: Suspect[] = [];
  readonly #retries = new Retries();
  /** Why no case can run any more. */
  #end: Wrong | null = null;

  constructor(cases: readonly Case[], options: RunOptions) {
    this.#cases = cases;
    this.#options = options;
    this.#clock = options.ports.newClock();
    const secret = Buffer.from(options.ports.random.bytes(12, "conform")).toString("hex");
    const user = `zkpeer-conform:${secret}`;
    const root = `/zkpeer-conform-${secret.slice(0, 12)}`;
    this.#owner = digestIdOf(user);
    this.#ground = new Ground((node) => this.#talk(node), user, root);
    this.#blame = new Blame((node) => this.#talk(node), this.#ground);
    this.#liveness = new Liveness(options, () => this.#talk("/"));
  }

  async result(): Promise<Result> {
    const all = Array.from(this.#cases, (_, at) => at);
    const waiting = all.filter((at) => !isAlone(this.#cases[at]));
    while (waiting.length > 0 && !this.#isStopped) {
      const suspects = await this.#runTogether(waiting);
      if (suspects.length > 0) await this.#judge(suspects);
    }
    for (const { at, outcome } of this.#late) await this.#settle(at, outcome);
    for (const at of all) {
      if (!isAlone(this.#cases[at]) || this.#isStopped) continue;
      await this.#settle(at, await this.#runAlone(at, "-alone"));
    }
    const left = await this.#cleanUp();
    const outcomes = this.#outcomes.filter((outcome) => outcome !== undefined).map((outcome) =>
      this.#blame.inHindsight(outcome)
    );
    return { outcomes, left, isGone: this.#end !== null };
  }

  /** Removes the nodes. That may end the server too, which is then started again. */
  async #cleanUp(): Promise<string | null> {
    let left: string | null = null;
    for (let tries = 0; tries < CLEAN_UPS_MAX; tries++) {
      left = await this.#ground.end();
      if (this.#end !== null || this.#ground.isRemoved || !await this.#liveness.isDown()) break;
      await this.#startAgain();
    }
    return left;
  }

  get #isStopped(): boolean {
    return this.#options.isStopped?.() === true;
  }

  /**
   * Runs cases from the front of the list, a few at a time, until it is empty or the server has
   * ended. Returns the cases during which it ended.
   */
  async #runTogether(waiting: number[]): Promise<Suspect[]> {
    const suspects: Suspect[] = [];
    const work = async (): Promise<void> => {
      while (suspects.length === 0 && !this.#isStopped) {
        const at = waiting.shift();
        if (at === undefined) return;
        const outcome = await this.#run(at, "");
        if (this.#end === null && await this.#hasEnded(outcome)) suspects.push({ at, outcome });
        else if (deservesRetry(outcome)) this.#late.push({ at, outcome });
        else this.#keep(at, outcome);
      }
    };
    await Promise.all(Array.from({ length: CASES_AT_ONCE }, work));
    return suspects.sort((left, right) => left.at - right.at);
  }

  /** Finds the case that ends the server. Without a way to start it, all are called failed. */
  async #judge(suspects: readonly Suspect[]): Promise<void> {
    await this.#startAgain();
    for (const { at, outcome } of suspects) {
      if (this.#end === null) {
        await this.#settle(at, await this.#runAlone(at, "-alone"));
        continue;
      }
      this.#keep(at, this.#crashed(outcome, suspects.length === 1));
    }
  }

  /** Runs a case without others, so that the end of the server can have no other cause. */
  async #runAlone(at: number, suffix: string): Promise<Outcome> {
    const outcome = await this.#run(at, suffix);
    if (this.#end !== null || !await this.#hasEnded(outcome)) return outcome;
    await this.#startAgain();
    return this.#crashed(outcome);
  }

  /** A port that refuses connections proves an end only if a restart has opened it again. */
  #crashed(outcome: Outcome, isAlone = true): Outcome {
    return {
      ...outcome,
      end: isUnrun(outcome) ? outcome.end : "failed",
      wrong: [{ kind: "crash", isProven: this.#end === null, isAlone }, ...outcome.wrong],
      hasCrashed: true,
    };
  }

  /** Keeps an outcome, or that of a second try. No other case may run meanwhile. */
  async #settle(at: number, first: Outcome): Promise<void> {
    if (!deservesRetry(first) || this.#isStopped) return this.#keep(at, first);
    const again = (): Promise<Outcome> => {
      if (isUnrun(first) && this.#end === null) this.#ground.renew();
      return this.#runAlone(at, AGAIN);
    };
    this.#keep(at, await this.#retries.of(first, again));
  }

  #keep(at: number, outcome: Outcome): void {
    this.#outcomes[at] = outcome;
    this.#options.ended?.(this.#blame.inHindsight(outcome));
  }

  async #run(at: number, suffix: string): Promise<Outcome> {
    const one = this.#cases[at];
    const began = this.#clock.now().mono;
    const ended = (end: End, wrong: readonly Wrong[], said: readonly Said[]): Outcome => ({
      case: one,
      end,
      wrong,
      said,
      ms: this.#clock.now().mono - began,
    });
    const skipped = whySkipped(one, this.#options);
    if (skipped !== null) {
      const isLeftOut = unmetNeeds(one, this.#options).length > 0;
      return ended(isLeftOut ? "left out" : "does not apply", skipped, []);
    }
    if (this.#end !== null) return ended("gone", [this.#end], []);
    const node = `${this.#ground.root}/${one.id.replace("/", "-")}${suffix}`;
    const usesNode = JSON.stringify(one.steps).includes("$");
    const before = usesNode ? await this.#ground.prepare(node) : null;
    if (before !== null) {
      return await this.#blame.of(ended("set-up failed", before.wrong, before.said), before.stop);
    }
    const conversation = this.#talk(node);
    const wrong = await conversation.run(one.steps);
    const said = [...conversation.said];
    const { lastAsked, isSetUp, stop } = conversation;
    await conversation.end();
    if (usesNode) await this.#ground.clear(node);
    if (one.needs?.includes("harm") === true) {
      await this.#ground.clear(`/zookeeper/quota${this.#ground.root}`);
    }
    const { unfit } = conversation;
    if (unfit !== null) {
      return await this.#blame.of(ended("does not apply", [reason(unfit)], said), stop);
    }
    if (wrong.length === 0) return ended("passed", wrong, said);
    if (!isSetUp) return ended("set-up failed", wrong, said);
    return await this.#blame.of({ ...ended("failed", wrong, said), lastAsked }, stop);
  }

  #talk(node: string): Conversation {
    const { ports, address, patienceMs, release, second, minority, superUser, restart } =
      this.#options;
    const options: ConversationOptions = {
      ports,
      address,
      patienceMs,
      release,
      node,
      owner: this.#owner,
      second,
      minority,
      superUser,
      restart: restart === undefined ? undefined : () => this.#restart(restart),
      connected: () => this.#liveness.noteConnected(),
    };
    return new Conversation(options);
  }

  /** A case without a closed connection needs no look. */
  async #hasEnded(outcome: Outcome): Promise<boolean> {
    const isQuiet = !outcome.said.some(({ what }) => what === "closed" || what === "cut");
    if (!isTested(outcome) || outcome.end === "passed" && isQuiet) return false;
    return await this.#liveness.isDown();
  }

  async #startAgain(): Promise<void> {
    const { restart } = this.#options;
    if (restart === undefined) {
      this.#end = { kind: "gone" };
      return;
    }
    const trouble = await this.#restart(restart);
    if (trouble === null) this.#ground.renew();
    else this.#end = trouble;
  }

  /** Returns once the server gives sessions, or what went wrong. */
  async #restart(restart: () => Promise<string | null>): Promise<Wrong | null> {
    const trouble = await restart();
    if (trouble !== null) return reason(trouble);
    const until = this.#clock.now().mono + START_MS;
    while (this.#clock.now().mono < until && !this.#isStopped) {
      const conversation = this.#talk("/");
      const wrong = await conversation.run([ok(exists("/"))]);
      await conversation.end();
      if (wrong.length === 0) return null;
      await pause(this.#options.ports, START_PAUSE_MS);
    }
    return { kind: "slow restart", ms: START_MS };
  }
}
