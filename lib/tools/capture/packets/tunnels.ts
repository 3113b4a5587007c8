// Finds the IP packet inside a tunnel: VXLAN, Geneve, GRE, and IPv4 or IPv6 directly in either.
// Names the tunnels that are encrypted. ip.ts reads the inner packet like any other.

import { i32, u16 } from "./bytes.ts";
import { networkOffset, type Skipped } from "./link.ts";

const [IPV4_IN_IP, UDP, IPV6_IN_IP, GRE, ESP] = [4, 17, 41, 47, 50];
/** The port of the standard, and Linux's default, which flannel and Cilium use. */
const VXLAN_PORTS = [4789, 8472];
/** The first word of a VXLAN header without extensions. It is recognised on any port. */
const VXLAN_PLAIN = 0x0800_0000;
const GENEVE_PORT = 6081;
const IPSEC_PORT = 4500;
const WIREGUARD_DATA = 0x0400_0000;
const ETHERNET = 0x6558;

/** Whether an IP packet of this protocol may have another inside. */
export const mayBeTunnel = (protocol: number): boolean =>
  protocol === UDP || protocol === IPV4_IN_IP || protocol === IPV6_IN_IP || protocol === GRE ||
  protocol === ESP;

/** Offset of the inner IP header in the payload `bytes[at..end)`, or why there is none. */
export function innerOffset(
  protocol: number,
  bytes: Uint8Array,
  at: number,
  end: number,
): number | Skipped {
  if (protocol === ESP) return "encrypted";
  if (protocol === UDP) return inUdp(bytes, at, end);
  if (protocol !== GRE) return at;
  if (end - at < 4) return "cut";
  // A checksum, a key and a sequence number take four bytes each.
  const fields = [0x80, 0x20, 0x10].filter((flag) => (bytes[at] & flag) !== 0).length;
  return inPayload(u16(bytes, at + 2), bytes, at + 4 + 4 * fields, end);
}

function inUdp(bytes: Uint8Array, at: number, end: number): number | Skipped {
  if (end - at < 16) return "not tcp";
  const port = u16(bytes, at + 2);
  const word = i32(bytes, at + 8);
  if (port === GENEVE_PORT) {
    return inPayload(u16(bytes, at + 10), bytes, at + 16 + 4 * (bytes[at + 8] & 0x3f), end);
  }
  if (VXLAN_PORTS.includes(port) || word === VXLAN_PLAIN) {
    return inPayload(ETHERNET, bytes, at + 16, end);
  }
  if (word === WIREGUARD_DATA) return "wireguard";
  return port === IPSEC_PORT || u16(bytes, at) === IPSEC_PORT ? "encrypted" : "not tcp";
}

function inPayload(type: number, bytes: Uint8Array, at: number, end: number): number | Skipped {
  if (type === ETHERNET) return networkOffset(1, bytes, at, end);
  return type === 0x0800 || type === 0x86dd ? at : "not ip";
}
