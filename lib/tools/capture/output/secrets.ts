// Hides what would let the reader of a report log in: passwords, their hashes, SASL tokens and HTTP
// credentials. It overwrites bytes before any format reads them, so fields and dumps agree. Secrets
// are found by their place, because a message that is cut or malformed has no fields.

import { Buffer } from "node:buffer";
import { Perm } from "../../../server/auth/mod.ts";
import { isNameSecret, SECRET_SCHEMES } from "../../../server/auth/secret_ids.ts";
import { OpCode } from "../../../codec/txn/opcodes.ts";
import type { Decoded, Message } from "../message.ts";
import { i32 } from "../packets/bytes.ts";
import {
  isConnectRequest,
  isConnectResponse,
  REPLY_HEADER,
  REQUEST_HEADER,
} from "../protocols/client_messages.ts";

type Range = readonly [start: number, end: number];

const STAR = 0x2a;
const COLON = 0x3a;
/** Where the length of the secret is in these messages. */
const CONNECT_REQUEST_PASSWORD = 28;
const CONNECT_RESPONSE_PASSWORD = 20;
const MEMBER_TOKEN = 12;

/** The message with `*` for each byte of a secret. The data of znodes stays as it is. */
export function hideSecrets(decoded: Decoded): Decoded {
  if (decoded.type !== "message") return decoded;
  const ranges = secretsOf(decoded);
  if (ranges.length === 0) return decoded;
  const bytes = new Uint8Array(decoded.bytes);
  for (const [start, end] of ranges) bytes.fill(STAR, start, end);
  return { ...decoded, bytes };
}

function secretsOf({ layout, bytes, kind }: Message): Range[] {
  switch (layout.of) {
    case "connectRequest":
      return sessionPassword(bytes, CONNECT_REQUEST_PASSWORD);
    case "connectResponse":
      return sessionPassword(bytes, CONNECT_RESPONSE_PASSWORD);
    case "request":
      return secretsOfRequest(bytes);
    case "reply":
      if (layout.op === null && isConnectResponse(bytes, 0, bytes.length)) {
        return sessionPassword(bytes, CONNECT_RESPONSE_PASSWORD);
      }
      return layout.op === OpCode.sasl ? lastField(bytes, REPLY_HEADER) : secretsOfIds(bytes, true);
    case "auth":
      return lastField(bytes, MEMBER_TOKEN);
    default:
      return kind === "http" ? credentialHeaders(bytes) : secretsOfIds(bytes);
  }
}

function secretsOfRequest(bytes: Uint8Array): Range[] {
  // The decoder takes a connect request for an ordinary one if it is not the first message.
  if (isConnectRequest(bytes, 0, bytes.length)) {
    return sessionPassword(bytes, CONNECT_REQUEST_PASSWORD);
  }
  const op = i32(bytes, 8);
  if (op === OpCode.sasl) return lastField(bytes, REQUEST_HEADER);
  if (op !== OpCode.auth) return secretsOfIds(bytes);
  const [schemeStart, schemeEnd] = contentAt(bytes, REQUEST_HEADER + 4);
  return schemeEnd > bytes.length ? [[schemeStart, schemeEnd]] : lastField(bytes, schemeEnd);
}

/** The content of the text or buffer whose length is at `at`. It may end after the bytes. */
const contentAt = (
  bytes: Uint8Array,
  at: number,
): Range => [at + 4, at + 4 + Math.max(0, i32(bytes, at))];

/** Everything after the length at `at`, whatever that length says. */
const lastField = (bytes: Uint8Array, at: number): Range[] => [[at + 4, bytes.length]];

/** Zeros stay visible: they mean that there is no session. */
function sessionPassword(bytes: Uint8Array, at: number): Range[] {
  const range = contentAt(bytes, at);
  return bytes.subarray(...range).some((byte) => byte !== 0) ? [range] : [];
}

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** As Jute writes them. A server refuses them in capitals, and people then look at that request. */
const SCHEMES = SECRET_SCHEMES
  .flatMap((name) => [name, name[0].toUpperCase() + name.slice(1), name.toUpperCase()])
  .map((name) => Buffer.from([0, 0, 0, name.length, ...Buffer.from(name)]));

/** The secrets in access lists, and in the ids that a learner sends with a client's request. */
function secretsOfIds(bytes: Uint8Array, isReply = false): Range[] {
  const buffer = asBuffer(bytes);
  const ranges: Range[] = [];
  for (const scheme of SCHEMES) {
    for (let at = buffer.indexOf(scheme); at >= 0;) {
      const [start, end] = contentAt(bytes, at + scheme.length);
      const colon = bytes.subarray(start, end).indexOf(COLON);
      const isWhole = colon >= 0 && isNameSecret(buffer.toString("utf8", start, end));
      if (colon >= 0) ranges.push([isWhole ? start : start + colon + 1, end]);
      // An id without a colon may be a bare password. No server returns one, and the permissions
      // before it tell it from data or a child with the name of a scheme.
      else if (!isReply && at >= 4 && i32(bytes, at - 4) >>> 0 <= Perm.ALL) {
        ranges.push([start, end]);
      }
      at = buffer.indexOf(scheme, end);
    }
  }
  return ranges;
}

/** A header with the lines that continue it. */
const CREDENTIALS =
  /^((?:(?:proxy-)?authorization|(?:set-)?cookie)[ \t]*:[ \t]*).*(?:\r?\n[ \t].*)*/gim;

const credentialHeaders = (bytes: Uint8Array): Range[] =>
  [...asBuffer(bytes).toString("latin1").matchAll(CREDENTIALS)]
    .map(({ index, 0: header, 1: name }) => [index + name.length, index + header.length]);
