// The types of configuration values, and the form of a row in the key table: how a text becomes a
// typed value (zod), what is allowed, and whether we support the key. These forms are strict.
// java_values.ts brings what Java accepts in zoo.cfg and in flags into them.

import * as z from "zod/mini";
import { parseLevels } from "./log_levels.ts";

/**
 * S: per server. A: must be equal on all. L: only the leader's counts. C: clients must match as
 * well.
 */
export type Scope = "S" | "A" | "L" | "AC";

/**
 * honoured: supported. ignored: accepted and listed, but has no effect here. refused: any value
 * other than the default prevents the start, because the server would not do what it asks for.
 */
export type Verdict = "honoured" | "ignored" | "refused";

/**
 * The part of a zod schema that this folder uses, so that the package's types do not depend on zod.
 */
export interface ValueSchema<T> {
  safeParse(text: string): { success: true; data: T } | { success: false };
}

export interface NumberRange {
  /** The type in Java. */
  readonly type: "int" | "long" | "double";
  readonly from: number;
  readonly to: number;
}

export interface Kind<T> {
  /** Only numbers have it. */
  readonly range?: NumberRange;
  /** Prints a value as people write it; `String` by default. */
  show?(value: T): string;
  /** What is allowed, in words: "an integer from 1 to 65535". */
  readonly allowed: string;
  readonly schema: ValueSchema<T>;
}

export interface Key<T = unknown> {
  /** As in zoo.cfg, without the prefix `zookeeper.`. */
  readonly name: string;
  /** Java's system property; null for keys that only zoo.cfg has. */
  readonly property: string | null;
  readonly kind: Kind<T>;
  readonly fallback: T;
  /** The default in words, if it is computed from other settings. */
  readonly fallbackText: string | null;
  readonly scope: Scope;
  readonly verdict: Verdict;
  /** Why the key is ignored or refused; for supported keys, how we differ from Java. */
  readonly remark: string | null;
  readonly meaning: string;
  /** True: its value is shown as `***`. */
  readonly secret: boolean;
  /** Java lacks the key, so its value is read strictly (java_values.ts). */
  readonly isOwn: boolean;
  /** A reload applies a new value (changes.ts). */
  readonly isLive: boolean;
  /** Replaces a value by another, with the reason; null when the value is kept. */
  adjust?(value: T): { readonly value: T; readonly why: string } | null;
}

// ---- kinds ----------------------------------------------------------------------------------

const INT_MAX = 2147483647;
const INT_MIN = -2147483648;

/**
 * Uses zod without its error messages. An invalid value fails, and `allowed` says what is allowed.
 */
function kind<T>(
  allowed: string,
  read: (text: string) => T | undefined,
  range?: NumberRange,
): Kind<T> {
  const schema = z.pipe(
    z.transform<string, unknown>(read),
    z.custom((value) => value !== undefined),
  );
  return { allowed, schema: schema as ValueSchema<T>, range };
}

/** A Java int, in decimal or after 0x or #. */
export function int(from = INT_MIN, to = INT_MAX, unit = ""): Kind<number> {
  return kind(`an integer${rangeText(from, to)}${unit === "" ? "" : ` (${unit})`}`, (text) => {
    const value = javaInteger(text);
    return value !== null && value >= from && value <= to ? value : undefined;
  }, { type: "int", from, to });
}

/** A Java long that a JavaScript number represents exactly, as all configured longs are. */
export function long(from = Number.MIN_SAFE_INTEGER, unit = ""): Kind<number> {
  const words = `a whole number${rangeText(from, Number.MAX_SAFE_INTEGER)}`;
  return kind(`${words}${unit === "" ? "" : ` (${unit})`}`, (text) => {
    const value = javaInteger(text);
    return value !== null && Number.isSafeInteger(value) && value >= from ? value : undefined;
  }, { type: "long", from, to: Number.MAX_SAFE_INTEGER });
}

function rangeText(from: number, to: number): string {
  const low = from > INT_MIN;
  const high = to < INT_MAX;
  if (low && high) return ` from ${from} to ${to}`;
  return low ? ` of at least ${from}` : "";
}

