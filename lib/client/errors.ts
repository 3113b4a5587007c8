// The errors with which calls of the client reject.

import { ErrorCode, errorName } from "../codec/txn/opcodes.ts";

/** An error reply, or a missing reply. */
export class ZkError extends Error {
  /** Always "ZkError". */
  override readonly name = "ZkError";
  /** ZooKeeper's code, one of `ErrorCode`. */
  readonly code: number;
  /** The path of the call; null if it has none. */
  readonly path: string | null;
  /** The protocol's name of the operation, such as `setData`. */
  readonly operation: string | null;

  /** `why` is added to the message. */
  constructor(code: number, path: string | null, why = "", operation: string | null = null) {
    const where = path === null ? "" : ` for ${path}`;
    const what = operation === null ? "" : ` (${operation})`;
    super(`${errorName(code)}${where}${what}${why === "" ? "" : `: ${why}`}`);
    this.code = code;
    this.path = path;
    this.operation = operation;
  }
}

/** The error of a call that was never sent. Its message begins with the reason. */
export function unsentError(
  code: number,
  path: string | null,
  why: string,
  operation: string | null,
): ZkError {
  const error = new ZkError(code, path, why, operation);
  const call = [operation, path].filter((word) => word !== null).join(" ");
  error.message = `${errorName(code)}: ${why}${call === "" ? "" : ` (${call})`}`;
  return error;
}

/** A transaction has changed nothing. Code, path and operation are those of the failed part. */
export class TransactionError extends ZkError {
  /** The failed part, counted from 0. */
  readonly index: number;

  /** Takes the facts of the part that failed. */
  constructor(code: number, path: string | null, operation: string, index: number) {
    super(code, path, `the transaction failed at index ${index} and changed nothing`, operation);
    this.index = index;
  }
}

/** Whether `error` is a {@link ZkError} with one of these codes, or with any if none is given. */
export function isZkError(error: unknown, ...codes: number[]): error is ZkError {
  return error instanceof ZkError && (codes.length === 0 || codes.includes(error.code));
}

/** The result of a call, or null if it fails with one of these codes. */
export function nullOn<T>(call: Promise<T>, ...codes: number[]): Promise<T | null> {
  return call.catch((error) => {
    if (isZkError(error, ...codes)) return null;
    throw error;
  });
}

/** Errors that concern the connection or the session, and not the request. */
export const PASSING_ERRORS: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.OPERATIONTIMEOUT,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
  ErrorCode.NOTREADONLY,
  ErrorCode.THROTTLEDOP,
];

/**
 * Gives an error of a reply the stack of those who await the call. The runtime finds them only in a
 * handler of the promise, so a call that succeeds pays nothing for a stack.
 */
export function throwAtCaller(error: unknown): never {
  if (error instanceof ZkError) Error.captureStackTrace(error, throwAtCaller);
  throw error;
}
