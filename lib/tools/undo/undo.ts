// Brings saved znodes back into a live ensemble, as a client: read, plan, rehearse, write, and
// compare. A lost connection or another client's write begins the next round.

import { Fault } from "../../base/errors.ts";
import type { SessionId } from "../../base/ids.ts";
import { pipelined } from "../../client/async/pipeline.ts";
import type { ZkClient } from "../../client/client.ts";
import { isZkError, nullOn, PASSING_ERRORS } from "../../client/errors.ts";
import { readable } from "../../base/text/safe.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { holderOf, needsHold, OWN_USER } from "./hold.ts";
import {
  type Extras,
  extrasOf,
  type LiveTree,
  readLive,
  type ReadOptions,
  strayHolds,
} from "./live.ts";
import { type Difference, differencesOf } from "./outcome.ts";
import { type Plan, planOf, type Settled, writesNothing } from "./plan.ts";
import { checkSupport, missingRights } from "./rehearsal.ts";
import type { Saved } from "./saved.ts";
import { goneSince } from "./unanswered.ts";
import { Writer } from "./writer.ts";

type Owned = readonly [path: string, owner: SessionId];

export interface UndoOptions extends ReadOptions {
  readonly overwrites: boolean;
  /** Asked after `planned`. */
  readonly isDry: () => boolean;
  /** The saved ephemerals whose sessions may still live. */
  readonly owned?: readonly Owned[];
  /** Gives the password of the own user. It is called only if a znode may have to be held. */
  readonly password: () => string;
  /** Gets the plan of each round before its first write. */
  readonly planned: (plan: Plan, tree: LiveTree) => void | Promise<void>;
  /** Hears why another round begins, and may delay it. */
  readonly interrupted: (why: string) => Promise<void>;
}

export interface Outcome {
  /** That of the last round. */
  readonly plan: Plan;
  /** Between the saved subtree and the live one at the end; none after a dry run. */
  readonly differences: readonly Difference[];
  /** So many more znodes that the saved state lacks could not be listed. */
  readonly unlisted: number;
  /** Those of `owned` that are gone. */
  readonly orphans: readonly Owned[];
  /** Their versions are below the saved ones. */
  readonly restarted: readonly Saved[];
}

/** The restore gives up after so many rounds in a row without a write. */
const IDLE_ROUNDS_MAX = 12;
const RACES = [ErrorCode.NODEEXISTS, ErrorCode.NONODE, ErrorCode.BADVERSION, ErrorCode.NOAUTH];

/** Rejects with a `ZkError`, or with Fault CONFIG. */
export async function undo(
  zk: ZkClient,
  znodes: readonly Saved[],
  options: UndoOptions,
): Promise<Outcome> {
  const writer = new Writer(zk, options.progress);
  const { settled } = writer;
  const doubtful = new Set<Saved>();
  const unknown = new Set<Saved>();
  const unanswered = new Set<Saved>();
  let before: LiveTree = new Map();
  let isLoggedIn = false;
  const logInIf = async (isNeeded: boolean): Promise<void> => {
    if (!isNeeded || isLoggedIn) return;
    const login = zk.auth("digest", `${OWN_USER}:${options.password()}`);
    if (await nullOn(login, ErrorCode.AUTHFAILED) === null) {
      throw new Fault("CONFIG", "the servers refuse the login that guards unfinished znodes", {
        hint: "it needs the scheme digest; an import with --no-acl and --skip-counters does not",
      });
    }
    isLoggedIn = true;
  };
  const mayHold = (options.overwrites && !options.keepsLists) || znodes.slice(1).some(needsHold);
  for (let idleRounds = 0;;) {
    const { requests } = writer;
    let isWriting = false;
    try {
      await logInIf(mayHold);
      let liveState = await look(zk, znodes, options);
      for (const [saved, isCertain] of goneSince(before, liveState.tree, writer.unanswered)) {
        if (!settled.has(saved)) writer.settle(saved);
        if (!isCertain) unanswered.add(saved);
      }
      [before, writer.unanswered] = [liveState.tree, null];
      const { plan, denial } = await rehearsedPlan(zk, znodes, liveState, settled, options);
      await logInIf(plan.holds.length > 0);
      await options.planned(plan, liveState.tree);
      for (const saved of [...plan.existing.same, ...plan.existing.unfinished]) {
        writer.settle(saved);
      }
      for (const saved of plan.existing.doubtful) doubtful.add(saved);
      for (const saved of plan.existing.unknown) unknown.add(saved);
      const isDry = options.isDry();
      isWriting = !isDry && !writesNothing(plan);
      if (isWriting) await writer.write(plan);
      if (denial !== null) throw denial;
      const hasWritten = isWriting;
      isWriting = false;
      if (hasWritten) liveState = await look(zk, znodes, options);
      const { tree, extras } = liveState;
      const lost = {
        orphans: await orphansOf(zk, options.owned ?? []),
        restarted: znodes.filter((saved) => hasRestarted(saved, tree, plan.creates.length > 0)),
      };
      if (isDry) return { plan, differences: [], unlisted: 0, ...lost };
      const past = { settled, doubtful, unknown, unanswered };
      const differences = differencesOf(znodes, tree, extras, past);
      return { plan, differences, unlisted: extras.unlisted, ...lost };
    } catch (error) {
      if (zk.state === "closed" || !isZkError(error, ...PASSING_ERRORS, ...RACES)) throw error;
      if (!isZkError(error, ...PASSING_ERRORS) && isWriting) writer.unanswered = null; // it was refused
      idleRounds = writer.requests > requests ? 0 : idleRounds + 1;
      if (idleRounds === IDLE_ROUNDS_MAX) throw error;
      if (isWriting && idleRounds > 0 && error.code === ErrorCode.CONNECTIONLOSS) writer.shrink();
      await options.interrupted(error.message);
      await zk.connected();
    }
  }
}

