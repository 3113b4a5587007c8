// Turns packets that a served learner sends to its leader or observer master into effects
// (quorum.md 4, 7.10). The body of a request is a view of its chunk, as that of a client is.

import { Input } from "../../../codec/bytes/input.ts";
import {
  type QuorumPacket,
  readForwardedHeader,
  readRevalidateRequest,
} from "../../../codec/records/quorum.ts";
import { readTouched } from "../../../codec/wire/payloads.ts";
import type { ForwardedRequest, LeaderEffect } from "../leader/events.ts";
import type { LinkId } from "../election/mesh.ts";
import { dataOf } from "../../../codec/wire/packets.ts";

const requestInput = new Input(new Uint8Array(0));

/** The answer to a PING: the sessions that were used since the last PING, or null. */
export function touchOf(link: LinkId, packet: QuorumPacket): LeaderEffect | null {
  const data = dataOf(packet);
  return data.length === 0 ? null : { type: "touch", link, sessions: readTouched(data) };
}

/** REVALIDATE: a client wants to continue its session at this learner. */
export function revalidationOf(link: LinkId, packet: QuorumPacket): LeaderEffect {
  const { sessionId, timeout } = readRevalidateRequest(new Input(dataOf(packet)));
  return { type: "revalidate", link, sessionId, timeoutMs: timeout };
}

export function requestOf(packet: QuorumPacket): ForwardedRequest {
  const input = requestInput.reset(dataOf(packet));
  const { sessionId, cxid, type: op } = readForwardedHeader(input);
  const body = input.rest();
  return { sessionId, cxid, op, body, auth: packet.authinfo ?? [] };
}
