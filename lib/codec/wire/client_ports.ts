// The line with which a member tells its client ports in the answer to a connection test
// (extensions.md). An observer needs them, and a `server.N` line often lacks them.

import { type Address, addressText, isAnyHost, parseAddress } from "../../base/address.ts";

/** Empty if there are no ports. */
export const clientPortsLine = (ports: readonly Address[]): string =>
  ports.length === 0 ? "" : `Client ports: ${ports.map(addressText).join(",")}\n`;

/** `host` is the member's own, for a port that listens on all addresses. */
export function clientPortsIn(text: string, host: string): Address[] {
  const ports = /^Client ports: (\S+)$/m.exec(text)?.[1].split(",", 2) ?? [];
  return ports.flatMap((port) => parseAddress(port) ?? [])
    .map((port) => isAnyHost(port.host) ? { ...port, host } : port);
}
