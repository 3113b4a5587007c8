// Options for a store or a server that a test builds without a Config.

import type { AuthOptions } from "../../../lib/server/auth/mod.ts";
import type { ServerOptions } from "../../../lib/server/requests/options.ts";
import type { StoreOptions } from "../../../lib/server/store/options.ts";

export const storeDefaults = {
  dataDirAutocreate: true,
  dbAutocreate: true,
  snapshotTrustEmpty: false,
  snapshotCompression: "",
  serializeLastProcessedZxid: true,
  digestEnabled: true,
  snapCount: 100_000,
  snapSizeLimitKb: 4_194_304,
  preAllocSizeKb: 65_536,
  txnLogSizeLimitKb: -1,
  forceSync: true,
  fsyncWarningThresholdMs: 1000,
  flushDelayMs: 0,
  maxBatchSize: 1000,
  commitLogCount: 500,
  snapshotSizeFactor: 0.33,
} as const satisfies Omit<StoreOptions, "dataDir" | "dataLogDir">;

const JUTE_MAX_BUFFER = 0xfffff;

/** Java's defaults for everything that has one; `tickTimeMs` decides the session timeouts. */
export function defaultServerOptions(auth: AuthOptions, tickTimeMs = 3000): ServerOptions {
  return {
    tickTimeMs,
    minSessionTimeoutMs: 2 * tickTimeMs,
    maxSessionTimeoutMs: 20 * tickTimeMs,
    listensOnLoopbackOnly: false,
    frameLimit: JUTE_MAX_BUFFER,
    recordLimit: 2 * JUTE_MAX_BUFFER,
    auth,
    saslUsers: null,
    saslNames: null,
    keepsSaslFailures: false,
    eagerAclCheck: false,
    localSessions: false,
    localSessionsUpgrading: false,
    sessionlessTimeoutMs: 10_000,
    reapIntervalMs: 60_000,
    reapsPerMinute: 10_000,
    neverUsedContainerMs: 0,
    countsUsage: true,
    slowRequestMs: 250,
    throttle: {
      maxClientCnxns: 60,
      maxCnxns: 0,
      outstandingLimit: 1000,
      maxRequests: 0,
      throttledOpWaitMs: 0,
      largeRequestThreshold: -1,
      largeRequestMaxBytes: 100 * 1024 * 1024,
      multiReadMaxOps: 0,
      multiReadMaxBytes: 0,
      tokens: 0,
      tokenFillMs: 1,
      tokenFillCount: 1,
      freezeMs: -1,
      dropIncrease: 0.02,
      dropDecrease: 0.002,
      decreaseRatio: 0,
      weightsEnabled: false,
      globalWeight: 3,
      renewWeight: 2,
      localWeight: 1,
    },
  };
}
