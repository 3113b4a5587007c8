// Decides for how long the first in line may believe that it holds its lock.
//
// Answered pings do not prove that. A follower that is cut off answers them for `syncLimit` ticks,
// and the leader may expire the session meanwhile. So the holder has a quorum commit a check of its
// znode again and again, and each check extends a lease on the holder's own clock.

import type { Millis } from "../../ports.ts";
import { ErrorCode } from "../../txn/opcodes.ts";
import { abortable, onAbort } from "../async/abort.ts";
import { ZkError } from "../errors.ts";
import { part } from "../parts.ts";
import { getData, remove } from "../requests.ts";
import { cleanUp, pause, retried } from "../retry.ts";
import { transaction } from "../transaction.ts";
import type { Context } from "./context.ts";

/** A lock that is held, or a won election. */
export interface Lock extends AsyncDisposable {
  /** The holder's znode. */
  readonly path: string;
  /** The fencing token: the zxid that created the znode. Each later holder has a higher one. */
  readonly token: bigint;
  /** Aborts as soon as the lock may be lost, and at `release`. Its reason says why. */
  readonly signal: AbortSignal;
  /** False once `signal` has aborted. It asks the clock, so it is also right after a pause. */
  readonly isHeld: boolean;
  /** Lets the next contender in. Call it also after `signal` has aborted. */
  release(): Promise<void>;
}

/**
 * The lease as a share of the session timeout, from the sending of a check. The other half covers
 * the time until a follower tells the leader that it has heard the session.
 */
const LEASE = 1 / 2;
const CHECK_EVERY = 1 / 6;

/** Rejects with NONODE if the znode is gone, and with a passing error if it is too late to tell. */
export async function hold(context: Context, path: string, signal?: AbortSignal): Promise<Lock> {
  const { connection } = context;
  await connection.connected(signal);
  const { linkEnded } = connection;
  const asked = Promise.all([
    confirm(context, path, linkEnded),
    getData(connection, path, { signal: linkEnded }),
  ]);
  const [confirmedAt, { stat }] = await abortable(asked, signal);
  if (stat.ephemeralOwner !== connection.session.id) throw new ZkError(ErrorCode.NONODE, path);
  const lock = new HeldLock(context, path, stat.czxid, confirmedAt, linkEnded);
  if (!lock.isHeld) throw lock.signal.reason;
  return lock;
}

/** Resolves to a time at which the znode certainly existed. */
async function confirm(
  { connection }: Context,
  path: string,
  signal: AbortSignal,
): Promise<Millis> {
  const sentAt = connection.clock.now().mono;
  await transaction(connection, [part.check(path, -1)], signal);
  return sentAt;
}

class HeldLock implements Lock {
  readonly path: string;
  readonly token: bigint;
  readonly signal: AbortSignal;
  readonly #context: Context;
  readonly #end = new AbortController();
  #confirmedAt: Millis;
  #released: Promise<void> | null = null;

  constructor(
    context: Context,
    path: string,
    token: bigint,
    confirmedAt: Millis,
    linkEnded: AbortSignal,
  ) {
    this.#context = context;
    this.#confirmedAt = confirmedAt;
    this.path = path;
    this.token = token;
    this.signal = this.#end.signal;
    const lose = (reason: unknown): void => this.#end.abort(reason);
    onAbort(this.signal, onAbort(linkEnded, lose));
    this.#extendLease().catch(lose);
    this.#watchZnode().catch(lose);
  }

  get isHeld(): boolean {
    if (this.#context.connection.clock.now().mono >= this.#after(LEASE)) this.#leaseEnded();
    return !this.signal.aborted;
  }

  release(): Promise<void> {
    const { connection } = this.#context;
    this.#end.abort(new DOMException(`${this.path} was released`, "AbortError"));
    return this.#released ??= cleanUp(connection, () => remove(connection, this.path));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** The time at which this share of the session timeout has passed since the last check. */
  #after(share: number): Millis {
    return this.#confirmedAt + share * this.#context.connection.session.timeoutMs;
  }

  #leaseEnded(): void {
    const why = "no quorum has confirmed the lock for half of the session timeout";
    this.#end.abort(new ZkError(ErrorCode.OPERATIONTIMEOUT, this.path, why));
  }

  async #extendLease(): Promise<void> {
    const { connection } = this.#context;
    const { signal, path } = this;
    const alarm = connection.alarms.add();
    onAbort(signal, () => alarm(null));
    while (this.isHeld) {
      alarm(this.#after(LEASE), () => this.#leaseEnded());
      await pause(connection, this.#after(CHECK_EVERY) - connection.clock.now().mono, signal);
      const ask = (): Promise<Millis> => confirm(this.#context, path, signal);
      this.#confirmedAt = await retried(connection, ask, { signal });
    }
  }

  /** Rejects with NONODE when somebody deletes the znode. */
  #watchZnode(): Promise<void> {
    const { connection, watches } = this.#context;
    const { signal, path } = this;
    return watches.until(path, async (watch) => {
      await getData(connection, path, { watch: watch(), signal });
      return false;
    }, signal);
  }
}
