// Converts entries to typed settings by the rows of the key table, and checks single settings and
// pairs of them (operations.md 1.7). membership.ts reads the members.

import type { Entry, Report } from "./entries.ts";
import { isOfUnusedTls } from "./java_values.ts";
import { METRICS_PROVIDERS } from "./keys.ts";
import { AUTH_PROVIDERS, keyNamed, KEYS, type PLAIN, type Values } from "./keys_access.ts";
import { allowedText } from "./protections.ts";
import { isStrictSwitch } from "./security_names.ts";
import { type Key, shown } from "./values.ts";

/** One resulting setting, for `--check-config` and the pages of the AdminServer. */
export interface Effective {
  readonly key: Key;
  /** As an operator would write it; secrets are `***`. */
  readonly value: string;
  /** "zoo.cfg:12", "--set", "ZKPEER_TICKTIME", "server.3" (its own client port) or "default". */
  readonly source: string;
  /** Whether it differs from the default. */
  readonly isSet: boolean;
}

/** Reads rows from the entries, and records the result of each. */
export class SettingReader {
  readonly #entries: ReadonlyMap<string, Entry>;
  readonly #report: Report;
  readonly #made = new Map<string, unknown>();

  constructor(entries: ReadonlyMap<string, Entry>, report: Report) {
    this.#entries = entries;
    this.#report = report;
  }

  /** The fields of `rows`: the given value if it is valid, otherwise the default. */
  read<R extends Readonly<Record<string, unknown>>>(rows: R): Values<R> {
    const values: Record<string, unknown> = {};
    for (const [field, row] of Object.entries(rows)) values[field] = this.#settle(row as Key);
    return values as Values<R>;
  }

  /** Reports invalid and refused values of keys that have no effect. */
  judgeRest(): void {
    for (const key of KEYS) {
      if (key.verdict === "honoured") continue;
      const entry = this.#entries.get(key.name);
      if (entry === undefined) continue;
      const value = key.kind.schema.safeParse(entry.value);
      if (!value.success) this.#refuse(key);
      else this.#made.set(key.name, value.data);
      if (key.verdict !== "refused" || !value.success || value.data === key.fallback) continue;
      this.#complain(entry, `${key.name}=${entry.value} is not offered`, key.remark);
    }
  }

  /** Where the value of a key was set, or null for the default. */
  where(name: string): string | null {
    return this.#entries.get(name)?.where ?? null;
  }

  effective(): Effective[] {
    return KEYS.map((key) => {
      const entry = this.#entries.get(key.name);
      const made = this.#made.has(key.name) ? this.#made.get(key.name) : key.fallback;
      const isSet = entry !== undefined;
      const value = isSet || key.fallbackText === null ? shown(key, made) : key.fallbackText;
      return { key, value, source: entry?.where ?? "default", isSet };
    });
  }

  /** Parses each key separately. A schema for a whole table would cost more than all parsing. */
  #settle(key: Key): unknown {
    const entry = this.#entries.get(key.name);
    if (entry === undefined) return key.fallback;
    const outcome = key.kind.schema.safeParse(entry.value);
    if (!outcome.success) {
      this.#refuse(key);
      return key.fallback;
    }
    let value: unknown = outcome.data;
    const adjusted = key.adjust?.(value) ?? null;
    if (adjusted !== null) {
      value = adjusted.value;
      this.#report.warn(
        key.name,
        entry.where,
        `${adjusted.why}; ${key.name}=${entry.value} counts as ${String(value)}`,
      );
    }
    this.#made.set(key.name, value);
    return value;
  }

  #refuse(key: Key): void {
    const entry = this.#entries.get(key.name);
    if (entry === undefined) return;
    const message = `${refusal(key, entry.value)} (${key.name}=${entry.value})`;
    this.#complain(entry, message, allowedText(key, entry.value));
  }

  #complain({ key, where, line, isFlag }: Entry, message: string, hint: string | null): void {
    if ((line > 0 || isFlag) && !isStrictSwitch(key) && isOfUnusedTls(key, this.#entries)) {
      this.#report.warn(key, where, `${message}, which matters only with TLS`, hint);
    } else this.#report.error(key, where, message, hint);
  }
}

/** The text of Java's own error for this kind of value (operations.md 1.7). */
function refusal(key: Key, value: string): string {
  if (key.name === "tickTime" && /^0+$/.test(value)) return "tickTime is not set";
  if (key.kind.allowed === "true or false") return `Invalid option ${value} for ${key.name}`;
  return `For input string: "${value}"`;
}

export type Plain = Values<typeof PLAIN>;

