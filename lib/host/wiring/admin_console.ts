// The console on a server's AdminServer. It reaches the ensemble as any client on this machine would,
// without the server's keys and logins. This file is loaded when the first visitor comes.

import { hostname } from "node:os";
import { FourLetterWords } from "../../server/admin/four_letter.ts";
import { type Address, isAnyHost } from "../../base/address.ts";
import type { Trace } from "../../base/trace.ts";
import { consoleSite, send } from "../../tools/console/site.ts";
import type { AdministeredServer, UsageRefusal } from "../../server/peer/operators/admin.ts";
import type { HttpExchange } from "../../ports.ts";
import { askMember } from "../../tools/remote/words.ts";
import { chartLibrary } from "./chart_library.ts";
import { hostRemote } from "./connect.ts";

type Site = ReturnType<typeof consoleSite>;

/** A site ends with its client listener, which a reconfig can move. */
const sites = new WeakMap<Address, Site>();

export function serveConsole(
  exchange: HttpExchange,
  server: AdministeredServer,
  usageRefusal: UsageRefusal,
  note: Trace["note"],
): void {
  const bound = server.clientAddress;
  if (bound === null) {
    const why = "this server has no client port without TLS; use zkpeer console --trust-store\n";
    return send(exchange, 503, "text/plain", why);
  }
  const site = sites.get(bound) ?? siteOf(server, bound, note);
  sites.set(bound, site);
  site(exchange, usageRefusal);
}

function siteOf(server: AdministeredServer, bound: Address, note: Trace["note"]): Site {
  const { config, operator } = server;
  const membership = server.ensemble?.membership ?? null;
  const host = bound.host === "" || isAnyHost(bound.host) ? "127.0.0.1" : bound.host;
  const admin = operator.adminPort === null ? null : { host, port: operator.adminPort };
  const own = { sid: config.sid, client: { host, port: bound.port }, admin };
  const target = {
    ...hostRemote(),
    members: [own],
    hasSids: membership !== null,
    membership,
    root: "",
  };
  // This port shows the same under /commands, whatever the whitelist says. `srvr` tests the client port.
  const words = new FourLetterWords("*", false);
  const ask: typeof askMember = (remote, place, word, within) =>
    place.client === own.client && !word.startsWith("srvr") && server.server !== null
      ? Promise.resolve(words.answer(word, null, operator.pagesView()))
      : askMember(remote, place, word, within);
  const ownNames = membership?.members.get(config.sid)?.addresses.map(({ host }) => host) ?? [];
  return consoleSite(target, {
    asking: { ask },
    hosts: [
      hostname(),
      config.adminAddress,
      ...ownNames,
      ...config.adminConsoleHosts.split(/[\s,]+/),
    ],
    hostAdvice: "add this name to admin.console.hosts",
    treeRefusal: config.adminConsoleTree
      ? null
      : "the tree is off on this port; set admin.console.tree=true, or run zkpeer console",
    charts: chartLibrary(),
    failed: (error) => note("error", "admin", "the console has failed", { why: String(error) }),
  });
}
