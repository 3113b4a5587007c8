// How to ask a zkpeer for its self-test report. It is apart from self_test_report.ts, which the
// browser's code imports.

import type { Millis } from "../../base/time.ts";
import { Output } from "../../codec/bytes/output.ts";
import { SELF_TEST_REQUEST } from "../../codec/wire/client.ts";

/** The request for `srvr` with the report. Tests are repeated if older than `ageMs`; null: none. */
export function selfTestRequest(ageMs: Millis | null): string {
  const out = new Output();
  out.int(SELF_TEST_REQUEST);
  out.int(ageMs ?? -1);
  return `srvr${String.fromCharCode(...out.take())}`;
}
