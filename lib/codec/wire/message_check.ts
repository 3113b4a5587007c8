// Checks a message that a program gives to a codec. Plain JavaScript has no compiler, and the
// writers would turn a wrong value into valid bytes with another meaning. Only what is written is
// checked, and only whether it fits its bytes: people send odd values to test other programs.

import * as fits from "../bytes/fits.ts";
import {
  type Codec,
  type FieldType,
  isVector,
  type Primitive,
  type Shape,
} from "../bytes/shape.ts";
import * as client from "../records/client.ts";
import { IdShape } from "../records/data.ts";
import * as disk from "../records/disk.ts";
import { NotificationShape } from "../records/election.ts";
import { FITS } from "../records/fits.ts";
import * as quorum from "../records/quorum.ts";
import { CreateTxnV0Shape, TxnDigestShape, TxnHeaderShape } from "../records/txn.ts";
import { hasFields } from "./edits.ts";
import { LEARNER_INFO_FIELDS, NOTIFICATION_FIELDS, TXN_SHAPES } from "./forms.ts";
import type { Message } from "./message.ts";
import { partCodec, resultCodec } from "./multi.ts";

/** Null for a right value. Otherwise the text that follows its name, such as `.xid must be …`. */
type Check = (value: unknown) => string | null;
type Kind = Message["kind"];
type Rule = FieldType | Check;
type Rules = Readonly<Record<string, Rule>>;
type Fields = Readonly<Record<string, unknown>>;

/** Refuses a message whose bytes would be read back as something else, and names its wrong field. */
export function messageCheck(port: string, kinds: readonly Kind[]): (message: Message) => void {
  const check = byKind(rulesOf(kinds.map((kind) => [kind, MESSAGES[kind]])));
  return (message) => {
    const wrong = check(message);
    if (wrong === null) return;
    if (kinds.includes(message?.kind)) throw new TypeError(`message${wrong}`);
    throw new TypeError(`the ${port} has no "${message?.kind}", only ${kinds.join(", ")}`);
  };
}

// ---- rules --------------------------------------------------------------------------------------

const ofShape = new WeakMap<object, Check>();

function checkOf(rule: Rule): Check {
  if (typeof rule === "function") return rule;
  if (typeof rule === "string") return PRIMITIVES[rule];
  let check = ofShape.get(rule);
  if (check === undefined) {
    check = isVector(rule) ? orElse(listOf(rule.vector), null) : recordOf(rule);
    ofShape.set(rule, check);
  }
  return check;
}

/** Goes through the fields by their names only if one is wrong, or for a program's own shape. */
function recordOf(shape: Shape, rules: Rules = rulesOf(shape.fields)): Check {
  const isRight = FITS.get(shape);
  let byName: Check | undefined; // made late, because a record may contain itself
  return (value) => isRight?.(value) ? null : (byName ??= fields(rules))(value);
}

/** Never shows a string, which may be a password. */
function described(value: unknown): string {
  if (typeof value === "string") return "a string";
  if (typeof value === "bigint") return `${value}n`;
  return value === Object(value) ? "this object" : String(value);
}

const mustBe = (expected: string, value: unknown): string =>
  ` must be ${expected}, not ${described(value)}`;

const must = (expected: string, isRight: (value: unknown) => boolean): Check => (value) =>
  isRight(value) ? null : mustBe(expected, value);

const BYTES = must("a Uint8Array", fits.isBytes);
const TEXT = must("a string", (value) => typeof value === "string");

const PRIMITIVES: Readonly<Record<Primitive, Check>> = {
  byte: must("a whole number of 8 bits", fits.byte),
  boolean: must("true or false", fits.boolean),
  int: must("a whole number of 32 bits", fits.int),
  long: must("a bigint of 64 bits", fits.long),
  float: must("a number of 32 bits", fits.float),
  double: must("a number", fits.double),
  buffer: must("a Uint8Array or null", fits.buffer),
  ustring: must("a string or null", fits.ustring),
};

