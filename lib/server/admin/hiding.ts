// Decides whether the client ports would refuse a caller anything. If they would not, there is
// nothing to hide from that caller. The AdminServer, four-letter words and the rehearsal ask here.

import { type AuthOptions, Perm } from "../auth/mod.ts";
import { isAnyHost, isLoopback, javaHost } from "../../base/address.ts";
import type { ACL } from "../../codec/records/data.ts";
import { worldPerms } from "../tree/acl_store.ts";

/**
 * What a command gives its caller. `paths`: paths and counts. `past paths`: also those of znodes
 * that are gone. `all`: data and ACLs, or it changes something.
 */
export type Reach = "paths" | "past paths" | "all";

/** What the ACLs say of the znodes that an answer would show. */
export interface Protection {
  /** The world lacks some permission on a znode. */
  readonly hasProtectedZnodes: boolean;
  /** The world lacks READ on a znode. */
  readonly hasUnreadableZnodes: boolean;
  /** The statistics of usage may have the path of one that is gone. */
  readonly remembersUnreadableZnodes?: boolean;
}

export interface ClientPort {
  /** The address at which it listens; empty for all. */
  readonly host: string;
  readonly needsCertificate: boolean;
}

export interface Caller {
  /** It is a program or a user on the server's machine. */
  readonly isLocal: boolean;
  /** The address of the server that it has called. */
  readonly calledHost: string;
  /** It has logged in with a certificate that the client ports accept. */
  readonly hasCertificate: boolean;
}

/** Why even a caller at a client port may not have what such a command gives; null if it may. */
export function whyHidden(
  tree: Protection,
  { skipACL, enforcedSchemes }: AuthOptions,
  reach: Reach = "all",
): string | null {
  if (!skipACL) {
    if (reach === "all" ? tree.hasProtectedZnodes : tree.hasUnreadableZnodes) {
      return "some znodes are protected";
    }
    if (reach === "past paths" && tree.remembersUnreadableZnodes) {
      return "some znodes were protected until a moment ago";
    }
  }
  // Also for the scheme digest: every made-up password is accepted, so it proves nothing.
  return enforcedSchemes === null ? null : "clients must log in";
}

/** For an answer that shows only the names of the children of a znode with this access list. */
export const namesBelow = (acl: readonly ACL[]): Protection => ({
  hasProtectedZnodes: worldPerms(acl) !== Perm.ALL,
  hasUnreadableZnodes: (worldPerms(acl) & Perm.READ) === 0,
});

/** Why no client port would admit this caller; null if one would. */
export function whyShutOut(ports: readonly ClientPort[], caller: Caller): string | null {
  const inReach = ports.filter(({ host }) => caller.isLocal || isReachable(host, caller));
  if (inReach.length === 0) return "the client port listens on another address";
  const isAdmitted = caller.hasCertificate || inReach.some((port) => !port.needsCertificate);
  return isAdmitted ? null : "clients must show a certificate";
}

const isReachable = (host: string, { calledHost }: Caller): boolean =>
  host === "" || isAnyHost(host) || (!isLoopback(host) && javaHost(host) === javaHost(calledHost));