/** The rules for single settings and pairs of them. */
export function checkSettings(plain: Plain, values: SettingReader, report: Report): void {
  if (plain.electionAlg !== 3) {
    report.error(
      "electionAlg",
      values.where("electionAlg"),
      `Invalid electionAlg value ${plain.electionAlg}. Only 3 is supported`,
    );
  }
  if (!/^(participant|observer)$/i.test(plain.peerType)) {
    report.error(
      "peerType",
      values.where("peerType"),
      `Unrecognised peertype: ${plain.peerType}`,
      "allowed: participant, observer",
    );
  }
  if (!METRICS_PROVIDERS.has(plain.metricsProviderClass)) {
    report.error(
      "metricsProvider.className",
      values.where("metricsProvider.className"),
      `metrics provider class was not found: ${plain.metricsProviderClass}`,
      `allowed: ${[...METRICS_PROVIDERS.keys()].join(", ")}`,
    );
  }
  checkSasl(plain, values, report);
  for (const word of plain.fourLetterWords) {
    if (WORD.test(word)) continue;
    report.warn(
      "4lw.commands.whitelist",
      values.where("4lw.commands.whitelist"),
      `${word} is not a four-letter word, so it allows nothing`,
      surplusInList(word) ? "remove the quotes" : "separate the words by commas, as ruok, mntr",
    );
  }
  if (plain.enforceAuthEnabled) checkEnforced(plain.enforceAuthSchemes, values, report);
  if (!plain.forceSync) {
    report.warn(
      "forceSync",
      values.where("forceSync"),
      "acknowledged writes can be lost when this machine loses power",
    );
  }
}

/** What `4lw.commands.whitelist` may have. */
export const WORD: RegExp = /^(\*|[a-z]{4}|telnet close)$/;

const surplusInList = (word: string): boolean => /["']/.test(word);

/** The schemes that give a client an id. */
const LOGIN_SCHEMES = ["digest", "ip", "x509", "sasl"];

function checkEnforced(schemes: readonly string[], values: SettingReader, report: Report): void {
  const key = "enforce.auth.schemes";
  const unknown = schemes.filter((one) => ![...LOGIN_SCHEMES, "ensemble", "world"].includes(one));
  for (const scheme of unknown) {
    report.error(key, values.where(key), `Authentication scheme ${scheme} is not available`);
  }
  if (schemes.length === 0) {
    const on = "enforce.auth.enabled";
    report.error(on, values.where(on), `${key} must be configured when ${on} is true`);
  } else if (unknown.length === 0 && !schemes.some((one) => LOGIN_SCHEMES.includes(one))) {
    const message = "no client can authenticate with the enforced schemes";
    report.error(key, values.where(key), message, `add one of ${LOGIN_SCHEMES.join(", ")}`);
  }
}

function checkSasl(plain: Plain, values: SettingReader, report: Report): void {
  const on = "quorum.auth.enableSasl";
  const server = "quorum.auth.serverRequireSasl";
  const learner = "quorum.auth.learnerRequireSasl";
  const complain = (off: string, wanted: string): void =>
    report.error(wanted, values.where(wanted), `${off} is disabled, so cannot enable ${wanted}`);
  if (!plain.quorumSaslEnabled && plain.quorumServerRequireSasl) complain(on, server);
  if (!plain.quorumSaslEnabled && plain.quorumLearnerRequireSasl) complain(on, learner);
  if (!plain.quorumLearnerRequireSasl && plain.quorumServerRequireSasl) complain(learner, server);
}

export interface Leftovers {
  /** `metricsProvider.*` without the prefix. */
  readonly metricsSettings: ReadonlyMap<string, string>;
  /** The schemes in `authProvider.N` lines. */
  readonly authSchemes: ReadonlySet<string>;
  /** `superUser` and `superUser.X`. */
  readonly superUsers: ReadonlySet<string>;
  /** Unknown keys, by the name of the Java property that each would become. */
  readonly passedThrough: ReadonlyMap<string, string>;
}

/** Keys outside the table: those that are recognised by their prefix, and unknown ones. */
export function leftovers(
  entries: ReadonlyMap<string, Entry>,
  report: Report,
): Leftovers {
  const metricsSettings = new Map<string, string>();
  const authSchemes = new Set<string>();
  const superUsers = new Set<string>();
  const passedThrough = new Map<string, string>();
  for (const entry of entries.values()) {
    const { key, value, where } = entry;
    if (key === "superUser") superUsers.add(value);
    if (keyNamed(key) !== null || key.startsWith("server.")) continue;
    if (key.startsWith("metricsProvider.")) {
      metricsSettings.set(key.slice("metricsProvider.".length), value);
    } else if (key.startsWith("superUser.")) {
      superUsers.add(value);
    } else if (key.startsWith("authProvider.")) {
      const scheme = AUTH_PROVIDERS.get(value);
      if (scheme !== undefined) authSchemes.add(scheme);
      else {
        report.warn(
          key,
          where,
          `authentication provider ${value} is not available; the server serves without it`,
          `available: ${[...AUTH_PROVIDERS.keys()].join(", ")}`,
        );
      }
    } else if (!key.startsWith("group") && !key.startsWith("weight")) {
      passedThrough.set(`zookeeper.${key}`, value);
    }
  }
  return { metricsSettings, authSchemes, superUsers, passedThrough };
}

/** `srvr` is always allowed, `isro` in read-only mode; `*` means all. */
export function whitelist(words: readonly string[], readOnlyMode: boolean): readonly string[] {
  const all = new Set([...words, "srvr", ...(readOnlyMode ? ["isro"] : [])]);
  return Object.freeze([...all]);
}
