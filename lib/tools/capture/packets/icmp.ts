// Reads the ICMP errors with which routers and firewalls answer a TCP packet. Each quotes the
// beginning of that packet, which names its connection.

import { i32, u16 } from "./bytes.ts";
import type { AddressBook, Ends } from "./ip.ts";
import { networkOffset } from "./link.ts";
import type { Packet } from "./pcap.ts";

export type IcmpError = "no route to host" | "port unreachable" | "prohibited" | "packet too big";

const [ICMP, TCP, ICMP_V6] = [1, 6, 58];
const ICMP_HEADER = 8;
const V6_HEADER = 40;
const [TCP_HEADER, FLAGS_AT, SYN, SYN_OR_ACK] = [20, 13, 0x02, 0x12];
const RAW_IP = 101;
const [UNREACHABLE, UNREACHABLE_V6, TOO_BIG_V6] = [3, 1, 2];

/** By the code of "destination unreachable". The other codes mean that there is no route. */
const CODES: Readonly<Record<number, IcmpError>> = {
  3: "port unreachable",
  4: "packet too big",
  9: "prohibited",
  10: "prohibited",
  13: "prohibited",
};
const CODES_V6: Readonly<Record<number, IcmpError>> = {
  1: "prohibited",
  4: "port unreachable",
  5: "prohibited",
  6: "prohibited",
};

export interface Icmp {
  readonly error: IcmpError;
  readonly ends: Ends;
  /** The quoted packet, if it is a whole SYN. */
  readonly syn: Packet | null;
}

/** Null for any other packet. */
export function readIcmp(packet: Packet, book: AddressBook): Icmp | null {
  const { bytes, end } = packet;
  const at = networkOffset(packet.linkType, bytes, packet.start, end);
  if (typeof at !== "number") return null;
  const isV6 = bytes[at] >>> 4 === 6;
  const after = (ip: number): number => ip + (isV6 ? V6_HEADER : (bytes[ip] & 15) * 4);
  const protocolOf = (ip: number): number => bytes[ip + (isV6 ? 6 : 9)];
  const quoted = after(at) + ICMP_HEADER;
  const tcp = after(quoted);
  if (tcp + 4 > end || protocolOf(at) !== (isV6 ? ICMP_V6 : ICMP)) return null;
  const [type, code] = [bytes[after(at)], bytes[after(at) + 1]];
  const isTooBig = isV6 && type === TOO_BIG_V6;
  const isError = isTooBig || type === (isV6 ? UNREACHABLE_V6 : UNREACHABLE);
  if (!isError || protocolOf(quoted) !== TCP) return null;
  const error = isTooBig ? "packet too big" : (isV6 ? CODES_V6 : CODES)[code] ?? "no route to host";
  const isSyn = tcp + TCP_HEADER <= end && (bytes[tcp + FLAGS_AT] & SYN_OR_ACK) === SYN;
  const syn = isSyn
    ? { ...packet, start: quoted, wireLength: end - quoted, linkType: RAW_IP }
    : null;
  const ends = {
    isV6,
    source: isV6 ? book.numberOf(bytes, quoted + 8) : i32(bytes, quoted + 12),
    target: isV6 ? book.numberOf(bytes, quoted + 24) : i32(bytes, quoted + 16),
    sourcePort: u16(bytes, tcp),
    targetPort: u16(bytes, tcp + 2),
  };
  return { error, ends, syn };
}
