// How to ask a zkpeer for its outlook. It is apart from outlook.ts, which the browser's code imports.

import type { Millis } from "../../base/time.ts";
import { Output } from "../../codec/bytes/output.ts";
import { OUTLOOK_MARK } from "../../codec/wire/client.ts";

/** The request for `srvr` with the outlook. Tests are repeated if older than `ageMs`; null: none. */
export function outlookRequest(ageMs: Millis | null): string {
  const out = new Output();
  out.int(OUTLOOK_MARK);
  out.int(ageMs ?? -1);
  return `srvr${String.fromCharCode(...out.take())}`;
}
