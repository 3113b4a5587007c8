// Converts zoo.cfg, dynamic files, myid and overrides into one frozen Config, or into a list of
// complaints with an exit code. It reads files through an argument and does no I/O itself. The host
// checks what needs the disk or DNS: whether directories exist and names resolve. Must agree with
// QuorumPeerConfig (operations.md 1), with two differences: the command line overrides the file,
// and unknown keys and odd values cause a warning.

import type { Sid } from "../../base/ids.ts";
import { readable } from "../../base/text/safe.ts";
import {
  BUILT_IN,
  builtIn,
  collect,
  type Complaint,
  type Entry,
  fileEntries,
  listenerText,
  type Override,
  Report,
  warnIfPrefixed,
} from "./entries.ts";
import { plainText, utf8Text } from "./encoding.ts";
import { flagEntries, judgeFlags } from "./flag_settings.ts";
import { asInJava } from "./java_values.ts";
import { readFlags, systemProperty } from "./jvm_flags.ts";
import { METRICS_PROVIDERS } from "./keys.ts";
import { PLAIN, QUORUM_TLS, TLS, type Values } from "./keys_access.ts";
import { judgePaths, type PathInput } from "./paths.ts";
import { type PrometheusSettings, prometheusSettings } from "./prometheus.ts";
import { decideMode, membershipRules, readMembership } from "./membership.ts";
import { refuseMisspelt } from "./misspellings.ts";
import { type JaasInput, readSasl, type SaslSettings } from "./sasl_users.ts";
import {
  checkSettings,
  type Effective,
  type Leftovers,
  leftovers,
  type Plain,
  SettingReader,
  whitelist,
} from "./settings.ts";
import { judgeIgnoredLines, refuseIdleClientAuth } from "./without_effect.ts";
import { canonicalHost, type Member, type Membership, NO_MEMBERS } from "./dynamic_config.ts";

export type { Effective } from "./settings.ts";
export type { Complaint, Override } from "./entries.ts";
export type { Member, MemberAddress, MemberRole, Membership } from "./dynamic_config.ts";
export {
  dynamicFileText,
  membershipText as configText,
  parseMembership,
} from "./dynamic_config.ts";

export interface HostPort {
  /** Null: any address. */
  readonly host: string | null;
  readonly port: number;
}

/** Every supported setting. Fields and types come from the rows of keys*.ts. */
export type Settings = Omit<Values<typeof PLAIN>, "dataDir" | "dataLogDir">;
export type TlsSettings = Values<typeof TLS>;

export interface Config extends Settings, Leftovers, SaslSettings {
  readonly mode: "standalone" | "quorum";
  /** This server's id; 0 for a standalone server without a myid. */
  readonly sid: Sid;
  readonly isObserver: boolean;
  /** An observer that the ensemble's configuration does not name: nobody dials it. */
  readonly isUnlisted: boolean;
  /**
   * For an unlisted observer: the most bytes of missed txns that it asks for
   * (peer/unlisted_observer/gap.ts).
   */
  readonly catchUpMax?: number;
  /** The parent folders of `version-2`. */
  readonly dataDir: string;
  readonly dataLogDir: string;
  /**
   * The client listener, merged from clientPort and this member's own line; null when there is
   * none.
   */
  readonly client: HostPort | null;
  readonly secureClient: HostPort | null;
  readonly tls: TlsSettings;
  readonly quorumTls: TlsSettings;
  /** The members and the version of the configuration; empty for a standalone server. */
  readonly membership: Membership;
  /** The last-seen membership from `<file>.dynamic.next`, which is not committed yet. */
  readonly nextMembership: Membership | null;
  /** The file with the settings, and the file with the members if that is a separate one. */
  readonly configPath: string | null;
  readonly dynamicConfigPath: string | null;
  readonly metricsProvider: "default" | "null" | "prometheus";
  /** Where Prometheus scrapes; null with another metrics provider. */
  readonly prometheus: PrometheusSettings | null;
  /** The file as read, with its secrets. Hide them before showing it. */
  readonly configFileText: string;
  readonly effective: readonly Effective[];
}

