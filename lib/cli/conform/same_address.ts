// Finds out whether two addresses are one server, because comparing a server with itself always
// passes.

import { lookup } from "node:dns/promises";
import { type Address, isAnyHost, javaHost } from "../../base/address.ts";

/** Also under two names, such as `localhost` and 127.0.0.1. */
export async function isSameAddress(one: Address, other: Address): Promise<boolean> {
  if (one.port !== other.port) return false;
  const [ones, others] = await Promise.all([ipsOf(one.host), ipsOf(other.host)]);
  return ones.some((ip) => others.includes(ip));
}

/** A name that cannot be resolved stands for itself; the run then says that it is unknown. */
async function ipsOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => [{ address: host }]);
  // A connection to the address "any" goes to loopback.
  return found.flatMap(({ address }) => isAnyHost(address) ? ["127.0.0.1", "::1"] : [address])
    .map(javaHost);
}
