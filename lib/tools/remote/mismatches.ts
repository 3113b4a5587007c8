// Finds out whether each learner has its leader's digest now. A zkpeer tells that. Other servers only
// count their mismatches, and keep the count when its cause is gone. But a wrong tree misses every
// digest. So where a sign of the past is in question, two new txns show whether a count still grows.

import { haveSameDigest, mismatchesOf } from "../status/different_data.ts";
import { gaugeOf } from "../status/facts.ts";
import {
  lacksDigests,
  lagOf,
  leaderOf,
  type SeenMember,
  type ServingMember,
  withRole,
} from "../status/ensemble_view.ts";
import { epochOf, type Zxid } from "../../base/ids.ts";
import { selfTestReportOf } from "./self_test_reports.ts";
import type { Probe } from "./probe.ts";

type Row = SeenMember & { readonly probe: Probe };
type Serving = Row & ServingMember;

/** What a learner showed when the leader had reached `zxid`. */
interface Result {
  readonly zxid: Zxid;
  readonly count: number | null;
  readonly fits: boolean | null;
}

/** The opening and the closing of a session. */
const TXNS_OF_VISIT = 2;

const hasCount = (member: Serving): boolean =>
  gaugeOf(member.facts, "digest_mismatches_count") !== null;

export class Mismatches {
  /** They spare `--watch` a session for each look. */
  readonly #results = new WeakMap<Probe, Result>();

  /** Adds `fitsLeader`. A thorough look needs no sign: an idle Java server has not counted yet. */
  async judge<R extends Row>(rows: readonly R[], isThorough: boolean): Promise<readonly R[]> {
    const leader = leaderOf(rows);
    if (leader === null || lacksDigests(leader.facts)) return rows;
    const learners = withRole(rows, "follower", "observer");
    const known = new Map<Row, Result | null>(
      learners.map((one) => [one, this.#known(one, leader)]),
    );
    const open = learners.filter((one) => known.get(one) === null);
    const isDisputed = (one: Row): boolean =>
      rows.some((other) => haveSameDigest(one, other) === false);
    const isLeaderInQuestion = mismatchesOf(leader) > 0 && open.length === learners.length;
    const isUnproven = (one: Serving): boolean =>
      isThorough && (one.tree === null ? hasCount(one) : leader.tree === null);
    const isInQuestion = (one: Serving): boolean =>
      isLeaderInQuestion || mismatchesOf(one) > 0 || isDisputed(one) || isUnproven(one);
    if (open.some(isInQuestion)) {
      // A leader whose digests are off puts none into its txns, so they would refute nothing.
      const isBlind = leader.digests?.size === 0 && open.some(isDisputed);
      const results = isBlind ? [] : await tryTxns(leader, open);
      for (const [i, result] of results.entries()) {
        known.set(open[i], result);
        this.#results.set(open[i].probe, result);
      }
    }
    return rows.map((row) => ({ ...row, fitsLeader: known.get(row)?.fits ?? null }));
  }

  /** Null: only new txns can tell. */
  #known(learner: Serving, { facts: { zxid } }: Serving): Result | null {
    const { tree, probe } = learner;
    const count = mismatchesOf(learner);
    if (tree !== null && tree.fitsLeader !== null && epochOf(tree.zxid) === epochOf(zxid)) {
      return { zxid, count, fits: tree.fitsLeader };
    }
    const last = this.#results.get(probe);
    if (last === undefined || epochOf(last.zxid) !== epochOf(zxid)) return null;
    if (last.count === null) return last;
    if (count > last.count) {
      const grown = { zxid, count, fits: false };
      this.#results.set(probe, grown);
      return grown;
    }
    return count === last.count && (last.fits === true || zxid <= last.zxid) ? last : null;
  }
}

async function tryTxns(leader: Serving, learners: readonly Serving[]): Promise<Result[]> {
  const counts = await Promise.all(learners.map(({ probe }) => probe.countMismatches()));
  const first = await leader.probe.serving();
  await leader.probe.visit();
  const zxid = (await leader.probe.serving())?.zxid ?? leader.facts.zxid;
  const hasTxns = first !== null && lagOf(first.zxid, zxid) >= TXNS_OF_VISIT;
  return await Promise.all(learners.map(async ({ probe, tree }, i) => {
    const before = counts[i];
    const unknown = { zxid, count: before, fits: null };
    if (!hasTxns) return unknown;
    const { facts, isLagging } = await probe.awaitZxid(zxid);
    if (facts !== undefined || isLagging === true) return unknown;
    if (tree !== null) {
      return { ...unknown, fits: (await selfTestReportOf(probe, null)).tree?.fitsLeader ?? null };
    }
    const count = await probe.countMismatches();
    if (before === null || count === null || count < before) return unknown;
    return { zxid, count, fits: count === before };
  }));
}
