// The other end of a connection that does not last: it goes as far as a stage, and ends in some way.

import { Buffer } from "node:buffer";
import { connect, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { connect as connectTls, type SecureContext } from "node:tls";
import { clientHello } from "../../../lib/server/tls/hello.ts";

const HELLO = clientHello(new Uint8Array(32));
const FATAL_ALERT = Buffer.of(21, 3, 3, 0, 2, 2, 40);
const DAMAGED_RECORD = Buffer.concat([Buffer.of(23, 3, 3, 0, 32), Buffer.alloc(32)]);

export interface Port {
  readonly host: string;
  readonly port: number;
  /** The first request of the port's protocol. */
  readonly request: Uint8Array;
  /** With a certificate that the port accepts, and with one that it refuses. */
  readonly known: SecureContext;
  readonly stranger: SecureContext;
}

/** `top` is the TLS socket, or the socket itself. */
export type Ending = (socket: Socket, top: Duplex) => unknown;
type Stage = (socket: Socket, port: Port) => Promise<Duplex>;

export const SILENCE: Ending = () => {};

/** Apart from the first two, they leave it to the other side to close the connection. */
export const ENDINGS: Readonly<Record<string, Ending>> = {
  "closes": (socket) => socket.destroy(),
  "resets": (socket) => socket.writableEnded ? socket.destroy() : socket.resetAndDestroy(),
  "shuts down its sending side": (socket) => socket.end(),
  "ends TLS": (socket, top) => top.end(() => socket.end()),
  "sends an alert": (socket) => socket.end(FATAL_ALERT),
  "sends a damaged record": (socket) => socket.end(DAMAGED_RECORD),
};

export const STAGES: Readonly<Record<string, Stage>> = {
  "before its first byte": (socket) => Promise.resolve(socket),
  "within its hello": (socket) => send(socket, HELLO.subarray(0, 20)),
  "after its hello": (socket) => send(socket, HELLO),
  "after our hello": (socket) => ask(socket, HELLO),
  "after a refused handshake": (socket, { stranger }) => shake(socket, stranger),
  "after the handshake": (socket, { known }) => shake(socket, known),
  "within a request": async (socket, { known, request }) =>
    send(await shake(socket, known), request.subarray(0, 6)),
  "after a request": async (socket, { known, request }) =>
    send(await shake(socket, known), request),
  "within a plain request": (socket, { request }) => send(socket, request.subarray(0, 6)),
  "after a plain request": (socket, { request }) => send(socket, request),
};

/** Resolves when the connection is closed. Rejects if the port does not listen. */
export async function breakOff(port: Port, stage: Stage, ending: Ending): Promise<void> {
  const socket = connect({ host: port.host, port: port.port });
  await new Promise((done, fail) => socket.on("connect", done).on("error", fail));
  const closed = new Promise((done) => socket.on("close", done));
  const top = await Promise.race([stage(socket.resume(), port), closed]);
  if (!socket.destroyed) ending(socket, top as Duplex);
  await closed;
}

const send = (stream: Duplex, bytes: Uint8Array): Promise<Duplex> =>
  new Promise((done) => stream.write(bytes, () => done(stream)));

const ask = (stream: Duplex, bytes: Uint8Array): Promise<Duplex> =>
  new Promise((done) => stream.once("data", () => done(stream)).write(bytes));

/** TLS runs above a stream of its own, so that the socket can still send other bytes. */
function shake(socket: Socket, secureContext: SecureContext): Promise<Duplex> {
  const between = new Duplex({
    read() {},
    write: (chunk, _encoding, written) => void socket.write(chunk, () => written()),
  });
  const secure = connectTls({ socket: between, secureContext, rejectUnauthorized: false });
  socket.on("data", (chunk) => between.push(chunk)).on("close", () => secure.destroy());
  secure.on("error", () => {}).resume(); // the server may refuse us
  return new Promise((done) => secure.on("secureConnect", () => done(secure)));
}
