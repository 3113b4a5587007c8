// The keys that zoo.cfg's own parser knows by name (operations.md 1.3), one row each. The rows are
// used for parsing, for `serve --check-config` and for the documentation. Property keys are in
// keys_system.ts, keys_clients.ts and keys_access.ts; dynamic_config.ts reads the lines `server.N`,
// `group.N` and `weight.N`. Must agree with QuorumPeerConfig.parseProperties.

import type { NamedFields, Table } from "./fields.ts";
import {
  bool,
  honoured,
  hoursMs,
  ignored,
  int,
  type Key,
  long,
  maybePort,
  name,
  parsed,
  port,
  text,
} from "./values.ts";

const NO_JVM = "there is no JVM that pauses";

/** Supported keys of operations.md 1.3, by the field of Config. Fields name their units. */
export const NAMED: Table<NamedFields> = {
  dataDir: parsed("dataDir", name, null, "S", "snapshots, myid and epoch files", {
    shown: "required",
  }),
  dataLogDir: parsed(
    "dataLogDir",
    name,
    null,
    "S",
    "transaction logs; best on a device of its own",
    {
      shown: "= dataDir",
    },
  ),
  clientPort: parsed(
    "clientPort",
    maybePort,
    null,
    "S",
    "plain client listener; 0 = any free port",
  ),
  clientPortAddress: parsed("clientPortAddress", name, null, "S", "bind address of clientPort", {
    shown: "any address",
  }),
  secureClientPort: parsed("secureClientPort", maybePort, null, "S", "TLS client listener", {
    remark: "needs no serverCnxnFactory",
  }),
  secureClientPortAddress: parsed(
    "secureClientPortAddress",
    name,
    null,
    "S",
    "bind address of the TLS listener",
    { shown: "any address" },
  ),
  clientPortListenBacklog: parsed(
    "clientPortListenBacklog",
    int(-1),
    -1,
    "S",
    "listen backlog; -1 = the system's",
  ),
  tickTimeMs: parsed("tickTime", int(1, 2147483647, "ms"), 3000, "A", "base unit of time"),
  maxClientCnxns: parsed(
    "maxClientCnxns",
    int(),
    60,
    "S",
    "connections per client address and listener; 0 = no limit",
    { isLive: true },
  ),
  minSessionTimeoutMs: parsed(
    "minSessionTimeout",
    int(-1, 2147483647, "ms"),
    -1,
    "A",
    "shortest session timeout",
    { shown: "2 * tickTime" },
  ),
  maxSessionTimeoutMs: parsed(
    "maxSessionTimeout",
    int(-1, 2147483647, "ms"),
    -1,
    "A",
    "longest session timeout",
    { shown: "20 * tickTime" },
  ),
  initLimitTicks: parsed(
    "initLimit",
    int(0, 2147483647, "ticks"),
    0,
    "L",
    "time for a learner to connect and catch up",
    { shown: "required in an ensemble" },
  ),
  syncLimitTicks: parsed(
    "syncLimit",
    int(0, 2147483647, "ticks"),
    0,
    "A",
    "how far a learner may lag before its link is dropped",
    { shown: "required in an ensemble" },
  ),
  connectToLearnerMasterLimitTicks: parsed(
    "connectToLearnerMasterLimit",
    int(0, 2147483647, "ticks"),
    0,
    "S",
    "time to connect to the leader, without the sync",
    { shown: "= initLimit" },
  ),
  electionAlg: parsed("electionAlg", int(), 3, "A", "election algorithm; only 3 exists"),
  quorumListenOnAllIPs: parsed(
    "quorumListenOnAllIPs",
    bool,
    false,
    "S",
    "bind quorum and election ports on the wildcard address",
  ),
  peerType: parsed(
    "peerType",
    text,
    "participant",
    "S",
    "participant or observer; the server.N line wins",
  ),
  syncEnabled: parsed("syncEnabled", bool, true, "S", "an observer keeps a log and snapshots"),
  observerMasterPort: parsed(
    "observerMasterPort",
    port,
    0,
    "A",
    "port on which followers serve observers; 0 = only the leader serves them",
  ),
  dynamicConfigFile: parsed("dynamicConfigFile", name, null, "S", "file with the membership"),
  snapRetainCount: parsed(
    "autopurge.snapRetainCount",
    int(),
    3,
    "S",
    "snapshots to keep when purging",
    {
      adjust: (value) =>
        value < 3
          ? { value: 3, why: "Invalid autopurge.snapRetainCount: at least 3 are kept" }
          : null,
    },
  ),
  purgeIntervalMs: parsed(
    "autopurge.purgeInterval",
    hoursMs,
    0,
    "S",
    "time between purges of old snapshots and logs; 0 = never",
  ),
  standaloneEnabled: parsed(
    "standaloneEnabled",
    bool,
    true,
    "A",
    "one voter makes a standalone server instead of a quorum of one",
  ),
  reconfigEnabled: parsed(
    "reconfigEnabled",
    bool,
    false,
    "L",
    "membership may change at run time; members move to a dynamic file",
  ),
  sslQuorum: parsed("sslQuorum", bool, false, "A", "TLS on quorum and election links"),
  portUnification: parsed(
    "portUnification",
    bool,
    false,
    "A",
    "accept both TLS and plain links on the quorum ports",
  ),
  sslQuorumReloadCertFiles: parsed(
    "sslQuorumReloadCertFiles",
    bool,
    false,
    "S",
    "reload the quorum key and trust files when they change",
  ),
  quorumSaslEnabled: parsed(
    "quorum.auth.enableSasl",
    bool,
    false,
    "A",
    "SASL between members",
  ),
  quorumServerRequireSasl: parsed(
    "quorum.auth.serverRequireSasl",
    bool,
    false,
    "A",
    "refuse members that do not authenticate",
  ),
  quorumLearnerRequireSasl: parsed(
    "quorum.auth.learnerRequireSasl",
    bool,
    false,
    "A",
    "outgoing quorum links must authenticate",
  ),
  quorumServicePrincipal: parsed(
    "quorum.auth.kerberos.servicePrincipal",
    text,
    "zkquorum/localhost",
    "S",
    "Kerberos principal of the member to connect to; _HOST stands for its host name",
  ),
  quorumLearnerLoginContext: parsed(
    "quorum.auth.learner.saslLoginContext",
    text,
    "QuorumLearner",
    "S",
    "JAAS section of the dialling side",
  ),
  quorumServerLoginContext: parsed(
    "quorum.auth.server.saslLoginContext",
    text,
    "QuorumServer",
    "S",
    "JAAS section of the accepting side",
  ),
  metricsProviderClass: parsed(
    "metricsProvider.className",
    text,
    "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
    "S",
    "metrics provider by Java's class name: Default, Null or Prometheus",
  ),
  multiAddressEnabled: honoured(
    "multiAddress.enabled",
    bool,
    false,
    "A",
    "several addresses per member; changes the first election message",
    { remark: "Java also wants -Dzookeeper.multiAddress.enabled=true for the member lines" },
  ),
  oraclePath: parsed(
    "oraclePath",
    name,
    null,
    "A",
    "with two voters: a file whose first byte 1 lets this server lead without the other one",
  ),
  localSessionsEnabled: parsed(
    "localSessionsEnabled",
    bool,
    false,
    "A",
    "sessions that live on one server until they need an ephemeral node",
  ),
  localSessionsUpgradingEnabled: parsed(
    "localSessionsUpgradingEnabled",
    bool,
    false,
    "A",
    "a local session becomes global when it creates an ephemeral node",
  ),
};

