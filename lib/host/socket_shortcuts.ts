// Reads and writes a socket past its stream's queues while they are empty. For a short request, the
// stream's events and deferred callbacks cost about a tenth of all processor time. Both shortcuts use
// the interface between a stream and its implementation, which is the same on every runtime.

import type { Socket } from "node:net";

/** False for a socket of TLS. */
export const isPlain = (socket: Socket): boolean => !("encrypted" in socket);

/** Like a listener of `data`. Chunks are plain Uint8Arrays, because a Buffer's slice() is a view. */
export function onChunk(socket: Socket, got: (chunk: Uint8Array) => void): void {
  const { push } = socket;
  socket.on("data", (chunk: Uint8Array) => got(plain(chunk)));
  socket.push = (chunk, encoding) => {
    if (chunk === null || socket.readableFlowing !== true || socket.readableLength > 0) {
      return push.call(socket, chunk, encoding);
    }
    got(plain(chunk));
    return true;
  };
}

const plain = (chunk: Uint8Array): Uint8Array =>
  chunk.constructor === Uint8Array
    ? chunk
    : new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength);

/** Undoes the part of {@link onChunk} that is not a listener. */
export function offChunk(socket: Socket): void {
  socket.push = Object.getPrototypeOf(socket).push;
}

/** Whether {@link writePast} may be used. TLS never completes a write at once, so it gains nothing. */
export const mayWritePast = (socket: Socket): boolean =>
  socket.writableLength === 0 && isPlain(socket);

/**
 * Like `socket.write`, but `done` may be called at once. The stream knows nothing of this write: the
 * caller must not write or end before `done`, and must destroy the socket after an error.
 */
export function writePast(
  socket: Socket,
  bytes: Uint8Array,
  done: (error?: Error | null) => void,
): void {
  socket._write(bytes, "buffer" as Parameters<Socket["_write"]>[1], done);
}
