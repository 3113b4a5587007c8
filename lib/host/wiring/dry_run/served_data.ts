// Compares what a rehearsal has loaded with what the running server had before it began. Less on the
// disk means that somebody has removed files, and that a restart would lose writes.
//
// A zxid decides where it can. At the start of an epoch it says nothing about the last txn, and it
// does not show a missing log between two epochs. The number of znodes and the digest do.

import { type TreeReport, treeReportIn } from "../../../server/admin/tree_report.ts";
import { Fault } from "../../../base/errors.ts";
import { counterOf, hex } from "../../../base/ids.ts";
import type { Config, HostPort } from "../../../server/config/config.ts";
import { readFacts } from "../../../tools/remote/facts.ts";
import { selfTestRequest } from "../../../server/admin/self_test_request.ts";
import { numberText } from "../../../base/text/amounts.ts";
import type { Tree } from "../../../server/tree/tree.ts";
import { srvrAt } from "./running_server.ts";

export type Served = Omit<TreeReport, "fitsLeader">;

/** Null: the server does not tell, or it is an observer that is not meant to log what it serves. */
export async function servedAt(at: HostPort | null, config: Config): Promise<Served | null> {
  const ask = (request: string): Promise<string> => srvrAt(at, request, config);
  const facts = readFacts(await ask("srvr"));
  if (facts.state !== "serving" || (facts.role === "observer" && !config.syncEnabled)) return null;
  if (facts.isZkpeer) return treeReportIn(await ask(selfTestRequest(null)));
  return { zxid: facts.zxid, znodes: facts.znodes, digest: null };
}

export const isEpochStart = ({ zxid }: Served): boolean => zxid > 0n && counterOf(zxid) === 0n;

/** `before` and `after` are what the server has said around the loading of `tree`. */
export function hasLess(tree: Tree, before: Served, after: Served | null): boolean {
  if (counterOf(before.zxid) > 0n && tree.lastZxid < before.zxid) return true;
  const hasFewer = tree.nodeCount < Math.min(before.znodes, after?.znodes ?? Infinity);
  // Clients may have deleted and created znodes meanwhile, but then the digests would fit.
  if (after?.zxid !== before.zxid || tree.lastZxid > before.zxid) {
    return hasFewer && tree.check.missed !== null;
  }
  const isComparable = before.digest !== null && tree.options.digest;
  return hasFewer || (isComparable && tree.digest() !== before.digest);
}

export function lessFault(tree: Tree, before: Served, where: string): Fault {
  const state = (znodes: number, zxid: bigint): string =>
    `${numberText(znodes)} znodes at zxid ${hex(zxid < 0n ? 0n : zxid)}`;
  const claim = `the files have less than the running server: they give ${
    state(tree.nodeCount, tree.lastZxid)
  }, and it had ${state(before.znodes, before.zxid)}`;
  return new Fault("CORRUPT", claim, {
    where,
    hint: "do not stop it, because a start would lose writes. If logs or snapshots were removed, " +
      "see docs/start/swapping.md#if-the-files-have-less",
  });
}
