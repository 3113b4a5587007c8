// Decides what becomes of the client listeners when a reconfig changes this member's own line
// (reconfig.md 6).
//
// Must agree with Java's QuorumPeer.processReconfig.

import { type Address, isAnyHost } from "../../../base/address.ts";
import type { Trace } from "../../../base/trace.ts";
import type { Member } from "../../config/dynamic_config.ts";
import type { ClientListener } from "./clients.ts";

function addressOf(line: Member | undefined, isSecure: boolean): Address | null {
  const host = (isSecure ? line?.secureClientHost : line?.clientHost) ?? null;
  const port = (isSecure ? line?.secureClientPort : line?.clientPort) ?? null;
  return host === null || port === null ? null : { host, port };
}

export function followLine(
  listeners: readonly ClientListener[],
  before: Member | undefined,
  now: Member,
  note: Trace["note"],
): void {
  for (const listener of listeners) {
    const { isSecure } = listener;
    const [was, at] = [before, now].map((line) => addressOf(line, isSecure));
    const kind = isSecure ? "secureClientPort" : "clientPort";
    if (at !== null) listener.move(at, was !== null && !isAnyHost(was.host));
    else if (was !== null && (isSecure || now.secureClientPort !== null)) {
      // As in 3.10. A line without any client port leaves the plain one open, as up to 3.9.
      listener.close();
      note("info", "client", `a reconfig has closed the ${kind}`, { port: was.port });
    }
  }
}
