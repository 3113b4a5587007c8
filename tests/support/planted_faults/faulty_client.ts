// Our own client with one fault: a correct one whose connections change, drop or repeat what it
// sends and receives. Tests of `zkpeer conform client` plant faults with it that real clients have
// had.

import { Input } from "../../../lib/codec/bytes/input.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { Fault } from "../../../lib/base/errors.ts";
import type { ConnectRequest, ConnectResponse } from "../../../lib/codec/records/client.ts";
import type { Link, LinkHandler, Network } from "../../../lib/ports.ts";
import {
  parseRequest,
  readConnectRequest,
  readConnectResponse,
  type RequestFrame,
  writeConnectRequest,
  writeConnectResponse,
  writeRequest,
} from "../../../lib/codec/wire/client.ts";
import { CLIENT_FRAME_MAX, FrameSplitter } from "../../../lib/codec/wire/frames.ts";

/** Each function returns what is forwarded instead of what it got. */
export interface ClientFault {
  connect?(request: ConnectRequest): ConnectRequest;
  connected?(response: ConnectResponse, readOnly: boolean | null): ConnectResponse | null;
  /** An empty list drops the request. */
  request?(request: RequestFrame): RequestFrame[];
  /** Requests that the client sends by itself on every new connection. */
  first?(): RequestFrame[];
  /** A frame after the connect response, without its length. Null drops it. */
  reply?(frame: Uint8Array): Uint8Array | null;
  /** Bytes as they come from the socket. Null drops them. */
  chunk?(chunk: Uint8Array): Uint8Array | null;
  /** Bytes as they go into the socket. */
  bytes?(bytes: Uint8Array): Uint8Array;
  /** How many connections the client makes for each one that it needs. */
  readonly dials?: number;
  /** The client never connects again. */
  readonly isOnce?: boolean;
  /** The client does not close its connections. */
  readonly isSticky?: boolean;
  /** The client does not notice that the server has closed a connection with a session. */
  readonly isUnaware?: boolean;
}

export const frameOf = (write: (out: Output) => void): Uint8Array => {
  const out = new Output();
  const at = out.reserve();
  write(out);
  out.patchLength(at);
  return out.take();
};

export function faultyNetwork(network: Network, fault: ClientFault): Network {
  let count = 0;
  return {
    listen: (...args) => network.listen(...args),
    dial(to, within, done) {
      if (fault.isOnce === true && count++ > 0) return { close() {} };
      for (let more = 1; more < (fault.dials ?? 1); more++) {
        network.dial(to, within, (link) => link instanceof Fault || link.destroy());
      }
      return network.dial(to, within, (link) => {
        done(link instanceof Fault ? link : faultyLink(link, fault));
      });
    },
  };
}

function faultyLink(link: Link, fault: ClientFault): Link {
  const sent = new FrameSplitter(CLIENT_FRAME_MAX);
  const received = new FrameSplitter(CLIENT_FRAME_MAX);
  let hasAsked = false;
  let isGreeted = false;
  const write = (bytes: Uint8Array): boolean => link.write(fault.bytes?.(bytes) ?? bytes);

  const forward = (frame: Uint8Array): void => {
    if (hasAsked) {
      const request = parseRequest(frame);
      for (const one of fault.request?.(request) ?? [request]) {
        write(frameOf((out) => writeRequest(out, one)));
      }
      return;
    }
    hasAsked = true;
    const { request, readOnly } = readConnectRequest(new Input(frame));
    const changed = fault.connect?.(request) ?? request;
    write(frameOf((out) => writeConnectRequest(out, changed, readOnly)));
    for (const one of fault.first?.() ?? []) write(frameOf((out) => writeRequest(out, one)));
  };

  const deliver = (frame: Uint8Array, handler: LinkHandler): void => {
    if (isGreeted) {
      const reply = fault.reply === undefined ? frame : fault.reply(frame);
      if (reply !== null) handler.bytes(frameOf((out) => out.raw(reply)));
      return;
    }
    isGreeted = true;
    if (frame.length < 36) return handler.bytes(frameOf((out) => out.raw(frame)));
    const { response, readOnly } = readConnectResponse(new Input(frame));
    const changed = fault.connected === undefined ? response : fault.connected(response, readOnly);
    if (changed === null) return;
    handler.bytes(frameOf((out) => writeConnectResponse(out, changed, readOnly)));
  };

  return {
    remote: link.remote,
    local: link.local,
    releasesBytes: false,
    get queued() {
      return link.queued;
    },
    attach(handler) {
      let isDeaf = false;
      link.attach({
        bytes(chunk) {
          const kept = fault.chunk === undefined ? chunk : fault.chunk(chunk);
          // After a lost chunk, the next one may begin in the middle of a frame.
          isDeaf ||= kept === null;
          if (kept === null || isDeaf) return;
          received.push(kept);
          for (let frame = received.next(); frame !== null; frame = received.next()) {
            deliver(frame, handler);
          }
        },
        drained: () => handler.drained(),
        closed: (why) => fault.isUnaware === true && isGreeted ? undefined : handler.closed(why),
      });
    },
    write(bytes) {
      sent.push(bytes);
      for (let frame = sent.next(); frame !== null; frame = sent.next()) forward(frame);
      return true;
    },
    hold: (on) => link.hold(on),
    end: () => fault.isSticky === true ? undefined : link.end(),
    destroy: () => fault.isSticky === true ? undefined : link.destroy(),
  };
}
