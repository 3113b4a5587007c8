// The one model of a member's state. remote/facts.ts fills it from the answers of any server.
// Null always means "unknown".

import type { Zxid } from "../../base/ids.ts";
import type { ServingView } from "../../server/admin/four_letter.ts";
import type { Silence } from "../../server/admin/silence.ts";

export type MemberFacts = Serving | Silence;

/** What `srvr` tells, which every server allows. */
type Basics = Pick<
  ServingView,
  "mode" | "lastZxid" | "latency" | "nodeCount" | "connectionCount" | "outstanding" | "received"
>;

export interface Serving {
  readonly state: "serving";
  /** `leader`, `follower`, `observer`, `standalone` or `read-only`. */
  readonly role: string;
  readonly isZkpeer: boolean;
  /** The release of ZooKeeper that it is, or that it follows. */
  readonly release: string | null;
  /** Its own version. zkpeer tells it only in `mntr`. */
  readonly version: string | null;
  /** A learner's zxid shows a new epoch only after the first write. */
  readonly zxid: Zxid;
  readonly latencyMs: ServingView["latency"];
  readonly znodes: number;
  readonly connections: number;
  readonly outstanding: number;
  /** Packets from clients since its start. */
  readonly received: number;
  readonly sessions: number | null;
  readonly dataBytes: number | null;
  /** Only zkpeer tells this. */
  readonly isDiskFull: boolean | null;
  /** The rows of `mntr`, without `zk_`; empty if it is not allowed. */
  readonly gauges: ReadonlyMap<string, string>;
}

export const gaugeOf = ({ gauges }: Pick<Serving, "gauges">, name: string): number | null =>
  gauges.has(name) ? Number(gauges.get(name)) : null;

export function servingFacts(
  version: string,
  basics: Basics,
  gauges: ReadonlyMap<string, string>,
): Serving {
  const gauge = (name: string): number | null => gaugeOf({ gauges }, name);
  const isZkpeer = version.includes("-zkpeer");
  const numberIn = (text = ""): string | null => /^\d+\.\d+\.\d+/.exec(text)?.[0] ?? null;
  return {
    state: "serving",
    role: basics.mode,
    isZkpeer,
    release: numberIn(version),
    version: numberIn(isZkpeer ? gauges.get("zkpeer_version") : version),
    zxid: basics.lastZxid,
    latencyMs: basics.latency,
    znodes: basics.nodeCount,
    connections: basics.connectionCount,
    outstanding: basics.outstanding,
    received: basics.received,
    sessions: gauge("global_sessions"),
    dataBytes: gauge("approximate_data_size"),
    isDiskFull: gauges.has("disk_space_low") ? gauge("disk_space_low") === 1 : null,
    gauges,
  };
}
