// Counts the requests of one client connection for the findings, in a few numbers.

import { longOf, type SessionId, type Zxid } from "../../../base/ids.ts";
import { ErrorCode, isWrite, OpCode } from "../../../codec/txn/opcodes.ts";
import { NO_PATH } from "../paths.ts";

/** A lower limit than the default is rarely below this. */
export const LARGE_MIN = 1000;

/** A prime, so that the samples do not keep step with a loop. */
const SAMPLE = { every: 61, most: 64 };

export interface LargePacket {
  readonly isReply: boolean;
  readonly xid: number;
  readonly op: number;
  /** For a multi, where most of its bytes go. */
  readonly path: number;
  readonly length: number;
  readonly time: number;
}

export class Tally {
  /** The session in the connect request: 0 for a new one, null if it was not captured. */
  asked: SessionId | null = null;
  askedTimeoutMs = 0;
  /** The newest zxid that the client had seen when it connected. */
  zxidSeen: Zxid = 0n;
  /** As the server has granted it; null without a connect response. */
  timeoutMs: number | null = null;
  /** The client has asked to close its session, or the server has refused it. */
  isEnding = false;
  /** When the server sent an error after which it closes the connection. */
  fatalTime = -Infinity;
  /** Of the last reply that had a zxid. */
  zxidHigh = 0;
  zxidLow = 0;
  zxidTime = -Infinity;
  /** The last create was of an ephemeral znode, and of a sequential one. */
  isEphemeral = false;
  isSequential = false;
  hasWritten = false;
  /** The most BADVERSIONs in a row, and those since the last write that succeeded. */
  conflictsMax = 0;
  conflicts = 0;
  /** Of the last request that was no ping: op and path, and when one was last answered. */
  lastOp = 0;
  lastPath = NO_PATH;
  lastAnswered = NaN;
  /** The user as whom it has logged in. */
  login: string | null = null;
  /** It has created an ephemeral znode. */
  hasEphemeral = false;
  /** The watches that it has set in the capture, and still has. */
  watches = 0;
  /** The watch events that it has got. */
  events = 0;
  /** The paths of some of its last reads. */
  readonly samples: number[] = [];
  reads = 0;
  writes = 0;
  /** The majority vote of Boyer and Moore: this request was sent at least `lead` times. */
  op = 0;
  path = NO_PATH;
  lead = 0;
  /** The last packet over {@link LARGE_MIN}. */
  large: LargePacket | null = null;

  get zxid(): Zxid {
    return longOf(this.zxidHigh, this.zxidLow);
  }

  /** A write was answered. */
  result(op: number, error: number): void {
    if (error === ErrorCode.BADVERSION) {
      this.conflictsMax = Math.max(this.conflictsMax, ++this.conflicts);
    } else if (error === 0 && op !== OpCode.closeSession) {
      this.hasWritten = true;
      this.conflicts = 0;
    }
  }

  request(op: number, path: number): void {
    // A client that goes on has accepted the reply.
    if (this.large?.isReply === true) this.large = null;
    if (op === OpCode.ping) return;
    this.lastOp = op;
    this.lastPath = path;
    if (isWrite(op)) this.writes += 1;
    else if (++this.reads % SAMPLE.every === 0) {
      this.samples[(this.reads / SAMPLE.every - 1) % SAMPLE.most] = path;
    }
    if (this.lead === 0) {
      this.op = op;
      this.path = path;
    }
    this.lead += op === this.op && path === this.path ? 1 : -1;
  }
}
