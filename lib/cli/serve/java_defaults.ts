// Knows in which releases Java is stricter by default than zkpeer, which also replaces older ones.
// For each such default, a rehearsal names the setting that makes both equal. The facts are in
// operations.md 1.8 and tls-sasl.md 2, 3 and 6.

import type { Config } from "../../server/config/config.ts";
import { keyNamed } from "../../server/config/keys_access.ts";
import { compareVersions } from "../../host/launch/java.ts";
import { clientsUseTls, hasNoKeyForNames, membersUseTls } from "../../host/wiring/tls_settings.ts";
import { type Loss, valueIn, type Weight } from "./losses.ts";

/** The last release of each line whose keys and defaults were compared with ours. */
export const NEWEST_KNOWN: readonly string[] = [
  "3.4.14",
  "3.5.10",
  "3.6.4",
  "3.7.2",
  "3.8.7",
  "3.9.7",
  "3.10.0",
];

/** An old line gets mends for security too, so 3.9.8 counts as newer. */
export function isNewerThanKnown(release: string): boolean {
  const line = release.replace(/\d+$/, "");
  const known = NEWEST_KNOWN.find((one) => one.startsWith(line));
  return compareVersions(release, known ?? NEWEST_KNOWN[NEWEST_KNOWN.length - 1]) > 0;
}

interface Situation {
  readonly config: Config;
  /** Whether the running release is this one or a later one. */
  since(release: string): boolean;
  /** Whether our configuration or the running server sets a key. Then no default counts. */
  isSet(key: string): boolean;
  /** Whether the ports were compared by their sockets, which tell more than a default. */
  readonly hasSockets: boolean;
}

interface Default {
  readonly key: string;
  /** Java's default. */
  readonly value: string;
  /** What a swap would open or lose. */
  readonly what: string;
  readonly weight: Weight;
  applies(situation: Situation): boolean;
}

/** Before 3.5.0 there is no AdminServer, and from 3.10.0 on it is off. */
const lacksAdmin = ({ since, isSet }: Situation): boolean =>
  !since("3.5.0") || (since("3.10.0") && !isSet("admin.enableServer"));

/** FIPS mode skips Java's check from 3.8.2 to 3.9.5. It is on by default from 3.9.0 on. */
const checksAllNames = ({ config, since, isSet }: Situation): boolean =>
  membersUseTls(config) && hasNoKeyForNames(config) &&
  (since("3.9.6") || !since("3.8.2") || (!since("3.9.0") && !isSet("fips-mode")));

const DEFAULTS: readonly Default[] = [
  {
    key: "admin.enableServer",
    value: "false",
    what: "the AdminServer, on port PORT",
    weight: "opens",
    applies: (now) => !now.hasSockets && lacksAdmin(now),
  },
  ...["snapshot", "restore"].map((command): Default => ({
    key: `admin.${command}.enabled`,
    value: "false",
    what: `the AdminServer's command ${command}`,
    weight: "opens",
    applies: ({ config, since }) => config.adminEnabled && !since("3.9.0"),
  })),
  {
    key: "ssl.quorum.hostnameVerification",
    value: "true",
    what: "the members' ports to certificates that do not name their sender",
    weight: "opens",
    applies: checksAllNames,
  },
  {
    key: "ssl.quorum.allowReverseDnsLookup",
    value: "false",
    what: "the members' ports to names from reverse DNS",
    weight: "opens",
    applies: ({ config, since }) =>
      membersUseTls(config) && config.quorumTls.hostnameVerification && since("3.10.0"),
  },
  {
    key: "ssl.enabledProtocols",
    value: "TLSv1.3",
    what: "the TLS port to TLSv1.2",
    weight: "opens",
    applies: ({ config, since, isSet }) =>
      clientsUseTls(config) && !isSet("ssl.protocol") && since("3.9.2") && !since("3.9.6"),
  },
  {
    key: "fips-mode",
    value: "true",
    what: "logins by DIGEST-MD5",
    weight: "opens",
    applies: ({ config, since }) => config.saslUsers !== null && since("3.9.6"),
  },
  {
    key: "multiRead.maxOps",
    value: "1000",
    what: "the limit for the reads of a multiRead",
    weight: "setting",
    applies: ({ since }) => since("3.9.7"),
  },
  {
    key: "multiRead.maxResponseBytes",
    value: "67108864",
    what: "the limit for the answer to a multiRead",
    weight: "setting",
    applies: ({ since }) => since("3.9.7"),
  },
  {
    key: "znode.container.maxNeverUsedIntervalMs",
    value: "300000",
    what: "the removal of containers that stay empty",
    weight: "setting",
    applies: ({ since }) => since("3.10.0"),
  },
];

/** `javaFlags`: the arguments of the running server. */
export function changedDefaults(
  config: Config,
  release: string,
  javaFlags: readonly string[],
  hasSockets: boolean,
): Loss[] {
  const isOurs = (name: string): boolean =>
    config.effective.some(({ key, isSet }) => isSet && key.name === name);
  const isSet = (name: string): boolean =>
    isOurs(name) || valueIn(javaFlags, keyNamed(name)?.property ?? null) !== undefined;
  const since = (first: string): boolean => compareVersions(release, first) >= 0;
  const situation = { config, since, isSet, hasSockets };
  const defaults = DEFAULTS.filter(({ key, applies }) => !isSet(key) && applies(situation))
    .map(({ key, value, what, weight }): Loss => [
      what.replace("PORT", String(config.adminPort)),
      `Java ${release} differs by default; ${adviceFor(key, value)}`,
      weight,
    ]);
  const stores = ["ssl", "ssl.quorum"].filter((side) =>
    isOurs(`${side}.server.trustStore.location`) && !since("3.10.0")
  ).map((side): Loss => [
    `the ports to those whom ${side}.server.trustStore accepts`,
    `Java ${release} ignores that store; remove ${side}.server.trustStore.location`,
    "opens",
  ]);
  return [...stores, ...defaults, ...metricNames(situation, release)];
}

function metricNames({ config, since }: Situation, release: string): Loss[] {
  const isChosen = config.metricsSettings.has("naming");
  if (config.prometheus === null || isChosen || !since("3.10.0")) return [];
  return [[
    "the names of counters in Prometheus, so dashboards go empty",
    `Java ${release} ends them in _total; set metricsProvider.naming=total`,
    "setting",
  ]];
}

function adviceFor(key: string, value: string): string {
  // zkpeer does not start with this value and passwords.
  if (key === "fips-mode") return "remove the passwords from the JAAS file";
  const isFlagOnly = keyNamed(key)?.property === key;
  return isFlagOnly ? `add -D${key}=${value} to SERVER_JVMFLAGS` : `set ${key}=${value}`;
}