export interface ConfigInput {
  /** The path of zoo.cfg; null when there is no file. */
  readonly path: string | null;
  /** Returns a whole file, decoded as ISO-8859-1; null when it cannot be read. */
  readonly readFile: (path: string) => string | null;
  /** `key=value` settings that are used when there is no file. They have the lowest priority. */
  readonly defaults?: readonly string[];
  /**
   * Settings of the command line, in order. The last one for a key counts, and overrides the file.
   */
  readonly overrides?: readonly Override[];
  /** Variables `ZKPEER_<KEY>`. The command line overrides them, and they override the file. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** False: the scripts of Java's launcher beside the file do not count. */
  readonly readsScripts?: boolean;
  /** True: a security setting without effect is an error. Tools and backups only get a warning. */
  readonly servesClients?: boolean;
  /** `--myid`: a number, or `hostname` for the number at the end of `hostname`. */
  readonly myid?: string | null;
  /**
   * Makes this server an unlisted observer, which the configuration does not name. Chooses its id,
   * which no member may have; `myid` does not count then.
   */
  readonly unlistedId?: () => Sid;
  readonly hostname?: string;
  /** The whole path of a file or folder that exists, else null. */
  readonly existing?: (path: string) => string | null;
  readonly bothReadings?: PathInput["bothReadings"];
  /** `process.platform`, to refuse paths of other systems. */
  readonly platform?: string;
}

export type ConfigResult =
  | {
    readonly ok: true;
    readonly config: Config;
    readonly warnings: readonly Complaint[];
    /** A flag of the Java server overrides ZK_SERVER_HEAP. */
    readonly hasXmx?: boolean;
  }
  | { readonly ok: false; readonly exitCode: number; readonly complaints: readonly Complaint[] };

/**
 * The configuration for `input`. Never throws because of something that an operator has written.
 * `complaints` contains all errors that can be found at once, and the warnings; errors come first.
 */
export function loadConfig(given: ConfigInput): ConfigResult {
  const report = new Report();
  const input = { ...given, readFile: plainReader(given.readFile, report) };
  let configFileText = "";
  let file: readonly Entry[] = [];
  if (input.path !== null) {
    const content = input.readFile(input.path);
    if (content === null) {
      report.error(null, input.path, `${input.path} file is missing`, "name the file to read");
      return report.failed();
    }
    configFileText = content;
    file = fileEntries(content, input.path, report).map((entry) => asInJava(entry));
  }
  // Scripts and JAAS files are UTF-8, unlike the others.
  const readUtf8 = (path: string): string | null => {
    const content = given.readFile(path);
    return content === null ? null : utf8Text(content);
  };
  const { env = {}, readsScripts = true } = input;
  const flags = readFlags(env, readsScripts ? input.path : null, readUtf8, report);
  const entries = effectiveEntries(input, file, flagEntries(flags), report);
  const effective = judgePaths(input, entries, report);
  judgeFlags(flags, effective, report);
  if (input.servesClients) {
    refuseMisspelt(effective, flags, env, report);
    refuseIdleClientAuth(effective, report);
  }
  const jaas = { readFile: readUtf8, property: (name: string) => systemProperty(flags, env, name) };
  const config = build(input, configFileText, effective, jaas, report);
  if (config === null || report.hasErrors) return report.failed();
  return { ok: true, config, warnings: report.complaints, hasXmx: flags.hasXmx };
}

/** Reads files in their own encoding, and warns once for each file that Java would misread. */
function plainReader(
  readFile: ConfigInput["readFile"],
  report: Report,
): ConfigInput["readFile"] {
  const warned = new Set<string>();
  return (path) => {
    const content = readFile(path);
    if (content === null) return null;
    const { text, encoding } = plainText(content);
    if (encoding !== null && !warned.has(path)) {
      warned.add(path);
      report.warn(
        null,
        path,
        `the file is written in ${encoding}, which a Java server misreads`,
        "save it as plain text, without a byte-order mark",
      );
    }
    return text;
  };
}

/** One entry per key, from all sources. */
function effectiveEntries(
  input: ConfigInput,
  file: readonly Entry[],
  flags: readonly Entry[],
  report: Report,
): ReadonlyMap<string, Entry> {
  const { defaults = [], overrides = [], env = {} } = input;
  const below = builtIn(defaults);
  const known = file.filter((entry) => entry.unknownToJava === undefined);
  const unknown = file.filter((entry) => entry.unknownToJava !== undefined);
  const isMember = unknown.length > 0 &&
    isMemberBy(input, collect([...below, ...flags, ...known], overrides, env, new Report()));
  const honoured = isMember ? [] : unknown;
  for (const entry of honoured) warnIfPrefixed(entry, report);
  const ofJava = [...honoured, ...flags, ...known];
  const entries = collect([...below, ...ofJava], overrides, env, report);
  if (isMember) judgeIgnoredLines(unknown, entries, input.servesClients === true, report);
  for (const entry of new Map(ofJava.map((entry) => [entry.key, entry])).values()) {
    const { key, where, reading } = entry;
    const counts = (entries.get(key) ?? entry) === entry;
    if (reading !== undefined && counts) report.warn(key, where, reading.message, reading.hint);
  }
  return entries;
}

/** Whether these entries describe a member of an ensemble. Reports nothing. */
function isMemberBy(input: ConfigInput, entries: ReadonlyMap<string, Entry>): boolean {
  const report = new Report();
  const plain = new SettingReader(entries, report).read(PLAIN);
  const { membership } = readMembership(input, plain, entries, membershipRules(plain), report);
  return decideMode(input, plain, membership, report).name === "quorum";
}

