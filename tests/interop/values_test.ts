// Gives generated spellings of every key to the classes of Java 3.9.5 and to zkpeer, in zoo.cfg and
// as flags. Where Java takes a value, zkpeer must start, take it alike, and warn of an odd one.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { it } from "node:test";
import { loadConfig } from "../../lib/server/config/config.ts";
import { KEYS } from "../../lib/server/config/keys_access.ts";
import { isStrictSwitch } from "../../lib/server/config/security_names.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare, runJava } from "../support/servers/java.ts";

const WORDS = ["true", "false", "yes", "no", "on"].flatMap((word) => [
  word,
  word.toUpperCase(),
  `${word} `,
]);
const NUMBERS = ["", "+", "-"].flatMap((sign) =>
  ["7", "0700", "0x2Bc", "2147483648"].map((digits) => sign + digits)
);
const SPELLINGS = [
  ...WORDS,
  ...NUMBERS,
  ...["", "0", "1", "-1", "#2bc", "0900", "700 ", "700 # ms", '"700"', "4m", "1e3", "0.5", ".5f"],
  ...["0x1p-2", "Infinity", "9223372036854775807", "9223372036854775808"],
  ...["GZ", "Want", "pem", "sha", "SHA-384", "Observer", "03"],
];

const SERVER = "server.ZooKeeperServer";
const THROTTLE = "server.BlueThrottle new";
const SNAP_LOG = "server.persistence.FileTxnSnapLog new";
const ADMIN = "server.admin.AdminServerFactory createAdminServer";
const tlsQuestions = (prefix, util) => ({
  [`${prefix}.hostnameVerification`]: `${util} new isServerHostnameVerificationEnabled`,
  [`${prefix}.allowReverseDnsLookup`]: `${util} new allowReverseDnsLookup`,
});

