// Takes a value of zoo.cfg or of a -D flag as Java 3.9.5 does, and writes it in the strict form of
// values.ts. Java has no one rule: each class reads its own properties, and most of them use a
// default for what they do not understand (operations.md 1.1). Each such reading gets a warning.
// A switch of security is not read that way: its value stays as it is, and is refused later.

import type { Entry } from "./entries.ts";
import { keyNamed } from "./keys_access.ts";
import { allowedText, protectionOf } from "./protections.ts";
import { isStrictSwitch } from "./security_names.ts";
import { bool, honoured, type Key, type NumberRange, shown } from "./values.ts";

const EXPORT_JVM_INFO = honoured("metricsProvider.exportJvmInfo", bool, true, "S", "");

/** Switches that Java compares with one word. It reads all others with Boolean.parseBoolean. */
const COMPARED: Readonly<Record<string, (text: string) => boolean>> = {
  skipACL: (text) => text === "yes",
  forceSync: (text) => text !== "no",
  leaderServes: (text) => text !== "no",
  "admin.enableServer": (text) => text !== "false",
  "kerberos.removeHostFromPrincipal": (text) => text === "true",
  "kerberos.removeRealmFromPrincipal": (text) => text === "true",
};
/** Java trims these switches also in a flag. */
const TRIMMED = /^ssl\.|^fips-mode$/;
/** Properties that Java parses as decimal. It decodes the others: `0x10`, `#10` and `020` are 16. */
const DECIMAL =
  /^(commitLogCount|preAllocSize|cnxTimeout|admin\.rateLimiter.*|.*handshakeDetec.*)$/;
/** A long in Java, an int here. */
const LONG = "observer.reconnectDelayMs";
/** Below its range, such a key acts like its lowest value. Other keys act like their default. */
const LOWEST = new RegExp(
  "^(minSessionTimeout|globalOutstandingLimit|fsync\\..*|observer\\.election\\..*|leaderConnect.*|" +
    "admin\\.(idleTimeout|rateLimiter.*)|snapshotSizeFactor|connection_throttle_d.*)$",
);
/** Java cannot serve with a value outside the range of these. */
const VITAL = /^(tickTime|maxSessionTimeout)$/;
/** With their default, there is no limit. */
const LIMITS = /^(maxCnxns|connection_throttle_tokens|request_throttle_max_requests|.*\.limit)$/;

interface Reading {
  /** In the strict form; empty: the key is not set. */
  readonly value: string;
  /** What follows `key=value` in the warning. */
  readonly what: string;
}

/** The entry with Java's reading of its value. It is unchanged if that is plain, or if Java refuses it. */
export function asInJava(entry: Entry, untrimmed: string = entry.value): Entry {
  const key = entry.key === EXPORT_JVM_INFO.name ? EXPORT_JVM_INFO : keyNamed(entry.key);
  if (key === null || key.isOwn) return entry;
  const reading = readingOf(key, entry, untrimmed);
  if (reading === null) return entry;
  const message = `${entry.isFlag ? `-D${key.property}` : key.name}=${untrimmed} ${reading.what}`;
  const warning = { message, hint: allowedText(key, entry.value) };
  return { ...entry, value: reading.value, reading: { written: entry.value, ...warning } };
}

function readingOf(key: Key, entry: Entry, text: string): Reading | null {
  const strict = key.kind.schema.safeParse(entry.value);
  const isFlag = entry.isFlag === true;
  if (!strict.success && entry.value !== "" && isStrictSwitch(key.name)) return null;
  if (entry.unknownToJava !== undefined) {
    return strict.success || text === "" ? null : { value: "", what: "has no effect, as in Java" };
  }
  const isProperty = key.property !== null && (isFlag || key.name !== "multiAddress.enabled");
  const isSwitch = typeof key.fallback === "boolean" || key.name === "observer.syncEnabled";
  if (isSwitch) return isProperty ? switchReading(key, text, isFlag) : null;
  if (key.kind.range !== undefined) {
    // Templates leave properties empty. Those are not set.
    if (text === "" && !isFlag) return null;
    return numberReading(key, key.kind.range, text, isProperty);
  }
  if (strict.success) return null;
  const value = otherReading(key.name, text);
  return value === null ? null : { value, what: `counts as ${value || "not set"}, as in Java` };
}

function otherReading(name: string, text: string): string | null {
  if (name === "snapshot.compression.method" || name === "oraclePath") return "";
  if (name.endsWith("PortAddress")) return "127.0.0.1"; // The value is empty.
  return name.endsWith(".digestAlg") && /^SHA$/i.test(text) ? "SHA1" : null;
}

