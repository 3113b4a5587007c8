// Makes the configuration of an unlisted observer from a member's file or from a list of members.
// The observer uses none of a member's files and ports. It opens a port only when asked, and then
// with the TLS and SASL that the configuration sets for such a port.

import { type Address, isAnyHost } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import type { Random } from "../../../base/random.ts";
import {
  type Complaint,
  complaintText,
  type Config,
  type ConfigInput,
  type HostPort,
  loadConfig,
} from "../../config/config.ts";
import { drawUnlistedId } from "./ids.ts";

/** Like any default, a file and `--set` override these. */
const DEFAULTS = ["tickTime=2000", "initLimit=10", "syncLimit=10"];
const PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const REQUIRE_SASL = "sessionRequireClientSASLAuth";
const SET = "--set";

/** Keys that an unlisted observer does not use, with a hint for each. */
const WITHOUT_EFFECT: Readonly<Record<string, string>> = {
  clientPort: "use --client-port",
  clientPortAddress: "use --client-port ADDR:PORT",
  "metricsProvider.httpHost": "use --metrics-port ADDR:PORT",
  "metricsProvider.httpPort": "use --metrics-port",
  dataDir: "use --data-dir",
  dataLogDir: "use --data-dir",
  "log.level": "use --log-level",
  observerMasterPort: "an observer always goes to the leader",
  "readonlymode.enabled": "an observer serves clients only while it has a leader",
};

export interface UnlistedObserverOptions {
  /** The zoo.cfg of a member. */
  readonly path?: string;
  /** `server.N=...` lines. */
  readonly members?: readonly string[];
  readonly dataDir: string;
  /** Whether the folder stays, so that the next start needs only the newest transactions. */
  readonly isKept: boolean;
  readonly catchUpMax?: number;
  /** Where to listen. */
  readonly client?: Address | null;
  readonly metrics?: Address | null;
  /** The user needs TLS on the members' client ports. The observer's clients then need it too. */
  readonly demandsTls?: boolean;
  /** `key=value`. */
  readonly settings?: readonly string[];
  readonly env?: ConfigInput["env"];
  readonly readFile?: ConfigInput["readFile"];
  readonly random: Random;
  readonly warn?: (text: string) => void;
}

/** Faults: CONFIG. */
export function unlistedObserverConfig(options: UnlistedObserverOptions): Config {
  const { isKept, metrics = null } = options;
  const read = readConfig(options);
  const ports = clientPorts(read, options);
  const hasClients = ports.client !== null || ports.secureClient !== null;
  return {
    ...read,
    ...ports,
    catchUpMax: options.catchUpMax,
    configPath: null,
    dynamicConfigPath: null,
    nextMembership: null,
    clientPortUnification: read.clientPortUnification && ports.client !== null,
    prometheus: metrics === null ? null : metricsPort(read, metrics),
    readOnlyModeEnabled: false,
    observerMasterPort: 0,
    // Writes of its own clients go to its own log.
    auditEnabled: read.auditEnabled && hasClients,
    auditFile: isGiven(options, "auditlog.file") ? read.auditFile : null,
    // A log is of use only to the next start.
    observerSyncEnabled: null,
    syncEnabled: isKept,
  };
}

export const refused = (complaints: readonly Complaint[]): Fault =>
  new Fault("CONFIG", complaints.map(complaintText).join("\n"));

function readConfig(options: UnlistedObserverOptions): Config {
  const { path = null, members = [], settings = [], dataDir, env, random, warn } = options;
  const own = (key: string, value: string) => ({ key, value, where: "zkpeer observe" });
  const hasClients = Boolean(options.client) || isGiven(options, "secureClientPort");
  const result = loadConfig({
    path,
    readFile: options.readFile ?? (() => null),
    defaults: [...DEFAULTS, ...(path === null ? ["multiAddress.enabled=true"] : [])],
    overrides: [
      ...members,
      own("autopurge.purgeInterval", "1"),
      own("admin.enableServer", "false"),
      ...settings,
      // Without clients, the observer needs no users. A Java member has them outside its zoo.cfg.
      ...(hasClients ? [] : [own(REQUIRE_SASL, "false"), own("enforce.auth.enabled", "false")]),
      own("dataDir", dataDir),
      own("dataLogDir", dataDir),
      ...(options.metrics ? [own("metricsProvider.className", PROMETHEUS)] : []),
    ],
    env,
    servesClients: hasClients,
    unlistedId: () => drawUnlistedId(random),
  });
  if (!result.ok) throw refused(result.complaints.filter(({ severity }) => severity === "error"));
  for (const { where, message, hint } of result.warnings) {
    // A warning may say that a setting for logins is not in force, which matters with clients.
    if (where !== SET && !hasClients) continue;
    warn?.(`${where === null ? "" : `${where}: `}${message}${hint === null ? "" : `; ${hint}`}`);
  }
  for (const [key, instead] of Object.entries(WITHOUT_EFFECT)) {
    if (isGiven(options, key)) warn?.(`${SET}: ${key} has no effect on an observer; ${instead}`);
  }
  return result.config;
}

/** Whether the user has set this key for the observer, and not for a member. */
const isGiven = ({ settings = [] }: UnlistedObserverOptions, key: string): boolean =>
  settings.some((word) => [key, `zookeeper.${key}`].includes(word.split("=")[0].trim()));

/** Whether the configuration has TLS for clients, and names no port without it. */
export function servesOnlyTls({ membership, clientPort, secureClientPort, tls }: Config): boolean {
  const ports = [{ clientPort, secureClientPort }, ...membership.members.values()];
  return ports.every((each) => each.clientPort === null) &&
    ((tls.keyStoreLocation ?? tls.clientKeyStoreLocation) !== null ||
      ports.some((each) => each.secureClientPort !== null));
}

function clientPorts(
  read: Config,
  options: UnlistedObserverOptions,
): Pick<Config, "client" | "secureClient"> {
  const { client: asked = null, demandsTls, warn } = options;
  const given = givenSecurePort(read, options);
  if (asked !== null && (demandsTls === true || servesOnlyTls(read))) {
    if (given !== null && given.port !== asked.port) {
      warn?.(`${SET}: secureClientPort is not opened, because --client-port is the port for TLS`);
    }
    return { client: null, secureClient: listener(asked) };
  }
  return { client: asked && listener(asked), secureClient: given && listener(given) };
}

/** That of `--set`. An address in a member's file is for that member, so it does not count. */
function givenSecurePort(read: Config, options: UnlistedObserverOptions): Address | null {
  if (read.secureClient === null || !isGiven(options, "secureClientPort")) return null;
  const named = isGiven(options, "secureClientPortAddress") ? read.secureClientPortAddress : null;
  return { host: named ?? "127.0.0.1", port: read.secureClient.port };
}

const listener = ({ host, port }: Address): HostPort => ({
  host: isAnyHost(host) ? null : host,
  port,
});

const metricsPort = (read: Config, { host, port }: Address): Config["prometheus"] => ({
  host: isAnyHost(host) ? "" : host,
  port,
  tls: read.prometheus?.tls ?? null,
  exportsProcess: true,
  naming: "total",
});
