// Repeats work that is safe to repeat, until the connection lets it through.

import type { Millis } from "../base/time.ts";
import { abortable } from "./async/abort.ts";
import type { Connection } from "./connection.ts";
import { isZkError, PASSING_ERRORS } from "./errors.ts";
import type { CallOptions } from "./values.ts";

const FIRST_PAUSE_MS: Millis = 10;
const PAUSE_MAX_MS: Millis = 1000;

export interface RetryOptions extends CallOptions {
  /**
   * Gives up after {@link TRIES_MAX} tries, or after `connectWithinMs` without a connection. A
   * server closes the connection for a request that is too large, and would do so for ever.
   */
  readonly isBounded?: boolean;
}

const TRIES_MAX = 10;

/** `work` learns whether an earlier try may have been executed. */
export async function retried<T>(
  connection: Connection,
  work: (isRepeat: boolean) => Promise<T>,
  { signal, isBounded = false }: RetryOptions = {},
): Promise<T> {
  for (let tries = 0;; tries++) {
    signal?.throwIfAborted();
    try {
      return await work(tries > 0);
    } catch (error) {
      if (connection.isClosed || !isZkError(error, ...PASSING_ERRORS)) throw error;
      if (isBounded && tries + 1 >= TRIES_MAX) throw error;
    }
    await pause(connection, Math.min(FIRST_PAUSE_MS * 2 ** tries, PAUSE_MAX_MS), signal);
    if (isBounded) await connection.connected(signal);
  }
}

/**
 * Repeats background work also when a server refuses it, because an operator may mend an access
 * list, a quota or a missing root. No event tells of that. A refusal is reported unless it repeats
 * the previous one; `work` calls `mended` when it has succeeded for now.
 */
export async function persistently(
  connection: Connection,
  work: (mended: () => void) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  let reported: number | null = null;
  for (;;) {
    try {
      return await work(() => void (reported = null));
    } catch (error) {
      if (signal.aborted || connection.isClosed || !isZkError(error)) throw error;
      if (error.code !== reported) connection.report(error);
      reported = error.code;
    }
    await pause(connection, PAUSE_MAX_MS, signal);
  }
}

/** Ends early when the client closes. */
export function pause(connection: Connection, ms: Millis, signal?: AbortSignal): Promise<void> {
  const alarm = connection.alarms.add();
  let stopListening = (): void => {};
  const over = new Promise<void>((done) => {
    alarm(connection.clock.now().mono + ms, done);
    stopListening = connection.states.add((state) => state === "closed" && done());
  });
  return abortable(over, signal).finally(() => {
    alarm(null);
    stopListening();
  });
}

/**
 * Removes something that the session has left, however long that takes. The promise resolves
 * already when the session is lost. The work then goes on, because the session may have survived.
 */
export function cleanUp(connection: Connection, work: () => Promise<unknown>): Promise<void> {
  return new Promise((done, failed) => {
    let fail = failed;
    const stopWaiting = (): void => {
      if (connection.state !== "lost") return;
      fail = connection.report;
      done();
    };
    stopWaiting();
    retried(connection, work)
      .then(() => done(), (error) => connection.isClosed ? done() : fail(error))
      .finally(connection.states.add(stopWaiting));
  });
}
