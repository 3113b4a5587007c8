// The shape of a record: its fields and their types, as jute/compile.ts generated them. JSON, the
// dissector, equality and random values are written once over shapes. Hot code does not use them.

import type { Input } from "./input.ts";
import type { Output } from "./output.ts";

/** The types of Jute that have no parts. */
export type Primitive =
  | "byte"
  | "boolean"
  | "int"
  | "long"
  | "float"
  | "double"
  | "buffer"
  | "ustring";

/** What a number or string means. It decides how the value is printed. */
export type Tag =
  | "zxid"
  | "session"
  | "sid"
  | "epoch"
  | "millis" // since 1970
  | "duration" // milliseconds
  | "op"
  | "error"
  | "packet" // QuorumPacket type
  | "perms"
  | "path"
  | "password"
  | "flags" // create mode
  | "event" // watch event type
  | "watch" // watch mode or type
  | "state" // server state
  | "owner" // ephemeralOwner
  | "digest"
  | "count"
  | "checksum"
  | "magic"
  | "text"; // bytes that contain text

/** The type of a field. */
export type FieldType = Primitive | VectorType | Shape;

/** A list with its count in front. */
export interface VectorType {
  /** The type of its items. */
  readonly vector: FieldType;
}

/** One field of a record. */
export type Field = readonly [name: string, type: FieldType, tag?: Tag];

/** Describes a record, for code that handles any record. */
export interface Shape {
  /** The name of the record. */
  readonly name: string;
  /** Its fields, in the order of the wire. */
  readonly fields: readonly Field[];
}

/** A record's reader and writer with its shape. The tables in lib/codec/wire consist of these. */
export interface Codec<T> {
  /** The fields of the record. */
  readonly shape: Shape;
  /** Reads one record. Faults: SHORT, LENGTH. */
  read(input: Input): T;
  /** Appends one record, with no length in front. */
  write(out: Output, record: T): void;
}

export const isVector = (type: FieldType): type is VectorType =>
  typeof type === "object" && "vector" in type;

export const isShape = (type: FieldType): type is Shape =>
  typeof type === "object" && "fields" in type;
