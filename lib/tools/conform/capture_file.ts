// Writes the connections of a run as a capture file, as if a sniffer had recorded them. `zkpeer
// decode` and Wireshark read it.

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { TcpWriter, writePcapHeader, writePcapPacket } from "../capture/packets/write.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { Outcome } from "./run.ts";

const LOOPBACK = "127.0.0.1";
const FIRST_PORT = 20_000;
const PORTS = 40_000;

/** Something that one side of a connection has sent. */
export interface WireEvent {
  readonly at: Millis;
  /** Events with the same number are of one connection. */
  readonly link: number;
  /** The side that has sent it. */
  readonly from: Address;
  readonly to: Address;
  /** `opened` comes first, from the side that dials. */
  readonly what: "opened" | "bytes" | "closed" | "cut";
  readonly bytes?: Uint8Array;
}

/**
 * The messages of cases at a client port. Those without a connection are left out, such as those of
 * a kit that is itself the server.
 */
export function wireOf(outcomes: readonly Outcome[], server: Address): WireEvent[] {
  const said = outcomes.flatMap((outcome, at) =>
    outcome.said.map((one) => ({ ...one, at: one.at ?? 0, talk: `${at} ${one.link}` }))
  ).filter(({ link }) => link !== undefined);
  said.sort((left, right) => left.at - right.at);
  const links = new Map<string, number>();
  return said.flatMap(({ at, talk, what, message }): WireEvent[] => {
    const isNew = !links.has(talk);
    const link = links.get(talk) ?? links.size;
    links.set(talk, link);
    const kit = { host: LOOPBACK, port: FIRST_PORT + link % PORTS };
    const event = (own: boolean, happened: WireEvent["what"], bytes?: Uint8Array): WireEvent => ({
      at,
      link,
      from: own ? kit : server,
      to: own ? server : kit,
      what: happened,
      bytes,
    });
    const opened = isNew ? [event(true, "opened")] : [];
    switch (what) {
      case "sent":
      case "came":
        return [...opened, event(what === "sent", "bytes", message?.bytes)];
      case "closed":
        return [...opened, event(false, "closed")];
      case "cut":
        return [...opened, event(true, "cut")];
      default:
        return opened;
    }
  });
}

export function captureOf(events: readonly WireEvent[]): Uint8Array {
  const out = new Output();
  writePcapHeader(out);
  const links = new Map<number, TcpWriter>();
  let now = 0;
  const write = (packet: Uint8Array): void => writePcapPacket(out, now * 1000, packet);
  for (const { at, link, what, bytes, from, to } of events) {
    now = at;
    const tcp = links.get(link) ?? new TcpWriter(from, to, write);
    links.set(link, tcp);
    const side = from.host === tcp.ends[0].host && from.port === tcp.ends[0].port ? 0 : 1;
    if (what === "closed" || what === "cut") tcp.end(side, what === "cut" ? "reset" : "fin");
    else if (bytes !== undefined) tcp.send(side, bytes);
  }
  return out.take();
}
