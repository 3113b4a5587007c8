// What a queue, a lock and a long list are. The server, `observe` and the decoder all ask here.

/** The default of `jute.maxbuffer`. Nobody but a client knows what it has set. */
export const CLIENT_LIMIT = 0xfffff;
/** From this size on, a list of children or the data of a znode nears the limit. */
export const NEAR_BYTES = Math.ceil(0.7 * CLIENT_LIMIT);

/** A list has an int for its length, and one before each name. */
export const listBytes = (children: number, nameBytes: number): number =>
  4 + 4 * children + nameBytes;

export const SEQUENCE_DIGITS = 10;
const NUMBERED = /\d{10}$/;
/** Readers share their lock, and a `block` or a `clock` is none. */
const EXCLUSIVE = /(?<!_r|read-?|b|(?<![a-z])c)lock/i;
/** How the usual recipes name a reader's share of a lock, and the lease of a semaphore. */
const SHARED = /(?<![a-z])(read(-?lock)?|rlock|lease)[_-]*\d{10}$/i;

/**
 * The place in line of an ephemeral znode with this name or path: the lowest is first. Null: it is
 * not sequential, and so stands in no queue.
 */
export function sequenceOf(name: string): number | null {
  const end = name.slice(-SEQUENCE_DIGITS);
  return NUMBERED.test(end) ? Number(end) : null;
}

/** The same for the name `bytes[start..end)`. */
export function sequenceIn(bytes: Uint8Array, start: number, end: number): number | null {
  if (end - start < SEQUENCE_DIGITS) return null;
  let sequence = 0;
  for (let at = end - SEQUENCE_DIGITS; at < end; at++) {
    const digit = bytes[at] - 0x30;
    if (digit < 0 || digit > 9) return null;
    sequence = 10 * sequence + digit;
  }
  return sequence;
}

/** Whether an ephemeral znode with this name or path contends for an exclusive lock. */
export const isLockNode = (name: string): boolean =>
  sequenceOf(name) !== null && EXCLUSIVE.test(name.slice(name.lastIndexOf("/") + 1));

/** In a queue that has only such znodes, nobody waits. */
export const isSharedNode = (name: string): boolean => SHARED.test(name);

/**
 * The waiters of a semaphore stand in the queue of a lock, whose first in line waits too. Returns
 * the parent of the leases, if this path may be such a lock of kazoo or of Curator.
 */
export function leasesOf(queue: string): string | null {
  const leases = queue.replace(/\/locks$/, "/leases").replace(/-__lock__$/, "");
  return leases === queue ? null : leases;
}