function switchReading(key: Key, text: string, isFlag: boolean): Reading | null {
  const isOn = COMPARED[key.name]?.(text) ??
    /^true$/i.test(TRIMMED.test(key.name) ? text.trim() : text);
  const word = (value: boolean): string => shown(key, value);
  const strict = key.kind.schema.safeParse(text.trim());
  // What the writer most likely means; null: the value is not a switch at all.
  const meant = strict.success ? String(strict.data) === "true" : text === "" ? key.fallback : null;
  if (meant === isOn && (strict.success || !isFlag)) return null;
  const protection = protectionOf(key.name);
  const isKept = typeof meant === "boolean" && meant !== isOn &&
    (meant === protection?.value || key.name.endsWith(".autocreate"));
  if (isKept) {
    // A slip in the spelling must not switch a protection off, or stop a first start.
    const what = `counts as ${text === "" ? "not set" : word(meant)}, but as ${word(isOn)} in Java`;
    return { value: text.trim(), what };
  }
  const result = protection === null
    ? ""
    : isOn === protection.value
    ? `, so ${protection.subject} stays on`
    : `, so ${protection.subject} is OFF`;
  return { value: word(isOn), what: `counts as ${word(isOn)}, as in Java${result}` };
}

function numberReading(
  key: Key,
  { type, from, to }: NumberRange,
  text: string,
  isProperty: boolean,
): Reading | null {
  const bits = type === "long" || key.name === LONG ? 64 : 32;
  const number = type === "double"
    ? javaDouble(text)
    : javaInteger(text, bits, isProperty && !DECIMAL.test(key.name));
  const counts = (value: unknown, why: string): Reading => {
    const isLost = value === key.fallback && LIMITS.test(key.name);
    const result = `${shown(key, value)}${isLost ? ", and this limit is OFF" : ""}`;
    return { value: shown(key, value), what: `${why}, so it counts as ${result}` };
  };
  if (number === null) return isProperty ? counts(key.fallback, "is not a number for Java") : null;
  // Here -1 stands for the default. Java has a lowest size instead.
  if (key.name === "jute.maxbuffer.extrasize" && number < 0) return counts(1024, "is negative");
  if (number >= from && number <= to) {
    const strict = key.kind.schema.safeParse(text);
    if (strict.success && strict.data === number) return null;
    return counts(number, type === "double" ? "is a number for Java" : "is octal for Java");
  }
  if (VITAL.test(key.name)) return null;
  if (number > to && !/Port$|^preAllocSize$/.test(key.name)) return counts(to, "is too large");
  return counts(number < from && LOWEST.test(key.name) ? from : key.fallback, "is out of range");
}

/** Integer.decode or Integer.parseInt, or those of Long; null where they throw. */
function javaInteger(text: string, bits: number, decodes: boolean): number | null {
  const form = decodes ? /^([-+]?)((?:0x|#)[0-9a-f]+|0[0-7]*|[1-9]\d*)$/i : /^([-+]?)(\d+)$/;
  const [, sign, digits] = form.exec(text) ?? [];
  if (digits === undefined) return null;
  const size = BigInt(decodes ? digits.replace(/^0(?=\d)/, "0o").replace("#", "0x") : digits);
  const value = sign === "-" ? -size : size;
  return BigInt.asIntN(bits, value) === value ? Number(value) : null;
}

/** Double.parseDouble; null where it throws, and for NaN. */
function javaDouble(text: string): number | null {
  const plain = /^([-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)[df]?$/i.exec(text.trim());
  if (plain !== null) return Number(plain[1]);
  if (/^[-+]?Infinity$/.test(text.trim())) return Number(text);
  const hex = /^([-+]?)0x(?=\.?[0-9a-f])([0-9a-f]*)\.?([0-9a-f]*)p([-+]?\d+)[df]?$/i.exec(
    text.trim(),
  );
  if (hex === null) return null;
  const [, sign, whole, fraction, power] = hex;
  return Number.parseInt(sign + whole + fraction, 16) * 2 ** (Number(power) - 4 * fraction.length);
}

/** The keys with which a server uses the settings `ssl.` or `ssl.quorum.`. */
const TLS_SWITCHES = {
  clients: ["secureClientPort", "client.portUnification"],
  members: ["sslQuorum", "portUnification", "admin.portUnification", "admin.forceHttps"],
};

/** Whether `key` belongs to a kind of TLS that is off. Java does not look at its value then. */
export function isOfUnusedTls(key: string, entries: ReadonlyMap<string, Entry>): boolean {
  const switches = TLS_SWITCHES[key.startsWith("ssl.quorum.") ? "members" : "clients"];
  return key.startsWith("ssl.") &&
    switches.every((name) => /^false$/i.test(entries.get(name)?.value ?? "false"));
}
