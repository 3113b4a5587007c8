// multi and multiRead (client.md 4.7 and 4.8): a header before each part, and a last header that
// says done. Requests and replies have the same form.
//
// Must agree with Java's MultiOperationRecord and MultiResponse.

import { Fault } from "../../base/errors.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec } from "../bytes/shape.ts";
import * as records from "../records/client.ts";
import { type MultiHeader, readMultiHeader, writeMultiHeader } from "../records/client.ts";
import { OpCode, opName } from "../txn/opcodes.ts";

/** One requested operation. `kind` names the record; the header's type says which op it is. */
export type MultiPart =
  | Part<"create", records.CreateRequest> // 1, 15, 19
  | Part<"createTTL", records.CreateTTLRequest>
  | Part<"delete", records.DeleteRequest>
  | Part<"setData", records.SetDataRequest>
  | Part<"check", records.CheckVersionRequest>
  | Part<"getData", records.GetDataRequest>
  | Part<"getChildren", records.GetChildrenRequest>;

/** One result. */
export type MultiResult =
  | Part<"create", records.CreateResponse>
  | Part<"create2", records.Create2Response> // also of createContainer and createTTL
  | Part<"delete", null>
  | Part<"setData", records.SetDataResponse>
  | Part<"check", null>
  | Part<"getData", records.GetDataResponse>
  | Part<"getChildren", records.GetChildrenResponse>
  | Part<"error", records.ErrorResponse>;

/** One part of a multi, in a request or a reply. */
export interface Part<K extends string, R> {
  /** Names the type of `record`. */
  readonly kind: K;
  /** Its `type` is the op of the part. */
  readonly header: MultiHeader;
  /** Null for a result that has no record. */
  readonly record: R;
}

/** The body of a multi or multiRead. */
export interface Multi<P> {
  /** The operations or their results, in order. */
  readonly parts: readonly P[];
  /** The last header: type −1, done, err −1. */
  readonly end: MultiHeader;
}
/** The body of the request. */
export type MultiRequest = Multi<MultiPart>;
/** The body of the reply. */
export type MultiResponse = Multi<MultiResult>;

interface Row {
  readonly kind: string;
  /** Null: a part without a record. */
  readonly codec: Codec<unknown> | null;
}

const PARTS = new Map<number, Row>([
  [OpCode.create, { kind: "create", codec: records.CreateRequestCodec }],
  [OpCode.create2, { kind: "create", codec: records.CreateRequestCodec }],
  [OpCode.createContainer, { kind: "create", codec: records.CreateRequestCodec }],
  [OpCode.createTTL, { kind: "createTTL", codec: records.CreateTTLRequestCodec }],
  [OpCode.delete, { kind: "delete", codec: records.DeleteRequestCodec }],
  [OpCode.setData, { kind: "setData", codec: records.SetDataRequestCodec }],
  [OpCode.check, { kind: "check", codec: records.CheckVersionRequestCodec }],
  [OpCode.getData, { kind: "getData", codec: records.GetDataRequestCodec }],
  [OpCode.getChildren, { kind: "getChildren", codec: records.GetChildrenRequestCodec }],
]);

const RESULTS = new Map<number, Row>([
  [OpCode.create, { kind: "create", codec: records.CreateResponseCodec }],
  [OpCode.create2, { kind: "create2", codec: records.Create2ResponseCodec }],
  [OpCode.delete, { kind: "delete", codec: null }],
  [OpCode.setData, { kind: "setData", codec: records.SetDataResponseCodec }],
  [OpCode.check, { kind: "check", codec: null }],
  [OpCode.getData, { kind: "getData", codec: records.GetDataResponseCodec }],
  [OpCode.getChildren, { kind: "getChildren", codec: records.GetChildrenResponseCodec }],
  [OpCode.error, { kind: "error", codec: records.ErrorResponseCodec }],
]);

/** The last header of every multi, in requests and replies. */
export const MULTI_END: MultiHeader = { type: -1, done: true, err: -1 };
/** The header before a part of a request. */
export const partHeader = (type: number): MultiHeader => ({ type, done: false, err: -1 });

/** Faults: SHORT, LENGTH, UNKNOWN_TYPE for an op that a multi cannot contain. */
export const readMultiRequest = (input: Input): MultiRequest =>
  readMulti<MultiPart>(input, PARTS, "multi request");
export const readMultiResponse = (input: Input): MultiResponse =>
  readMulti<MultiResult>(input, RESULTS, "multi response");

export const writeMultiRequest = (out: Output, parts: readonly MultiPart[], end = MULTI_END) =>
  writeMulti(out, parts, end, PARTS);
export const writeMultiResponse = (out: Output, parts: readonly MultiResult[], end = MULTI_END) =>
  writeMulti(out, parts, end, RESULTS);

/** Record codec for a part's header type; null: the part has no record; undefined: unknown type. */
export const partCodec = (type: number): Codec<unknown> | null | undefined =>
  PARTS.get(type)?.codec;
export const resultCodec = (type: number): Codec<unknown> | null | undefined =>
  RESULTS.get(type)?.codec;

function readMulti<P>(input: Input, rows: ReadonlyMap<number, Row>, where: string): Multi<P> {
  const parts: P[] = [];
  for (let header = readMultiHeader(input);; header = readMultiHeader(input)) {
    if (header.done) return { parts, end: header };
    const row = rows.get(header.type);
    if (row === undefined) {
      throw new Fault("UNKNOWN_TYPE", `a multi cannot contain ${opName(header.type)}`, {
        where: `${where}, part ${parts.length}`,
        type: header.type,
      });
    }
    // The row guarantees that kind and record match; the compiler cannot see that.
    const record = row.codec === null ? null : row.codec.read(input);
    parts.push({ kind: row.kind, header, record } as P);
  }
}

function writeMulti(
  out: Output,
  parts: readonly (MultiPart | MultiResult)[],
  end: MultiHeader,
  rows: ReadonlyMap<number, Row>,
): void {
  for (const { header, record } of parts) {
    writeMultiHeader(out, header);
    rows.get(header.type)?.codec?.write(out, record);
  }
  writeMultiHeader(out, end);
}
