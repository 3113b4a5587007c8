// Requests that Java servers accept and then cannot apply. The thread that applies them throws, and
// the server halts. It halts again at each start, because the transaction is in its log
// (client.md 11). We refuse them before they are forwarded to a leader (forwarding.ts) or become a
// txn (prepare_op.ts).
//
// The rules follow Java's DataTree, Quotas, PathTrie and StatsTrack of all releases.

import { LIMITS_NAME, QUOTA_ROOT, STATS_NAME } from "../tree/quota.ts";
import { isLegible, isLegibleToAll } from "../tree/quota_text.ts";

const LIMITS = `/${LIMITS_NAME}`;
const STATS = `/${STATS_NAME}`;
const SYSTEM = "/zookeeper";

/**
 * Whether Java can neither create nor delete a znode of this path. Java takes it for the limits of
 * a quota, but the path does not name what is limited. Most releases halt when it is deleted.
 */
export function isNamelessQuota(path: string): boolean {
  if (!path.startsWith(SYSTEM) || !path.endsWith(LIMITS)) return false;
  const parent = path.slice(0, -LIMITS.length);
  if (!parent.startsWith(SYSTEM)) return false;
  if (!parent.startsWith(`${QUOTA_ROOT}/`)) return true;
  return parent.slice(QUOTA_ROOT.length).split("/").every((part) => part.trim() === "");
}

/**
 * Whether this data halts Java at the next change below the quota, once it is in the tree. The data
 * of a new stats node does not matter: every server counts it anew. `isAlone`: no other server
 * applies it, so the parser of 3.6 and older does not count.
 */
export function isBadQuotaText(
  path: string,
  data: Uint8Array | null,
  isCreate: boolean,
  isAlone = false,
): boolean {
  if (!path.startsWith(`${QUOTA_ROOT}/`)) return false;
  const isRead = path.endsWith(LIMITS) || (path.endsWith(STATS) && !isCreate);
  return isRead && !(isAlone ? isLegible(data) : isLegibleToAll(data));
}
