// Faults: errors that come from outside the program. A bad peer or client loses its connection; a
// bad disk stops the process, and no data is lost. Error codes of the ZooKeeper protocol are values
// in replies; they are in txn/opcodes.ts.

/** The stable codes of a {@link Fault}. */
export type FaultCode =
  | "SHORT" // a record ends before its last field
  | "LENGTH" // an impossible length: negative, or over its limit
  | "FRAME_TOO_LONG"
  | "UNKNOWN_TYPE" // unknown op, packet or txn type
  | "BAD_MAGIC"
  | "CHECKSUM"
  | "TRAILING" // bytes after the end of a record
  | "PROTOCOL" // well-formed, but not allowed here and now
  | "TIMEOUT"
  | "LINK" // refused, reset, closed by the other side
  | "RESOLVE" // a host name without an address
  | "DISK" // reading or writing failed
  | "DISK_FULL"
  | "CORRUPT" // our own files are inconsistent
  | "CONFIG"
  | "DATA_DIR"
  | "PORT_IN_USE"
  | "UNSUPPORTED";

/** What a {@link Fault} knows besides its code. */
export interface FaultDetail {
  /** What the fault is about: a link, file, key or field. */
  readonly where?: string;
  /** What a person can do next. */
  readonly hint?: string;
  /** The error behind this one. */
  readonly cause?: unknown;
  /** More facts, such as a `length` and its `limit`. */
  readonly [fact: string]: unknown;
}

/**
 * An error of the outside world with a stable code; the message names what, where and what to do.
 */
export class Fault extends Error {
  /** Always "Fault". */
  override readonly name = "Fault";
  /** The kind of fault. Compare this, and not the message. */
  readonly code: FaultCode;
  /** The place, the hint and other facts. */
  readonly detail: FaultDetail;

  /** The place and the hint of `detail` are added to the message. */
  constructor(code: FaultCode, message: string, detail: FaultDetail = {}) {
    const where = detail.where === undefined ? "" : ` (${detail.where})`;
    const hint = detail.hint === undefined ? "" : `; ${detail.hint}`;
    super(`${message}${where}${hint}`, detail.cause === undefined ? {} : { cause: detail.cause });
    this.code = code;
    this.detail = detail;
  }
}

/** Whether `error` is a {@link Fault}, with this code if one is given. */
export function isFault(error: unknown, code?: FaultCode): error is Fault {
  return error instanceof Fault && (code === undefined || error.code === code);
}

/** The result of `work`, or the fault that it throws. Any other error is thrown on. */
export function orFault<T>(work: () => T): T | Fault {
  try {
    return work();
  } catch (error) {
    if (!isFault(error)) throw error;
    return error;
  }
}

/** The message without the place and the hint. */
export function plainReason({ message, detail: { where, hint } }: Fault): string {
  const tail = (where === undefined ? 0 : where.length + 3) +
    (hint === undefined ? 0 : hint.length + 2);
  return message.slice(0, message.length - tail);
}

/** The exit codes of Java's servers (operations.md 7). */
export const ExitCode = {
  done: 0,
  unexpected: 1,
  invocation: 2,
  dataDir: 3,
  admin: 4,
  /** Not Java's, and never a server's: a check has found no error, but cannot say yes. */
  doubt: 5,
  disk: 10,
  commitMismatch: 12,
  quorumPacket: 13,
  electionPort: 14,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** Why a disk takes no new file. */
export type DiskObstacle = "full" | "no-inodes" | "read-only" | "failing";
