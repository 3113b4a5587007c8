// Makes settings of JVM flags, and checks that no security flag is lost on the way: a server without
// it would let in those whom the Java server refuses. zoo.cfg overrides flags, as in Java
// (operations.md 1.1).

import { type Entry, howToSet, isLeftEmpty, type Report } from "./entries.ts";
import { asInJava, isOfUnusedTls } from "./java_values.ts";
import type { Flag, JvmFlags } from "./jvm_flags.ts";
import { keyNamed, KEYS } from "./keys_access.ts";
import { allowedText } from "./protections.ts";
import { isSecret } from "./secrets.ts";
import { isSecurity, isStrictSwitch, mayConcernSecurity } from "./security_names.ts";
import { isKnown } from "./shell_script.ts";
import { shown } from "./values.ts";
import { wouldProtect } from "./without_effect.ts";

type Entries = ReadonlyMap<string, Entry>;

const BY_PROPERTY: ReadonlyMap<string | null, string> = new Map(
  KEYS.map((key) => [key.property, key.name]),
);
/** Numbered properties: every name with one of these beginnings is valid. */
const FAMILY = /^zookeeper\.((?:authProvider|superUser)\..*)/;

/** The key that a system property sets; null for the properties of the JVM and of libraries. */
const keyOf = (property: string): string | null =>
  BY_PROPERTY.get(property) ?? FAMILY.exec(property)?.[1] ?? null;

/** Null if neither Java's reading nor ours gives a value, and the flag need not be refused. */
function entryOf(key: string, { value, untrimmed, where }: Flag): Entry | null {
  const entry = asInJava({ key, value, where, line: 0, isFlag: true }, untrimmed);
  const isValid = keyNamed(key)?.kind.schema.safeParse(entry.value).success ?? true;
  const isRefused = isStrictSwitch(key) && value !== "";
  return isValid || isRefused || entry.reading !== undefined ? entry : null;
}

const valueText = (key: string, { value }: Flag): string =>
  isSecret(key) ? "***" : isKnown(value) ? value : "...";

const flagText = (key: string, flag: Flag): string => `-D${flag.property}=${valueText(key, flag)}`;

/** The settings from the flags. The last one for a key counts. */
export const flagEntries = ({ given }: JvmFlags): readonly Entry[] =>
  given.flatMap((flag) => {
    const key = keyOf(flag.property);
    return key === null ? [] : entryOf(key, flag) ?? [];
  });

/** Reports each flag that `entries`, the settings from all sources, do not put in force. */
export function judgeFlags(flags: JvmFlags, entries: Entries, report: Report): void {
  const reported = new Set<string>();
  for (const flag of [...flags.given, ...flags.named]) {
    if (reported.has(flag.property)) continue;
    const key = keyOf(flag.property) ?? keyNamed(flag.property)?.name ?? null;
    const loss = key === null ? lossOfForeign(flag, entries) : lossOf(key, flag, flags, entries);
    if (loss === null) continue;
    const message = `${flagText(key ?? flag.property, flag)} ${loss.what}`;
    if (loss.isUnsafe) {
      report.error(key, flag.where, message, loss.hint);
      reported.add(flag.property);
    } else report.warn(key, flag.where, message, loss.hint, key ? {} : { unknown: flag.property });
  }
}

interface Loss {
  readonly what: string;
  readonly hint: string;
  readonly isUnsafe: boolean;
}