function javaInteger(text: string): number | null {
  const parts = /^([-+]?)(?:(0[xX]|#)([0-9a-fA-F]+)|([0-9]+))$/.exec(text);
  if (parts === null) return null;
  const size = parts[3] === undefined ? Number(parts[4]) : Number.parseInt(parts[3], 16);
  return parts[1] === "-" ? -size : size;
}

export const bool: Kind<boolean> = kind("true or false", (text) => {
  const lower = text.toLowerCase();
  return lower === "true" ? true : lower === "false" ? false : undefined;
});

export const yesNo: Kind<boolean> = {
  ...kind("yes or no", (text) => text === "yes" ? true : text === "no" ? false : undefined),
  show: (value) => value ? "yes" : "no",
};

export function real(from: number, to: number): Kind<number> {
  return kind(`a number from ${from} to ${to}`, (text) => {
    const value = /^[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?$/.test(text)
      ? Number(text)
      : NaN;
    return value >= from && value <= to ? value : undefined;
  }, { type: "double", from, to });
}

export const text: Kind<string> = kind("text", (value) => value);

/** A path, host name or other text that must not be empty. */
export const name: Kind<string | null> = kind("text, not empty", (value) => {
  return value === "" ? undefined : value;
});

export const port: Kind<number> = int(0, 65535);

/** Like {@link port}, but may be absent. */
export const maybePort: Kind<number | null> = kind(port.allowed, (value) => {
  const parsed = port.schema.safeParse(value);
  return parsed.success ? parsed.data : undefined;
});

const partsOf = (value: string): string[] =>
  value.split(",").map((part) => part.trim()).filter((part) => part !== "");

export const list: Kind<readonly string[]> = kind("names separated by commas", partsOf);

/** A subject or a pattern would match no certificate. Only an IPv6 address has a colon. */
export const certificateNames: Kind<readonly string[]> = kind(
  "host names, addresses or common names, separated by commas, without * or CN=",
  (value) => {
    const names = partsOf(value);
    return names.every((one) => /^([^*=:]+|[\da-f:.]+)$/i.test(one)) ? names : undefined;
  },
);

export const levels: Kind<string> = kind(
  "error, warn, info or debug, or per area as in info,zab=debug",
  (value) => parseLevels(value) === null ? undefined : value,
);

export function oneOf<const T extends string>(...choices: readonly T[]): Kind<T> {
  return kind(`one of ${choices.map((choice) => choice || "(empty)").join(", ")}`, (value) => {
    return choices.find((choice) => choice.toLowerCase() === value.toLowerCase());
  });
}

/** Like {@link oneOf}, but may be absent. */
export function maybeOneOf<const T extends string>(...choices: readonly T[]): Kind<T | null> {
  const inner = oneOf(...choices);
  return kind(inner.allowed, (value) => {
    const parsed = inner.schema.safeParse(value);
    return parsed.success ? parsed.data : undefined;
  });
}

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Hours, or a number with one of the units of 3.10 (ms s m h d). The value is in milliseconds. */
export const hoursMs: Kind<number> = {
  ...kind("a number of hours, or a number with a unit: ms, s, m, h, d", (value) => {
    const parts = /^([-+]?[0-9]+)(ms|s|m|h|d)?$/.exec(value);
    if (parts === null) return undefined;
    const span = Number(parts[1]) * UNITS_MS[parts[2] ?? "h"];
    return Number.isSafeInteger(span) ? span : undefined;
  }),
  show: (span) => {
    const unit = ["h", "m", "s", "ms"].find((unit) => span % UNITS_MS[unit] === 0) ?? "ms";
    return `${span / UNITS_MS[unit]}${unit === "h" ? "" : unit}`;
  },
};

// ---- rows -----------------------------------------------------------------------------------

export interface More<T> {
  /** Java's property if it is not `zookeeper.` and the name; null when there is none. */
  readonly property?: string | null;
  readonly shown?: string;
  readonly remark?: string;
  /** Marks a key that Java lacks. A text says what Java does instead, and becomes the remark. */
  readonly own?: string | true;
  /** Only for a key whose new value `Peer.retune` hands to the part that uses it. */
  readonly isLive?: boolean;
  readonly secret?: boolean;
  readonly adjust?: (value: T) => { readonly value: T; readonly why: string } | null;
}

function row<T>(
  verdict: Verdict,
  name: string,
  kind: Kind<T>,
  fallback: T,
  scope: Scope,
  meaning: string,
  more: More<T>,
): Key<T> {
  return {
    name,
    property: more.property === undefined ? `zookeeper.${name}` : more.property,
    kind,
    fallback,
    fallbackText: more.shown ?? null,
    scope,
    verdict,
    remark: typeof more.own === "string" ? more.own : more.remark ?? null,
    meaning,
    secret: more.secret ?? false,
    isOwn: more.own !== undefined,
    isLive: more.isLive ?? false,
    ...(more.adjust === undefined ? {} : { adjust: more.adjust }),
  };
}

export function honoured<T>(
  name: string,
  kind: Kind<T>,
  fallback: T,
  scope: Scope,
  meaning: string,
  more: More<T> = {},
): Key<T> {
  return row("honoured", name, kind, fallback, scope, meaning, more);
}

/** A key that zoo.cfg's own parser knows. It has no system property. */
export function parsed<T>(
  name: string,
  kind: Kind<T>,
  fallback: T,
  scope: Scope,
  meaning: string,
  more: More<T> = {},
): Key<T> {
  return row("honoured", name, kind, fallback, scope, meaning, { property: null, ...more });
}

export function ignored<T>(
  name: string,
  kind: Kind<T>,
  fallback: T,
  scope: Scope,
  remark: string,
  more: More<T> = {},
): Key<T> {
  return row("ignored", name, kind, fallback, scope, "no effect here", { ...more, remark });
}

export function refused<T>(
  name: string,
  kind: Kind<T>,
  fallback: T,
  scope: Scope,
  remark: string,
  more: More<T> = {},
): Key<T> {
  return row("refused", name, kind, fallback, scope, "not offered", { ...more, remark });
}

/** The value of `key` as an operator would write it; secrets hidden. */
export function shown(key: Key, value: unknown): string {
  if (value === null || value === undefined) return "";
  if (key.secret && value !== "") return "***";
  if (Array.isArray(value)) return value.join(",");
  if (key.kind.show !== undefined) return key.kind.show(value);
  return String(value);
}