/** Other keys of operations.md 1.3: they have no effect here, or we refuse some of their values. */
export const NAMED_REST: readonly Key[] = [
  ignored("jvm.pause.monitor", bool, false, "S", NO_JVM, { property: null }),
  ignored("jvm.pause.sleep.time.ms", long(1, "ms"), 500, "S", NO_JVM, { property: null }),
  ignored("jvm.pause.info-threshold.ms", long(0, "ms"), 1000, "S", NO_JVM, { property: null }),
  ignored("jvm.pause.warn-threshold.ms", long(0, "ms"), 10000, "S", NO_JVM, { property: null }),
  ignored(
    "multiAddress.reachabilityCheckEnabled",
    bool,
    true,
    "S",
    "the addresses of a member are dialled in turn, without a check before",
    { property: null },
  ),
  ignored(
    "multiAddress.reachabilityCheckTimeoutMs",
    int(0, 2147483647, "ms"),
    1000,
    "S",
    "the addresses of a member are dialled in turn, without a check before",
    { property: null },
  ),
  ignored(
    "quorum.cnxn.threads.size",
    int(),
    20,
    "S",
    "links are set up without threads",
    { property: null },
  ),
];

/** The allowed values of `metricsProvider.className`. */
export const METRICS_PROVIDERS: ReadonlyMap<string, "default" | "null" | "prometheus"> = new Map([
  ["org.apache.zookeeper.metrics.impl.DefaultMetricsProvider", "default"],
  ["org.apache.zookeeper.metrics.impl.NullMetricsProvider", "null"],
  ["org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider", "prometheus"],
]);