/** Where Java keeps the value of a key (ValueJudge.java). */
const QUESTIONS = {
  skipACL: `${SERVER} skipACL`,
  enableEagerACLCheck: `${SERVER} enableEagerACLCheck`,
  enforceQuota: `${SERVER} enforceQuota`,
  "digest.enabled": `${SERVER} isDigestEnabled`,
  "closeSessionTxn.enabled": `${SERVER} isCloseSessionTxnEnabled`,
  "serializeLastProcessedZxid.enabled": `${SERVER} isSerializeLastProcessedZxidEnabled`,
  throttled_op_wait_time: `${SERVER} throttledOpWaitTime`,
  flushDelay: `${SERVER} flushDelay`,
  maxBatchSize: `${SERVER} maxBatchSize`,
  snapCount: `${SERVER} getSnapCount`,
  allowSaslFailedClients: `${SERVER} shouldAllowSaslFailedClientsConnect`,
  globalOutstandingLimit: `${SERVER} new getGlobalOutstandingLimit`,
  request_throttle_max_requests: "server.RequestThrottler maxRequests",
  connection_throttle_fill_time: `${THROTTLE} fillTime`,
  connection_throttle_freeze_time: `${THROTTLE} freezeTime`,
  connection_throttle_drop_increase: `${THROTTLE} dropIncrease`,
  connection_throttle_drop_decrease: `${THROTTLE} dropDecrease`,
  connection_throttle_decrease_ratio: `${THROTTLE} decreasePoint`,
  connection_throttle_weight_enabled: `${THROTTLE} connectionWeightEnabled`,
  connection_throttle_local_session_weight: `${THROTTLE} DEFAULT_LOCAL_SESSION_WEIGHT`,
  extendedTypesEnabled: "server.EphemeralType extendedEphemeralTypesEnabled",
  "enforce.auth.enabled": "server.AuthenticationHelper new enforceAuthEnabled",
  commitLogCount: "server.ZKDatabase new commitLogCount",
  snapshotSizeFactor: "server.ZKDatabase new snapshotSizeFactor",
  "test.allowDiscontinuousProposals": "server.ZKDatabase new allowDiscontinuousProposals",
  "snapshot.trust.empty": `${SNAP_LOG} trustEmptySnapshot`,
  "db.autocreate": `${SNAP_LOG} autoCreateDB`,
  forceSync: `${SNAP_LOG} txnLog forceSync`,
  "fsync.warningthresholdms": "server.persistence.FileTxnLog fsyncWarningThresholdMS",
  preAllocSize: "server.persistence.FilePadding preAllocSize",
  "snapshot.compression.method": "server.persistence.SnapStream streamMode getName",
  "audit.enable": "audit.ZKAuditProvider auditEnabled",
  "admin.enableServer": `${ADMIN} toString`,
  "admin.serverPort": "server.admin.JettyAdminServer new port",
  "admin.idleTimeout": "server.admin.JettyAdminServer new idleTimeout",
  "DigestAuthenticationProvider.enabled": "server.auth.DigestAuthenticationProvider isEnabled",
  "DigestAuthenticationProvider.digestAlg":
    "server.auth.DigestAuthenticationProvider DIGEST_ALGORITHM",
  "fastleader.minNotificationInterval": "server.quorum.FastLeaderElection minNotificationInterval",
  "leader.ackLoggingFrequency": "server.quorum.Leader ackLoggingFrequency",
  "leader.maxTimeToWaitForEpoch": "server.quorum.Leader maxTimeToWaitForEpoch",
  leaderConnectDelayDuringRetryMs: "server.quorum.Learner leaderConnectDelayDuringRetryMs",
  "observer.reconnectDelayMs": "server.quorum.Observer reconnectDelayMs",
  "observer.election.DelayMs": "server.quorum.Observer observerElectionDelayMs",
  quorumCnxnTimeoutMs: "server.quorum.QuorumPeer quorumCnxnTimeoutMs",
  "fips-mode": "common.X509Util getFipsMode",
  ...tlsQuestions("ssl", "common.ClientX509Util"),
  ...tlsQuestions("ssl.quorum", "common.QuorumX509Util"),
  clientPort: "config clientPortAddress getPort",
  secureClientPort: "config secureClientPortAddress getPort",
  clientPortAddress: "config clientPortAddress getAddress getHostAddress",
  portUnification: "config shouldUsePortUnification",
  "autopurge.snapRetainCount": "config snapRetainCount",
  "autopurge.purgeInterval": "config purgeInterval",
  "multiAddress.enabled": "config multiAddressEnabled",
};
const FIELDS_OF_CONFIG =
  /^(clientPortL|tick|maxClient|m..Session|.*Limit$|elect|quorumL|sync|obs|stand|recon|ssl|local)/;

/** Java reads the other keys in the middle of its work. The JDK's reader there is the judge. */
function questionOf({ name, property, kind, fallback }) {
  if (name in QUESTIONS) return QUESTIONS[name];
  if (property === null) return FIELDS_OF_CONFIG.test(name) ? `config ${name}` : "config tickTime";
  const reader = /^cnxTimeout|rateLimiter|handshakeDetection/.test(name)
    ? "parseInt"
    : /^leaderServes|^kerberos.remove|^ssl.*(crl|ocsp|Verification)$/.test(name)
    ? "getProperty"
    : typeof fallback === "boolean" || name === "observer.syncEnabled"
    ? "getBoolean"
    : { int: "getInteger", long: "getLong" }[kind.range?.type] ?? "getProperty";
  return `jdk ${reader} ${property}`;
}

/** Java's answer in the words of our key; null where only the start counts. */
function wanted({ name, verdict, kind }, question, answer) {
  if (verdict !== "honoured" || (question === "config tickTime" && name !== "tickTime")) {
    return null;
  }
  if (name === "admin.enableServer") return String(answer.includes("JettyAdminServer"));
  if (name === "preAllocSize") return /^-?\d{1,15}$/.test(answer) ? String(answer / 1024) : null;
  if (name.endsWith("digestAlg")) return answer.toUpperCase().replace(/^SHA$/, "SHA1");
  if (name === "leaderServes") return answer === "no" ? "no" : "yes";
  if (name.startsWith("kerberos.remove")) return String(answer === "true");
  if (question.startsWith("jdk getProperty")) {
    return kind.allowed === "true or false" ? String(/^true$/i.test(answer.trim())) : null;
  }
  if (kind.allowed === "yes or no") return answer === "true" ? "yes" : "no";
  if (answer === "null") return "default";
  return /^-?\d+\.\d+(E-?\d+)?$/.test(answer) ? String(Number(answer)) : answer;
}

