// The sources of settings: the lines of the file, ZKPEER_* variables, and `key=value` arguments.
// They are merged into one entry per key, and a report collects what is wrong with them. The
// command line overrides the environment, which overrides the file. In Java the file overrides -D
// (operations.md 1.1), which surprises everybody who uses -D.

import { addressText } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { nearest } from "../../base/text/nearest.ts";
import { keyNamed, KEYS, nearestKey } from "./keys_access.ts";
import { parseProperties, type PropertyLines } from "./properties.ts";
import { isSecret } from "./secrets.ts";
import { isMembershipKey } from "./dynamic_config.ts";

/** 2: invalid arguments or configuration; 1 and 3: errors that Java finds later; 5: a doubt. */
export type ExitCode = 1 | 2 | 3 | 5;

export interface Complaint {
  readonly severity: "error" | "warning";
  readonly exitCode: ExitCode;
  /** The key that the complaint is about, as in the table. */
  readonly key: string | null;
  /** `zoo.cfg:12`, `--set`, the name of a variable, or a file. */
  readonly where: string | null;
  readonly message: string;
  /** What is allowed, or what to do. */
  readonly hint: string | null;
  /** Only in the warning about a key, flag or variable that zkpeer does not know: its name. */
  readonly unknown?: string;
}

export interface Entry {
  /** Without `zookeeper.`. */
  readonly key: string;
  readonly value: string;
  readonly where: string;
  /** Line in its file; 0 for other sources. */
  readonly line: number;
  /** The key as written in a file, if Java would take it for another key there and ignore it. */
  readonly unknownToJava?: string;
  /** It comes from a flag for the JVM. */
  readonly isFlag?: boolean;
  /** Only if `value` is Java's reading of another text: that text, and the warning about it. */
  readonly reading?: { readonly written: string; readonly message: string; readonly hint: string };
}

export class Report {
  readonly #complaints: Complaint[] = [];

  get hasErrors(): boolean {
    return this.#complaints.some((complaint) => complaint.severity === "error");
  }

