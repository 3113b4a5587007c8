// Waiting in tests: for a condition and with a limit, never for a fixed time.

import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { setTimeout as wait } from "node:timers/promises";
import { ZkError } from "../../lib/client/client.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";

const UNBROKEN_MS = 120_000;

/** Resolves when `condition` is true; rejects with its name after `limitMs`. */
export function until(condition: () => boolean, what = "a condition", limitMs = 60_000) {
  const stop = Date.now() + limitMs;
  return new Promise<void>((resolve, reject) => {
    let turns = 0;
    const look = () => {
      try {
        if (condition()) return resolve();
      } catch (error) {
        return reject(error); // thrown in a timer, it would leave the test waiting for ever
      }
      if (Date.now() > stop) return reject(new Error(`timeout: ${what} (${condition})`));
      turns += 1;
      if (turns < 200) setImmediate(look);
      else setTimeout(look, 2);
    };
    look();
  });
}

type NotYet = false | null | undefined;

/**
 * Like {@link until}, for a question that takes time or work. Resolves to the first answer that is
 * not false, null or undefined. If `what` is a function, it can describe the last state.
 */
export async function eventually<T>(
  ask: () => T | NotYet | Promise<T | NotYet>,
  what: string | (() => string) = String(ask),
  { limitMs = 60_000, everyMs = 50 } = {},
): Promise<T> {
  const deadline = performance.now() + limitMs;
  for (;;) {
    const answer = await ask();
    if (answer !== false && answer !== null && answer !== undefined) return answer;
    if (performance.now() > deadline) {
      throw new Error(`timeout: ${typeof what === "string" ? what : what()}`);
    }
    await wait(everyMs);
  }
}

/** Repeats a request that may be executed twice, while links break before the reply. */
export async function unbroken<T>(asked: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + UNBROKEN_MS;
  for (;;) {
    try {
      return await asked();
    } catch (error) {
      const isLost = error instanceof ZkError && error.code === ErrorCode.CONNECTIONLOSS;
      if (!isLost || performance.now() > deadline) throw error;
    }
    await wait(20);
  }
}

/**
 * Repeats a create or a delete like {@link unbroken}. The attempt whose reply was lost may have
 * been executed, so only a later attempt may fail with the error code `whenDone`.
 */
export function doneOnce(asked: () => Promise<unknown>, whenDone: number): Promise<void> {
  let attempts = 0;
  return unbroken(async () => {
    attempts += 1;
    await asked().catch((error: unknown) => {
      if (attempts === 1 || !(error instanceof ZkError) || error.code !== whenDone) throw error;
    });
  });
}

/**
 * One address as if it were four servers. A Java server that is starting may accept a link and
 * never answer, and a client waits for each server only for a share of the session's timeout.
 */
export const fourTimes = <T>(address: T): T[] => [address, address, address, address];

/** Rejects with a description of what is missing if a promise does not settle within `limitMs`. */
export function within<T>(promise: Promise<T>, limitMs: number, what: () => string): Promise<T> {
  return new Promise((done, failed) => {
    const late = () => failed(new Error(`timeout after ${limitMs} ms: ${what()}`));
    const alarm = setTimeout(late, limitMs);
    promise.then(done, failed).finally(() => clearTimeout(alarm));
  });
}
