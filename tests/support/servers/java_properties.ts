// Reads the names of settings from the jars of a release of Apache ZooKeeper, and says which of them
// our table of keys lacks. The names are string constants of the classes. The search takes every
// string that may be a name, so the lists below must explain those that are none.

import assert from "node:assert/strict";
import type { Buffer } from "node:buffer";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inflateRawSync } from "node:zlib";
import { Report } from "../../../lib/server/config/entries.ts";
import { KEYS } from "../../../lib/server/config/keys_access.ts";
import { prometheusSettings } from "../../../lib/server/config/prometheus.ts";

/** Names without a row in the table, and why they need none. */
const HARMLESS: readonly (readonly [why: string, ...names: string[]])[] = [
  [
    "beginnings of keys that lib/server/config reads as families",
    ...["server.", "group", "weight", "metricsProvider.", "zookeeper.authProvider."],
    ...["zookeeper.authProvider.x509", "zookeeper.", "zookeeper.ssl.", "zookeeper.ssl.quorum."],
  ],
  [
    "values and file names, which the parser of zoo.cfg also has",
    ...["true", "false", "observer", "participant", "version", "myid", "x509"],
    ...["QuorumLearner", "QuorumServer", "currentEpoch.tmp", "zookeeper.configuration"],
  ],
  [
    "facts that `envi` prints",
    ...["zookeeper.version", "host.name", "user.dir", "user.home", "user.name", "line.separator"],
    ...["class.path", "compiler", "home", "io.tmpdir", "library.path", "vendor", "version"]
      .map((name) => `java.${name}`),
    ...["os.arch", "os.name", "os.version", "java.specification.version"],
    ...["free", "max", "total"].flatMap((name) => [`os.memory.${name}`, `jvm.memory.${name}`]),
  ],
  [
    "the JVM's switches for revocation; lib/server/config/flag_settings.ts refuses to lose the first one",
    ...["com.sun.net.ssl.checkRevocation", "com.sun.security.enableCRLDP", "ocsp.enable"],
    "com.sun.security.onlyCheckRevocationOfEECert",
  ],
  ["we never renegotiate", "jdk.tls.rejectClientInitiatedRenegotiation"],
  ["we always use the system's Kerberos library", "sun.security.jgss.native"],
  ["a misspelt name in an error message", "java.security.login.auth.config"],
];

/** The classes of a jar, by their paths. */
function* classesOf(jar: string): Generator<[string, Buffer]> {
  const zip = readFileSync(jar);
  const end = zip.lastIndexOf("PK\x05\x06");
  let at = zip.readUInt32LE(end + 16);
  for (let left = zip.readUInt16LE(end + 10); left > 0; left--) {
    const [nameSize, extraSize, commentSize] = [28, 30, 32].map((i) => zip.readUInt16LE(at + i));
    const name = zip.toString("utf8", at + 46, at + 46 + nameSize);
    if (name.endsWith(".class")) {
      const header = zip.readUInt32LE(at + 42);
      const start = header + 30 + zip.readUInt16LE(header + 26) + zip.readUInt16LE(header + 28);
      const bytes = zip.subarray(start, start + zip.readUInt32LE(at + 20));
      yield [name, zip.readUInt16LE(at + 10) === 0 ? bytes : inflateRawSync(bytes)];
    }
    at += 46 + nameSize + extraSize + commentSize;
  }
}

const [TEXT, LONG, DOUBLE, STRING] = [1, 5, 6, 8];
/** Each size of an entry in a constant pool, then the tags that have it (JVM specification, 4.4). */
const SIZES = new Map(
  [[3, 7, 8, 16, 19, 20], [4, 15], [5, 3, 4, 9, 10, 11, 12, 17, 18], [9, LONG, DOUBLE]]
    .flatMap(([size, ...tags]) => tags.map((tag) => [tag, size])),
);

