// Compares an answer with what a case says about it, and fills in the values of requests. Both use
// the JSON that the decoder makes of a message, so the fields have the names of the protocol
// reference, and ids are `0x…`.

import { Buffer } from "node:buffer";
import { hex, parseId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Json } from "../../codec/bytes/json.ts";
import type { Rule, Value } from "./case.ts";
import { isSince } from "./release.ts";
import { shown } from "./sentences.ts";
import type { Wrong } from "./wrong.ts";

/** What the values of a case refer to. */
export interface Scope {
  /** The case's own node, for `$`. */
  readonly node: string;
  /** The digest id with all rights, for `$owner`. */
  readonly owner: string;
  /** `user:password` of a super user in base64, for `$super`. */
  readonly superUser?: string;
  /** The release of Java whose answers are expected. */
  readonly release: string;
  /** The time here. */
  readonly now?: Millis;
  /** Earlier answers by name. */
  readonly answers: ReadonlyMap<string, Json>;
}

const DAY_MS = 86_400_000;

const isRule = (value: Value): value is Rule =>
  value !== null && typeof value === "object" && "rule" in value;
const isList = (value: Value | Json): value is readonly Value[] & Json[] => Array.isArray(value);

/** A value of a request as JSON, with texts and fields of earlier answers filled in. */
export function fill(value: Value, scope: Scope): Json {
  const plain = choose(value, scope);
  if (typeof plain === "string") return textOf(plain, scope);
  if (plain === null || typeof plain !== "object") return plain;
  if (isList(plain)) return plain.map((item) => fill(item, scope));
  if (isRule(plain)) {
    if (plain.rule === "same") return lookUp(plain.as, scope, plain.plus) ?? null;
    throw new TypeError(`a request cannot contain "${plain.rule}"`);
  }
  return Object.fromEntries(Object.entries(plain).map(([name, item]) => [name, fill(item, scope)]));
}

/** Decides for the release, where a value differs by release. */
export function choose(value: Value, scope: Scope): Value {
  if (!isRule(value) || value.rule !== "since") return value;
  return choose(isSince(scope.release, value.releases) ? value.then : value.before, scope);
}

const textOf = (text: string, { node, owner, superUser = "" }: Scope): string =>
  text.replace("$super", () => superUser).replace("$owner", () => owner)
    .replace("$root", () => node.slice(0, node.lastIndexOf("/"))).replace("$", () => node);

/**
 * How `json` differs from `wanted`; empty when it does not. `name` is the field's.
 */
export function differences(
  json: Json | undefined,
  wanted: Value,
  scope: Scope,
  name: string,
): Wrong[] {
  const value = choose(wanted, scope);
  if (isRule(value)) return broken(json, value, scope, name);
  if (value !== null && typeof value === "object") {
    if (isList(value)) return listDifferences(json, value, scope, name);
    if (json === undefined || json === null || typeof json !== "object" || isList(json)) {
      return [says(name, json, "a record")];
    }
    return Object.entries(value).flatMap(([field, item]) =>
      differences(json[field], item, scope, name === "" ? field : `${name}.${field}`)
    );
  }
  const plain = typeof value === "string" ? textOf(value, scope) : value;
  return plain === json ? [] : [says(name, json, shown(name, plain), [plain])];
}

function listDifferences(
  json: Json | undefined,
  wanted: readonly Value[],
  scope: Scope,
  name: string,
): Wrong[] {
  if (!isList(json ?? null)) return [says(name, json, `a list of ${wanted.length}`)];
  const items = json as readonly Json[];
  if (items.length !== wanted.length) {
    return [{ kind: "length", field: name, count: items.length, wanted: wanted.length }];
  }
  return wanted.flatMap((item, i) => differences(items[i], item, scope, `${name}[${i}]`));
}