/** The differences that docs/operate/settings.md lists. */
function isListed({ key: { name, kind }, text, isFlag }, java) {
  const isKept = (name === "admin.enableServer" && /^false ?$/i.test(text)) ||
    (text === "" && /ostnameVerification|autocreate|^digest.enabled/.test(name)) ||
    (isFlag && text === "true " && (PROTECTS.test(name) || name.endsWith(".autocreate")));
  const number = Number(java);
  const isOutside = kind.range !== undefined && java !== "default" &&
    !(number >= kind.range.from && number <= kind.range.to);
  const isRaised = (/handshakeDetection/.test(name) && number < 1) ||
    (name === "jute.maxbuffer.extrasize" && number < 0);
  const overflows = name === "preAllocSize" && text.length > 16;
  return isKept || isOutside || isRaised || overflows;
}
const PROTECTS =
  /^(enforce\.auth\.en|sessionRequire|audit\.en|enforceQuota|digest\.en|admin\.(force|need))/;
const isRefusalListed = ({ key: { name }, text }) =>
  (/^data(Log)?Dir$/.test(name) && /^$| #/.test(text)) ||
  (isStrictSwitch(name) && !/^(true|false|)$/i.test(text.trim())) ||
  (name === "tickTime" && text.startsWith("-")) ||
  (name === "kerberos.canonicalizeHostNames" && /^true$/i.test(text.trim()));

/** Their values name files, classes or hosts, or Java needs another key with them. */
const NEEDS_MORE =
  /^(dynamicConfigFile|secureClientPortAddress|java\.security\.auth|quorum\.auth\.e|metricsProvider)/;
/** Java refuses some of their values in classes that other keys need. */
const APART = /^connection_throttle_d|digestAlg$/;

const JAAS = "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a=b; };";
const BASE = ["dataDir=/data", "clientPort=2181", "enforce.auth.schemes=digest"];

function ours({ key, text, isFlag }) {
  const lines = isFlag ? BASE : [...BASE, `${key.name}=${text}`];
  const files = { "zoo.cfg": lines.join("\n"), jaas: JAAS };
  const flags = [
    ...isFlag ? [`'-D${key.property}=${text}'`] : [],
    ...key.name.startsWith("sessionRequire") ? ["-Djava.security.auth.login.config=jaas"] : [],
  ];
  const env = { JAVA_TOOL_OPTIONS: flags.join(" ") };
  return loadConfig({ path: "zoo.cfg", readFile: (path) => files[path] ?? null, env });
}

/** Groups of settings that Java can be given at once. `turn` chooses between file and flag. */
function* casesOf(turn) {
  const keys = KEYS.filter(({ name, isOwn }) => !isOwn && !NEEDS_MORE.test(name));
  for (const [round, text] of SPELLINGS.entries()) {
    const settings = keys.map((key, at) => {
      const isBare = key.property !== null && key.property !== `zookeeper.${key.name}`;
      // In the file, Java takes `server.realm` for a member.
      const isFlag = isBare || key.name.startsWith("server.") ||
        (key.property !== null && (round + at + turn) % 2 === 0);
      return { key, text, isFlag };
    }).filter(({ key }) => key.name !== "clientPortAddress" || text === "");
    const isParsed = ({ key }) => key.property === null || key.name === "multiAddress.enabled";
    const isProbed = ({ key }) => key.name in QUESTIONS;
    const properties = settings.filter((one) => !isParsed(one));
    const together = properties.filter((one) => isProbed(one) && !APART.test(one.key.name));
    yield { isFresh: true, settings: together };
    for (const family of [/^connection_throttle_d/, /digestAlg$/]) {
      yield { isFresh: true, settings: properties.filter(({ key }) => family.test(key.name)) };
    }
    yield { isFresh: false, settings: properties.filter((one) => !isProbed(one)) };
    for (const one of settings.filter(isParsed)) yield { isFresh: false, settings: [one] };
  }
}

function lineOf({ isFresh, settings }) {
  return [
    ...isFresh ? ["fresh"] : [],
    "file standaloneEnabled=true", // Java keeps this value from the case before.
    ...BASE.map((line) => `file ${line}`),
    ...settings.flatMap(({ key, text, isFlag }) => [
      isFlag ? `flag ${key.property}=${text}` : `file ${key.name}=${text}`,
      `ask ${questionOf(key)}`,
    ]),
  ].join("\t");
}

function faultOf(setting, answer) {
  const { key, text, isFlag } = setting;
  if (answer === "refused") return null;
  const result = ours(setting);
  if (!result.ok) return isRefusalListed(setting) ? null : result.complaints[0].message;
  const java = wanted(key, questionOf(key), answer);
  if (java === null) return null;
  const { value, isSet } = result.config.effective.find((row) => row.key === key);
  const usual = key.kind.show?.(key.fallback) ?? String(key.fallback ?? "");
  const taken = isSet ? value : usual;
  const expected = java === "default" ? usual : java;
  const isWarned = result.warnings.some((warning) => warning.key === key.name);
  // Java computes the default of the session timeouts at once.
  if (/SessionTimeout$/.test(key.name) && text === "-1") return null;
  if (taken !== expected) {
    return isListed(setting, java) && isWarned ? null : `Java takes ${expected}, zkpeer ${taken}`;
  }
  const plain = text.trim().toLowerCase().replace(/^\+/, "").replace("#", "0x");
  const isPlain = plain === taken.toLowerCase() || (text === "" && !isFlag) ||
    (plain !== "" && Number(plain.replace("-", "")) === Math.abs(taken));
  return isPlain || isWarned ? null : `zkpeer takes ${taken} in silence`;
}

for (const turn of rows([0, 1], [0])) {
  const title = `zkpeer takes each spelling of each key as Java does (turn ${turn})`;
  it(title, { skip: javaUnavailable() ?? false }, async (test) => {
    const cases = [...casesOf(turn)];
    const dir = mkdtempSync(`${tmpdir()}/zkpeer-values-`);
    mkdirSync(`${dir}/version-2`);
    const judge = fileURLToPath(new URL("../support/servers/ValueJudge.java", import.meta.url));
    const { code, stdout, stderr } = await runJava(await prepare("3.9.5"), judge, [dir], {
      stdin: cases.map(lineOf).join("\n"),
      jvmArgs: ["-Dorg.slf4j.simpleLogger.defaultLogLevel=off"],
    }).finally(() => rmSync(dir, { recursive: true }));
    assert.equal(code, 0, stderr);
    const answers = stdout.split("\n").map((line) => line.split("\t"));
    const taken = new Set();
    const faults = cases.flatMap(({ settings }, at) =>
      settings.flatMap((setting, field) => {
        const { key, text, isFlag } = setting;
        if (answers[at][field] !== "refused") taken.add(key.name);
        const fault = faultOf(setting, answers[at][field]);
        return fault === null ? [] : [`${isFlag ? "-D" : ""}${key.name}=${text}: ${fault}`];
      })
    );
    test.diagnostic(
      `${cases.flatMap(({ settings }) => settings).length} values of ${taken.size} keys`,
    );
    assert.equal(faults.length, 0, faults.join("\n"));
    const tried = new Set(cases.flatMap(({ settings }) => settings.map(({ key }) => key.name)));
    assert.deepEqual([...tried].filter((name) => !taken.has(name)), []);
  });
}
