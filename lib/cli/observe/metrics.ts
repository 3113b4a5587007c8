// `zkpeer observe --metrics-port`: keeps the metrics of the ensemble, and asks its members for
// their zxids.

import { clearInterval, setInterval } from "node:timers";
import type { ProcessFamily } from "../../admin/prometheus.ts";
import type { Zxid } from "../../base/ids.ts";
import { EnsembleMetrics, lagOf } from "../../observe/ensemble_metrics.ts";
import type { Peer } from "../../peer/peer.ts";
import type { Txn } from "../../txn/txn.ts";
import { askMember, type Place } from "./ask_members.ts";

const ASK_MS = 5000;

export class MetricsKeeper {
  readonly #places: (peer: Peer) => readonly Place[];
  #metrics: EnsembleMetrics | null = null;
  #peer: Peer | null = null;
  #timer: ReturnType<typeof setInterval> | null = null;

  constructor(places: (peer: Peer) => readonly Place[]) {
    this.#places = places;
  }

  joined(peer: Peer): void {
    this.#peer = peer;
    this.#metrics ??= new EnsembleMetrics(peer.tree?.lastZxid ?? 0n);
    if (this.#timer !== null) return;
    this.#timer = setInterval(() => this.#ask(peer), ASK_MS);
    this.#ask(peer);
  }

  committed(txn: Txn): void {
    this.#metrics?.committed(txn);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  families(): ProcessFamily[] {
    const tree = this.#peer?.tree;
    return tree ? this.#metrics?.families(tree) ?? [] : [];
  }

  #ask(peer: Peer): void {
    for (const place of this.#places(peer)) {
      const before = peer.tree?.lastZxid ?? 0n;
      askMember(place, "srvr").then((answer) => {
        const zxid = zxidOf(answer ?? "");
        this.#metrics?.lagging(place.sid, zxid === null ? null : lagOf(before, zxid));
      });
    }
  }
}

/** The zxid in an answer to `srvr`, of the four-letter word or of the AdminServer. */
function zxidOf(answer: string): Zxid | null {
  const text = /^Zxid: (0x[0-9a-f]+)$/m.exec(answer)?.[1] ??
    /"last_processed_zxid"\s*:\s*(\d+)/.exec(answer)?.[1];
  return text === undefined ? null : BigInt(text);
}