/** The string literals of a class, and all texts of its pool, such as the names of called methods. */
function constantsOf(bytes: Buffer) {
  const texts = new Map<number, string>();
  const literals = [];
  for (let index = 1, at = 10; index < bytes.readUInt16BE(8); index++) {
    const [tag, first] = [bytes[at], bytes.readUInt16BE(at + 1)];
    if (tag === TEXT) texts.set(index, bytes.toString("utf8", at + 3, at + 3 + first));
    if (tag === STRING) literals.push(first);
    if (tag === LONG || tag === DOUBLE) index++;
    at += tag === TEXT ? 3 + first : SIZES.get(tag) ?? assert.fail(`unknown constant ${tag}`);
  }
  // Since Java 9, a sum of strings is one literal with the character 1 in place of each variable.
  const strings = literals.flatMap((index) => texts.get(index).split("\x01"));
  return { strings, texts: new Set(texts.values()) };
}

const READERS = ["getProperty", "getInteger", "getLong", "getBoolean"];
const WORD = /^[a-zA-Z][\w.-]*$/;
const CLASS_OR_PROTOCOL = /^(org|com|sun|javax|jakarta)\..*\.[A-Z]\w*$|^TLS/;
/** The ends of the TLS keys begin with a small letter, unlike values such as PKIX. */
const TLS_END = /^[a-z]/;

function namesInClass(path: string, bytes: Buffer): string[] {
  const { strings, texts } = constantsOf(bytes);
  const readsProperties = READERS.some((reader) => texts.has(reader));
  return strings.filter((text) => WORD.test(text) && !CLASS_OR_PROTOCOL.test(text)).flatMap(
    (text) => {
      if (text.startsWith("zookeeper.") || path.endsWith("/QuorumPeerConfig.class")) return text;
      const isForeign = /^((com|java|jdk|ocsp)\.|true$)/.test(text);
      if (texts.has("getConfigPrefix") && TLS_END.test(text) && !isForeign) {
        const sides = path.includes("/Client") ? ["ssl"] : ["ssl", "ssl.quorum"];
        return sides.map((side) => `zookeeper.${side}.${text}`);
      }
      return readsProperties && /\w\.\w/.test(text) ? text : [];
    },
  );
}

/** Everything that may be the name of a setting in ZooKeeper's own jars in a folder. */
export function namesInJars(folder: string): Set<string> {
  const jars = readdirSync(folder).filter((name) => /^zookeeper-.*\.jar$/.test(name));
  const classes = jars.flatMap((jar) => [...classesOf(join(folder, jar))]);
  return new Set(classes.flatMap(([path, bytes]) => namesInClass(path, bytes)));
}

/** Fails for each name that has neither a row in the table nor a reason above. */
export function assertKnown(names: ReadonlySet<string>): void {
  // Each release has these. If one is missing, Java now keeps its names in another way.
  for (const name of ["tickTime", "zookeeper.snapCount", "jute.maxbuffer"]) {
    assert.ok(names.has(name), `the search has not found ${name}`);
  }
  const known = new Set([
    ...KEYS.flatMap(({ name }) => [name, `zookeeper.${name}`]),
    ...HARMLESS.flatMap(([, ...listed]) => listed),
  ]);
  const unknown = [...names].filter((name) => !known.has(name)).sort();
  assert.deepEqual(
    unknown,
    [],
    `these need a row in lib/server/config/keys*.ts: ${unknown.join(", ")}`,
  );
}

/** Words in the class of the Prometheus provider that are no keys of zoo.cfg. */
const NOT_METRICS_KEYS = [
  ...["true", "TRACE", "key", "https", "disabled"],
  ...["prometheus-jetty-server", "PrometheusSummaryRotate-"], // names of threads
  "httpVersion", // a flag of the JVM for Jetty
];

/** Fails for each key `metricsProvider.*` in the jar of the Prometheus provider that we lack. */
export function assertKnownToMetrics(jar: string): void {
  const names = [...classesOf(jar)]
    .filter(([path]) => path.endsWith("/PrometheusMetricsProvider.class"))
    .flatMap(([, bytes]) => constantsOf(bytes).strings)
    .filter((text) => WORD.test(text) && !NOT_METRICS_KEYS.includes(text));
  assert.ok(names.includes("httpPort"), "the search has not found httpPort");
  const keys = names.map((name) => `metricsProvider.${name}`);
  const report = new Report();
  prometheusSettings(new Map(keys.map((key) => [key, { key, value: "1", where: jar }])), report);
  const unknown = report.complaints.filter(({ message }) => message.includes("has no setting"));
  assert.deepEqual(
    unknown.map(({ key }) => key),
    [],
    "lib/server/config/prometheus.ts must read these",
  );
}
