// What a server logs where a JVM would dump its threads: its role, its log, and the gauges of
// `mntr`. It asks no disk and no other member, because those may be the trouble.

import { namesZnode } from "../../admin/metric_names.ts";
import type { Peer } from "../peer.ts";

export const STATE_TEXT = "received SIGQUIT, and going on";

/** `peer` is null before the start. */
export function stateOf(peer: Peer | null): Record<string, unknown> {
  if (peer?.isStopped) return { role: "stopping" };
  if (peer === null || !peer.hasStarted) return { role: "starting" };
  const { ensemble, unlistedObserver, server, store, tree } = peer;
  const now = peer.newClock().now().mono;
  const gauges = [...peer.operator.gauges()]
    .filter(([name]) => !namesZnode(name))
    .map(([name, value]) => [name, typeof value === "object" ? value.double : value]);
  return {
    role: server?.role ?? ensemble?.roleName ?? "looking",
    leader: (ensemble ?? unlistedObserver)?.leader ?? undefined,
    zxid: tree?.lastZxid,
    appendedZxid: store.appended,
    durableZxid: store.durable,
    flushingMs: store.flushBegan === null ? undefined : Math.round(now - store.flushBegan),
    isSnapshotting: store.isSnapshotting,
    selfTests: peer.selfTest?.report.failures,
    ...Object.fromEntries(gauges),
  };
}
