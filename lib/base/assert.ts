// Programmer errors. A failed assertion is our own mistake. Nothing below the driver catches it:
// the driver halts the peer, because its state can no longer be trusted.

/** A bug in zkpeer: something that must be true was not. */
export class AssertionError extends Error {
  /** Always "AssertionError". */
  override readonly name = "AssertionError";
}

/** Throws {@link AssertionError} unless `condition` holds; `claim` says what must be true. */
export function assert(condition: unknown, claim: string): asserts condition {
  if (!condition) throw new AssertionError(claim);
}

/** For the default branch of an exhaustive switch: a new case does not compile until handled. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${String(value)}`);
}

/** The value, or an {@link AssertionError} naming it when it is absent. */
export function present<T>(value: T | null | undefined, what: string): T {
  if (value === null || value === undefined) throw new AssertionError(`${what} must be present`);
  return value;
}