  /** All complaints, errors first, otherwise in the order in which they were found. */
  get complaints(): readonly Complaint[] {
    const errors = this.#complaints.filter((complaint) => complaint.severity === "error");
    return [...errors, ...this.#complaints.filter((c) => c.severity === "warning")];
  }

  error(
    key: string | null,
    where: string | null,
    message: string,
    hint: string | null = null,
    exitCode: ExitCode = 2,
  ): void {
    this.#complaints.push({ severity: "error", exitCode, key, where, message, hint });
  }

  warn(
    key: string | null,
    where: string | null,
    message: string,
    hint: string | null = null,
    more: Pick<Complaint, "unknown"> = {},
  ): void {
    this.#complaints.push({ severity: "warning", exitCode: 2, key, where, message, hint, ...more });
  }

  withdraw(complaint: Complaint): void {
    this.#complaints.splice(this.#complaints.indexOf(complaint), 1);
  }

  /** Adds a CONFIG fault of a parser. Any other error is thrown again. */
  fault(error: unknown, where: (key: string | null, line: number | null) => string): void {
    if (!isFault(error, "CONFIG")) throw error;
    const key = typeof error.detail.key === "string" ? error.detail.key : null;
    const line = typeof error.detail.line === "number" ? error.detail.line : null;
    // The fault's message ends with its place and hint, which are separate fields here.
    const message = error.message.split(" (" + error.detail.where + ")")[0].split("; ")[0];
    this.error(key, where(key, line), message, error.detail.hint ?? null);
  }

  failed(): { ok: false; exitCode: number; complaints: readonly Complaint[] } {
    const first = this.complaints[0];
    return { ok: false, exitCode: first?.exitCode ?? 2, complaints: this.complaints };
  }
}

/**
 * The entries of a file, after reporting duplicates and unknown keys. Java puts `zookeeper.` before
 * each name to make a property, so it does not recognise some of them (operations.md 1.1). These
 * are marked, and kept next to a valid entry for the same key.
 */
export function fileEntries(content: string, path: string, report: Report): readonly Entry[] {
  let properties: readonly PropertyLines[];
  try {
    properties = parseProperties(content);
  } catch (error) {
    report.fault(error, (_key, line) => `${path}:${line ?? 1}`);
    return [];
  }
  const entries = new Map<string, Entry>();
  const lines = content.split(/\r\n|\r|\n/);
  for (const property of properties) {
    const where = `${path}:${property.line}`;
    const key = plainKey(property.key);
    if (/[\x80-\xff]/.test(lines.slice(property.line - 1, property.lastLine).join())) {
      const result = isSecret(key) ? "" : `, and counts as ${property.value}`;
      const hint = "write characters beyond ASCII as \\uXXXX";
      report.warn(key, where, `${key} is read as ISO-8859-1, as by Java${result}`, hint);
    }
    const isUnknownToJava = key !== property.key || hasOtherProperty(key);
    const place = `${isUnknownToJava ? "unknown to Java " : ""}${key}`;
    const before = entries.get(place);
    if (before !== undefined) {
      report.warn(
        key,
        where,
        `${key} was already set on line ${before.line}; the last one counts`,
        isSecret(key)
          ? "remove one of the two lines"
          : `remove one of ${key}=${before.value} and ${key}=${property.value}`,
      );
    }
    entries.set(place, {
      key,
      value: property.value,
      where,
      line: property.line,
      ...(isUnknownToJava ? { unknownToJava: property.key } : {}),
    });
  }
  for (const entry of entries.values()) warnIfUnknown(entry, report);
  return [...entries.values()];
}

/**
 * Whether Java reads the key from a property that no line of a file can set, such as
 * `jute.maxbuffer`.
 */
export function hasOtherProperty(key: string): boolean {
  const property = keyNamed(key)?.property ?? null;
  return property !== null && property !== `zookeeper.${key}`;
}

/** What to do so that a member has a value for the key. */
export const howToSet = (key: string): string =>
  hasOtherProperty(key)
    ? `add -D${keyNamed(key)?.property} to SERVER_JVMFLAGS`
    : `set ${key} in zoo.cfg`;

/** A standalone server uses a line that Java ignores. */
export function warnIfPrefixed(entry: Entry, report: Report): void {
  const { key, where, unknownToJava: written } = entry;
  if (written === key) return;
  report.warn(
    key,
    where,
    key === "skipACL" && entry.value === "yes"
      ? `${written}=yes turns all access lists off here, but a Java server keeps them on`
      : `${written} is honoured here`,
    `a Java server makes zookeeper.${written} of it and ignores it; write ${key}`,
  );
}

/** The source of entries that are used when there is no file. */
export const BUILT_IN = "built in";

/** Entries for the `key=value` settings that are used when there is no file. */
export function builtIn(words: readonly string[]): readonly Entry[] {
  return words.map((word) => {
    const cut = word.indexOf("=");
    return { key: word.slice(0, cut), value: word.slice(cut + 1), where: BUILT_IN, line: 0 };
  });
}

/** `key=value` of `--set`, or the value of an option for a single key. */
export type Override = string | {
  readonly key: string;
  readonly value: string;
  readonly where: string;
};

/** One entry per key: the command line overrides variables, and variables override the file. */
export function collect(
  file: readonly Entry[],
  overrides: readonly Override[],
  env: Readonly<Record<string, string | undefined>>,
  report: Report,
): ReadonlyMap<string, Entry> {
  const all = new Map<string, Entry>();
  for (const entry of file) {
    if (isLeftEmpty(entry)) all.delete(entry.key); // as in Java, it overrides a flag
    else all.set(entry.key, entry);
  }
  for (const entry of variables(env, report)) if (!isLeftEmpty(entry)) all.set(entry.key, entry);
  for (const word of overrides) {
    if (typeof word !== "string") {
      all.set(word.key, { ...word, line: 0 });
      continue;
    }
    const cut = word.indexOf("=");
    if (cut <= 0) {
      report.error(null, "--set", `--set wants key=value, not ${word}`);
      continue;
    }
    const key = plainKey(word.slice(0, cut).trim());
    const entry = { key, value: word.slice(cut + 1).trim(), where: "--set", line: 0 };
    warnIfUnknown(entry, report);
    if (!isLeftEmpty(entry)) all.set(key, entry);
  }
  return all;
}

/** These are on by default, and Java takes an empty value for "off". */
const OFF_IF_EMPTY = /^(DigestAuthenticationProvider|admin\.(snapshot|restore))\.enabled$/;

/**
 * Whether a property has no value, as templates leave it. That means "not set". The keys of
 * zoo.cfg's own parser need a value.
 */
export function isLeftEmpty(
  { key, value, reading }: Pick<Entry, "key" | "value" | "reading">,
): boolean {
  if (value === "" && reading !== undefined) return true;
  if (value !== "" || OFF_IF_EMPTY.test(key)) return false;
  const row = keyNamed(key);
  if (row === null) return FAMILIES.some((family) => key.startsWith(family));
  return row.property !== null &&
    (row.verdict === "refused" || !row.kind.schema.safeParse("").success);
}

/** Prefix of the variables for keys: `ZKPEER_TICKTIME`, `ZKPEER_SERVER_1`. */
export const VARIABLE_PREFIX = "ZKPEER_";
/** Variables with this prefix that are not keys. */
const OTHER_VARIABLES: ReadonlySet<string> = new Set([
  "ZKPEER_MYID",
  "ZKPEER_LOG_FORMAT",
  "ZKPEER_CACHE", // of lib/host/launch/java.ts
]);

function variables(
  env: Readonly<Record<string, string | undefined>>,
  report: Report,
): readonly Entry[] {
  const keys = new Map(KEYS.map((key) => [variableOf(key.name), key.name]));
  const entries: Entry[] = [];
  for (const variable of Object.keys(env).sort()) {
    const value = env[variable];
    if (!variable.startsWith(VARIABLE_PREFIX) || value === undefined) continue;
    if (OTHER_VARIABLES.has(variable)) continue;
    const numbered = /^ZKPEER_(SERVER|GROUP|WEIGHT)_([0-9]+)$/.exec(variable);
    const key = numbered === null
      ? keys.get(variable)
      : `${numbered[1].toLowerCase()}.${numbered[2]}`;
    if (key === undefined) {
      report.warn(
        null,
        variable,
        `${variable} is not the variable of a known key`,
        nearVariable(variable),
        { unknown: variable },
      );
      continue;
    }
    entries.push({ key, value: value.trim(), where: variable, line: 0 });
  }
  return entries;
}

/** The variable for a key: upper case, with `_` for everything except letters and digits. */
export function variableOf(key: string): string {
  return VARIABLE_PREFIX + key.toUpperCase().replace(/[^A-Z0-9]/g, "_");
}

function nearVariable(variable: string): string | null {
  const near = nearest(variable, KEYS.map((key) => variableOf(key.name)));
  return near === null ? null : `did you mean ${near}?`;
}

/** Keys that are not in the table but are recognised by their beginning. */
const FAMILIES = ["metricsProvider.", "authProvider.", "superUser."];

function isFamily(key: string): boolean {
  return isMembershipKey(key) || FAMILIES.some((family) => key.startsWith(family));
}

function plainKey(written: string): string {
  const known = keyNamed(written);
  if (known !== null) return known.name;
  const bare = written.startsWith("zookeeper.") ? written.slice("zookeeper.".length) : written;
  return FAMILIES.some((family) => bare.startsWith(family)) ? bare : written;
}

function warnIfUnknown(entry: Entry, report: Report): void {
  if (keyNamed(entry.key) !== null) return;
  if (isFamily(entry.key)) {
    if (!/^(group|weight)/.test(entry.key) || /^(group|weight)\.[0-9]+$/.test(entry.key)) return;
    report.warn(
      entry.key,
      entry.where,
      `${entry.key} starts like a group or weight line, so it switches to hierarchical quorums`,
      "Java looks only at the start of the key",
    );
    return;
  }
  if (entry.key === "version" && entry.line > 0) return;
  const near = nearestKey(entry.key);
  report.warn(
    entry.key,
    entry.where,
    `unknown key ${entry.key}; it has no effect`,
    near === null ? null : `did you mean ${near}?`,
    { unknown: entry.key },
  );
}

/** The address of a listener for messages. */
export function listenerText(
  address: { readonly host: string | null; readonly port: number },
): string {
  return addressText({ host: address.host ?? "0.0.0.0", port: address.port });
}
