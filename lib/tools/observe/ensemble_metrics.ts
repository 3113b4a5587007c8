// Metrics of a whole ensemble as its observer sees it, for the page that Prometheus scrapes: writes
// by kind, sessions, size, and how far each member is behind.

import type { ProcessFamily } from "../../server/admin/prometheus.ts";
import type { Sid, Zxid } from "../../base/ids.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { type Txn, txnName } from "../../codec/txn/txn.ts";

export class EnsembleMetrics {
  readonly #writes = new Map<string, number>();
  /** The newest transaction that was counted: a leader may send some again. */
  #counted: Zxid;
  /** Null: the member does not answer. */
  #lags: ReadonlyMap<Sid, number | null> = new Map();

  /** `from`: where the observer joined. */
  constructor(from: Zxid) {
    this.#counted = from;
  }

  committed(txn: Txn): void {
    const { header } = txn;
    if (header.zxid <= this.#counted) return;
    this.#counted = header.zxid;
    const kind = txnName(txn);
    this.#writes.set(kind, (this.#writes.get(kind) ?? 0) + 1);
  }

  lagging(lags: ReadonlyMap<Sid, number | null>): void {
    this.#lags = lags;
  }

  families(tree: Tree): ProcessFamily[] {
    const gauge = (name: string, value: number): ProcessFamily => ({
      name,
      type: "gauge",
      samples: [{ labels: {}, value }],
    });
    const lags = [...this.#lags].map(([sid, lag]) => ({ labels: { server: String(sid) }, lag }));
    return [
      {
        name: "ensemble_writes",
        type: "counter",
        samples: [...this.#writes].map(([kind, value]) => ({ labels: { kind }, value })),
      },
      gauge("ensemble_sessions", tree.sessions.size),
      gauge("ensemble_znodes", tree.nodeCount),
      gauge("ensemble_ephemerals", tree.ephemeralCount),
      gauge("ensemble_data_bytes", tree.dataSize),
      {
        name: "ensemble_member_answers",
        type: "gauge",
        samples: lags.map(({ labels, lag }) => ({ labels, value: lag === null ? 0 : 1 })),
      },
      {
        name: "ensemble_member_lag",
        type: "gauge",
        samples: lags.flatMap(({ labels, lag }) => lag === null ? [] : [{ labels, value: lag }]),
      },
    ];
  }
}