/** The settings without a file: standalone on port 2181, all addresses, data in ./zkpeer-data. */
export const WITHOUT_FILE = [
  "clientPort=2181",
  "dataDir=./zkpeer-data",
  "tickTime=2000",
  "admin.enableServer=false", // nobody who wrote no file expects a second listener
];

/** The settings for the old form of arguments: `port datadir [ticktime] [maxcnxns]`. */
export function standaloneArguments(args: readonly string[]): readonly string[] | null {
  if (args.length < 2 || args.length > 4) return null;
  const [port, dataDir, tickTime, maxCnxns] = args;
  return [
    `clientPort=${port}`,
    `dataDir=${dataDir}`,
    ...(tickTime === undefined ? [] : [`tickTime=${tickTime}`]),
    `maxClientCnxns=${maxCnxns ?? "0"}`,
    "admin.enableServer=false",
  ];
}

/** A complaint in one line: severity, place, message, hint. */
export function complaintText(complaint: Complaint): string {
  const where = complaint.where === null ? "" : ` ${complaint.where}:`;
  const hint = complaint.hint === null ? "" : `; ${complaint.hint}`;
  return readable(`${complaint.severity}:${where} ${complaint.message}${hint}`);
}

// ---- from entries to a Config ---------------------------------------------------------------

function build(
  input: ConfigInput,
  configFileText: string,
  entries: ReadonlyMap<string, Entry>,
  jaas: JaasInput,
  report: Report,
): Config | null {
  const values = new SettingReader(entries, report);
  const plain = values.read(PLAIN);
  const tls = values.read(TLS);
  const quorumTls = values.read(QUORUM_TLS);
  values.judgeRest();
  const rest = leftovers(entries, report);
  checkSettings(plain, values, report);
  const settings = { ...plain, authSchemes: rest.authSchemes };
  const sasl = readSasl(settings, values, jaas, report);

  if (plain.dataDir === null) {
    report.error("dataDir", null, "dataDir is not set", "every server needs a place for its data");
    return null;
  }
  const rules = membershipRules(plain);
  const found = readMembership(input, plain, entries, rules, report);
  const mode = decideMode(input, plain, found.membership, report);
  const own = mode.sid === null ? undefined : found.membership.members.get(mode.sid);
  const isUnlisted = input.unlistedId !== undefined;
  // An unlisted observer gets its port from an option, so it may have an address without one.
  const client = isUnlisted && plain.clientPort === null
    ? null
    : mergedClient(plain, own, values, report);
  const secureClient = isUnlisted && plain.secureClientPort === null
    ? null
    : secureClientOf(plain, own, values, report);
  const tickTimeMs = plain.tickTimeMs;
  const minSessionTimeoutMs = plain.minSessionTimeoutMs === -1
    ? 2 * tickTimeMs
    : plain.minSessionTimeoutMs;
  const maxSessionTimeoutMs = plain.maxSessionTimeoutMs === -1
    ? 20 * tickTimeMs
    : plain.maxSessionTimeoutMs;
  if (minSessionTimeoutMs > maxSessionTimeoutMs) {
    report.error(
      "minSessionTimeout",
      values.where("minSessionTimeout"),
      "minSessionTimeout must not be larger than maxSessionTimeout",
      `they are ${minSessionTimeoutMs} and ${maxSessionTimeoutMs} ms`,
    );
  }
  const isObserver = isUnlisted || own?.role === "observer";
  const metricsProvider = METRICS_PROVIDERS.get(plain.metricsProviderClass) ?? "default";
  const config: Config = {
    ...plain,
    mode: mode.name,
    sid: mode.sid ?? 0n,
    isObserver,
    isUnlisted,
    peerType: isObserver ? "observer" : "participant",
    dataDir: plain.dataDir,
    dataLogDir: plain.dataLogDir ?? plain.dataDir,
    client,
    secureClient,
    clientPort: client?.port ?? null,
    clientPortAddress: client === null ? anyIsNull(plain.clientPortAddress) : client.host,
    secureClientPort: secureClient?.port ?? null,
    secureClientPortAddress: secureClient === null
      ? anyIsNull(plain.secureClientPortAddress)
      : secureClient.host,
    adminAddress: unbracketed(plain.adminAddress),
    minSessionTimeoutMs,
    maxSessionTimeoutMs,
    connectToLearnerMasterLimitTicks: plain.connectToLearnerMasterLimitTicks ||
      plain.initLimitTicks,
    quorumCnxnTimeoutMs: plain.quorumCnxnTimeoutMs === -1
      ? plain.syncLimitTicks * tickTimeMs
      : plain.quorumCnxnTimeoutMs,
    maxTimeToWaitForEpochMs: plain.maxTimeToWaitForEpochMs === -1
      ? plain.initLimitTicks * tickTimeMs
      : plain.maxTimeToWaitForEpochMs,
    juteMaxBufferExtra: plain.juteMaxBufferExtra === -1
      ? plain.juteMaxBuffer
      : plain.juteMaxBufferExtra,
    syncEnabled: plain.observerSyncEnabled === null
      ? plain.syncEnabled
      : plain.observerSyncEnabled === "true",
    fourLetterWords: whitelist(plain.fourLetterWords, plain.readOnlyModeEnabled),
    tls,
    quorumTls,
    membership: mode.name === "quorum" ? found.membership : NO_MEMBERS,
    nextMembership: mode.name === "quorum" ? found.next : null,
    configPath: input.path,
    dynamicConfigPath: found.dynamicPath,
    ...sasl,
    metricsProvider,
    prometheus: metricsProvider === "prometheus" ? prometheusSettings(entries, report) : null,
    ...rest,
    configFileText,
    effective: withOwnPort(values.effective(), own),
  };
  Object.freeze(config.effective);
  return Object.freeze(config);
}

