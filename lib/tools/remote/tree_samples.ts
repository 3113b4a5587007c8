// Compares the members at the same zxid: by their digests where both tell one, and else by their
// numbers of znodes. This needs no writes and no word but `srvr`, and works from ZooKeeper 3.4 on.
//
// Java reads its zxid and its count at different moments, and changes a tree before it moves the zxid.
// So one equal sample settles a pair, but a difference counts only if it stays the same.

import { haveSameDigest } from "../status/different_data.ts";
import {
  active,
  leaderOf,
  linksOfLeader,
  type SeenMember,
  type ServingMember,
} from "../status/ensemble_view.ts";
import type { TreeReport } from "../../server/admin/tree_report.ts";
import { counterOf, maxOf } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { selfTestReportOf } from "./self_test_reports.ts";
import type { Probe } from "./probe.ts";
import { pause, type Remote } from "./remote.ts";

type Row = SeenMember & { readonly probe: Probe };
type Serving = Row & ServingMember;
type Sample = Omit<TreeReport, "fitsLeader">;

const PAUSE_MS: Millis = 100;
/** So many samples must show the same difference. */
const PROOFS = 5;
/** Under writes, members are rarely seen at one zxid. A pair is given up after so many misses. */
const MISSES_MAX = { usual: 3, thorough: 10 } as const;

interface Pair {
  readonly a: Serving;
  readonly b: Serving;
  gap: bigint;
  proofs: number;
  misses: number;
  isSame: boolean | null;
}

/** Adds `sameAs`. */
export async function withTreesCompared<R extends Row>(
  remote: Remote,
  rows: readonly R[],
  isThorough: boolean,
): Promise<readonly R[]> {
  const all = active(rows);
  const leader = leaderOf(all);
  if (leader === null) return rows;
  const pairs = all.flatMap((a, i) =>
    all.slice(0, i).map((b): Pair => ({ a, b, gap: 0n, proofs: 0, misses: 0, isSame: null }))
  );
  const missesMax = MISSES_MAX[isThorough ? "thorough" : "usual"];
  let samples = new Map<Serving, Sample | null>(all.map((one) => [one, firstSample(one)]));
  let open = pairs;
  for (;;) {
    const level = atLeadersStart(samples, leader);
    open = open.filter((pair) => judge(pair, level, leader) === "open" && pair.misses <= missesMax);
    if (open.length === 0) break;
    await pause(remote, PAUSE_MS);
    samples = new Map(await Promise.all(all.map(async (one) => [one, await sample(one)] as const)));
  }
  return rows.map((row) => {
    const found = pairs.flatMap(({ a, b, isSame }) =>
      isSame === null || (a !== row && b !== row)
        ? []
        : [[(a === row ? b : a).address, isSame] as const]
    );
    return { ...row, sameAs: new Map(found) };
  });
}

const firstSample = ({ tree, facts }: Serving): Sample =>
  tree ?? { zxid: facts.zxid, znodes: facts.znodes, digest: null };

async function sample({ tree, probe }: Serving): Promise<Sample | null> {
  if (tree !== null) return (await selfTestReportOf(probe, null)).tree ?? null;
  const facts = await probe.serving();
  return facts && { zxid: facts.zxid, znodes: facts.znodes, digest: null };
}

/**
 * Before the first txn of an epoch, a member shows the epoch's start or an older zxid for the
 * leader's state. A learner that the leader does not count may really be behind, so then only the
 * newest zxid is taken for that.
 */
function atLeadersStart(
  samples: ReadonlyMap<Serving, Sample | null>,
  leader: Serving,
): ReadonlyMap<Serving, Sample | null> {
  const leaders = samples.get(leader)?.zxid;
  if (leaders === undefined) return samples;
  const newest = [...samples].flatMap(([one, own]) => one === leader ? [] : own?.zxid ?? [])
    .reduce(maxOf, 0n);
  const zxid = counterOf(newest) === 0n ? maxOf(leaders, newest) : leaders;
  if (counterOf(zxid) !== 0n) return samples;
  const areLinked = (linksOfLeader([leader]) ?? 0) >= samples.size - 1;
  const least = areLinked ? 0n : leaders < zxid ? leaders : newest;
  return new Map(Array.from(samples, ([one, own]) => {
    const isLevel = own !== null && own.zxid >= least && own.zxid < zxid;
    return [one, isLevel ? { ...own, zxid } : own];
  }));
}

function judge(
  pair: Pair,
  samples: ReadonlyMap<Serving, Sample | null>,
  leader: Serving,
): "open" | "done" {
  const { a, b } = pair;
  const [one, other] = [samples.get(a), samples.get(b)];
  if (!one || !other) return "done";
  const hasOld = [a, b].some(({ facts }) => facts.release?.startsWith("3.4."));
  const gap = gapOf(one, other, hasOld);
  if (one.zxid !== other.zxid) {
    pair.misses += 1;
    const fit = [a, b].every((member) => member === leader || member.fitsLeader === true);
    const isInQuestion = gap !== 0n && !fit && haveSameDigest(a, b) === null;
    return pair.proofs > 0 || isInQuestion ? "open" : "done";
  }
  if (gap === 0n) pair.isSame = true;
  else if (pair.proofs > 0 && gap !== pair.gap) return "done";
  else if (++pair.proofs === PROOFS) pair.isSame = false;
  pair.gap = gap;
  return pair.isSame === null ? "open" : "done";
}

/** ZooKeeper 3.4 has /zookeeper/config only if a later release has sent or saved its tree. */
function gapOf(one: Sample, other: Sample, hasOld: boolean): bigint {
  const znodes = one.znodes - other.znodes;
  if (Math.abs(znodes) > (hasOld ? 1 : 0)) return BigInt(znodes);
  return one.digest === null || other.digest === null ? 0n : one.digest - other.digest;
}
