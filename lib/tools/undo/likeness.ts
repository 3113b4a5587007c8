// Compares one saved znode with the one that the ensemble has in its place.

import { isSequential } from "../../server/tree/paths.ts";
import { needsHold } from "./hold.ts";
import type { Live } from "./live.ts";
import { isPlain, isProtected, type Saved } from "./saved.ts";

/**
 * `parent`: it is above the subtree, and differs. `changed`: others have changed it after it was
 * settled. `container`: the server may soon delete it. `unknown`: the server hides the password
 * hashes of its list. `item`: a queue that counts from 0 again has given its name to a new item.
 */
export type Likeness =
  | "same"
  | "held"
  | "parent"
  | "changed"
  | "ephemeral"
  | "container"
  | "item"
  | "data"
  | "acl"
  | "unreadable"
  | "unknown";

/** `isSettled`: it had the saved content at some time of this run. */
export function likenessOf(saved: Saved, live: Live | "unreadable", isSettled: boolean): Likeness {
  // An export does not have the znodes above its top.
  const isComparable = saved.parent !== null && saved.czxid !== null;
  if (live === "unreadable") {
    if (saved.isAbove && !isComparable) return "same";
    if (saved.isAbove && !isProtected(saved)) return "parent";
    return isSettled ? "same" : "unreadable";
  }
  if (live.isHeld) return "held";
  const differs = !live.hasSameData || live.acl === "other";
  if (saved.isAbove) {
    const isOther = live.acl === "other" || (live.isAnew && differs);
    return isOther && isComparable ? "parent" : "same";
  }
  if (isSettled) return differs || live.isEphemeral ? "changed" : "same";
  if (live.isEphemeral) return "ephemeral";
  const isOther = live.isAnew && saved.czxid !== null && !live.hasSameData;
  if (isOther && isSequential(saved.path)) return "item";
  if (mayBeContainer(saved, live, differs)) return "container";
  if (differs) return live.hasSameData ? "acl" : "data";
  return live.acl === "same" ? "same" : "unknown";
}

/**
 * Recipes make missing parents as containers, and a server does not tell clients the kind of a
 * znode. That matters if no saved child keeps the znode alive.
 */
function mayBeContainer(saved: Saved, live: Live, differs: boolean): boolean {
  if (saved.parent === null || !isPlain(saved) || saved.hasPlainChild) return false;
  const mayBeRestored = !differs && !needsHold(saved) && live.counter <= saved.children;
  // An earlier run may have overwritten the one that a recipe has made.
  const isUsedAndSet = live.counter > 0 && live.version > 0 && live.hasSameData;
  return live.isAnew && ((live.isBare && !mayBeRestored) || isUsedAndSet);
}
