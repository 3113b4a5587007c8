// Collects the effects of one step of a learner. Consecutive txns share one effect.

import type { Txn } from "../../../codec/txn/txn.ts";
import { EffectList } from "../effect_list.ts";
import type { LearnerEffect } from "./events.ts";

export class LearnerEffects extends EffectList<LearnerEffect> {
  log(txn: Txn): void {
    const { last } = this;
    if (last?.type === "log") last.txns.push(txn);
    else this.push({ type: "log", txns: [txn] });
  }

  commit(txn: Txn, isServing: boolean): void {
    const { last } = this;
    if (last?.type === "commit" && last.isServing === isServing) last.txns.push(txn);
    else this.push({ type: "commit", txns: [txn], isServing });
  }
}
