// Carries out a plan. Only one multi is in flight, so other clients get their turn. No write is
// repeated here: after an error, the caller makes a new plan.

import { pipelined } from "../client/async/pipeline.ts";
import { part, type ZkClient } from "../client/client.ts";
import { nullOn } from "../client/errors.ts";
import type { ZnodeOptions } from "../client/parts.ts";
import { idsBytes } from "../auth/acl.ts";
import { childPath, CREATOR_ACL } from "../client/values.ts";
import { ErrorCode } from "../txn/opcodes.ts";
import type { MultiPart } from "../wire/multi.ts";
import { firstAcl } from "./hold.ts";
import type { Progress } from "./live.ts";
import { type Plan, type Raise, stepsOf, type Update } from "./plan.ts";
import type { Saved } from "./saved.ts";

/** An eighth of the usual packet limit, because the txn is larger than its request. */
const MULTI_BYTES_MAX = 128 << 10;
/** More than the fixed fields of a part, in the request and in the reply. */
const PART_BYTES = 100;

const partBytes = (path: string): number => PART_BYTES + 3 * path.length;

const createBytes = (saved: Saved): number =>
  partBytes(saved.path) + (saved.data?.length ?? 0) + idsBytes(firstAcl(saved).map(({ id }) => id));

const optionsOf = (saved: Saved): ZnodeOptions => ({ ...saved.kind, acl: firstAcl(saved) });

const createPart = (saved: Saved): MultiPart =>
  part.create(saved.path, saved.data, optionsOf(saved));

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
  /** The znodes that the ensemble has confirmed as created, or as having their saved list. */
  readonly written = new Set<Saved>();
  /** The number of confirmed requests. */
  requests = 0;
  readonly #zk: ZkClient;
  readonly #progress: Progress;
  #multiBytes = MULTI_BYTES_MAX;

  constructor(zk: ZkClient, progress: Progress) {
    this.#zk = zk;
    this.#progress = progress;
  }

  /** A server with a lower packet limit closes the connection without a reason. */
  shrink(): void {
    this.#multiBytes /= 2;
  }

  /** Rejects with a `ZkError`. */
  async write(plan: Plan): Promise<void> {
    const zk = this.#zk;
    await this.#update(
      "locking znodes",
      plan.holds,
      ({ saved, version }) => zk.setAcl(saved.path, CREATOR_ACL, { version }),
    );
    await this.#update(
      "overwriting data",
      plan.sets,
      ({ saved, version }) => zk.set(saved.path, saved.data, { version }),
    );
    await this.#raise(plan.earlyRaises);
    await this.#create(plan.creates);
    await this.#raise(plan.lateRaises);
    await this.#update("setting access lists", plan.lists, async ({ saved, version }) => {
      // The server may have deleted an empty container, or a znode whose TTL is over.
      await nullOn(zk.setAcl(saved.path, saved.acl, { version }), ErrorCode.NONODE);
      this.written.add(saved);
    });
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

  async #create(creates: readonly Saved[]): Promise<void> {
    let done = 0;
    for (const batch of this.#batches(creates, createBytes)) {
      const [first] = batch;
      // The largest znodes leave no room for the headers of a multi.
      if (batch.length === 1) await this.#zk.create(first.path, first.data, optionsOf(first));
      else await this.#zk.transaction(batch.map(createPart));
      for (const saved of batch) this.written.add(saved);
      this.requests += 1;
      this.#progress("creating znodes", done += batch.length, creates.length);
    }
  }

  async #raise(raises: readonly Raise[]): Promise<void> {
    const total = stepsOf(raises);
    let done = 0;
    for (const batch of this.#batches(eachStep(raises), (each) => 2 * partBytes(fillerOf(each)))) {
      await this.#zk.transaction(batch.flatMap(counterStep));
      this.requests += 1;
      this.#progress("raising counters", done += batch.length, total);
    }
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
