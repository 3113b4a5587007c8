// Access lists (client.md 5.3 and 5.4): completing and checking a list before it is stored, and
// asking a stored list for a permission. Results are values: null means INVALIDACL, false means
// NOAUTH.
//
// Must agree with Java's PrepRequestProcessor.fixupACL and ZooKeeperServer.checkACL.

import type { ACL, Id } from "../../codec/records/data.ts";
import { LongList } from "./long_list.ts";
import type { AuthOptions } from "./options.ts";
import { isAuthenticating, isValidId, matches } from "./schemes.ts";

/** Fixed bytes of an entry: permissions and two lengths. */
const ENTRY_BYTES = 12;
const BYTES_PER_UNIT = 4;

/** Shorter lists are searched linearly; an index would cost more. */
const LONG = 32;
const longLists = new WeakMap<readonly ACL[], LongList>();

/** The permissions of an access list, as bits. */
export const Perm = { READ: 1, WRITE: 2, CREATE: 4, DELETE: 8, ADMIN: 16, ALL: 31 } as const;

/**
 * Whether a caller with these ids has a permission. One bit of `needed` is enough. A null or empty
 * list is open to everybody.
 */
export function permits(
  acl: readonly ACL[] | null,
  needed: number,
  ids: readonly Id[],
  options: AuthOptions,
): boolean {
  if (options.skipACL || acl === null || acl.length === 0) return true;
  for (const { scheme } of ids) if (scheme === "super") return true;
  if (acl.length >= LONG) return (longListOf(acl).granted(ids, options) & needed) !== 0;
  for (const { perms, id } of acl) {
    if ((perms & needed) === 0) continue;
    const { scheme, id: listed } = id;
    if (scheme === "world" && listed === "anyone") return true;
    if (scheme === null || listed === null) continue;
    for (const caller of ids) {
      if (caller.scheme === scheme && matches(scheme, caller.id ?? "", listed, options)) {
        return true;
      }
    }
  }
  return false;
}

/** The index of each long list. Stored lists never change, so each is indexed once. */
function longListOf(acl: readonly ACL[]): LongList {
  let long = longLists.get(acl);
  if (long === undefined) {
    long = new LongList(acl);
    longLists.set(acl, long);
  }
  return long;
}

/** The size of these ids in a list, in bytes, at most. */
export function idsBytes(ids: readonly Id[]): number {
  let bytes = 0;
  for (const { scheme, id } of ids) {
    bytes += ENTRY_BYTES + BYTES_PER_UNIT * ((scheme ?? "").length + (id ?? "").length);
  }
  return bytes;
}

/** How many bytes a caller's ids may have: each request that a learner forwards contains them. */
export const idsRoom = (recordLimit: number): number => recordLimit / 2;

/** The lists that give the world each set of permissions. Outstanding txns share them. */
const OPEN_LISTS = Array.from(
  { length: 32 },
  (_, perms): ACL[] => [{ perms, id: { scheme: "world", id: "anyone" } }],
);

/**
 * The list as it is stored: without duplicates, `auth` replaced by the caller's own ids, every id
 * checked. Null when it is invalid (INVALIDACL), or when the ids that replace `auth` need more than
 * `authRoom` bytes: many `auth` entries times many ids would give a huge list.
 */
export function fixup(
  acl: readonly ACL[] | null,
  ids: readonly Id[],
  options: AuthOptions,
  authRoom: number,
): ACL[] | null {
  if (acl === null || acl.length === 0) return null;
  if (acl.length === 1 && acl[0].id.scheme === "world" && acl[0].id.id === "anyone") {
    return OPEN_LISTS[acl[0].perms] ?? [acl[0]];
  }
  let own: Id[] | null = null;
  let ownBytes = 0;
  let room = authRoom;
  const fixed: ACL[] = [];
  const seen = acl.length > 1 ? new Set<string>() : null; // a client may send a very long list
  for (const entry of acl) {
    const { scheme, id } = entry.id;
    if (seen !== null) {
      const key = JSON.stringify([entry.perms, scheme, id]);
      if (seen.has(key)) continue;
      seen.add(key);
    }
    if (scheme === "auth") {
      if (own === null) {
        own = ids.filter((caller) => isAuthenticating(caller.scheme, options));
        ownBytes = idsBytes(own);
      }
      room -= ownBytes;
      if (own.length === 0 || room < 0) return null;
      for (const caller of own) {
        fixed.push({ perms: entry.perms, id: { scheme: caller.scheme, id: caller.id } });
      }
    } else if ((scheme === "world" && id === "anyone") || isValidId(scheme, id, options)) {
      fixed.push({ perms: entry.perms, id: { scheme, id } });
    } else {
      return null;
    }
  }
  return fixed;
}

/**
 * Whether a list is invalid because an id is null whose scheme has ids. Java treats a request with
 * such a list as unreadable.
 */
export function lacksId(acl: readonly ACL[] | null, options: AuthOptions): boolean {
  const bad = acl?.find(({ id: { scheme, id } }) =>
    scheme !== "auth" && !(scheme === "world" && id === "anyone") &&
    !isValidId(scheme, id, options)
  );
  if (bad === undefined || bad.id.id !== null) return false;
  const { scheme } = bad.id;
  return scheme === "world" || scheme === "ip" || isAuthenticating(scheme, options);
}

/** A list as callers without ADMIN see it: the digests are hidden. */
export function maskDigest(acl: readonly ACL[]): ACL[] {
  return acl.map(({ perms, id: { scheme, id } }) => ({
    perms,
    id: { scheme, id: scheme === "digest" && id !== null ? id.replace(/:.*/g, ":x") : id },
  }));
}
