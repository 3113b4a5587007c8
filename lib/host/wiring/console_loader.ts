// Loads the console's modules when its first visitor comes, which saves each start their time and
// memory. Both runtimes remember a module that could not be read, and never try it again. So the
// loading does not begin while file handles are short, and that visitor is asked to come back.

import type { Trace } from "../../base/trace.ts";
import { hasHandles } from "../disk/handles.ts";
import type { PeerPorts } from "../../server/peer/peer.ts";
import type { HttpExchange } from "../../ports.ts";

/** A runtime may open all modules at once. */
const HANDLES_NEEDED = 64;
const INSTEAD = "zkpeer console shows the same";

let loading: Promise<typeof import("./admin_console.ts")> | null = null;

export function consoleOnDemand(note: Trace["note"]): PeerPorts["console"] {
  return (exchange, server, usageRefusal) => {
    if (loading === null && !hasHandles(HANDLES_NEEDED)) {
      return refuse(exchange, 503, "too few file handles are free for the console now");
    }
    // Without `as string`, Deno would read the modules at each start.
    loading ??= import("./admin_console.ts" as string);
    loading.then((loaded) => loaded.serveConsole(exchange, server, usageRefusal, note)).catch(
      (error) => {
        note("error", "admin", "the console cannot be loaded", { why: String(error) });
        refuse(exchange, 500, "the console cannot be loaded, and the server's log says why");
      },
    );
  };
}

function refuse(exchange: HttpExchange, status: number, why: string): void {
  const bytes = new TextEncoder().encode(`${why}; ${INSTEAD}\n`);
  const headers = { "content-type": "text/plain;charset=utf-8", "cache-control": "no-store" };
  exchange.answer(status, { ...headers, "content-length": String(bytes.length) });
  exchange.write(bytes);
  exchange.end();
}
