// Decides which address of a name comes first for a server. A Java member listens at only one
// address of its name and dials only one, by default that of IPv4. The system prefers IPv6.

import { isIP } from "node:net";
import type { AddressOrder } from "../../base/address.ts";
import { SYSTEM_NAMES } from "./names.ts";

/** Java's flags for IPv4 and IPv6, as the configuration has them. */
export interface IpFlags {
  readonly listensOnIpv4Only: boolean;
  readonly prefersIpv6: string;
}

export const USUAL_IP_FLAGS: IpFlags = { listensOnIpv4Only: false, prefersIpv6: "false" };

export function orderAsJava({ listensOnIpv4Only, prefersIpv6 }: IpFlags): AddressOrder {
  const asked = listensOnIpv4Only ? "false" : prefersIpv6.toLowerCase();
  if (asked === "system") return (addresses) => addresses;
  const isSecond = (address: string): number =>
    Number(address.includes(":") !== (asked === "true"));
  return (addresses) => addresses.toSorted((a, b) => isSecond(a) - isSecond(b));
}

/** The address at which a listener for `host` listens. Only a name is answered later. */
export function listenerAddress(
  host: string,
  flags: IpFlags,
  done: (address: string | Error) => void,
): void {
  if (host === "" || isIP(host) !== 0) return done(host);
  SYSTEM_NAMES.addressesOf(host, (found) => {
    done(found instanceof Error ? found : orderAsJava(flags)(found)[0]);
  });
}
