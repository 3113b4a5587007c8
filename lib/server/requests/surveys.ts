// Lets the surveys of the tree (usage/state/tree_state.ts) take turns with the work for clients, and
// adds the hosts that this server knows to their report.

import { parseId } from "../../base/ids.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Applied, Tree } from "../tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { type StateReport, withClients } from "../usage/state/report.ts";
import { TreeState, WORK_PER_MS } from "../usage/state/tree_state.ts";
import { type Accounting, REMEMBERED_MS } from "./accounting.ts";
import type { Waiting } from "./connection.ts";
import type { ServerOptions } from "./options.ts";
import type { SessionTroubles } from "./session_troubles.ts";
import type { Turns } from "./turns.ts";

const ROWS_MAX = 50;

export interface SurveysDeps {
  readonly options: ServerOptions;
  readonly tree: Tree;
  readonly turns: Turns;
  readonly accounting: Accounting;
  readonly troubles: SessionTroubles;
  readonly mono: Millis;
  readonly instant: Instant;
  readClock(): void;
}

export class Surveys {
  readonly #state: SurveysDeps;
  /** Null: usage is not counted, or the server has stopped. */
  #tree: TreeState | null;
  #isQueued = false;
  /** How many znodes the world could not read after the last txn, and when they last became fewer. */
  #unreadableCount: number;
  #fewerAt: Millis = -Infinity;

  constructor(state: SurveysDeps) {
    const { options, tree, instant } = this.#state = state;
    this.#tree = options.countsUsage ? new TreeState(tree, ROWS_MAX, instant) : null;
    this.#unreadableCount = tree.unreadableCount;
  }

  /** `write`: the request, if a client of this server has sent it. */
  committed(txn: Txn, { node }: Applied, write: Waiting | null): void {
    const { accounting, mono, tree } = this.#state;
    this.#tree?.committed(txn, node, write && accounting.nameOf(write.conn), mono);
    const { unreadableCount } = tree;
    if (unreadableCount < this.#unreadableCount) this.#fewerAt = mono;
    this.#unreadableCount = unreadableCount;
  }

  /** Whether a survey, or the account of the last minute, may have an unreadable znode that is gone. */
  get remembersUnreadableZnodes(): boolean {
    if (this.#tree === null || this.#fewerAt === -Infinity) return false;
    return this.#fewerAt >= Math.min(this.#state.mono - REMEMBERED_MS, this.#tree.lookedAt);
  }

  get deadline(): Millis | null {
    return this.#isQueued ? null : this.#tree?.deadline ?? null;
  }

  tick(): void {
    if (this.#state.mono >= (this.deadline ?? Infinity)) this.#queue("run");
  }

  /** Null also until the first survey is complete. */
  report(): StateReport | null {
    const state = this.#state;
    state.readClock();
    const before = this.deadline;
    const report = this.#tree?.report(state.instant) ?? null;
    // A question brings the next survey forward, and only the end of a turn sets the alarm.
    if ((this.deadline ?? Infinity) < (before ?? Infinity)) this.#queue("later");
    return report && withClients(report, (id) => state.troubles.clientOf(parseId(id) ?? 0n));
  }

  stop(): void {
    this.#tree?.stop();
    this.#tree = null;
  }

  #queue(when: "run" | "later"): void {
    this.#isQueued = true;
    this.#state.turns[when]("pages", this.#slice);
  }

  readonly #slice = (): void => {
    const state = this.#state;
    this.#isQueued = false;
    state.readClock();
    if (this.#tree === null || state.mono < (this.deadline ?? Infinity)) return;
    state.turns.spend(Math.ceil(1000 * this.#tree.step(state.instant) / WORK_PER_MS));
  };
}
