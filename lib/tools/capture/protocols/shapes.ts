// Decides whether a record begins at a place in the middle of a stream. It is stricter than a
// decoder: it refuses what no real program writes. The checks of all protocols follow one rule:
// they demand so many correct bits (at least 64: a length that fits its content exactly, known
// codes, zeros that must be zeros) that other traffic does not pass by chance. Sizes that they
// return include the length prefix; 0 means no, -1 means perhaps, when more bytes are there.

import {
  type FieldType,
  isShape,
  isVector,
  type Shape,
  type Tag,
} from "../../../codec/bytes/shape.ts";
import { i32 } from "../packets/bytes.ts";

/** The longest message that is accepted out of step. */
export const LENGTH_MAX = 8 << 20;
/**
 * Higher epochs are not accepted out of step, because the epoch is half of the evidence in a zxid.
 */
export const EPOCH_MAX = 1 << 20;

/** What {@link walk} returns when the captured bytes end within the record. */
export const NEED = -1;
/** What it returns when there is no such record. */
const NEVER = -2;

/**
 * Index after a record of this shape at `at`, or `NEED`, or `NEVER`. The captured bytes end at
 * `end`, the frame ends at `stop`.
 */
export function walk(
  type: FieldType,
  tag: Tag | undefined,
  bytes: Uint8Array,
  at: number,
  end: number,
  stop: number,
): number {
  if (isShape(type)) {
    let next = at;
    for (const [, field, fieldTag] of type.fields) {
      next = walk(field, fieldTag, bytes, next, end, stop);
      if (next < 0) return next;
    }
    return next;
  }
  const width = typeof type === "string" ? WIDTHS[type] : 4;
  if (at + width > stop) return NEVER;
  if (at + width > end) return NEED;
  if (type === "boolean") return bytes[at] <= 1 ? at + 1 : NEVER;
  if (tag === "zxid" && (i32(bytes, at) < -1 || i32(bytes, at) > EPOCH_MAX)) return NEVER;
  if (isVector(type)) return walkItems(type.vector, tag, bytes, at, end, stop);
  if (type !== "buffer" && type !== "ustring") return at + width;
  const length = i32(bytes, at);
  if (length < -1 || length > stop - at - 4) return NEVER;
  const next = at + 4 + Math.max(0, length);
  if (tag === "path" && length === 0) return NEVER;
  if (type === "ustring" && length > 0) {
    if (tag === "path" && at + 4 < end && bytes[at + 4] !== SLASH) return NEVER;
    if (!isText(bytes, at + 4, Math.min(next, end), tag !== "path")) return NEVER;
  }
  return next <= end ? next : NEED;
}

const WIDTHS = { byte: 1, boolean: 1, int: 4, long: 8, float: 4, double: 8, buffer: 4, ustring: 4 };
const SLASH = 0x2f;

function walkItems(
  item: FieldType,
  tag: Tag | undefined,
  bytes: Uint8Array,
  at: number,
  end: number,
  stop: number,
): number {
  const count = i32(bytes, at);
  if (count < -1 || count > stop - at) return NEVER;
  let next = at + 4;
  for (let i = 0; i < count; i++) {
    // No list of ZooKeeper's holds empty texts: children, schemes and paths all have names.
    if (item === "ustring" && next + 4 <= end && i32(bytes, next) === 0) return NEVER;
    next = walk(item, tag, bytes, next, end, stop);
    if (next < 0) return next;
  }
  return next;
}

/** No control characters; texts other than paths may have lines. */
function isText(bytes: Uint8Array, start: number, end: number, hasLines: boolean): boolean {
  for (let at = start; at < end; at++) {
    const byte = bytes[at];
    const isLine = hasLines && (byte === 9 || byte === 10 || byte === 13);
    if ((byte < 0x20 && !isLine) || byte === 0x7f) return false;
  }
  return true;
}

/** True when a record of the shape fills the frame exactly, as far as its bytes are there. */
export function fills(
  shape: Shape,
  bytes: Uint8Array,
  at: number,
  end: number,
  stop: number,
): boolean {
  const next = walk(shape, undefined, bytes, at, end, stop);
  return next === NEED || next === stop;
}
