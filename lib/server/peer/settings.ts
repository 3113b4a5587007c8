// Makes the options of every part of the server from one Config. No other file knows both. What a
// role needs beyond its configuration (epochs, zxids) is added where the role is made.

import type { ClientPort } from "../admin/hiding.ts";
import type { PagesOptions } from "../admin/routes.ts";
import { clientName, parseNameRules } from "../auth/kerberos_names.ts";
import type { NameRule } from "../auth/mechanism.ts";
import type { AuthOptions } from "../auth/options.ts";
import { type Address, isLoopback } from "../../base/address.ts";
import { COUNTER_MAX, type Epoch, type Sid } from "../../base/ids.ts";
import type { PrepareOptions } from "../requests/prepare.ts";
import type { ReconfigPlanner } from "../requests/request.ts";
import type { ServerOptions } from "../requests/options.ts";
import type { TreeOptions } from "../tree/tree.ts";
import type { Electorate } from "../zab/election/election.ts";
import { type MayStandAlone, Quorums } from "../zab/quorums.ts";
import type { Config, Membership } from "../config/config.ts";
import { configText } from "../config/config.ts";
import { PLAIN } from "../config/keys_access.ts";
import { PACKET_BUFFER_MAX } from "../../codec/wire/learner.ts";
import type { MemberSaslOptions } from "./links/member_sasl.ts";
import { PEER_PACKET_MAX } from "./links/packet_link.ts";
import type { ElectionPlace, ElectionServiceOptions } from "./links/election.ts";
import type { LeaderRoleOptions } from "./roles/leader.ts";
import type { LearnerRoleOptions } from "./roles/learner.ts";

export function authOptions(config: Config): AuthOptions {
  const enforced = config.requireClientSasl
    ? ["sasl"] // with both, Java ignores the list
    : config.enforceAuthEnabled
    ? config.enforceAuthSchemes
    : null;
  return {
    skipACL: config.skipAcl,
    digestEnabled: config.digestAuthEnabled,
    digestAlg: config.digestAlgorithm,
    superDigest: config.superDigest,
    saslEnabled: config.authSchemes.has("sasl"),
    letAnySaslUserDoX: config.letAnySaslUserDoX,
    saslSuperUsers: [...config.superUsers],
    x509Enabled: config.authSchemes.has("x509") || config.secureClient !== null ||
      config.clientPortUnification,
    x509SuperUser: config.x509SuperUser,
    ensembleEnabled: config.authSchemes.has("ensemble"),
    ensembleAuthNames: config.ensembleNames.length > 0 ? config.ensembleNames : null,
    enforcedSchemes: enforced,
  };
}

/** How names of clients are made from Kerberos principals. */
export function clientNames(config: Config, defaultRealm: string): NameRule {
  const names = {
    rules: parseNameRules(config.nameRules),
    removesHost: config.removeHostFromPrincipal,
    removesRealm: config.removeRealmFromPrincipal,
  };
  return (principal, asked) => clientName(principal, asked, names, defaultRealm);
}

/** The users of the JAAS file as whom clients may authenticate. */
export const saslLogins = (config: Config): Pick<ServerOptions, "saslUsers" | "saslNames"> => ({
  saslUsers: config.saslUsers,
  saslNames: config.saslUsers === null ? null : clientNames(config, config.saslUsersRealm),
});

/** Null: members do not use SASL. */
export function memberSaslOptions(config: Config): MemberSaslOptions | null {
  const { memberLogins, quorumServerRequireSasl, quorumLearnerRequireSasl } = config;
  if (memberLogins === null || config.mode === "standalone") return null;
  const isRequired = quorumServerRequireSasl;
  if ("accepting" in memberLogins) {
    const hosts = [...config.membership.members.values()].flatMap(({ addresses }) =>
      addresses.map(({ host }) => host)
    );
    return { hosts: new Set(hosts), isRequired, authenticates: quorumLearnerRequireSasl };
  }
  const { users, own } = memberLogins;
  return { users, isRequired, login: quorumLearnerRequireSasl ? own : null };
}