function broken(json: Json | undefined, rule: Rule, scope: Scope, name: string): Wrong[] {
  switch (rule.rule) {
    case "same": {
      const wanted = lookUp(rule.as, scope, rule.plus);
      if (wanted !== null && typeof wanted === "object") {
        return differences(json, wanted, scope, name);
      }
      const why = `${shown(name, wanted)}, ${relation(rule.as, rule.plus)}`;
      return wanted !== undefined && wanted === json ? [] : [says(name, json, why)];
    }
    case "above": {
      const { than, plus } = rule;
      const limit = typeof than === "number" ? than : lookUp(than, scope, plus);
      const [left, right] = [numberOf(json), numberOf(limit)];
      if (left !== null && right !== null && left > right) return [];
      const what = typeof than === "number" ? "" : `, ${relation(than, plus)}`;
      return [says(name, json, `more than ${shown(name, limit)}${what}`)];
    }
    case "oneOf": {
      const wanted = rule.values.map((value) => shown(name, value)).join(" or ");
      return rule.values.some((value) => value === json)
        ? []
        : [says(name, json, wanted, rule.values)];
    }
    case "not":
      return json !== undefined && json !== rule.value ? [] : [says(name, json, "another one")];
    case "anyOrder": {
      const left = isList(json ?? null) ? [...json as readonly Json[]] : null;
      if (left === null) return [says(name, json, `a list of ${rule.items.length}`)];
      const missing = rule.items.filter((item) => {
        const at = left.findIndex((one) => differences(one, item, scope, name).length === 0);
        if (at >= 0) left.splice(at, 1);
        return at < 0;
      });
      return [
        ...missing.map((item): Wrong => ({
          kind: "missing item",
          field: name,
          item: fill(item, scope),
        })),
        ...left.map((item): Wrong => ({ kind: "extra item", field: name, item })),
      ];
    }
    case "having": {
      const has = isList(json ?? null) && (json as readonly Json[]).includes(rule.item);
      return has ? [] : [{ kind: "missing item", field: name, item: rule.item }];
    }
    case "distinct": {
      const count = isList(json ?? null) ? new Set(json as readonly Json[]).size : 0;
      return count === rule.count && (json as readonly Json[]).length === count
        ? []
        : [{ kind: "distinct", field: name, count, wanted: rule.count }];
    }
    case "bytes": {
      const length = typeof json === "string" ? Buffer.from(json, "base64").length : -1;
      return length === rule.length ? [] : [says(name, json, `${rule.length} bytes`)];
    }
    case "numbered": {
      const prefix = textOf(rule.prefix, scope);
      const earlier = rule.after === null ? "" : String(lookUp(rule.after, scope, 0));
      const isRight = typeof json === "string" && json.startsWith(prefix) &&
        /^\d{10}$/.test(json.slice(prefix.length)) && json > earlier;
      const above = rule.after === null ? "" : `, above those of ${earlier}`;
      return isRight ? [] : [says(name, json, `${prefix} and ten digits${above}`)];
    }
    case "now": {
      const ms = numberOf(json);
      const isNear = ms !== null && Math.abs(Number(ms) - (scope.now ?? 0)) < DAY_MS;
      const wanted = `milliseconds since 1970, which are now about ${scope.now}`;
      return isNear ? [] : [says(name, json, wanted)];
    }
    case "unique": {
      const path = name.split(".");
      const count =
        Array.from(scope.answers.keys()).filter((answer) =>
          answer !== "this" && lookUp([answer, ...path].join("."), scope, 0) === json
        ).length;
      return count <= 1 ? [] : [says(name, json, "one that no other answer has")];
    }
    case "says": {
      const text = typeof json === "string" ? Buffer.from(json, "base64").toString("latin1") : "";
      const isRight = new RegExp(rule.pattern, "m").test(text);
      return isRight ? [] : [{ kind: "text", field: name, text, pattern: rule.pattern }];
    }
    case "absent":
      return json === undefined ? [] : [{ kind: "extra field", field: name }];
    case "since":
      return differences(json, choose(rule, scope), scope, name);
  }
}

/** The field of an earlier answer, plus a number. Undefined: there is no such field. */
export function lookUp(as: string, scope: Scope, plus: number): Json | undefined {
  const [answer, ...fields] = as.split(".");
  let at: Json | undefined = scope.answers.get(answer);
  for (const field of fields) {
    if (at === null || typeof at !== "object") return undefined;
    at = Array.isArray(at) ? at[Number(field)] : at[field];
  }
  const number = plus === 0 ? null : numberOf(at);
  if (number === null) return at;
  return typeof at === "string" ? hex(number + BigInt(plus)) : Number(number) + plus;
}

function numberOf(json: Json | undefined): bigint | null {
  if (typeof json === "number") return BigInt(json);
  return typeof json === "string" ? parseId(json) : null;
}

const relation = (as: string, plus: number): string => {
  const field = as.replace(/^this\./, "its own ");
  return plus === 0 ? `the same as ${field}` : `${field} ${plus < 0 ? "-" : "+"} ${Math.abs(plus)}`;
};

const says = (
  field: string,
  got: Json | undefined,
  wanted: string,
  right: readonly Json[] = [],
): Wrong => ({ kind: "value", field, got, wanted, right });
