// Decides whether a member of an ensemble has the same data as the others. It compares the digests
// that the member remembers, or each znode as a client reads it. Both sides may change in the
// meantime.

import type { Zxid } from "../../base/ids.ts";
import type { ACL, Stat } from "../../codec/records/data.ts";
import { mayBeTtl } from "../../server/tree/owner.ts";

/** Tree digests by zxid. A member keeps the digest of every 128th transaction since its start. */
export type Digests = ReadonlyMap<Zxid, bigint>;

/** The newest zxid that both know, and whether their trees were equal there; null: there is none. */
export function digestsAgree(
  theirs: Digests,
  reference: Digests,
): { readonly zxid: Zxid; readonly isEqual: boolean } | null {
  const shared = [...theirs.keys()].filter((zxid) => reference.has(zxid));
  if (shared.length === 0) return null;
  const zxid = shared.reduce((a, b) => a > b ? a : b);
  return { zxid, isEqual: theirs.get(zxid) === reference.get(zxid) };
}

/** A znode at one moment; null if it does not exist. */
export type Seen = { readonly data: Uint8Array | null; readonly stat: Stat } | null;

export type Verdict =
  | { readonly kind: "equal" }
  /** Read it again: it changed in the meantime, or our tree is older. */
  | { readonly kind: "changing" }
  | { readonly kind: "different"; readonly how: string }
  /** The children differ. List them to see which. */
  | { readonly kind: "children"; readonly how: string };

const EQUAL: Verdict = { kind: "equal" };
const CHANGING: Verdict = { kind: "changing" };
const different = (how: string): Verdict => ({ kind: "different", how });

/**
 * `before` is our znode from before a `sync`. `theirs` was read after that `sync`, so it is not
 * older than `before`. `after` is our znode after the answer.
 */
export function judge(before: Seen, theirs: Seen, after: Seen): Verdict {
  if (before === null || after === null || before.stat.czxid !== after.stat.czxid) {
    return theirs === null && after === null ? EQUAL : CHANGING;
  }
  if (theirs === null) return different("is missing");
  const { stat } = theirs;
  if (stat.czxid !== after.stat.czxid) {
    return stat.czxid > after.stat.czxid ? CHANGING : different("was created by another write");
  }
  const same = [after, before].find((ours) => ours.stat.mzxid === stat.mzxid);
  if (same === undefined) {
    if (stat.mzxid < before.stat.mzxid) return different("has an older state");
    if (stat.mzxid > after.stat.mzxid) return CHANGING;
  } else {
    const how = contentDifference(theirs, same);
    if (how !== null) return different(how);
  }
  // No zxid tells of a setACL.
  if (stat.aversion < before.stat.aversion || stat.aversion > after.stat.aversion) {
    return different(`has aversion ${stat.aversion}, not ${after.stat.aversion}`);
  }
  // A member that has missed a delete has an older pzxid, and one child more.
  const family = stat.pzxid < before.stat.pzxid
    ? before
    : [after, before].find((ours) => ours.stat.pzxid === stat.pzxid);
  if (family === undefined) return stat.pzxid > after.stat.pzxid ? CHANGING : EQUAL;
  const [their, our] = [stat.numChildren, family.stat.numChildren];
  if (their === our) return EQUAL;
  return { kind: "children", how: `has ${their} children, not ${our}` };
}

/** How the results of the same write differ; null if they are equal. */
function contentDifference(theirs: NonNullable<Seen>, ours: NonNullable<Seen>): string | null {
  const [a, b] = [theirs.data ?? new Uint8Array(), ours.data ?? new Uint8Array()];
  if (a.length !== b.length) return `has ${a.length} bytes of data, not ${b.length}`;
  const at = a.findIndex((byte, i) => byte !== b[i]);
  if (at !== -1) return `has other data from byte ${at} on`;
  // A server hides a TTL. If only the members have extendedTypesEnabled, we take it for an owner.
  const isTtl = theirs.stat.ephemeralOwner === 0n && mayBeTtl(ours.stat.ephemeralOwner);
  const own = isTtl ? { ...ours.stat, ephemeralOwner: 0n } : ours.stat;
  for (const field of ["version", "ctime", "mtime", "ephemeralOwner"] as const) {
    if (theirs.stat[field] !== own[field]) {
      return `has ${field} ${theirs.stat[field]}, not ${own[field]}`;
    }
  }
  return null;
}

/** A server shows `x` for the hash of a password to a reader without the permission `a`. */
export function isSameAcl(theirs: readonly ACL[], ours: readonly ACL[]): boolean {
  return theirs.length === ours.length && theirs.every(({ perms, id }, at) => {
    const our = ours[at];
    const hidden = our.id?.scheme === "digest" ? our.id.id?.replace(/:.*/s, ":x") : our.id?.id;
    return perms === our.perms && id?.scheme === our.id?.scheme &&
      [our.id?.id, hidden].some((text) => (text ?? "") === (id?.id ?? ""));
  });
}

/** The deepest znode that has all of `paths` at or below it. */
export function commonTop(paths: readonly string[]): string {
  const [first = "/", ...others] = paths.map((path) => path.split("/").slice(1));
  if (typeof first === "string") return first;
  let length = first.length;
  for (const other of others) {
    let i = 0;
    while (i < length && first[i] === other[i]) i += 1;
    length = i;
  }
  return `/${first.slice(0, length).join("/")}`;
}
