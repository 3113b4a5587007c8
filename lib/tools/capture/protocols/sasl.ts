// SASL packets between servers, before the protocol itself on both of their ports (quorum.md 10.2).

import { AUTH_MAGIC, AuthStatus } from "../../../codec/wire/learner.ts";
import type { Connection } from "../connection.ts";
import { i32 } from "../packets/bytes.ts";
import type { Piece } from "../packets/piece.ts";
import type { Draft } from "../state.ts";

const MAGIC_HIGH = Number(BigInt.asIntN(32, AUTH_MAGIC >> 32n));
const MAGIC_LOW = Number(BigInt.asIntN(32, AUTH_MAGIC));
/** Magic, status and the token's length. */
const HEADER = 16;
const TOKEN_MAX = 1 << 20;

const SASL_DRAFT: Draft = { kind: "sasl", name: "sasl", layout: { of: "auth" } };

/** Notes a refusal, and returns the packet's message. */
export function readSasl(conn: Connection, { bytes, start, end, time }: Piece): Draft {
  if (end - start >= 12 && i32(bytes, start + 8) === AuthStatus.error) conn.loginRefused = time;
  return SASL_DRAFT;
}

export const isSasl = (bytes: Uint8Array, at: number, end: number): boolean =>
  end - at >= 8 && i32(bytes, at) === MAGIC_HIGH && i32(bytes, at + 4) === MAGIC_LOW;

/** Size of the packet at `at`; negative: it has at least this many bytes; 0: none. */
export function saslSize(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < HEADER) return -HEADER;
  const token = i32(bytes, at + 12);
  if (token < -1 || token > TOKEN_MAX) return 0;
  const size = HEADER + Math.max(0, token);
  return end - at >= size ? size : -size;
}
