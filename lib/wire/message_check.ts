// Checks a message that a program gives to a codec. Plain JavaScript has no compiler, and the
// writers would turn a wrong value into valid bytes with another meaning. Only what is written is
// checked, and only whether it fits its bytes: people send odd values to test other programs.

import { type Codec, type FieldType, isShape, isVector, type Primitive } from "../codec/shape.ts";
import * as client from "../records/client.ts";
import * as disk from "../records/disk.ts";
import { NotificationShape } from "../records/election.ts";
import * as quorum from "../records/quorum.ts";
import { CreateTxnV0Shape, TxnDigestShape, TxnHeaderShape } from "../records/txn.ts";
import { hasFields } from "./edits.ts";
import { LEARNER_INFO_FIELDS, NOTIFICATION_FIELDS, TXN_SHAPES } from "./forms.ts";
import type { Message } from "./message.ts";
import { partCodec, resultCodec } from "./multi.ts";

/** A type of Jute, or a function that throws for a wrong value. `name` is the path of the field. */
type Rule = FieldType | ((value: unknown, name: string) => void);
type Fields = Readonly<Record<string, unknown>>;

/** Throws a TypeError that names the first wrong field. */
export function checkFields(message: Message): void {
  check(message, "message", MESSAGES[message.kind]);
}

function check(value: unknown, name: string, rule: Rule): void {
  if (typeof rule === "function") return rule(value, name);
  if (isShape(rule)) return fields(rulesOf(rule.fields))(value, name);
  if (!isVector(rule)) return PRIMITIVES[rule](value, name);
  if (value !== null) listOf(rule.vector)(value, name);
}

// ---- rules --------------------------------------------------------------------------------------

const must =
  (expected: string, fits: (value: unknown) => boolean) => (value: unknown, name: string): void => {
    if (!fits(value)) throw new TypeError(`${name} must be ${expected}, not ${described(value)}`);
  };

/** Never shows a string, which may be a password. */
function described(value: unknown): string {
  if (typeof value === "string") return "a string";
  if (typeof value === "bigint") return `${value}n`;
  return value === Object(value) ? "this object" : String(value);
}

/** Signed or unsigned, since both say which bits are meant. */
const whole = (bits: number) =>
  must(
    `a whole number of ${bits} bits`,
    (value) =>
      Number.isInteger(value) && Number(value) >= -(2 ** (bits - 1)) && Number(value) < 2 ** bits,
  );

/** `instanceof` fails for the values of another realm, as under Jest. */
const isBytes = (value: unknown): boolean =>
  Object.prototype.toString.call(value) === "[object Uint8Array]";

const BYTES = must("a Uint8Array", isBytes);
const TEXT = must("a string", (value) => typeof value === "string");
const NUMBER = must("a number", (value) => typeof value === "number");
const OBJECT = must("an object", (value) => typeof value === "object" && value !== null);

const PRIMITIVES: Readonly<Record<Primitive, (value: unknown, name: string) => void>> = {
  byte: whole(8),
  boolean: must("true or false", (value) => typeof value === "boolean"),
  int: whole(32),
  long: must(
    "a bigint of 64 bits",
    (value) => typeof value === "bigint" && value >= -(2n ** 63n) && value < 2n ** 64n,
  ),
  float: NUMBER,
  double: NUMBER,
  buffer: must("a Uint8Array or null", (value) => value === null || isBytes(value)),
  ustring: must("a string or null", (value) => value === null || typeof value === "string"),
};

type Rules = Readonly<Record<string, Rule>>;

const rulesOf = (list: readonly (readonly [string, Rule, unknown?])[]): Rules =>
  Object.fromEntries(list.map(([field, rule]) => [field, rule]));

/** An object with these fields. `more` gives the rules that depend on them, once they are right. */
const fields =
  (rules: Rules, more?: (value: Fields) => Rules) => (value: unknown, name: string): void => {
    OBJECT(value, name);
    for (const [field, rule] of Object.entries(rules)) {
      check((value as Fields)[field], `${name}.${field}`, rule);
    }
    if (more !== undefined) fields(more(value as Fields))(value, name);
  };

const listOf = (item: Rule) => (value: unknown, name: string): void => {
  must("an array", Array.isArray)(value, name);
  for (const [at, one] of (value as unknown[]).entries()) check(one, `${name}[${at}]`, item);
};

const oneOf = (values: readonly unknown[]) =>
  must(`one of ${values.join(", ")}`, (value) => values.includes(value));

const orElse =
  (rule: Rule, ...others: readonly unknown[]) => (value: unknown, name: string): void => {
    if (!others.includes(value)) check(value, name, rule);
  };

/** An object whose `kind` chooses its rule. */
const byKind = (rules: Rules) => (value: unknown, name: string): void => {
  fields({ kind: oneOf(Object.keys(rules)) })(value, name);
  check(value, name, rules[String((value as Fields).kind)]);
};

