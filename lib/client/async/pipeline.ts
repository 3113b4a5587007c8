// Keeps a limited number of requests in flight during work on many znodes.

/** Enough to hide the round trips, and far below a server's limit of 1,000 open requests. */
const IN_FLIGHT_MAX = 128;

/** Does `work` for each item. After a failure it begins no more, and waits for the rest. */
export async function pipelined<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const errors: unknown[] = [];
  await Promise.all(Array.from({ length: Math.min(items.length, IN_FLIGHT_MAX) }, async () => {
    while (next < items.length && errors.length === 0) {
      await work(items[next++]).catch((error) => errors.push(error));
    }
  }));
  if (errors.length > 0) throw errors[0];
}