const rulesOf = (list: readonly (readonly [string, Rule, unknown?])[]): Rules =>
  Object.fromEntries(list.map(([field, rule]) => [field, rule]));

const within = (name: string, wrong: string | null): string | null => wrong && `.${name}${wrong}`;

/** For the parts of frequent messages: V8 reads a field far faster by a constant name. */
const object = (check: (value: Fields) => string | null): Check => (value) =>
  fits.isObject(value) ? check(value) : mustBe("an object", value);

/** An object with these fields. */
function fields(rules: Rules): Check {
  const [names, checks] = [Object.keys(rules), Object.values(rules).map(checkOf)];
  return object((value) => {
    for (let at = 0; at < names.length; at++) {
      const wrong = checks[at](value[names[at]]);
      if (wrong !== null) return within(names[at], wrong);
    }
    return null;
  });
}

function listOf(item: Rule): Check {
  const check = checkOf(item);
  return (value) => {
    if (!Array.isArray(value)) return mustBe("an array", value);
    for (let at = 0; at < value.length; at++) {
      const wrong = check(value[at]);
      if (wrong !== null) return `[${at}]${wrong}`;
    }
    return null;
  };
}

function orElse(rule: Rule, ...others: readonly unknown[]): Check {
  const check = checkOf(rule);
  return (value) => others.includes(value) ? null : check(value);
}

/** For an object whose field `name` chooses its check, and is none of `choices`. */
const refusalOf = (name: string, choices: readonly unknown[]): Check =>
  fields({ [name]: (choice) => mustBe(`one of ${choices.join(", ")}`, choice) });

function byKind(rules: Rules): Check {
  const [kinds, checks] = [Object.keys(rules), Object.values(rules).map(checkOf)];
  const refusal = refusalOf("kind", kinds);
  return (value) => {
    const kind = (value as Fields | null | undefined)?.kind;
    for (let at = 0; at < kinds.length; at++) if (kinds[at] === kind) return checks[at](value);
    return refusal(value);
  };
}

/** A record whose `size` field says how many of its fields are written. */
function sized(
  size: string,
  counts: Record<number, number>,
  name: string,
  shape: Shape,
  other: Rules = {},
): Check {
  const all = Object.entries({ ...rulesOf(shape.fields), ...other });
  const first = (count: number): Check => recordOf(shape, rulesOf(all.slice(0, count)));
  const checks = new Map<unknown, Check>(
    Object.entries(counts).map(([bytes, count]) => [+bytes, first(count)]),
  );
  const refusal = refusalOf(size, [...checks.keys()]);
  return object((value) => {
    const check = checks.get(value[size]);
    return check === undefined ? refusal(value) : within(name, check(value[name]));
  });
}

const withRecord = (rule: Rule, { record }: Fields): string | null =>
  within("record", checkOf(rule)(record));

// ---- messages -----------------------------------------------------------------------------------

const EMPTY = object(() => null);
const RAW = fields({ bytes: BYTES });
const { int: INT, long: LONG } = PRIMITIVES;
const READ_ONLY: Check = (value) =>
  value === null || typeof value === "boolean" ? null : mustBe("true, false or null", value);
const CODEC: Check = (value) =>
  Object(value).shape !== undefined ? null : mustBe("the codec of a record", value);
const NO_RECORD: Check = (value) =>
  value === null ? null : mustBe("null for this header.type", value);
const GREETING = fields({ sid: "long", version: "long" });
const ADDRESSES = fields({ addresses: listOf(fields({ host: TEXT, port: "int" })) });

const MULTI_HEADER = checkOf(client.MultiHeaderShape);

