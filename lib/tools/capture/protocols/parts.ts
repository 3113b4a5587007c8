// Reads which znodes a write or a multi is about, from a client's request or from a txn. The capture
// may lack the end of the bytes; then the result has the parts that are there.

import { decodeText } from "../../../codec/bytes/input.ts";
import { OpCode, opName } from "../../../codec/txn/opcodes.ts";
import type { MessagePart } from "../message.ts";
import { i32 } from "../packets/bytes.ts";

/** One operation on one znode. */
export interface Part {
  readonly op: number;
  readonly path: string;
  /** It creates an ephemeral znode. */
  readonly isEphemeral: boolean;
  /** The length of the data that it writes. */
  readonly dataBytes?: number;
}

export interface RequestPart extends Part {
  /** Its share of the request, also if the capture lacks some of its data. */
  readonly bytes: number;
}

/** Type, whether it is the last, and error, in front of each part of a multi. */
export const PART_HEADER = 9;
export const STAT_BYTES = 68;
/** Each level of a path costs a pass over all parts. */
const DEPTH_MAX = 16;

export const isMulti = (op: number): boolean => op === OpCode.multi || op === OpCode.multiRead;
export const isCreate = (op: number): boolean =>
  op === OpCode.create || op === OpCode.create2 || op === OpCode.createContainer ||
  op === OpCode.createTTL;

const hasData = (op: number): boolean => isCreate(op) || op === OpCode.setData;

export const namedParts = (parts: readonly Part[]): MessagePart[] =>
  parts.map(({ op, path }) => ({ op: opName(op), path }));

/** The parts of the multi whose body is at `at`, or the one part of another request with a path. */
export function requestParts(
  op: number,
  bytes: Uint8Array,
  at: number,
  end: number,
): RequestPart[] {
  const cursor = new Cursor(bytes, at, end);
  if (!isMulti(op)) return requestPart(op, cursor);
  const parts: RequestPart[] = [];
  while (cursor.has(PART_HEADER) && bytes[cursor.at + 4] === 0) {
    const type = cursor.int();
    cursor.at += PART_HEADER - 4;
    parts.push(...requestPart(type, cursor));
  }
  return parts;
}

function requestPart(op: number, cursor: Cursor): RequestPart[] {
  const start = cursor.at;
  const path = cursor.text();
  if (path === null) return [];
  const dataBytes = hasData(op) ? cursor.skipBuffer() : 0;
  if (isCreate(op)) cursor.skipAcl();
  // The last field is a watch flag, a version or the flags of a create. A TTL follows those.
  if (op === OpCode.getData || op === OpCode.getChildren) {
    cursor.at += 1;
    return [{ op, path, isEphemeral: false, bytes: cursor.at - start }];
  }
  const flags = cursor.int();
  if (op === OpCode.createTTL) cursor.at += 8;
  return [{
    op,
    path,
    isEphemeral: isCreate(op) && isEphemeralMode(flags),
    dataBytes,
    bytes: cursor.at - start,
  }];
}

/** Where most bytes of a multi go: the path of its largest part, or a glob for a subtree around it. */
export function bulkOf(parts: readonly RequestPart[]): string {
  const bytesBelow = (prefix: string): number =>
    parts.reduce((sum, { path, bytes }) => path.startsWith(prefix) ? sum + bytes : sum, 0);
  const half = bytesBelow("") / 2;
  const { path, bytes } = parts.reduce((a, b) => b.bytes > a.bytes ? b : a);
  if (bytes > half) return path;
  const names = path.split("/", DEPTH_MAX);
  do names.pop(); while (names.length > 1 && bytesBelow(`${names.join("/")}/`) <= half);
  return `${names.join("/")}/**`;
}

/** The modes 1 and 3 of a create. */
export const isEphemeralMode = (flags: number): boolean => (flags | 2) === 3;

/**
 * The parts of the txn whose body is at `at`. The end of a session deletes its ephemeral znodes,
 * which servers list from 3.6 on. The parts of a refused multi include errors, without a path.
 */
