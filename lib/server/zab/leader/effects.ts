// Collects the effects of one step of a leader. Consecutive txns or requests share one effect.

import type { Sid } from "../../../base/ids.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { EffectList } from "../effect_list.ts";
import type { ForwardedRequest, LeaderEffect } from "./events.ts";
import type { LinkId } from "../election/mesh.ts";

export class LeaderEffects extends EffectList<LeaderEffect> {
  request(link: LinkId, request: ForwardedRequest): void {
    const { last } = this;
    if (last?.type === "requests" && last.link === link) last.requests.push(request);
    else this.push({ type: "requests", link, requests: [request] });
  }

  propose(txn: Txn, to: readonly { readonly link: LinkId }[]): void {
    const { last } = this;
    if (last?.type === "propose" && last.to === to) last.txns.push(txn);
    else this.push({ type: "propose", txns: [txn], to });
  }

  /** A reconfig has a `designated` leader, and an effect of its own. */
  commit(txn: Txn, designated: Sid | null): void {
    const { last } = this;
    if (last?.type === "commit" && last.designated === null && designated === null) {
      last.txns.push(txn);
    } else {
      this.push({ type: "commit", txns: [txn], designated });
    }
  }
}
