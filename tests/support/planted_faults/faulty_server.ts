// A server with one fault: a correct one whose connection changes, drops, repeats or delays what it
// says. Tests of `zkpeer conform` plant faults with it that real servers have had.

import { connect, createServer, type Socket } from "node:net";
import { Input } from "../../../lib/codec/bytes/input.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import {
  parseReply,
  parseRequest,
  readConnectRequest,
  readConnectResponse,
  type ReplyFrame,
  type RequestFrame,
  writeConnectRequest,
  writeConnectResponse,
  writeReply,
  writeRequest,
} from "../../../lib/codec/wire/client.ts";
import type { ConnectRequest, ConnectResponse } from "../../../lib/codec/records/client.ts";
import { isFault } from "../../../lib/base/errors.ts";
import { Xid } from "../../../lib/codec/txn/opcodes.ts";
import { CLIENT_FRAME_MAX, FrameSplitter } from "../../../lib/codec/wire/frames.ts";

/** A list of children may be longer than any request. */
const REPLY_MAX = 16 * CLIENT_FRAME_MAX;

/** Each function returns the bytes to forward instead of those that it got. */
export interface Fault {
  connect?(request: ConnectRequest): ConnectRequest;
  /** `asked` is what the client had sent. */
  connected?(
    response: ConnectResponse,
    readOnly: boolean | null,
    asked: ConnectRequest,
  ): { response: ConnectResponse; readOnly: boolean | null };
  request?(request: RequestFrame): RequestFrame | undefined;
  /** True: the server ends at this request, with all connections. */
  ends?(request: RequestFrame): boolean;
  /** An empty list drops the reply; a reply that is returned later is delayed. */
  reply?(reply: ReplyFrame, request: RequestFrame | null): ReplyFrame[];
  /** True: the connection is closed behind this reply. */
  closes?(reply: ReplyFrame): boolean;
  /** True: the connection stays open where a correct server closes it. */
  readonly staysOpen?: boolean;
  /**
   * False: the connection is closed at once; `others`: all others are. `count` is its number, from 1
   * on.
   */
  accepts?(count: number): boolean | "others";
  /** False: the connection is closed at these bytes, which came together. */
  takes?(bytes: Uint8Array): boolean;
  /** Changes the answer to a four-letter word. */
  word?(answer: string): string;
}

export interface FaultyServer {
  readonly port: number;
  /** Closes all connections, and accepts new ones. */
  cut(): void;
  stop(): Promise<void>;
}

/** A function makes a fault for each connection, for faults that remember something about it. */
export type Planted = Fault | (() => Fault);

/**
 * Starts a server on loopback that answers as the one at `port` does, except for the fault. `own` is
 * the port that it takes; by default any.
 */
export async function startFaulty(port: number, planted: Planted, own = 0): Promise<FaultyServer> {
  const end = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  const sockets = new Set<Socket>();
  let count = 0;
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (client: Socket) => {
    const fault = typeof planted === "function" ? planted() : planted;
    const isAccepted = fault.accepts?.(++count);
    if (isAccepted === false) return client.destroy();
    if (isAccepted === "others") { for (const socket of sockets) socket.destroy(); }
    const behind = connect({ port, host: "127.0.0.1", noDelay: true });
    for (const [socket, peer] of [[client, behind], [behind, client]]) {
      sockets.add(socket);
      socket.on("error", () => peer.destroy());
      socket.on("close", () => {
        sockets.delete(socket);
        if (socket === client || fault.staysOpen !== true) peer.end();
      });
    }
    client.on("end", () => {
      behind.end();
      if (fault.staysOpen === true) client.end();
    });
    relay(client, behind, fault, end);
  });
  await new Promise<void>((done) => server.listen(own, "127.0.0.1", done));
  const bound = server.address();
  return {
    port: typeof bound === "object" && bound !== null ? bound.port : 0,
    cut: () => sockets.forEach((socket) => socket.destroy()),
    stop: async () => {
      for (const socket of sockets) socket.destroy();
      if (server.listening) await new Promise<void>((done) => server.close(() => done()));
    },
  };
}

