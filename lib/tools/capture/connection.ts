// One TCP connection of a capture: its ends, which of them dialled, and the conversation that reads
// its bytes.

import type { SessionId, Sid } from "../../base/ids.ts";
import type { Protocol } from "./message.ts";
import type { Flow } from "./packets/flows.ts";
import { type AddressBook, v4Text } from "./packets/ip.ts";
import type { Piece, Side } from "./packets/piece.ts";
import type { LossReason } from "./packets/tcp.ts";
import { Traffic } from "./traffic.ts";

/** Reads the messages of both sides of a connection, in one protocol. */
export interface Conversation {
  readonly protocol: Protocol;
  /** The session of a client's connection, if known. */
  readonly session?: SessionId | null;
  /** The next bytes of one side. */
  data(piece: Piece): void;
  /** The next `length` bytes of one side are missing. */
  lost(side: Side, length: number, why: LossReason, time: number): void;
  /** The connection is over, or the capture is. */
  close(time: number, why: string): void;
}

/** @internal */
export class Connection {
  /** Counts from 1 in order of appearance. */
  readonly id: number;
  readonly flow: Flow;
  /** `address:port` of each side, IPv6 in brackets. */
  readonly names: readonly [string, string];
  /** Server ids that the ends have sent themselves. */
  readonly sids: [Sid | null, Sid | null] = [null, null];
  /** The side that dialled, if known; the other side is the server. */
  clientSide: Side = 0;
  conversation: Conversation | null = null;
  /** The session, where a first pass has found it. */
  knownSession: SessionId | null = null;
  /** When each side last sent bytes before the connection was closed. */
  readonly heard: [number, number] = [-Infinity, -Infinity];
  /** The first few bytes of each side, if the capture has the handshake. */
  readonly first: [Uint8Array | null, Uint8Array | null] = [null, null];
  /** When a member refused the SASL login of another one. */
  loginRefused: number | null = null;
  readonly traffic: Traffic = new Traffic();
  messages = 0;
  bytes = 0;
  lost = 0;
  unreadable = 0;
  /** Data of the counter, which finds its rows here without a lookup. */
  counted: unknown = null;

  constructor(id: number, flow: Flow, addresses: AddressBook) {
    this.id = id;
    this.flow = flow;
    const name = (side: Side): string => {
      const address = flow.addresses[side];
      return flow.isV6
        ? `[${addresses.text(address)}]:${flow.ports[side]}`
        : `${v4Text(address)}:${flow.ports[side]}`;
    };
    this.names = [name(0), name(1)];
  }

  get protocol(): Protocol {
    return this.conversation?.protocol ?? "unknown";
  }

  get client(): string {
    return this.names[this.clientSide];
  }

  get server(): string {
    return this.names[this.clientSide ^ 1];
  }

  get serverSide(): Side {
    return (this.clientSide ^ 1) as Side;
  }
}
