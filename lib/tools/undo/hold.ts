// A restore holds a znode by giving it a temporary access list. The saved list could lock the
// restore out, and others could take the numbers of sequential children that are still missing.
// The temporary list also tells a later run what is unfinished.
//
// Only the restore's own user may write below a held znode, because the application may have the
// other logins too. Those may change the list, so that their owner can take over the work.

import { Perm } from "../../server/auth/acl.ts";
import { type Acl, READ_ACL } from "../../client/values.ts";
import { isProtected, type Saved } from "./saved.ts";

/** A user of the scheme `digest`. */
export const OWN_USER = "zkpeer-restore";

/** The server fills in the logins of the session, the own user among them. */
const LOGINS: Acl = { perms: Perm.READ | Perm.ADMIN, id: { scheme: "auth", id: "" } };

const getsChildren = ({ children, counter }: Saved): boolean => children + counter > 0;

export const needsHold = (saved: Saved): boolean =>
  isProtected(saved) || saved.hasSequentialChild || saved.counter > saved.children;

export const isHeldParent = (saved: Saved): boolean => getsChildren(saved) && needsHold(saved);

/** Without `own`, nobody may write. */
export const holdAcl = (own: Acl["id"] | null, isSecret: boolean): readonly Acl[] => [
  LOGINS,
  ...own === null ? [] : [{ perms: Perm.ALL, id: own }],
  ...isSecret ? [] : READ_ACL,
];

/** The list of a new znode. */
export function firstAcl(saved: Saved, own: Acl["id"] | null): readonly Acl[] {
  if (!needsHold(saved)) return saved.acl;
  return holdAcl(getsChildren(saved) ? own : null, isProtected(saved));
}

/** The own user in a temporary list. Only the server knows which hash it makes of a password. */
export const ownIdIn = (acl: readonly Acl[]): Acl["id"] | null =>
  acl.find(({ id }) => id.scheme === "digest" && id.id?.startsWith(`${OWN_USER}:`))?.id ?? null;

/** A server shows a digest as `x` to a session that may not change the list. */
export function holderOf(acl: readonly Acl[]): "us" | "another restore" | null {
  const own = ownIdIn(acl);
  if (own === null) return null;
  return own.id === `${OWN_USER}:x` ? "another restore" : "us";
}
