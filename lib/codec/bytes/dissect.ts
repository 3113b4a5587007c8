// The dissector finds out which byte belongs to which field. It walks a layout over the bytes and
// returns one span per field, in order. A layout consists of shapes and of what shapes cannot
// express: a buffer that contains a message, or bytes without a length. Spans never overlap and
// leave no gap: bytes that the layout does not cover get a span of their own. lib/codec/wire/layout.ts
// chooses the layout from the decoded message, so that no message has two parsers.

import { Input } from "./input.ts";
import { type Json, toJson } from "./json.ts";
import { type FieldType, isShape, isVector, type Primitive, type Tag } from "./shape.ts";

/**
 * The field in `bytes[start..end)`. A length belongs to the text, buffer or vector that follows it.
 */
export interface Span {
  /** The index of its first byte. */
  readonly start: number;
  /** The index after its last byte. */
  readonly end: number;
  /** For example `reply.stat.czxid` or `request.acl[0].perms`. */
  readonly path: string;
  /** Its type in Jute; "bytes" have no length in front. */
  readonly type: Primitive | "bytes";
  /** The value as the reader of its type returns it; bytes are views. */
  readonly value: unknown;
  /** What the value means, if the schema says so. */
  readonly tag: Tag | null;
}

/**
 * A piece of a layout. A field's name may be empty: the record's fields then belong to the
 * enclosing group. `bytes`: `size` bytes without a length before them, or all remaining bytes when
 * `size` is null. `inside`: a buffer whose content has a layout. `group`: pieces under a common
 * name.
 */
export type Piece =
  | { readonly field: string; readonly type: FieldType; readonly tag?: Tag }
  | { readonly bytes: string; readonly size: number | null; readonly tag?: Tag }
  | { readonly inside: string; readonly layout: Layout }
  | { readonly group: string; readonly layout: Layout };
export type Layout = readonly Piece[];

/**
 * Spans of `bytes[start..end)`. Bytes after the end of the layout become one span named `rest`.
 *
 * Faults: SHORT and LENGTH when the bytes do not match the layout.
 */
export function dissect(
  bytes: Uint8Array,
  layout: Layout,
  start = 0,
  end = bytes.length,
): Span[] {
  const walk = new Walk(new Input(bytes, start, end));
  walk.layout(layout, "");
  walk.rest("");
  return walk.spans;
}

/** A span's value as JSON. */
export const spanJson = (span: Span): Json =>
  toJson(span.type === "bytes" ? "buffer" : span.type, span.value, span.tag ?? undefined);

const join = (prefix: string, name: string): string =>
  prefix === "" ? name : name === "" ? prefix : `${prefix}.${name}`;

class Walk {
  readonly spans: Span[] = [];
  readonly #input: Input;

  constructor(input: Input) {
    this.#input = input;
  }

  layout(layout: Layout, prefix: string): void {
    for (const piece of layout) {
      if ("field" in piece) this.#field(piece.type, join(prefix, piece.field), piece.tag ?? null);
      else if ("group" in piece) this.layout(piece.layout, join(prefix, piece.group));
      else if ("inside" in piece) this.#inside(piece.layout, join(prefix, piece.inside));
      else this.#bytes(join(prefix, piece.bytes), piece.size, piece.tag ?? null);
    }
  }

  /** The bytes that the layout does not cover. */
  rest(prefix: string): void {
    this.#bytes(join(prefix, "rest"), null, null);
  }

  #field(type: FieldType, path: string, tag: Tag | null): void {
    if (isShape(type)) {
      for (const [name, field, meaning] of type.fields) {
        this.#field(field, join(path, name), meaning ?? null);
      }
    } else if (isVector(type)) {
      const start = this.#input.at;
      const count = this.#input.count();
      this.#push(start, `${path}.length`, "int", count, "count");
      for (let i = 0; i < count; i++) this.#field(type.vector, `${path}[${i}]`, tag);
    } else {
      const start = this.#input.at;
      this.#push(start, path, type, this.#input[type](), tag);
    }
  }

  #inside(layout: Layout, path: string): void {
    const input = this.#input;
    const start = input.at;
    const length = input.int();
    this.#push(start, `${path}.length`, "int", length, "count");
    if (length < 0) return;
    const outer = input.end;
    const content = input.at;
    input.take(length);
    input.at = content;
    input.end = content + length;
    this.layout(layout, path);
    this.rest(path);
    input.end = outer;
  }

  #bytes(path: string, size: number | null, tag: Tag | null): void {
    const start = this.#input.at;
    const bytes = this.#input.take(size ?? this.#input.left);
    if (bytes.length > 0) this.#push(start, path, "bytes", bytes, tag);
  }

  #push(start: number, path: string, type: Span["type"], value: unknown, tag: Tag | null): void {
    this.spans.push({ start, end: this.#input.at, path, type, value, tag });
  }
}