/** The client listener. clientPort in the static file and this member's own line must agree. */
function mergedClient(
  plain: Plain,
  own: Member | undefined,
  values: SettingReader,
  report: Report,
): HostPort | null {
  if (plain.clientPort === null && plain.clientPortAddress !== null) {
    report.error(
      "clientPortAddress",
      values.where("clientPortAddress"),
      "clientPortAddress is set but clientPort is not set",
    );
    return null;
  }
  const fixed = plain.clientPort === null
    ? null
    : { host: anyIsNull(plain.clientPortAddress), port: plain.clientPort };
  if (own === undefined || own.clientPort === null) return fixed;
  const dynamic = { host: anyIsNull(own.clientHost), port: own.clientPort };
  if (fixed === null || values.where("clientPort") === BUILT_IN) return dynamic;
  const isSame = fixed.host === null || isSameHost(fixed.host, dynamic.host);
  if (fixed.port !== dynamic.port || isSame === false) {
    report.error(
      "clientPort",
      values.where("clientPort"),
      `client address for this server (id = ${own.sid}) in static config file is ` +
        `${listenerText(fixed)} is different from client address found in dynamic file: ` +
        listenerText(dynamic),
      "give it in one place only",
    );
  } else if (isSame === null) {
    report.warn(
      "clientPortAddress",
      values.where("clientPortAddress"),
      `${listenerText(fixed)} must be the same as ${
        listenerText(dynamic)
      } of server.${own.sid}, which ` +
        "counts",
      "give it in one place only",
    );
  }
  return dynamic;
}

/** The list of settings, with the port of this member's own line in place of the built-in one. */
function withOwnPort(rows: readonly Effective[], own: Member | undefined): readonly Effective[] {
  if (own === undefined || own.clientPort === null) return rows;
  const line = { value: String(own.clientPort), source: `server.${own.sid}` };
  return rows.map((row) =>
    row.key.name === "clientPort" && row.source === BUILT_IN ? { ...row, ...line } : row
  );
}

/** Java compares resolved addresses. Here a name may stand for any address: null means unknown. */
function isSameHost(a: string, b: string | null): boolean | null {
  if (b === null) return false;
  if (canonicalHost(a) === canonicalHost(b)) return true;
  return isLiteral(a) && isLiteral(b) ? false : null;
}

const isLiteral = (host: string): boolean => host.includes(":") || /^[0-9.]+$/.test(host);

function secureClientOf(
  plain: Plain,
  own: Member | undefined,
  values: SettingReader,
  report: Report,
): HostPort | null {
  if (plain.secureClientPort === null && plain.secureClientPortAddress !== null) {
    report.error(
      "secureClientPortAddress",
      values.where("secureClientPortAddress"),
      "secureClientPortAddress is set but secureClientPort is not set",
    );
    return null;
  }
  if (own !== undefined && own.secureClientPort !== null) {
    return { host: anyIsNull(own.secureClientHost), port: own.secureClientPort };
  }
  if (plain.secureClientPort === null) return null;
  return { host: anyIsNull(plain.secureClientPortAddress), port: plain.secureClientPort };
}

function anyIsNull(written: string | null): string | null {
  if (written === null || written === "") return null;
  const host = unbracketed(written);
  return ["0.0.0.0", "0:0:0:0:0:0:0:0"].includes(canonicalHost(host)) ? null : host;
}

/** Removes the brackets that an IPv6 literal may have. */
function unbracketed(host: string): string {
  return /^\[.*:.*\]$/.test(host) ? host.slice(1, -1) : host;
}