function relay(client: Socket, behind: Socket, fault: Fault, end: () => void): void {
  client.once("data", (chunk: Uint8Array) => {
    const isWord = /^[a-z]{4}/.test(String.fromCharCode(...chunk.subarray(0, 4)));
    if (isWord) relayWord(client, behind, fault);
    else relayFrames(client, behind, fault, end);
    client.emit("data", chunk);
  });
}

function relayWord(client: Socket, behind: Socket, fault: Fault): void {
  let answer = "";
  client.on("data", (chunk: Uint8Array) => void behind.write(chunk));
  behind.on("data", (chunk: Uint8Array) => void (answer += String.fromCharCode(...chunk)));
  behind.on("end", () => client.end(fault.word?.(answer) ?? answer));
}

function relayFrames(client: Socket, behind: Socket, fault: Fault, end: () => void): void {
  const requests: (RequestFrame | null)[] = [];
  let asked: ConnectRequest | null = null;
  let isConnected = false;
  client.on("data", (chunk: Uint8Array) => {
    if (fault.takes?.(chunk) === false) client.destroy();
  });
  const refuse = (): void => { // as a correct server does with bytes that are no request
    if (fault.staysOpen !== true) client.destroy();
  };
  onFrames(client, CLIENT_FRAME_MAX, (frame) => {
    if (asked === null) {
      const { request, readOnly } = readConnectRequest(new Input(frame));
      asked = request;
      return send(
        behind,
        (out) => writeConnectRequest(out, fault.connect?.(request) ?? request, readOnly),
      );
    }
    const request = readable(() => parseRequest(frame));
    requests.push(request);
    if (request === null) return send(behind, (out) => out.raw(frame));
    if (fault.ends?.(request) === true) return end();
    const changed = fault.request?.(request);
    send(behind, (out) => changed === undefined ? out.raw(frame) : writeRequest(out, changed));
  }, refuse);
  onFrames(behind, REPLY_MAX, (frame) => {
    if (!isConnected && asked !== null) {
      isConnected = true;
      const { response, readOnly } = readConnectResponse(new Input(frame));
      const changed = fault.connected?.(response, readOnly, asked) ?? { response, readOnly };
      return send(client, (out) => writeConnectResponse(out, changed.response, changed.readOnly));
    }
    const xid = new Input(frame).int();
    // An auth may be answered before earlier requests.
    const at = xid === Xid.auth ? requests.findIndex((one) => one?.header.xid === xid) : 0;
    const request = xid === -1 ? null : requests.splice(Math.max(0, at), 1)[0] ?? null;
    const reply = parseReply(frame, request?.header.type ?? null);
    for (const one of fault.reply?.(reply, request) ?? [reply]) {
      send(client, (out) => writeReply(out, one));
    }
    if (fault.closes?.(reply) === true) client.end();
  }, refuse);
}

/** Null for a frame that a correct server has to judge. */
function readable(read: () => RequestFrame): RequestFrame | null {
  try {
    return read();
  } catch (error) {
    if (!isFault(error)) throw error;
    return null;
  }
}

function onFrames(
  socket: Socket,
  longest: number,
  take: (frame: Uint8Array) => void,
  refuse: () => void,
): void {
  const frames = new FrameSplitter(longest);
  socket.on("data", (chunk: Uint8Array) => {
    frames.push(new Uint8Array(chunk));
    try {
      for (let frame = frames.next(); frame !== null; frame = frames.next()) take(frame);
    } catch (error) {
      if (!isFault(error)) throw error;
      refuse();
    }
  });
}

function send(to: Socket, write: (out: Output) => void): void {
  const out = new Output();
  const at = out.reserve();
  write(out);
  out.patchLength(at);
  to.write(out.take());
}
