// Decides whether the client ports would refuse a caller anything. If they would not, there is
// nothing to hide from that caller. The AdminServer, four-letter words and the rehearsal ask here.

import type { AuthOptions } from "../auth/mod.ts";
import { isAnyHost, isLoopback, javaHost } from "../base/address.ts";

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

/** Why even a caller at a client port may not have everything; null if it may. */
export function whyHidden(
  tree: { readonly hasProtectedZnodes: boolean },
  { skipACL, enforcedSchemes }: AuthOptions,
): string | null {
  if (tree.hasProtectedZnodes && !skipACL) return "some znodes are protected";
  // Also for the scheme digest: every made-up password is accepted, so it proves nothing.
  return enforcedSchemes === null ? null : "clients must log in";
}

/** Why no client port would admit this caller; null if one would. */
export function whyShutOut(ports: readonly ClientPort[], caller: Caller): string | null {
  const inReach = ports.filter(({ host }) => caller.isLocal || isReachable(host, caller));
  if (inReach.length === 0) return "the client port listens on another address";
  const isAdmitted = caller.hasCertificate || inReach.some((port) => !port.needsCertificate);
  return isAdmitted ? null : "clients must show a certificate";
}

const isReachable = (host: string, { calledHost }: Caller): boolean =>
  host === "" || isAnyHost(host) || (!isLoopback(host) && javaHost(host) === javaHost(calledHost));
