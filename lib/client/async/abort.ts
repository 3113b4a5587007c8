// Waits that an AbortSignal can end.

/** One listener serves all waits of a signal. Runtimes warn of many, and search them one by one. */
const waits = new WeakMap<AbortSignal, Set<(reason: unknown) => void>>();

/** Calls `aborted` once, at once if the signal has aborted. The result takes the call back. */
export function onAbort(
  signal: AbortSignal | undefined,
  aborted: (reason: unknown) => void,
): () => void {
  if (signal?.aborted) aborted(signal.reason);
  if (signal === undefined || signal.aborted) return () => {};
  const all = waits.get(signal) ?? new Set();
  if (!waits.has(signal)) {
    waits.set(signal, all);
    signal.addEventListener("abort", () => all.forEach((one) => one(signal.reason)));
  }
  all.add(aborted);
  return () => void all.delete(aborted);
}

/** Settles like `promise`, or rejects when the signal aborts first. */
export function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((done, failed) => {
    promise.then(done, failed).finally(onAbort(signal, failed));
  });
}