function lossOf(key: string, flag: Flag, flags: JvmFlags, entries: Entries): Loss | null {
  const entry = entries.get(key);
  const row = keyNamed(key);
  const { property, value } = flag;
  if (entry !== undefined && entry.isFlag !== true) return null;
  const written = entry?.reading?.written ?? entry?.value;
  if (written === value) return entry?.reading === undefined ? doubtOf(key, flag, flags) : null;
  const own = entryOf(key, flag);
  const taken = own !== null && isKnown(value) ? own.value : value;
  // Such as skipACL=true, which changes nothing in Java.
  const isVoid = taken !== value && entry === undefined && row !== null &&
    taken === shown(row, row.fallback);
  const isUnsafe = isSecurity(key) && value !== "" && !isVoid;
  const set = `start zkpeer with --set ${key}=${valueText(key, { ...flag, value: taken })}`;
  const lost = (why: string, hint = `${set}, or remove the flag`): Loss => (
    { what: `is not in force, because ${why}`, hint, isUnsafe }
  );
  const protects = isKnown(value) ? wouldProtect(key, value, entries) : isUnsafe;
  if (keyOf(property) === null) {
    // To put it in force at one member could cut that member off from the others.
    const hint = `remove the flag; to put it in force, ${howToSet(key)} on every server`;
    const loss = lost("not even Java reads this key from such a flag", hint);
    return isUnsafe || protects ? { ...loss, isUnsafe: protects } : null;
  }
  const winner = flags.given.findLast((one) => one.property === property && one.value === written);
  if (!flags.given.includes(flag)) {
    const isGiven = flags.given.some((one) => one.property === property && one.value === value);
    if (isGiven || row?.verdict === "ignored") return null;
    if (!flag.isInScript) return isUnsafe ? lost("zkpeer reads no flags from this variable") : null;
    const hasRun = winner?.isInScript === false &&
      flags.named.some((one) =>
        one.isInScript && one.property === property &&
        (one.value === winner.value || !isKnown(one.value))
      );
    if (hasRun) return null;
    const hint = `${set}, or run the script first and export its variables`;
    return lost("no plain assignment passes it to the server, and zkpeer runs no script", hint);
  }
  if (own === null && row !== null) {
    const isHarmless = winner === undefined
      ? isLeftEmpty({ key, value })
      : flags.given.indexOf(winner) > flags.given.indexOf(flag);
    const isUnsafe = isSecurity(key) && !isHarmless && !isOfUnusedTls(key, entries);
    return { what: "has no effect", hint: allowedText(row, value), isUnsafe };
  }
  if (winner === undefined) {
    const hint = "remove the flag; to put it in force, remove the empty value";
    const loss = lost("an empty value overrides it, as in Java", hint);
    return taken === "" ? null : { ...loss, isUnsafe: protects };
  }
  const isLaterFlag = flag.launcher === null || winner.launcher === null ||
    flag.launcher === winner.launcher;
  return isLaterFlag ? null : lost(`${winner.where} gives another launcher another value`);
}

/** The opposite of a loss: a flag that grants rights is in force, but Java may not get it. */
function doubtOf(key: string, flag: Flag, { given }: JvmFlags): Loss | null {
  const opensAll = key === "skipACL" && flag.value === "yes";
  if (!opensAll && !/superUser|superDigest|superPassword/.test(key)) return null;
  const same = given.filter((one) => one.property === flag.property && one.value === flag.value);
  if (flag !== same[0] || same.some(reachesJava)) return null;
  const why = flag.isRemoved
    ? "a script replaces this variable"
    : "the launcher of this script does not pass its variable on";
  return {
    what: `grants rights that a Java server may not grant, because ${why}`,
    hint: `set ${key} in zoo.cfg, or remove the flag`,
    isUnsafe: opensAll && flag.isInScript,
  };
}

const reachesJava = ({ isRemoved, isInScript, launcher, where }: Flag): boolean =>
  isInScript
    ? launcher === "Apache" || (launcher === "Debian" && /\benvironment:\d+$/.test(where))
    : isRemoved !== true;

/** Properties of the JDK that restrict TLS, and the keys after `ssl.` that do the same. */
export const JDK_TLS: ReadonlyMap<string, readonly string[]> = new Map([
  ["com.sun.net.ssl.checkRevocation", ["crl", "ocsp"]],
  ["javax.net.ssl.trustStore", ["trustStore.location", "server.trustStore.location"]],
  ["jdk.tls.server.protocols", ["enabledProtocols", "protocol"]],
  ["jdk.tls.server.cipherSuites", ["ciphersuites"]],
]);

/** The same for a property that is not one of our keys. */
function lossOfForeign({ property, value }: Flag, entries: Entries): Loss | null {
  const used = ["ssl", "ssl.quorum"].filter((side) => entries.has(`${side}.keyStore.location`));
  const keys = JDK_TLS.get(property);
  if (keys !== undefined) {
    const side = used.find((side) => !keys.some((key) => entries.has(`${side}.${key}`)));
    if (side === undefined || value === "false") return null;
    const what = "is not in force, because only a JVM reads it";
    return { what, hint: `set ${side}.${keys[0]} in zoo.cfg`, isUnsafe: true };
  }
  const isSuspect = isUnknownSecurityFlag(property, used.length > 0);
  const hint = "zkpeer serve --check-config --all lists the keys";
  return isSuspect ? { what: "has no effect", hint, isUnsafe: false } : null;
}

/** Whether zkpeer does not know a system property by which Java may decide who gets in. */
export function isUnknownSecurityFlag(property: string, usesTls: boolean): boolean {
  if (keyOf(property) !== null || keyNamed(property) !== null || JDK_TLS.has(property)) {
    return false;
  }
  return property.startsWith("zookeeper.")
    ? mayConcernSecurity(property)
    : usesTls && /^(jdk\.(tls|certpath)\.|java\.security\.properties$)/.test(property);
}
