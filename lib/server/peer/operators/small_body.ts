// Receives the short body of an HTTP request.

import { concat } from "@std/bytes";
import type { HttpExchange } from "../../../ports.ts";

/** Longest body of a request that does not bring a snapshot. */
const SMALL_BODY_MAX = 64 << 10;

/** A body as text; null when it is too long or incomplete. */
export function smallBody(exchange: HttpExchange, use: (text: string | null) => void): void {
  const chunks: Uint8Array[] = [];
  let size = 0;
  exchange.receive({
    bytes: (chunk) => {
      size += chunk.length;
      if (size <= SMALL_BODY_MAX) chunks.push(chunk);
    },
    ended: () => use(size > SMALL_BODY_MAX ? null : new TextDecoder().decode(concat(chunks))),
    broken: () => {},
  });
}
