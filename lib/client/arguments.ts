// Checks what callers pass. Plain JavaScript has no compiler, and the codec would turn a wrong
// value into valid bytes with another meaning. Every refusal names the call.

import { validatePath } from "../server/tree/paths.ts";
import { ErrorCode } from "../codec/txn/opcodes.ts";
import { ZkError } from "./errors.ts";
import type { Acl, Data } from "./values.ts";

/** What an argument must be: in words, and as a test. */
export type Kind = readonly [expected: string, fits: (value: unknown) => boolean];

const isInt = (value: unknown): boolean => typeof value === "number" && (value | 0) === value;
const isText = (value: unknown): boolean => typeof value === "string";
const isTextOrNull = (value: unknown): boolean => value === null || isText(value);

/** `instanceof` fails for the values of another realm, as under Jest. */
const hasTag = (value: unknown, tag: string): boolean =>
  Object.prototype.toString.call(value) === `[object ${tag}]`;

const isEntry = (entry: Partial<Acl> | null): boolean =>
  isInt(entry?.perms) && isTextOrNull(entry?.id?.scheme) && isTextOrNull(entry?.id?.id);

export const BOOLEAN: Kind = ["true or false", (value) => typeof value === "boolean"];
export const INT: Kind = ["a whole number of 32 bits", isInt];
export const BIGINT: Kind = ["a bigint", (value) => typeof value === "bigint"];
export const TEXT: Kind = ["a string", isText];
export const FUNCTION: Kind = ["a function", (value) => typeof value === "function"];
export const SIGNAL: Kind = ["an AbortSignal", (value) => hasTag(value, "AbortSignal")];
export const DURATION: Kind = [
  "a number of milliseconds",
  (value) => typeof value === "number" && value >= 0,
];
export const DATA: Kind = [
  "a string, a Uint8Array or null",
  (value) => value instanceof Uint8Array || isTextOrNull(value) || hasTag(value, "Uint8Array"),
];

export const listOf = ([expected, fits]: Kind): Kind => [
  `an array in which each item is ${expected}`,
  (value) => Array.isArray(value) && value.every(fits),
];

export const ACL_LIST: Kind = listOf([
  "{ perms, id: { scheme, id } }",
  (entry) => isEntry(entry as Partial<Acl> | null),
]);

const OPTIONS: Kind = ["an object", (value) => hasTag(value, "Object")];

export function check(call: string, name: string, value: unknown, kind: Kind): void {
  if (kind[1](value)) return;
  throw new TypeError(`${call}: ${name} must be ${kind[0]}, not ${described(value)}`);
}

/** As {@link check}, for a password or a key. The error shows nothing of the value. */
export function checkSecret(call: string, name: string, value: unknown, kind: Kind): void {
  if (!kind[1](value)) throw new TypeError(`${call}: ${name} must be ${kind[0]}`);
}

/** Never shows a string, which may be a password. */
function described(value: unknown): string {
  if (typeof value === "string") return "a string";
  if (typeof value === "bigint") return `${value}n`;
  if (Array.isArray(value)) return "this array";
  if (value !== Object(value)) return String(value);
  return `a value of type ${Object(value).constructor?.name ?? "Object"}`;
}

/** A misspelt option is refused too, because the call would silently do something else. */
export function checkOptions(
  call: string,
  options: object,
  kinds: Readonly<Record<string, Kind>>,
): void {
  check(call, "options", options, OPTIONS);
  for (const name in options) {
    if (!Object.hasOwn(kinds, name)) {
      const known = Object.keys(kinds).join(", ");
      throw new TypeError(`${call}: there is no option "${name}"; the options are ${known}`);
    }
    const value = Reflect.get(options, name);
    if (value !== undefined) check(call, name, value, kinds[name]);
  }
}

export const ONLY_SIGNAL: Readonly<Record<string, Kind>> = { signal: SIGNAL };

/** Checks the path and the options of a call. */
export function checkCall(call: string, path: string, options: object, kinds = ONLY_SIGNAL): void {
  check(call, "path", path, TEXT);
  checkOptions(call, options, kinds);
}

/**
 * For calls that accept a missing znode. A server answers the read of an invalid path with NONODE,
 * so they would wait for ever or report an empty result.
 */
export function checkZnodeCall(
  call: string,
  path: string,
  options: object,
  kinds = ONLY_SIGNAL,
): void {
  checkCall(call, path, options, kinds);
  const problem = validatePath(path);
  if (problem !== null) throw new ZkError(ErrorCode.BADARGUMENTS, path, problem, call);
}

const encoder = new TextEncoder();

export function bytesOf(call: string, data: Data): Uint8Array | null {
  check(call, "data", data, DATA);
  return typeof data === "string" ? encoder.encode(data) : data;
}
