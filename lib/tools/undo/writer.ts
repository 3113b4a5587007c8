// Carries out a plan. Only one multi is in flight, so other clients get their turn. No write is
// repeated here: after an error, the caller makes a new plan.

import type { Zxid } from "../../base/ids.ts";
import { pipelined } from "../../client/async/pipeline.ts";
import { part, type ZkClient } from "../../client/client.ts";
import { nullOn, ZkError } from "../../client/errors.ts";
import type { ZnodeOptions } from "../../client/parts.ts";
import { idsBytes } from "../../server/auth/acl.ts";
import { type Acl, childPath } from "../../client/values.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { MultiPart } from "../../codec/wire/multi.ts";
import { firstAcl, holdAcl, isHeldParent, ownIdIn } from "./hold.ts";
import type { Progress } from "./live.ts";
import { type Hold, type Plan, type Raise, type Settled, stepsOf, type Update } from "./plan.ts";
import { isProtected, type Saved } from "./saved.ts";
import type { Unanswered } from "./unanswered.ts";

/** An eighth of the usual packet limit, because the txn is larger than its request. */
const MULTI_BYTES_MAX = 128 << 10;
/** More than the fixed fields of a part, in the request and in the reply. */
const PART_BYTES = 100;

const partBytes = (path: string): number => PART_BYTES + 3 * path.length;

export const fillerOf = ({ path }: Saved): string => childPath(path, "zkpeer-restore-counter");

/** Only a new child raises a counter. The same multi deletes it, so no crash leaves it behind. */
export const counterStep = (saved: Saved): MultiPart[] => [
  part.create(fillerOf(saved)),
  part.delete(fillerOf(saved)),
];

function* eachStep(raises: readonly Raise[]): Generator<Saved> {
  for (const { saved, by } of raises) for (let step = 0; step < by; step++) yield saved;
}

export class Writer {
  readonly #settled = new Map<Saved, Zxid>();
  /** The number of confirmed requests that have brought the work forward. */
  requests = 0;
  /** The multi of creations that is under way, or whose answer was lost. */
  unanswered: Unanswered | null = null;
  readonly #zk: ZkClient;
  readonly #progress: Progress;
  #multiBytes = MULTI_BYTES_MAX;
  /** The own user as the server names it; null until it has held a znode. */
  #own: Acl["id"] | null = null;
  /** The versions of the temporary lists that the current plan has set. */
  readonly #held = new Map<Saved, number>();
  /** By how much the current plan has raised the counter of each parent. */
  readonly #raised = new Map<Saved | null, number>();

  constructor(zk: ZkClient, progress: Progress) {
    this.#zk = zk;
    this.#progress = progress;
  }

  get settled(): Settled {
    return this.#settled;
  }

  /** This znode has its saved content now. */
  settle(saved: Saved): void {
    this.#settled.set(saved, this.#zk.session.lastZxid);
  }

  /** A server with a lower packet limit closes the connection without a reason. */
  shrink(): void {
    this.#multiBytes /= 2;
  }

