// Makes up the packets of TCP connections, as a sniffer would have recorded them, and writes them as
// a pcap file. Checksums are 0.

import { type Address, ipv6Groups } from "../../../base/address.ts";
import type { Output } from "../../../codec/bytes/output.ts";
import { ACK, FIN, RST, SYN } from "./ip.ts";
import { NO_BYTES, type Side } from "./piece.ts";

/** LINKTYPE_RAW: packets begin with the IP header. */
export const RAW_IP = 101;
/** An IP packet has less than 64 KiB. */
const PAYLOAD_MAX = 60_000;

export function writePcapHeader(out: Output): void {
  for (const word of [0xa1b2c3d4 | 0, 0x0002_0004, 0, 0, 262_144, RAW_IP]) out.int(word);
}

/** `micros` count from 1970. */
export function writePcapPacket(out: Output, micros: number, packet: Uint8Array): void {
  const { length } = packet;
  for (const word of [Math.floor(micros / 1e6), micros % 1e6, length, length]) out.int(word | 0);
  out.raw(packet);
}

/** The numbers of one packet. */
export interface TcpHeader {
  readonly flags: number;
  readonly seq: number;
  readonly ack: number;
}

/** Makes any packet between two addresses. */
export class TcpPackets {
  readonly #ends: readonly [Address, Address];
  readonly #hosts: readonly (readonly number[])[];

  constructor(ends: readonly [Address, Address]) {
    this.#ends = ends;
    const hosts = ends.map(({ host }) => bytesOf(host));
    this.#hosts = hosts[0].length === hosts[1].length ? hosts : hosts.map(asV6);
  }

  make(side: Side, { flags, seq, ack }: TcpHeader, payload: Uint8Array = NO_BYTES): Uint8Array {
    const addresses = [...this.#hosts[side], ...this.#hosts[side ^ 1]];
    const isV6 = addresses.length === 32;
    const tcp = isV6 ? 40 : 20;
    const bytes = new Uint8Array(tcp + 20 + payload.length);
    const view = new DataView(bytes.buffer);
    // Version, length, 64 hops, and TCP as the protocol.
    view.setUint32(0, isV6 ? 0x6000_0000 : 0x4500_0000 | bytes.length);
    if (isV6) view.setUint32(4, (bytes.length - tcp) << 16 | 0x0640);
    else view.setUint32(6, 0x4000_4006);
    bytes.set(addresses, tcp - addresses.length);
    view.setUint32(tcp, this.#ends[side].port << 16 | this.#ends[side ^ 1].port);
    view.setUint32(tcp + 4, seq);
    view.setUint32(tcp + 8, ack);
    view.setUint32(tcp + 12, 0x5000_ffff | flags << 16); // 20 bytes of header, the largest window
    bytes.set(payload, tcp + 20);
    return bytes;
  }
}

/** One connection that loses no packet. It begins with its handshake, in which side 0 dials. */
export class TcpWriter {
  readonly ends: readonly [Address, Address];
  readonly #packets: TcpPackets;
  readonly #next = [0, 0];
  readonly #take: (packet: Uint8Array) => void;

  constructor(dialler: Address, listener: Address, take: (packet: Uint8Array) => void) {
    this.ends = [dialler, listener];
    this.#packets = new TcpPackets(this.ends);
    this.#take = take;
    this.#packet(0, SYN);
    this.#packet(1, SYN | ACK);
    this.#packet(0, ACK);
  }

  send(side: Side, bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += PAYLOAD_MAX) {
      this.#packet(side, ACK, bytes.subarray(at, at + PAYLOAD_MAX));
    }
  }

  end(side: Side, how: "fin" | "reset"): void {
    this.#packet(side, (how === "fin" ? FIN : RST) | ACK);
  }

  #packet(side: Side, flags: number, payload: Uint8Array = NO_BYTES): void {
    const header = { flags, seq: this.#next[side], ack: this.#next[side ^ 1] };
    this.#next[side] += payload.length + ((flags & (SYN | FIN)) === 0 ? 0 : 1);
    this.#take(this.#packets.make(side, header, payload));
  }
}

/** A name becomes the loopback address. */
const bytesOf = (host: string): number[] =>
  /\d+(\.\d+){3}$/.exec(host)?.[0].split(".").map(Number) ??
    ipv6Groups(host)?.flatMap((group) => [group >> 8, group & 255]) ?? [127, 0, 0, 1];

const asV6 = (host: number[]): number[] => [...new Uint8Array(10), 255, 255, ...host].slice(-16);