/** This member's share of the limit on queued requests (client.md 8.7). */
function outstandingShare(config: Config): number {
  const voters = votersOf(config.membership).length;
  const limit = config.globalOutstandingLimit;
  return voters > 2 ? Math.max(1, Math.floor(limit / (voters - 1))) : limit;
}

export const votersOf = (membership: Membership): Sid[] =>
  [...membership.members.values()].filter((m) => m.role === "participant").map((m) => m.sid);

export function serverOptions(config: Config): ServerOptions {
  const auth = authOptions(config);
  return {
    tickTimeMs: config.tickTimeMs,
    minSessionTimeoutMs: config.minSessionTimeoutMs,
    maxSessionTimeoutMs: config.maxSessionTimeoutMs,
    listensOnLoopbackOnly: [config.client, config.secureClient]
      .every((at) => at === null || isLoopback(at.host ?? "")),
    frameLimit: config.juteMaxBuffer,
    recordLimit: recordLimit(config),
    auth,
    ...saslLogins(config),
    keepsSaslFailures: config.allowSaslFailedClients,
    eagerAclCheck: config.enableEagerAclCheck,
    localSessions: config.localSessionsEnabled,
    localSessionsUpgrading: config.localSessionsUpgradingEnabled,
    sessionlessTimeoutMs: config.sessionlessCnxnTimeoutMs,
    reapIntervalMs: config.containerCheckIntervalMs,
    reapsPerMinute: config.containerMaxPerMinute,
    neverUsedContainerMs: config.containerMaxNeverUsedMs,
    countsUsage: config.usageEnabled,
    slowRequestMs: config.slowRequestThresholdMs,
    throttle: {
      maxClientCnxns: config.maxClientCnxns,
      maxCnxns: config.maxCnxns,
      outstandingLimit: outstandingShare(config),
      maxRequests: config.requestThrottleMax,
      throttledOpWaitMs: config.throttledOpWaitMs,
      largeRequestThreshold: config.largeRequestThreshold,
      largeRequestMaxBytes: config.largeRequestMaxBytes,
      multiReadMaxOps: config.multiReadMaxOps,
      multiReadMaxBytes: config.multiReadMaxBytes,
      tokens: config.throttleTokens,
      tokenFillMs: config.throttleFillTimeMs,
      tokenFillCount: config.throttleFillCount,
      freezeMs: config.throttleFreezeTimeMs,
      dropIncrease: config.throttleDropIncrease,
      dropDecrease: config.throttleDropDecrease,
      decreaseRatio: config.throttleDecreaseRatio,
      weightsEnabled: config.throttleWeightEnabled,
      globalWeight: config.throttleGlobalWeight,
      renewWeight: config.throttleRenewWeight,
      localWeight: config.throttleLocalWeight,
    },
  };
}

/** Longest string or buffer inside a record: the frame limit and its extra (client.md 1.2). */
export const recordLimit = (config: Config): number =>
  Math.min(0x7fffffff, config.juteMaxBuffer + Math.max(1024, config.juteMaxBufferExtra));

export function prepareOptions(
  config: Config,
  reconfig: ReconfigPlanner | null,
  quotaExceeded: (path: string) => void,
  othersApply: boolean,
): PrepareOptions {
  return {
    auth: authOptions(config),
    owners: {
      extendedTypes: config.extendedTypesEnabled,
      emulate353Ttl: config.emulate353TtlNodes,
    },
    digests: config.digestEnabled,
    closeSessionPaths: config.closeSessionTxnEnabled,
    othersApply,
    enforceQuota: config.enforceQuota,
    quotaExceeded,
    reconfigEnabled: config.reconfigEnabled,
    reconfig,
    // What every server accepts by default. A leader learns whether its learners accept more
    // (large_writes.ts).
    recordLimit: othersApply
      ? Math.min(recordLimit(config), PACKET_BUFFER_MAX)
      : recordLimit(config),
  };
}

