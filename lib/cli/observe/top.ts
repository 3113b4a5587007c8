// `zkpeer observe --top`: who writes what, as an interactive table in a terminal, or as plain lines
// in any other output.

import { clearInterval, clearTimeout, setInterval, setTimeout } from "node:timers";
import { addressText } from "../../base/address.ts";
import { hex } from "../../base/ids.ts";
import type { Instant } from "../../base/time.ts";
import { Activity } from "../../tools/observe/activity.ts";
import {
  type EnsembleFacts,
  frameOf,
  type ObservedFrame,
  plainLines,
} from "../../tools/observe/top_screen.ts";
import type { Peer } from "../../server/peer/peer.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { Members } from "../../tools/observe/members.ts";
import { clientsOf } from "../../tools/remote/facts.ts";
import { askMember } from "../../tools/remote/words.ts";
import type { StateReport } from "../../server/usage/state/report.ts";
import { SLICE_WORK, TreeState } from "../../server/usage/state/tree_state.ts";
import type { CliIo } from "../frame/io.ts";
import { TableScreen } from "../frame/table_screen.ts";
import type { View, ViewContext } from "./observation.ts";

const SECOND_MS = 1000;
/** Rows of each table of state. */
const STATE_ROWS = 1000;
/** No client waits for an observer, so its slices are longer than a server's. */
const STEP_WORK = 20 * SLICE_WORK;
/** How often members are asked for clients that have not written yet. */
const ASK_MS = 10_000;
/** Plain lines of each table. */
const PLAIN_ROWS = 5;

const instant = (): Instant => ({ mono: performance.now(), wall: Date.now() });

export interface TopOptions {
  readonly members: Members;
  readonly everySeconds: number;
}

/**
 * Log lines would break the table, so they are kept until it closes. The table shows the latest
 * one.
 */
export class QuietIo {
  readonly io: CliIo;
  readonly #real: CliIo;
  #lines: string[] = [];

  constructor(io: CliIo) {
    this.#real = io;
    const write = (data: string | Uint8Array): void => {
      this.#lines = [...this.#lines, String(data)].slice(-100);
    };
    this.io = {
      stdin: io.stdin,
      stdout: io.stdout,
      stderr: { write },
      isTerminal: io.isTerminal,
      get columns() {
        return io.columns;
      },
      env: io.env,
      cwd: io.cwd,
      signal: io.signal,
    };
  }

  get latest(): string {
    return this.#lines.at(-1)?.trimEnd() ?? "";
  }

  /** Writes the kept lines. */
  release(): void {
    for (const line of this.#lines.splice(0)) this.#real.stderr.write(line);
  }
}

export class TopView implements View {
  readonly ownsOutput: boolean;
  readonly #context: ViewContext;
  readonly #options: TopOptions;
  readonly #activity = new Activity();
  #state: TreeState | null = null;
  #report: StateReport | null = null;
  #nextSlice: ReturnType<typeof setTimeout> | undefined;
  /** Null for plain lines. */
  readonly #screen: TableScreen | null;
  readonly #timer: ReturnType<typeof setInterval>;
  readonly #began = performance.now();
  #seconds = 0;
  #isDue = false;
  #peer: Peer | null = null;
  #isJoined = false;
  /** The last answer of each member: the addresses of its clients by session. */
  readonly #clients = new Map<string, ReadonlyMap<string, string>>();
  /** Members that have not answered yet. */
  readonly #asked = new Set<string>();
  #askedAt = -Infinity;
  #hasStranger = false;

