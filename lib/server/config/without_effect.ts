// Refuses a setting that would keep somebody out, but has no effect where it stands. The operator
// relies on it, and the server would be open. A setting that would protect nothing only causes a
// warning. misspellings.ts and flag_settings.ts apply the same rule to unknown keys and to flags.

import { isAnyHost, isLoopback } from "../../base/address.ts";
import { type Entry, hasOtherProperty, type Report } from "./entries.ts";
import { isOfUnusedTls } from "./java_values.ts";
import { keyNamed } from "./keys_access.ts";
import { protectionOf } from "./protections.ts";
import { isSecret } from "./secrets.ts";
import { isSecurity, keepsOut } from "./security_names.ts";
import { shown } from "./values.ts";

type Entries = ReadonlyMap<string, Entry>;

/**
 * Members of an ensemble share their file. So a line that Java's members ignore is ignored by ours
 * as well. `entries`: the settings in force. Without `isStrict`, there are only warnings.
 */
export function judgeIgnoredLines(
  lines: readonly Entry[],
  entries: Entries,
  isStrict: boolean,
  report: Report,
): void {
  for (const { key, value, where, unknownToJava: written } of lines) {
    const inForce = entries.get(key);
    // An option or a variable decides the matter, also for a file that cannot be changed.
    const isDecided = inForce?.line === 0 && inForce.isFlag !== true;
    const isUnsafe = isStrict && !isDecided && wouldProtect(key, value, entries);
    const flag = `-D${keyNamed(key)?.property}=${isSecret(key) ? "..." : value}`;
    const way = hasOtherProperty(key)
      ? `start every member with SERVER_JVMFLAGS=${flag}`
      : `write ${key} on every member`;
    report[isUnsafe ? "error" : "warn"](
      key,
      where,
      `${written} has no effect in the file of an ensemble's member, as with Java`,
      // To put it in force at one member could cut that member off from the others.
      isUnsafe || isSecurity(key) ? `remove it; to put it in force, ${way}` : way,
    );
  }
}

/** Only TLS can ask for a certificate. */
export function refuseIdleClientAuth(entries: Entries, report: Report): void {
  const key = "admin.needClientAuth";
  const isOn = (name: string): boolean => valueIn(entries, name) === "true";
  if (!isOn(key) || !isOn("admin.enableServer")) return;
  if (isOn("admin.forceHttps") || isOn("admin.portUnification")) return;
  report.error(
    key,
    entries.get(key)?.where ?? null,
    `${key}=true has no effect, as with Java, because the AdminServer has no TLS`,
    "remove it, or set admin.forceHttps=true",
  );
}

/** Whether this value, if it were in force, would keep out somebody whom `entries` let in. */
export function wouldProtect(name: string, written: string, entries: Entries): boolean {
  const value = meaning(name, written);
  if (value === "" || value === valueIn(entries, name)) return false;
  if (/^metricsProvider\.http(Host|sPort)$/.test(name)) {
    return !isAnyHost(value) && /prometheus/.test(valueIn(entries, "metricsProvider.className"));
  }
  const key = keyNamed(name);
  return key !== null && keepsOut(key, value) && !isNeedless(name, entries);
}

/** Whether other settings leave nothing for this key to protect. */
function isNeedless(name: string, entries: Entries): boolean {
  const is = (key: string, value: string): boolean => valueIn(entries, key) === value;
  if (name.startsWith("ssl.")) return isOfUnusedTls(name, entries);
  if (name.startsWith("admin.") && is("admin.enableServer", "false")) return true;
  if (name.endsWith("PortAddress") && !entries.has(name.replace("Address", ""))) return true;
  if (name.endsWith("Address")) return isLoopback(valueIn(entries, name));
  switch (name) {
    case "enforce.auth.enabled":
      return is("sessionRequireClientSASLAuth", "true");
    case "sessionRequireClientSASLAuth":
      return is("enforce.auth.enabled", "true") && is("enforce.auth.schemes", "sasl");
    case "ensembleAuthName":
      return ![...entries.values()].some(({ value }) => /\.EnsembleAuth/.test(value));
    default:
      return false;
  }
}

/** By default, these are on only outside FIPS mode. Either of them turns both on. */
const NAME_CHECKS = ["ssl.quorum.hostnameVerification", "ssl.quorum.clientHostnameVerification"];

function valueIn(entries: Entries, name: string): string {
  const [entry, key] = [entries.get(name), keyNamed(name)];
  if (entry !== undefined) return meaning(name, entry.value);
  if (NAME_CHECKS.includes(name)) {
    const isAsked = NAME_CHECKS.some((one) => /^true$/i.test(entries.get(one)?.value ?? ""));
    return String(isAsked || valueIn(entries, "fips-mode") === "false");
  }
  return key === null || key.fallback === null ? "" : shown(key, key.fallback);
}

/** The value as `shown` writes it. For a switch, that is what its writer means, as with `yes`. */
function meaning(name: string, written: string): string {
  const key = keyNamed(name);
  const value = written.trim();
  if (key === null || value === "") return value;
  if (typeof key.fallback !== "boolean") return value;
  const [word] = /\w+/.exec(value.toLowerCase()) ?? [""];
  if (["true", "yes", "on", "1"].includes(word)) return shown(key, true);
  if (["false", "no", "off", "0"].includes(word)) return shown(key, false);
  return shown(key, protectionOf(name)?.value ?? key.fallback);
}