export function adminPagesOptions(config: Config): PagesOptions {
  return {
    commandUrl: config.adminCommandUrl,
    auth: authOptions(config),
    ...saslLogins(config),
    snapshotEnabled: config.adminSnapshotEnabled,
    restoreEnabled: config.adminRestoreEnabled,
    serializeLastZxid: config.serializeLastProcessedZxid,
    rateLimitIntervalMs: config.adminRateLimitIntervalMs,
    ownHosts: [
      config.adminAddress,
      ...[config.client, config.secureClient].flatMap((at) => at?.host ?? []),
      ...quorumAddresses(config.membership, config.sid).map(({ host }) => host),
    ],
  };
}

/** The client ports of a server that listens at these hosts. It lacks one that is undefined. */
export function clientPortsAt(config: Config, plain?: string, secure?: string): ClientPort[] {
  const ports: ClientPort[] = [];
  if (plain !== undefined) ports.push({ host: plain, needsCertificate: false });
  if (secure !== undefined) {
    ports.push({ host: secure, needsCertificate: config.tls.clientAuth === "need" });
  }
  return ports;
}

export function treeOptions(
  config: Config,
  note: TreeOptions["note"],
  differs?: TreeOptions["differs"],
): TreeOptions {
  return {
    digest: config.digestEnabled,
    extendedTypes: config.extendedTypesEnabled,
    emulate353Ttl: config.emulate353TtlNodes,
    note,
    differs,
  };
}

/** Whether this server observes under that membership. */
export const observes = (config: Config, membership: Membership): boolean =>
  membership.members.get(config.sid)?.role === "observer";

/** The facts about the current memberships that an election needs. */
export function electorateOf(
  config: Config,
  committed: Membership,
  lastSeen: Membership | null,
  mayStandAlone: MayStandAlone | null = null,
): Electorate {
  const quorums = new Quorums(committed, lastSeen);
  const isObserver = observes(config, committed);
  return {
    sid: config.sid,
    voters: quorums.voters,
    // A server that joins acknowledges proposals before it is a voter. If the leader dies then, it
    // may have the longest history, and the voters may need its vote. So it must be able to lead.
    // (Java's does not stand, and such an ensemble stays without a leader.)
    isVoter: quorums.committed.isVoter(config.sid) ||
      (!isObserver && quorums.isVoter(config.sid)),
    isObserver,
    weightOf: (sid) => quorums.committed.weightOf(sid),
    isQuorum: (sids) => quorums.holds(sids),
    isLed: (sids) => quorums.committed.holds(sids),
    mayStandAlone,
    configText: configText(committed),
    configVersion: committed.version,
  };
}

/** Whether a member on an empty disk asks the others before it votes (empty_voter.ts). */
export function waitsWhenEmpty({ mode, isUnlisted, dbAutocreate, effective }: Config): boolean {
  const isSet = effective.some(({ key, isSet }) => isSet && key === PLAIN.dbAutocreate);
  return mode === "quorum" && !isUnlisted && !(isSet && dbAutocreate);
}

/**
 * The membership with the addresses of a server: the committed one, else the last-seen one. A
 * server that joins may lead before its reconfig is known to be committed (quorum.md 1.4).
 */
export const membershipNaming = (
  sid: Sid,
  committed: Membership,
  lastSeen: Membership | null,
): Membership => committed.members.has(sid) ? committed : lastSeen ?? committed;

/** Election addresses of a member, for dialling. */
export function electionAddresses(membership: Membership, sid: Sid): Address[] {
  const member = membership.members.get(sid);
  return member?.addresses.map(({ host, electionPort }) => ({ host, port: electionPort })) ?? [];
}

export function quorumAddresses(membership: Membership, sid: Sid): Address[] {
  const member = membership.members.get(sid);
  return member?.addresses.map(({ host, quorumPort }) => ({ host, port: quorumPort })) ?? [];
}

/** Where to listen: the configured addresses, or each of their ports on all addresses. */
export const bindAddresses = (config: Config, addresses: readonly Address[]): Address[] =>
  config.quorumListenOnAllIPs
    ? [...new Set(addresses.map(({ port }) => port))].map((port) => ({ host: "", port }))
    : [...addresses];

/** Where this server is found by elections under that membership; nowhere when it is not in it. */
export function electionPlace(config: Config, membership: Membership): ElectionPlace {
  const own = electionAddresses(membership, config.sid);
  return { bind: bindAddresses(config, own), advertise: own };
}

