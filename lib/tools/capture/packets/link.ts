// Finds the IP packet in a captured frame, by the link type of the interface. Knows Ethernet with
// any number of VLAN tags, Linux cooked captures (v1, v2), BSD loopback in both byte orders, and
// raw IP.

import { i32, u16 } from "./bytes.ts";

/** Why a packet was passed over; a capture counts each. */
export type Skipped =
  | "link type" // an unknown one
  | "not ip"
  | "not tcp"
  | "cut" // the snap length ended it before the TCP header did
  | "malformed"
  | "encrypted" // IPsec
  | "wireguard"
  | "copy" // of a packet that another interface has seen
  | "fragment"; // waits for the rest of its datagram, or never got it

/** "12 seen before, 3 not IP", the most frequent first; empty if no packet was passed over. */
export const skippedText = (skipped: ReadonlyMap<Skipped, number>): string =>
  [...skipped].sort((a, b) => b[1] - a[1])
    .map(([why, count]) => `${count.toLocaleString("en")} ${SKIPPED_WORDS[why]}`).join(", ");

const SKIPPED_WORDS: Readonly<Record<Skipped, string>> = {
  "link type": "of an unknown link type",
  "not ip": "not IP",
  "not tcp": "not TCP",
  cut: "cut off by the snap length",
  malformed: "malformed",
  encrypted: "encrypted by IPsec",
  wireguard: "encrypted by WireGuard",
  copy: "seen before",
  fragment: "IP fragments",
};

const ETHERNET = 1;
export const COOKED_V1 = 113;
const COOKED_V2 = 276;

/** Linux writes these link types for `-i any`. */
export const isCooked = (linkType: number): boolean =>
  linkType === COOKED_V1 || linkType === COOKED_V2;

const IPV4 = 0x0800;
const IPV6 = 0x86dd;
const VLAN = new Set([0x8100, 0x88a8, 0x9100, 0x9200]);

/** Offset of the IP header in `bytes[start..end)`, or the reason why there is none. */
export function networkOffset(
  linkType: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): number | Skipped {
  switch (linkType) {
    case ETHERNET:
      return typed(bytes, start + 12, end);
    case COOKED_V1:
      return typed(bytes, start + 14, end);
    case COOKED_V2: { // the protocol is the first field
      if (end - start < 20) return "cut";
      const type = u16(bytes, start);
      if (type === IPV4 || type === IPV6) return start + 20;
      return VLAN.has(type) ? typed(bytes, start + 22, end) : "not ip";
    }
    case 0: // BSD loopback, in the byte order of the machine that captured
    case 108: // OpenBSD loopback, in network byte order
      return loopback(bytes, start, end);
    case 12:
    case 14:
    case 101: // raw IP
    case 228:
    case 229:
      return end > start ? start : "cut";
    default:
      return "link type";
  }
}

/** The last 30 bits of the sender's hardware address; 0 if the link type has none. */
export function lastHopOf(linkType: number, bytes: Uint8Array, start: number): number {
  if (linkType === ETHERNET || linkType === COOKED_V1) return i32(bytes, start + 8) & 0x3fffffff;
  return linkType === COOKED_V2 ? i32(bytes, start + 14) & 0x3fffffff : 0;
}

/** Follows an EtherType and the VLAN tags before it. */
function typed(bytes: Uint8Array, at: number, end: number): number | Skipped {
  let field = at;
  for (;;) {
    if (end - field < 2) return "cut";
    const type = u16(bytes, field);
    if (type === IPV4 || type === IPV6) return field + 2;
    if (!VLAN.has(type)) return "not ip";
    field += 4;
  }
}

/** The families of IPv6 differ between the BSDs; 2 is IPv4 everywhere. */
function loopback(bytes: Uint8Array, start: number, end: number): number | Skipped {
  if (end - start < 4) return "cut";
  const family = bytes[start] | bytes[start + 3];
  if (bytes[start + 1] !== 0 || bytes[start + 2] !== 0) return "not ip";
  return family === 2 || family === 10 || family === 24 || family === 28 || family === 30
    ? start + 4
    : "not ip";
}