  /** `quiet`: the log of a table in the terminal; null for plain lines. */
  constructor(context: ViewContext, options: TopOptions, quiet: QuietIo | null) {
    this.#context = context;
    this.#options = options;
    this.ownsOutput = quiet !== null;
    this.#screen = quiet && new TableScreen(context.io, {
      frame: () => this.#frame(),
      message: () => quiet.latest,
      quit: () => context.end(0),
      closed: () => quiet.release(),
    });
    this.#timer = setInterval(() => this.#second(), SECOND_MS);
  }

  joined(peer: Peer): void {
    this.#peer = peer;
    this.#isJoined = true;
    const { tree } = peer;
    // A sync by snapshot replaces the tree.
    if (tree !== this.#state?.tree) {
      this.#state?.stop();
      this.#state = tree && new TreeState(tree, STATE_ROWS, instant());
    }
    this.#report = this.#state?.report(instant()) ?? null;
    this.#hasStranger = true;
    this.#paintSoon();
  }

  left(): void {
    this.#isJoined = false;
  }

  committed(txn: Txn): void {
    if (!this.#isJoined) return;
    this.#activity.committed(txn);
    const client = this.#addressOf(hex(txn.header.clientId)) ?? null;
    this.#state?.committed(txn, null, client, performance.now());
    if (client === null) this.#hasStranger = true;
  }

  finish(): Promise<void> {
    clearInterval(this.#timer);
    clearTimeout(this.#nextSlice);
    this.#state?.stop();
    this.#screen?.close();
    return Promise.resolve();
  }

  // ---- each second ------------------------------------------------------------------------------

  #second(): void {
    this.#seconds += 1;
    const now = performance.now();
    if (this.#isJoined) {
      this.#survey();
      this.#report = this.#state?.report(instant()) ?? null;
    } else if (this.#report !== null) {
      this.#report = { ...this.#report, ageSeconds: this.#report.ageSeconds + 1 };
    }
    if (this.#hasStranger || now - this.#askedAt > ASK_MS) this.#ask(now);
    if (this.#screen !== null) this.#screen.paint();
    else if (this.#isJoined && this.#seconds % this.#options.everySeconds === 0) {
      const lines = plainLines(this.#frame(), PLAIN_ROWS);
      this.#context.io.stdout.write(`${lines.join("\n")}\n`);
    }
    this.#activity.turn();
  }

  /** Does the slice that is due, and waits for the next. */
  #survey(): void {
    const state = this.#state;
    clearTimeout(this.#nextSlice);
    if (state === null || !this.#isJoined) return;
    if (performance.now() >= (state.deadline ?? Infinity)) state.step(instant(), STEP_WORK);
    const wait = (state.deadline ?? Infinity) - performance.now();
    if (wait < SECOND_MS) this.#nextSlice = setTimeout(() => this.#survey(), Math.max(1, wait));
  }

  /** Asks the members for the addresses of their clients. */
  #ask(now: number): void {
    const unlistedObserver = this.#peer?.unlistedObserver;
    if (!unlistedObserver) return;
    const { members } = this.#options;
    this.#askedAt = now;
    this.#hasStranger = false;
    for (const place of members.candidates(unlistedObserver.membership)) {
      const key = addressText(place.client);
      if (this.#asked.has(key)) continue;
      this.#asked.add(key);
      askMember(members.remote, place, "cons").then((answer) => {
        this.#asked.delete(key);
        this.#clients.set(key, clientsOf(typeof answer === "string" ? answer : ""));
        this.#paintSoon();
      });
    }
  }

  #addressOf(session: string): string | undefined {
    for (const clients of this.#clients.values()) {
      const address = clients.get(session);
      if (address !== undefined) return address;
    }
    return undefined;
  }

  #frame(): ObservedFrame {
    const peer = this.#peer;
    const tree = peer?.tree;
    const leader = this.#isJoined ? peer?.unlistedObserver?.leader ?? null : null;
    const facts: EnsembleFacts = {
      leader: leader === null ? null : `server ${leader}`,
      zxid: tree?.lastZxid ?? 0n,
      znodes: tree?.nodeCount ?? 0,
      bytes: tree?.dataSize ?? 0,
      sessions: tree?.sessions.size ?? 0,
      time: new Date().toTimeString().slice(0, 8),
      seconds: Math.floor((performance.now() - this.#began) / SECOND_MS),
    };
    return frameOf(facts, this.#activity, this.#report, (id) => this.#addressOf(id));
  }

  #paintSoon(): void {
    if (this.#screen === null || this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => {
      this.#isDue = false;
      this.#screen?.paint();
    });
  }
}