function bodyOf(codecOf: typeof partCodec): Check {
  const part = object((part) =>
    within("header", MULTI_HEADER(part.header)) ??
      withRecord(codecOf((part.header as client.MultiHeader).type)?.shape ?? NO_RECORD, part)
  );
  return byKind({
    none: EMPTY,
    record: object((body) =>
      within("codec", CODEC(body.codec)) ?? withRecord((body.codec as Codec<unknown>).shape, body)
    ),
    multi: fields({ multi: fields({ parts: listOf(part), end: MULTI_HEADER }) }),
    raw: RAW,
  });
}

/** A request or a reply. */
function frameOf(headerShape: Shape, codecOf: typeof partCodec): Check {
  const [header, body] = [checkOf(headerShape), bodyOf(codecOf)];
  return object((frame) =>
    within("header", header(frame.header)) ?? within("body", body(frame.body)) ??
      within("tail", BYTES(frame.tail))
  );
}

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

const OLD_FORM = orElse("boolean", undefined);
const TXN_BODY: Check = byKind({
  create: object((body) =>
    within("beforeV34", OLD_FORM(body.beforeV34)) ??
      withRecord(body.beforeV34 ? CreateTxnV0Shape : TXN_SHAPES.create, body)
  ),
  ...rulesOf(RECORD_TXNS.map((kind) => [kind, fields({ record: TXN_SHAPES[kind] })])),
  closeSession: fields({ paths: { vector: "ustring" } }),
  multi: fields({
    parts: listOf(fields({ type: "int", body: (body) => TXN_BODY(body) })),
  }),
});

const [TXN_HEADER, DIGEST] = [checkOf(TxnHeaderShape), checkOf(TxnDigestShape)];
const TXN = object((txn) =>
  !hasFields(txn) ? RAW(txn) : within("header", TXN_HEADER(txn.header)) ??
    within("body", TXN_BODY(txn.body)) ??
    (txn.digest === null ? null : within("digest", DIGEST(txn.digest))) ??
    (txn.bytes === undefined ? null : within("bytes", BYTES(txn.bytes)))
);

const PAYLOAD = byKind({
  none: EMPTY,
  learnerInfo: sized("size", LEARNER_INFO_FIELDS, "info", quorum.LearnerInfoShape),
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

const REQUEST = frameOf(client.RequestHeaderShape, partCodec);
const REPLY = byKind({
  event: fields({ header: client.ReplyHeaderShape, event: client.WatcherEventShape, tail: BYTES }),
  reply: frameOf(client.ReplyHeaderShape, resultCodec),
});
const DROPPED_DATA =
  '.packet.data must be null: the data comes from the payload, such as { kind: "raw", bytes }';
const AUTH_INFO = checkOf({ vector: IdShape });
const PACKET = object(({ type, zxid, data, authinfo }) =>
  within("type", INT(type)) ?? within("zxid", LONG(zxid)) ??
    within("data", PRIMITIVES.buffer(data ?? null)) ?? within("authinfo", AUTH_INFO(authinfo))
);

const MESSAGES: Readonly<Record<Kind, Check>> = {
  connectRequest: fields({ request: client.ConnectRequestShape, readOnly: READ_ONLY }),
  connectResponse: fields({ response: client.ConnectResponseShape, readOnly: READ_ONLY }),
  request: object(({ request }) => within("request", REQUEST(request))),
  reply: object(({ reply }) => within("reply", REPLY(reply))),
  word: RAW,
  argument: RAW,
  text: RAW,
  greeting: fields({
    greeting: object((greeting) =>
      GREETING(greeting) ?? (greeting.version === 0n ? null : ADDRESSES(greeting))
    ),
  }),
  notification: sized("form", NOTIFICATION_FIELDS, "notification", NotificationShape, {
    version: orElse("int", undefined, null),
  }),
  auth: fields({ auth: quorum.QuorumAuthPacketShape }),
  packet: object(({ packet, payload }) =>
    within("packet", PACKET(packet)) ?? within("payload", PAYLOAD(payload)) ??
      ((payload as Fields).kind === "none" && (packet as Fields).data ? DROPPED_DATA : null)
  ),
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
