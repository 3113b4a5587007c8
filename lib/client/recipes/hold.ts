// Decides for how long the first in line may believe that it holds its lock.
//
// Answered pings do not prove that. A cut-off Java follower answers them for `syncLimit` ticks,
// and the leader may expire the session meanwhile. So the holder has a quorum commit a check of its
// znode again and again, and each check extends a lease on the holder's own clock. The lease does not
// depend on the link, so a holder may choose to keep its lock while it connects again.

import type { SessionId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { abortable, onAbort } from "../async/abort.ts";
import { ZkError } from "../errors.ts";
import { part } from "../parts.ts";
import { getData, remove } from "../requests.ts";
import { cleanUp, pause, retried } from "../retry.ts";
import { transaction } from "../transaction.ts";
import type { CallOptions } from "../values.ts";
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

/** How a lock is held. */
export interface HoldOptions extends CallOptions {
  /** Keeps the lock after a lost connection, for as long as its lease runs. */
  readonly outliveBreaks?: boolean;
}

/** The znode certainly existed at this time, in a session with this timeout. */
interface Confirmation {
  readonly at: Millis;
  readonly timeoutMs: Millis;
}

/**
 * The lease as a share of the session timeout, from the sending of a check. The other half covers
 * the time until a follower tells the leader that it has heard the session.
 */
const LEASE = 1 / 2;
const CHECK_EVERY = 1 / 6;

/** Rejects with NONODE if the znode is gone, and with a passing error if it is too late to tell. */
export async function hold(
  context: Context,
  path: string,
  { signal, outliveBreaks = false }: HoldOptions,
): Promise<Lock> {
  const { connection } = context;
  await connection.connected(signal);
  const { linkEnded } = connection;
  const asked = Promise.all([
    confirm(context, path, linkEnded),
    getData(connection, path, { signal: linkEnded }),
  ]);
  const [confirmed, { stat }] = await abortable(asked, signal);
  if (stat.ephemeralOwner !== connection.session.id) throw new ZkError(ErrorCode.NONODE, path);
  const lock = new HeldLock(context, path, stat.czxid, confirmed, outliveBreaks ? null : linkEnded);
  if (!lock.isHeld) throw lock.signal.reason;
  return lock;
}

async function confirm(
  { connection }: Context,
  path: string,
  signal: AbortSignal,
): Promise<Confirmation> {
  const sentAt = connection.clock.now().mono;
  await transaction(connection, [part.check(path, -1)], signal);
  return { at: sentAt, timeoutMs: connection.session.timeoutMs };
}

class HeldLock implements Lock {
  readonly path: string;
  readonly token: bigint;
  readonly signal: AbortSignal;
  readonly #context: Context;
  readonly #end = new AbortController();
  readonly #sessionId: SessionId;
  readonly #setAlarm: () => void;
  #confirmed: Confirmation;
  #released: Promise<void> | null = null;

  /** Without `linkEnded`, the lock outlives its link. */
  constructor(
    context: Context,
    path: string,
    token: bigint,
    confirmed: Confirmation,
    linkEnded: AbortSignal | null,
  ) {
    const { connection } = context;
    this.#context = context;
    this.#sessionId = connection.session.id;
    this.#confirmed = confirmed;
    this.path = path;
    this.token = token;
    this.signal = this.#end.signal;
    const lose = (reason: unknown): void => this.#end.abort(reason);
    const alarm = connection.alarms.add();
    this.#setAlarm = () => alarm(this.isHeld ? this.#after(LEASE) : null, () => this.#leaseEnded());
    onAbort(this.signal, () => alarm(null));
    // A new state may end the session, or give it a shorter timeout.
    const forget = linkEnded === null
      ? connection.states.add(this.#setAlarm)
      : onAbort(linkEnded, lose);
    onAbort(this.signal, forget);
    this.#extendLease().catch(lose);
    this.#watchZnode().catch(lose);
  }

  get isHeld(): boolean {
    if (this.signal.aborted) return false;
    const { connection } = this.#context;
    if (connection.isClosed) this.#end.abort(connection.closedError(null, null));
    else if (connection.state === "lost" || connection.session.id !== this.#sessionId) {
      this.#end.abort(new ZkError(ErrorCode.SESSIONEXPIRED, this.path, "the session is lost"));
    } else if (connection.clock.now().mono >= this.#after(LEASE)) this.#leaseEnded();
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
    const { at, timeoutMs } = this.#confirmed;
    // Another server may grant another timeout. A longer one counts only from the next check.
    return at + share * Math.min(timeoutMs, this.#context.connection.session.timeoutMs);
  }

  #leaseEnded(): void {
    const why = "no quorum has confirmed the lock for half of the session timeout";
    this.#end.abort(new ZkError(ErrorCode.OPERATIONTIMEOUT, this.path, why));
  }

  async #extendLease(): Promise<void> {
    const { connection } = this.#context;
    const { signal, path } = this;
    while (this.isHeld) {
      this.#setAlarm();
      await pause(connection, this.#after(CHECK_EVERY) - connection.clock.now().mono, signal);
      const ask = (): Promise<Confirmation> => confirm(this.#context, path, signal);
      this.#confirmed = await retried(connection, ask, { signal });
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