async function orphansOf(zk: ZkClient, owned: readonly Owned[]): Promise<Owned[]> {
  const present = new Set<string>();
  await pipelined(owned, async ([path]) => {
    if (await nullOn(zk.exists(path), ErrorCode.NOAUTH) !== null) present.add(path);
  });
  return owned.filter(([path]) => !present.has(path));
}

/** Of a znode that cannot be read, that is known only if this run creates znodes. */
function hasRestarted(saved: Saved, tree: LiveTree, creates: boolean): boolean {
  const live = tree.get(saved);
  return saved.version > 0 && (typeof live === "object" ? live.version < saved.version : creates);
}

interface LiveState {
  readonly tree: LiveTree;
  readonly extras: Extras;
}

async function look(
  zk: ZkClient,
  znodes: readonly Saved[],
  options: ReadOptions,
): Promise<LiveState> {
  const tree = await readLive(zk, znodes, options);
  return { tree, extras: await extrasOf(zk, znodes, tree) };
}

/**
 * A missing right prevents every write, unless an earlier run has left held znodes. They would stay
 * locked, so the plan then has what is allowed, and `denial` names the rest.
 */
async function rehearsedPlan(
  zk: ZkClient,
  znodes: readonly Saved[],
  { tree, extras }: LiveState,
  settled: Settled,
  { overwrites }: UndoOptions,
): Promise<{ readonly plan: Plan; readonly denial: Fault | null }> {
  let plan = planOf(znodes, tree, { overwrites, settled, denied: new Set() });
  const denied = await missingRights(zk, plan, tree);
  const denial = denialOf(denied);
  if (denial !== null) {
    if (plan.existing.unfinished.length === 0) throw denial;
    plan = planOf(znodes, tree, { overwrites, settled, denied });
  }
  checkSavedLists(plan);
  await checkSupport(zk, plan);
  return { plan, denial: denial ?? strayFault(await strayHolds(zk, extras)) };
}

/** A backup also saves the temporary lists. As a final list, one would lock its znode for good. */
function checkSavedLists({ lists }: Plan): void {
  const held = lists.find(({ saved }) => holderOf(saved.acl) !== null)?.saved;
  if (held === undefined) return;
  throw new Fault("CONFIG", `in this state, a restore had not finished ${readable(held.path)}`, {
    hint: "its temporary access list would lock it for good; choose a moment before the accident",
  });
}

function strayFault(paths: readonly string[]): Fault | null {
  if (paths.length === 0) return null;
  const names = readable(paths[0]) + (paths.length > 1 ? ` and ${paths.length - 1} more` : "");
  return new Fault(
    "CONFIG",
    `an earlier restore has not finished ${names}, which this state lacks`,
    {
      hint: 'finish that restore first: use --to with the zxid that it printed after "from:"',
    },
  );
}

function denialOf(denied: ReadonlyMap<Saved, string>): Fault | null {
  if (denied.size === 0) return null;
  const [[{ path }, what]] = denied;
  const others = denied.size > 1 ? `, and lacks rights on ${denied.size - 1} more` : "";
  return new Fault("CONFIG", `this login may not ${what} ${readable(path)}${others}`, {
    hint: "log in as the owner or as a superuser, with --auth, --sasl or --key-store",
  });
}
