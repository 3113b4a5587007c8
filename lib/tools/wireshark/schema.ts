// What the dissector knows of the protocol, as Lua tables: the records of jute/, the tables of
// lib/codec/wire, and the name and type of each display filter.

import { CreateMode } from "../../client/values.ts";
import {
  type Field,
  isShape,
  isVector,
  type Primitive,
  type Shape,
  type Tag,
} from "../../codec/bytes/shape.ts";
import { clientCodecs } from "../../codec/records/client.ts";
import { dataCodecs } from "../../codec/records/data.ts";
import {
  AclEntryShape,
  SnapshotNodeShape,
  SnapshotSessionShape,
} from "../../codec/records/disk.ts";
import { electionCodecs } from "../../codec/records/election.ts";
import { quorumCodecs } from "../../codec/records/quorum.ts";
import { txnCodecs } from "../../codec/records/txn.ts";
import { EventType } from "../../server/tree/watches.ts";
import { ErrorCode, OpCode, PacketType, Xid } from "../../codec/txn/opcodes.ts";
import { requestCodec, responseCodec } from "../../codec/wire/bodies.ts";
import { FOUR_LETTER_WORDS } from "../../codec/wire/client.ts";
import { GREETING_V1, GREETING_V2 } from "../../codec/wire/election.ts";
import {
  LEARNER_INFO_FIELDS,
  NOTIFICATION_FIELDS,
  PAYLOAD_FORMS,
  TXN_SHAPES,
} from "../../codec/wire/forms.ts";
import { AUTH_MAGIC } from "../../codec/wire/learner.ts";
import { partCodec, resultCodec } from "../../codec/wire/multi.ts";
import { ServerState } from "../../server/zab/election/election.ts";
import { CLIENT_FRAME_MAX } from "../../codec/wire/frames.ts";

const SHAPES: readonly Shape[] = [
  ...[dataCodecs, clientCodecs, txnCodecs, quorumCodecs, electionCodecs].flat().map(({ shape }) =>
    shape
  ),
  SnapshotSessionShape,
  AclEntryShape,
  SnapshotNodeShape,
];

/** Fields with these tags share a filter, whatever their record calls them. */
const FILTER_BY_TAG: Partial<Record<Tag, string>> = {
  path: "path",
  session: "session",
  error: "error",
  op: "op",
  packet: "packet",
  event: "event",
  state: "server_state",
  watch: "watch_type",
};
const FILTER_BY_NAME: Readonly<Record<string, string>> = {
  lastZxidSeen: "zxid",
  timeOut: "timeout",
  serverid: "sid",
};

const HEX_TAGS: readonly (Tag | undefined)[] = [
  "zxid",
  "session",
  "owner",
  "digest",
  "magic",
  "perms",
];
const CODES: Partial<Record<Tag, Readonly<Record<string, number>>>> = {
  op: OpCode,
  error: ErrorCode,
  packet: PacketType,
  event: EventType,
  state: Object.fromEntries(
    Object.entries(ServerState).map(([name, code]) => [name.toUpperCase(), code]),
  ),
  flags: CreateMode,
};

/** `type` names a constructor of Wireshark's ProtoField, and `codes` a table of names. */
interface Filter {
  readonly type: string;
  readonly codes?: Tag;
}

function filterType(type: Primitive, tag: Tag | undefined): string {
  if (type === "ustring" || tag === "text") return "string";
  if (type === "buffer") return "bytes";
  if (type === "boolean") return "bool";
  if (tag === "millis") return "absolute_time";
  return `${HEX_TAGS.includes(tag) ? "uint" : "int"}${type === "long" ? 64 : 32}`;
}

const snakeCase = (name: string): string => name.replace(/([a-z])([A-Z])/g, "$1_$2").toLowerCase();

/** Describes a field, and adds its filter to `filters`. */
function fieldOf(shape: Shape, [name, type, tag]: Field, filters: Record<string, Filter>): object {
  if (isVector(type)) return { name, items: fieldOf(shape, [name, type.vector, tag], filters) };
  if (isShape(type)) return { name, record: type.name };
  const wanted: Filter = { type: filterType(type, tag), codes: tag && CODES[tag] && tag };
  const short = (tag && FILTER_BY_TAG[tag]) ?? FILTER_BY_NAME[name] ?? snakeCase(name);
  const usual = shape.name.startsWith("Stat") ? `stat.${short}` : short;
  // A filter has one type. A field of another type gets the name of its record in front.
  const isFree = (filters[usual] ?? wanted).type === wanted.type;
  const filter = isFree ? usual : `${snakeCase(shape.name)}.${short}`;
  filters[filter] = wanted;
  return { name, type, filter };
}

const mapped = <T>(
  table: Readonly<Record<string, T>>,
  row: (entry: [string, T]) => [string | number, unknown],
): object => Object.fromEntries(Object.entries(table).map(row));

/** Names of records by op; false for an op that is allowed and has no record. */
const byOp = (codecOf: typeof partCodec): object =>
  mapped(OpCode, ([, op]) => [op, codecOf(op) === null ? false : codecOf(op)?.shape.name]);

/** Lua 5.2 has no integers of 64 bits, so the dissector compares these as hex digits. */
const digits = (value: bigint): string => BigInt.asUintN(64, value).toString(16).padStart(16, "0");

/** The Lua source of the tables. */
export function schemaSource(): string {
  const filters: Record<string, Filter> = {};
  const records = SHAPES.map((
    shape,
  ) => [shape.name, shape.fields.map((field) => fieldOf(shape, field, filters))]);
  const tables = {
    RECORDS: Object.fromEntries(records),
    FILTERS: filters,
    NAMES: mapped(CODES, ([tag, codes]) => [tag, mapped(codes, ([name, code]) => [code, name])]),
    OP: OpCode,
    PACKET: PacketType,
    XID: Xid,
    REQUESTS: byOp(requestCodec),
    RESPONSES: byOp(responseCodec),
    PARTS: byOp(partCodec),
    RESULTS: byOp(resultCodec),
    TXNS: mapped(TXN_SHAPES, ([op, shape]) => [op, shape.name]),
    CLIENT_FRAME_MAX,
    PAYLOAD_FORMS,
    NOTIFICATION_FIELDS,
    LEARNER_INFO_FIELDS,
    WORDS: Object.fromEntries(FOUR_LETTER_WORDS.map((word) => [word, true])),
    GREETINGS: { [digits(GREETING_V1)]: true, [digits(GREETING_V2)]: true },
    AUTH_MAGIC: digits(AUTH_MAGIC),
  };
  return Object.entries(tables).map(([name, value]) => `local ${name} = ${lua(value)}\n`).join("");
}

function lua(value: unknown, indent = ""): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const rows = Object.entries(value).filter(([, item]) => item !== undefined).map(([key, item]) => {
    const index = /^-?\d+$/.test(key) ? `[${key}]` : /^[a-z]\w*$/i.test(key) ? key : `["${key}"]`;
    return `${Array.isArray(value) ? "" : `${index} = `}${lua(item, `${indent}  `)}`;
  });
  const line = `{ ${rows.join(", ")} }`;
  return line.length <= 80
    ? line
    : `{\n${rows.map((row) => `${indent}  ${row},\n`).join("")}${indent}}`;
}