  /** Rejects with a `ZkError`. */
  async write(plan: Plan): Promise<void> {
    const zk = this.#zk;
    this.#held.clear();
    this.#raised.clear();
    await this.#holdAll(plan.holds);
    await this.#update("overwriting data", plan.sets, async ({ saved, version }) => {
      await zk.set(saved.path, saved.data, { version });
      this.settle(saved);
    });
    await this.#raise(plan.earlyRaises);
    await this.#createAll(plan.creates);
    await this.#raise(plan.lateRaises);
    await this.#update("setting access lists", plan.lists, async ({ saved, version }) => {
      const options = { version: this.#held.get(saved) ?? version };
      // The server may have deleted an empty container, or a znode whose TTL is over.
      await nullOn(zk.setAcl(saved.path, saved.acl, options), ErrorCode.NONODE);
      this.settle(saved);
    });
  }

  async #holdAll(holds: readonly Hold[]): Promise<void> {
    if (holds.length > 0 && this.#own === null) {
      await this.#hold(holds[0]);
      await this.#learnOwn(holds[0].saved);
    }
    let done = 0;
    await pipelined(holds, async (hold) => {
      await this.#hold(hold);
      this.#progress("locking znodes", ++done, holds.length);
    });
  }

  async #hold({ saved, version, isSecret }: Hold): Promise<void> {
    const options = { version: this.#held.get(saved) ?? version };
    const { aversion } = await this.#zk.setAcl(saved.path, holdAcl(this.#own, isSecret), options);
    this.#held.set(saved, aversion);
  }

  /** This session has just held that znode. */
  async #learnOwn(saved: Saved): Promise<void> {
    const { acl, stat } = await this.#zk.getAcl(saved.path);
    if (stat.aversion !== (this.#held.get(saved) ?? 0)) {
      throw new ZkError(ErrorCode.BADVERSION, saved.path, "somebody has changed its access list");
    }
    this.#own = ownIdIn(acl);
  }

  #update(
    what: string,
    updates: readonly Update[],
    send: (update: Update) => Promise<unknown>,
  ): Promise<void> {
    let done = 0;
    return pipelined(updates, async (update) => {
      await send(update);
      this.requests += 1;
      this.#progress(what, ++done, updates.length);
    });
  }

  /** The first held parent shows the name of the own user, which its children need. */
  async #createAll(creates: readonly Saved[]): Promise<void> {
    const early = this.#own === null ? creates.findIndex(isHeldParent) + 1 : 0;
    if (early > 0) {
      const saved = creates[early - 1];
      await this.#create(creates.slice(0, early), 0, creates.length);
      await this.#learnOwn(saved);
      await this.#hold({ saved, version: 0, isSecret: isProtected(saved) });
    }
    await this.#create(creates.slice(early), early, creates.length);
  }

  async #create(creates: readonly Saved[], done: number, total: number): Promise<void> {
    const aclOf = (saved: Saved): readonly Acl[] => firstAcl(saved, this.#own);
    const optionsOf = (saved: Saved): ZnodeOptions => ({ ...saved.kind, acl: aclOf(saved) });
    const bytesOf = (saved: Saved): number =>
      partBytes(saved.path) + (saved.data?.length ?? 0) +
      idsBytes(aclOf(saved).map(({ id }) => id));
    const zk = this.#zk;
    for (const batch of this.#batches(creates, bytesOf)) {
      const [first] = batch;
      this.unanswered = { batch, raised: this.#raised };
      // The largest znodes leave no room for the headers of a multi.
      await (batch.length === 1
        ? zk.create(first.path, first.data, optionsOf(first))
        : zk.transaction(batch.map((one) => part.create(one.path, one.data, optionsOf(one)))));
      this.unanswered = null;
      for (const saved of batch) {
        this.#countChild(saved.parent);
        this.settle(saved);
        if (saved.parent?.isAbove) this.settle(saved.parent);
      }
      this.requests += 1;
      this.#progress("creating znodes", done += batch.length, total);
    }
  }

  async #raise(raises: readonly Raise[]): Promise<void> {
    const total = stepsOf(raises);
    let done = 0;
    for (const batch of this.#batches(eachStep(raises), (each) => 2 * partBytes(fillerOf(each)))) {
      await this.#zk.transaction(batch.flatMap(counterStep));
      for (const saved of batch) this.#countChild(saved);
      this.requests += 1;
      this.#progress("raising counters", done += batch.length, total);
    }
  }

  #countChild(parent: Saved | null): void {
    this.#raised.set(parent, (this.#raised.get(parent) ?? 0) + 1);
  }

  *#batches(znodes: Iterable<Saved>, bytesOf: (saved: Saved) => number): Generator<Saved[]> {
    let batch: Saved[] = [];
    let bytes = 0;
    for (const saved of znodes) {
      const size = bytesOf(saved);
      if (batch.length > 0 && bytes + size > this.#multiBytes) {
        yield batch;
        [batch, bytes] = [[], 0];
      }
      batch.push(saved);
      bytes += size;
    }
    if (batch.length > 0) yield batch;
  }
}
