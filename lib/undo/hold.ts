// A restore holds a znode by giving it a temporary access list for the restore's own logins. The
// saved list could lock the restore out, and others could take the numbers of sequential children
// that are still missing. The temporary list also tells a later run what is unfinished.

import { type Acl, CREATOR_ACL, READ_ACL } from "../client/values.ts";
import { isProtected, type Saved } from "./saved.ts";

/** A user of the scheme `digest`. */
export const OWN_USER = "zkpeer-restore";

export const needsHold = (saved: Saved): boolean =>
  isProtected(saved) || saved.hasSequentialChild || saved.counter > saved.children;

/** The list of a new znode. The server fills in the logins, because it chooses the digest's hash. */
export function firstAcl(saved: Saved): readonly Acl[] {
  if (!needsHold(saved)) return saved.acl;
  return isProtected(saved) ? CREATOR_ACL : [...CREATOR_ACL, ...READ_ACL];
}

/** A server shows a digest as `x` to a session that may not change the list. */
export function holderOf(acl: readonly Acl[]): "us" | "another restore" | null {
  const entry = acl.find(({ id }) => id.scheme === "digest" && id.id?.startsWith(`${OWN_USER}:`));
  if (entry === undefined) return null;
  return entry.id.id === `${OWN_USER}:x` ? "another restore" : "us";
}
