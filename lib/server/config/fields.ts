// The types of the settings in each table of keys. JSR does not infer the types of a public API.
// The type checker refuses a table whose rows differ from its fields here.

import type { Key } from "./values.ts";

/** One row for each field. */
export type Table<Fields> = { readonly [F in keyof Fields]: Key<Fields[F]> };

export interface NamedFields {
  dataDir: string | null;
  dataLogDir: string | null;
  clientPort: number | null;
  clientPortAddress: string | null;
  secureClientPort: number | null;
  secureClientPortAddress: string | null;
  clientPortListenBacklog: number;
  tickTimeMs: number;
  maxClientCnxns: number;
  minSessionTimeoutMs: number;
  maxSessionTimeoutMs: number;
  initLimitTicks: number;
  syncLimitTicks: number;
  connectToLearnerMasterLimitTicks: number;
  electionAlg: number;
  quorumListenOnAllIPs: boolean;
  peerType: string;
  syncEnabled: boolean;
  observerMasterPort: number;
  dynamicConfigFile: string | null;
  snapRetainCount: number;
  purgeIntervalMs: number;
  standaloneEnabled: boolean;
  reconfigEnabled: boolean;
  sslQuorum: boolean;
  portUnification: boolean;
  sslQuorumReloadCertFiles: boolean;
  quorumSaslEnabled: boolean;
  quorumServerRequireSasl: boolean;
  quorumLearnerRequireSasl: boolean;
  quorumServicePrincipal: string;
  quorumLearnerLoginContext: string;
  quorumServerLoginContext: string;
  metricsProviderClass: string;
  multiAddressEnabled: boolean;
  oraclePath: string | null;
  localSessionsEnabled: boolean;
  localSessionsUpgradingEnabled: boolean;
}

export interface AccessFields {
  adminEnabled: boolean;
  adminAddress: string;
  adminPort: number;
  adminIdleTimeoutMs: number;
  adminCommandUrl: string;
  adminConsoleTree: boolean;
  adminConsoleHosts: string;
  quorumAllowedNames: readonly string[];
  adminPortUnification: boolean;
  adminForceHttps: boolean;
  adminNeedClientAuth: boolean;
  adminSnapshotEnabled: boolean;
  adminRestoreEnabled: boolean;
  adminRateLimitIntervalMs: number;
  skipAcl: boolean;
  superUser: string | null;
  letAnySaslUserDoX: string | null;
  digestAuthEnabled: boolean;
  superDigest: string | null;
  digestAlgorithm: string;
  x509SuperUser: string | null;
  saslSuperPassword: string | null;
  ensembleNames: readonly string[];
  requireClientSasl: boolean;
  enforceAuthEnabled: boolean;
  enforceAuthSchemes: readonly string[];
  allowSaslFailedClients: boolean;
  saslServerContext: string;
  jaasConfigPath: string | null;
  removeHostFromPrincipal: boolean;
  removeRealmFromPrincipal: boolean;
  nameRules: string;
  kerberosConfigPath: string | null;
  listensOnIpv4Only: boolean;
  prefersIpv6: string;
  kerberosServerRealm: string | null;
  fipsMode: boolean;
}

export interface ClientFields {
  maxClientHoldTimeMs: number;
  usageEnabled: boolean;
  slowRequestThresholdMs: number;
  maxCnxns: number;
  clientTcpKeepAlive: boolean;
  sessionlessCnxnTimeoutMs: number;
  clientPortUnification: boolean;
  outstandingHandshakeLimit: number;
  ackLoggingFrequency: number;
  enableEagerAclCheck: boolean;
  globalOutstandingLimit: number;
  largeRequestThreshold: number;
  multiReadMaxOps: number;
  multiReadMaxBytes: number;
  largeRequestMaxBytes: number;
  fourLetterWords: readonly string[];
  throttleTokens: number;
  throttleFillTimeMs: number;
  throttleFillCount: number;
  throttleFreezeTimeMs: number;
  throttleDropIncrease: number;
  throttleDropDecrease: number;
  throttleDecreaseRatio: number;
  throttleWeightEnabled: boolean;
  throttleGlobalWeight: number;
  throttleRenewWeight: number;
  throttleLocalWeight: number;
  requestThrottleMax: number;
  throttledOpWaitMs: number;
}

export interface SystemFields {
  snapCount: number;
  snapSizeLimitKb: number;
  txnLogSizeLimitKb: number;
  preAllocSizeKb: number;
  diskReserveKb: number;
  maxDataMemoryKb: number;
  maxWatchMemoryKb: number;
  maxPagedMemoryKb: number;
  maxTableSize: number;
  maxSessions: number;
  allowDiscontinuousProposals: boolean;
  forceSync: boolean;
  fsyncWarningThresholdMs: number;
  flushDelayMs: number;
  maxBatchSize: number;
  commitLogCount: number;
  snapshotSizeFactor: number;
  forceSnapshotSync: boolean;
  snapshotCompression: "" | "gz" | "snappy";
  snapshotTrustEmpty: boolean;
  dataDirAutocreate: boolean;
  dbAutocreate: boolean;
  serializeLastProcessedZxid: boolean;
  digestEnabled: boolean;
  closeSessionTxnEnabled: boolean;
  extendedTypesEnabled: boolean;
  emulate353TtlNodes: boolean;
  juteMaxBuffer: number;
  juteMaxBufferExtra: number;
  readOnlyModeEnabled: boolean;
  containerCheckIntervalMs: number;
  containerMaxPerMinute: number;
  containerMaxNeverUsedMs: number;
  leaderServes: boolean;
  usesEpoll: boolean;
  electionConnectTimeoutMs: number;
  quorumCnxnTimeoutMs: number;
  electionPortBindRetry: number;
  tcpKeepAlive: boolean;
  minNotificationIntervalMs: number;
  maxNotificationIntervalMs: number;
  maxTimeToWaitForEpochMs: number;
  zxidCounterMax: number;
  backlogBytes: number;
  maxConcurrentSnapSyncs: number;
  maxConcurrentDiffSyncs: number;
  leaderConnectDelayMs: number;
  observerSyncEnabled: "true" | "false" | null;
  observerReconnectDelayMs: number;
  observerElectionDelayMs: number;
  enforceQuota: boolean;
  auditEnabled: boolean;
  auditFile: string | null;
  logDir: string;
  logLevel: string;
}

export interface TlsFields {
  keyStoreLocation: string | null;
  keyStorePassword: string;
  keyStorePasswordPath: string | null;
  keyStoreType: "PEM" | "JKS" | "PKCS12" | null;
  trustStoreLocation: string | null;
  trustStorePassword: string;
  trustStorePasswordPath: string | null;
  trustStoreType: "PEM" | "JKS" | "PKCS12" | null;
  clientKeyStoreLocation: string | null;
  clientKeyStorePassword: string;
  clientKeyStorePasswordPath: string | null;
  clientKeyStoreType: "PEM" | "JKS" | "PKCS12" | null;
  serverTrustStoreLocation: string | null;
  serverTrustStorePassword: string;
  serverTrustStorePasswordPath: string | null;
  serverTrustStoreType: "PEM" | "JKS" | "PKCS12" | null;
  protocol: "TLS" | "TLSv1.2" | "TLSv1.3" | null;
  enabledProtocols: string | null;
  cipherSuites: string | null;
  hostnameVerification: boolean;
  clientHostnameVerification: boolean;
  allowReverseDnsLookup: boolean;
  crl: boolean;
  ocsp: boolean;
  clientAuth: "none" | "want" | "need";
  handshakeDetectionTimeoutMs: number;
}