/** A record whose `size` field says how many of its fields are written. */
const sized = (size: string, counts: Readonly<Record<number, number>>, name: string, all: Rules) =>
  fields({ [size]: oneOf(Object.keys(counts).map(Number)) }, (value) => ({
    [name]: fields(rulesOf(Object.entries(all).slice(0, counts[Number(value[size])]))),
  }));

// ---- messages -----------------------------------------------------------------------------------

const EMPTY = fields({});
const RAW = fields({ bytes: BYTES });
const READ_ONLY = must("true, false or null", (one) => one === null || typeof one === "boolean");
const CODEC = must("the codec of a record", (value) => Object(value).shape !== undefined);
const NO_RECORD = must("null for this header.type", (value) => value === null);

const bodyOf = (codecOf: typeof partCodec): Rule => {
  const part = fields({ header: client.MultiHeaderShape }, ({ header }) => ({
    record: codecOf((header as client.MultiHeader).type)?.shape ?? NO_RECORD,
  }));
  return byKind({
    none: EMPTY,
    record: fields({ codec: CODEC }, ({ codec }) => ({ record: (codec as Codec<unknown>).shape })),
    multi: fields({ multi: fields({ parts: listOf(part), end: client.MultiHeaderShape }) }),
    raw: RAW,
  });
};

const RECORD_TXNS = [
  "createContainer",
  "createTTL",
  "delete",
  "setData",
  "setACL",
  "check",
  "createSession",
  "error",
] as const;

const TXN_BODY: Rule = byKind({
  create: fields({ beforeV34: orElse("boolean", undefined) }, ({ beforeV34 }) => ({
    record: beforeV34 ? CreateTxnV0Shape : TXN_SHAPES.create,
  })),
  ...rulesOf(RECORD_TXNS.map((kind) => [kind, fields({ record: TXN_SHAPES[kind] })])),
  closeSession: fields({ paths: { vector: "ustring" } }),
  multi: fields({ parts: listOf(fields({ type: "int" }, () => ({ body: TXN_BODY }))) }),
});

const TXN_FIELDS: Rules = {
  header: TxnHeaderShape,
  body: TXN_BODY,
  digest: orElse(TxnDigestShape, null),
  bytes: orElse(BYTES, undefined),
};
const TXN = fields({}, (txn) => hasFields(txn) ? TXN_FIELDS : { bytes: BYTES });

const PAYLOAD = byKind({
  none: EMPTY,
  learnerInfo: sized("size", LEARNER_INFO_FIELDS, "info", rulesOf(quorum.LearnerInfoShape.fields)),
  leaderInfo: fields({ protocolVersion: "int" }),
  ackEpoch: fields({ currentEpoch: "int" }),
  config: fields({ text: TEXT }),
  txn: fields({ txn: TXN }),
  activate: fields({ leader: "long" }),
  activateTxn: fields({ leader: "long", txn: TXN }),
  touched: fields({ sessions: listOf(quorum.SessionTouchShape) }),
  revalidate: fields({ request: quorum.RevalidateRequestShape }),
  revalidated: fields({ reply: quorum.RevalidateReplyShape }),
  request: fields({ header: quorum.ForwardedHeaderShape, body: bodyOf(partCodec) }),
  raw: RAW,
});

const MESSAGES: Readonly<Record<Message["kind"], Rule>> = {
  connectRequest: fields({ request: client.ConnectRequestShape, readOnly: READ_ONLY }),
  connectResponse: fields({ response: client.ConnectResponseShape, readOnly: READ_ONLY }),
  request: fields({
    request: fields({ header: client.RequestHeaderShape, body: bodyOf(partCodec), tail: BYTES }),
  }),
  reply: fields({
    reply: byKind({
      event: fields({
        header: client.ReplyHeaderShape,
        event: client.WatcherEventShape,
        tail: BYTES,
      }),
      reply: fields({ header: client.ReplyHeaderShape, body: bodyOf(resultCodec), tail: BYTES }),
    }),
  }),
  word: RAW,
  argument: RAW,
  text: RAW,
  greeting: fields({
    greeting: fields(
      { sid: "long", version: "long" },
      ({ version }): Rules =>
        version === 0n ? {} : { addresses: listOf(fields({ host: TEXT, port: "int" })) },
    ),
  }),
  notification: sized("form", NOTIFICATION_FIELDS, "notification", {
    ...rulesOf(NotificationShape.fields),
    version: orElse("int", undefined, null),
  }),
  auth: fields({ auth: quorum.QuorumAuthPacketShape }),
  packet: fields({
    packet: fields({
      ...rulesOf(quorum.QuorumPacketShape.fields),
      data: orElse("buffer", undefined),
    }),
    payload: PAYLOAD,
  }),
  snapshot: fields({
    part: byKind({
      sessionCount: fields({ count: "int" }),
      session: fields({ session: disk.SnapshotSessionShape }),
      aclCount: fields({ count: "int" }),
      acl: fields({ entry: disk.AclEntryShape }),
      node: fields({ node: disk.SnapshotNodeShape }),
      end: EMPTY,
    }),
  }),
};