export function electionServiceOptions(config: Config): ElectionServiceOptions {
  const syncMs = config.syncLimitTicks * config.tickTimeMs;
  return {
    sid: config.sid,
    ...electionPlace(config, config.membership),
    multiAddress: config.multiAddressEnabled,
    connectTimeoutMs: config.electionConnectTimeoutMs,
    helloWithinMs: config.quorumCnxnTimeoutMs > 0 ? config.quorumCnxnTimeoutMs : syncMs,
    bindTries: config.electionPortBindRetry,
    clientPorts: unlistedClientPorts(config),
    keepAlive: config.tcpKeepAlive,
    minNotificationMs: config.minNotificationIntervalMs,
    maxNotificationMs: config.maxNotificationIntervalMs,
    finalizeWaitMs: 200,
  };
}

/** The client ports that this member's own line does not name. */
function unlistedClientPorts({ sid, membership, client, secureClient }: Config): Address[] {
  const own = membership.members.get(sid);
  return [own?.clientPort ? null : client, own?.secureClientPort ? null : secureClient]
    .flatMap((at) => at === null ? [] : { host: at.host ?? "0.0.0.0", port: at.port });
}

export function leaderRoleOptions(
  config: Config,
  committed: Membership,
  lastSeen: Membership | null,
  epochFloor: Epoch,
  mayStandAlone: MayStandAlone | null = null,
): LeaderRoleOptions {
  const { sid } = config;
  return {
    sid,
    epochFloor,
    bind: bindAddresses(
      config,
      quorumAddresses(membershipNaming(sid, committed, lastSeen), sid),
    ),
    committed,
    lastSeen,
    configText: configText(lastSeen ?? committed),
    firstConfigText: config.reconfigEnabled && committed.version === 0n && lastSeen === null
      ? (version) => configText({ ...committed, version })
      : null,
    tickMs: config.tickTimeMs,
    initLimit: config.initLimitTicks,
    syncLimit: config.syncLimitTicks,
    snapSyncsMax: config.maxConcurrentSnapSyncs,
    diffSyncsMax: config.maxConcurrentDiffSyncs,
    maxTimeToWaitForEpochMs: config.maxTimeToWaitForEpochMs || -1,
    backlogBytes: config.backlogBytes,
    counterMax: BigInt(Math.min(config.zxidCounterMax, Number(COUNTER_MAX))),
    mayStandAlone,
    forceSnapshot: config.forceSnapshotSync,
    packetLimit: recordLimit(config),
    keepAlive: config.tcpKeepAlive,
    servesClients: config.leaderServes,
    ackSampling: config.ackLoggingFrequency,
  };
}

/** Where a follower serves observers: its quorum addresses, with another port. */
export const observerMasterAddresses = (
  config: Config,
  membership: Membership,
  sid: Sid,
): Address[] =>
  quorumAddresses(membership, sid).map(({ host }) => ({ host, port: config.observerMasterPort }));

/** How this server serves observers while it follows: nearly as it would as their leader. */
export function observerPortOptions(config: Config, committed: Membership): LeaderRoleOptions {
  const addresses = observerMasterAddresses(config, committed, config.sid);
  return {
    ...leaderRoleOptions(config, committed, null, 0n),
    bind: bindAddresses(config, addresses),
  };
}

export function learnerRoleOptions(
  config: Config,
  committed: Membership,
  leader: Sid,
  isObserver: boolean,
): LearnerRoleOptions {
  const connectTicks = config.connectToLearnerMasterLimitTicks || config.initLimitTicks;
  return {
    sid: config.sid,
    isObserver,
    leader,
    addresses: quorumAddresses(committed, leader),
    configVersion: committed.version,
    tickMs: config.tickTimeMs,
    initLimit: config.initLimitTicks,
    syncLimit: config.syncLimitTicks,
    logs: !isObserver || String(config.observerSyncEnabled ?? config.syncEnabled) === "true",
    connectWithinMs: connectTicks * config.tickTimeMs,
    connectPauseMs: config.leaderConnectDelayMs,
    connectAfterMs: 0,
    observers: null,
    packetLimit: PEER_PACKET_MAX,
  };
}