export function txnParts(type: number, bytes: Uint8Array, at: number, end: number): Part[] {
  const cursor = new Cursor(bytes, at, end);
  if (type !== OpCode.multi && type !== OpCode.closeSession) return txnPart(type, cursor);
  const parts: Part[] = [];
  for (let left = cursor.int(); left > 0 && cursor.has(4); left--) {
    if (type === OpCode.closeSession) {
      parts.push(...txnPart(OpCode.delete, cursor));
      continue;
    }
    const op = cursor.int();
    const start = cursor.at + 4;
    cursor.skipBuffer();
    parts.push(...txnPart(op, new Cursor(bytes, start, Math.min(end, cursor.at))));
  }
  return parts;
}

function txnPart(op: number, cursor: Cursor): Part[] {
  if (op === OpCode.error) return [{ op, path: "", isEphemeral: false }];
  const path = cursor.text();
  if (path === null) return [];
  const dataBytes = hasData(op) ? cursor.skipBuffer() : 0;
  if (op !== OpCode.create && op !== OpCode.create2) {
    return [{ op, path, dataBytes, isEphemeral: false }];
  }
  cursor.skipAcl();
  return [{ op, path, dataBytes, isEphemeral: cursor.has(1) && cursor.bytes[cursor.at] === 1 }];
}

/** The length of the data in the body of a create or a setData, which follows the path. */
export function dataBytesAt(bytes: Uint8Array, at: number, end: number): number {
  const data = at + 4 + Math.max(0, i32(bytes, at));
  return data + 4 <= end ? Math.max(0, i32(bytes, data)) : 0;
}

/** The parts of a multi that has succeeded. Its results at `at` have the names with their numbers. */
export function doneParts(
  parts: readonly Part[],
  bytes: Uint8Array,
  at: number,
  end: number,
): Part[] {
  const cursor = new Cursor(bytes, at, end);
  return parts.map((part) => {
    const op = cursor.int();
    cursor.at += PART_HEADER - 4;
    const path = isCreate(op) ? cursor.text() : null;
    if (hasData(op) && op !== OpCode.create) cursor.at += STAT_BYTES;
    return path === null || path === part.path ? part : { ...part, path };
  });
}

/** The place of the part that made a multi fail, from the results at `at`; -1 if none did. */
export function failedPart(bytes: Uint8Array, at: number, end: number): number {
  // All results of a failed multi are errors. Those before the cause are 0.
  for (let i = 0, next = at; next + PART_HEADER + 4 <= end; i++, next += PART_HEADER + 4) {
    if (i32(bytes, next) !== OpCode.error) return -1;
    if (i32(bytes, next + PART_HEADER) !== 0) return i;
  }
  return -1;
}

/** The text at `at`; null unless all of it is there. */
export const textAt = (bytes: Uint8Array, at: number, end: number): string | null =>
  new Cursor(bytes, at, end).text();

/** The names in the list at `at`. */
export function* namesAt(bytes: Uint8Array, at: number, end: number): Generator<string> {
  const cursor = new Cursor(bytes, at, end);
  for (let left = cursor.int(); left > 0; left--) {
    const name = cursor.text();
    if (name === null) return;
    yield name;
  }
}

/** Reads zeros after the end, so that cut or wrong bytes need no exception. */
class Cursor {
  readonly bytes: Uint8Array;
  readonly #end: number;
  at: number;

  constructor(bytes: Uint8Array, at: number, end: number) {
    this.bytes = bytes;
    this.at = at;
    this.#end = end;
  }

  has(count: number): boolean {
    return this.at + count <= this.#end;
  }

  int(): number {
    const value = this.has(4) ? i32(this.bytes, this.at) : 0;
    this.at += 4;
    return value;
  }

  /** Null unless all of it is there. */
  text(): string | null {
    const start = this.at + 4;
    this.skipBuffer();
    return this.has(0) ? decodeText(this.bytes, start, this.at) : null;
  }

  /** Returns its length. */
  skipBuffer(): number {
    const length = Math.max(0, this.int());
    this.at += length;
    return length;
  }

  skipAcl(): void {
    for (let left = this.int(); left > 0 && this.has(4); left--) {
      this.at += 4;
      this.skipBuffer();
      this.skipBuffer();
    }
  }
}
