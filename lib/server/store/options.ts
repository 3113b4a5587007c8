// The options of the store. They have the names of Config (lib/server/config/config.ts), so that a Config
// can be passed as it is. Meaning and defaults: storage.md 12.

import type { Random } from "../../base/random.ts";
import type { Trace } from "../../base/trace.ts";
import type { Clock, Disk } from "../../ports.ts";

export interface StoreOptions {
  /** A member of an ensemble never waits for its disk while it serves. */
  readonly mode?: "standalone" | "quorum";
  /** It observes an ensemble that does not name it. */
  readonly isUnlisted?: boolean;
  /** How many bytes may wait for a flush that hangs; see StoreHandler.overrun. */
  readonly unflushedBytesMax?: number;
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly dataDirAutocreate: boolean;
  readonly dbAutocreate: boolean;
  /** Without the file `initialize`, an empty folder stays empty: see emptiness.ts. */
  readonly waitsWhenEmpty?: boolean;
  readonly snapshotTrustEmpty: boolean;
  readonly snapshotCompression: "" | "gz" | "snappy";
  readonly serializeLastProcessedZxid: boolean;
  readonly digestEnabled: boolean;
  readonly snapCount: number;
  readonly snapSizeLimitKb: number;
  readonly preAllocSizeKb: number;
  readonly txnLogSizeLimitKb: number;
  readonly forceSync: boolean;
  readonly fsyncWarningThresholdMs: number;
  readonly flushDelayMs: number;
  readonly maxBatchSize: number;
  readonly commitLogCount: number;
  readonly commitLogBytes?: number;
  readonly snapshotSizeFactor: number;
  /** Caps the bytes of log that a positive `snapshotSizeFactor` allows. */
  readonly diffBytes?: number;
  /** Start in spite of gaps in the log, as Java before 3.9.4 did. */
  readonly allowDiscontinuousProposals?: boolean;
  /**
   * With less free space than this (KiB), the store reports that writes should be refused; 0:
   * never.
   */
  readonly diskReserveKb?: number;
}

export interface StorePorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly note: Trace["note"];
  /** Called now and then while the disk is read, because no timer runs meanwhile. */
  readonly lookAtGarbage?: () => void;
  /** When a file was changed last, in wall-clock ms; null when it does not exist. */
  readonly fileTime?: (path: string) => number | null;
}
