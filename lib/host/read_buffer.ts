// Lets all plain sockets read into one buffer. By default, the runtime allocates memory for each
// read, which costs more than copying a short request.
//
// This is the option `onread` of net.Socket. A server cannot pass that option to the sockets that it
// accepts, so it is set afterwards, in the runtime's own fields. On a runtime without them, the
// socket reads as usual.

import { Socket } from "node:net";
import { copyRange, SHORT_COPY } from "../base/copy.ts";

const shared = new Uint8Array(1 << 16);
const sharedView = new DataView(shared.buffer);

/**
 * Short chunks are copied into blocks, as in codec/blocks.ts, which this folder may not import. The
 * blocks are small, because a chunk keeps its whole block alive.
 */
const BLOCK = 4096;
let block = new ArrayBuffer(BLOCK);
let blockView = new DataView(block);
let filled = 0;

interface Fields {
  readonly buffer: symbol;
  readonly callback: symbol;
}

/** Undefined until the first call. */
let fields: Fields | null | undefined;

/** Finds the fields by their values in a socket that has the option. */
function findFields(): Fields | null {
  const onread = { buffer: shared, callback: () => true };
  const probe = new Socket({ onread } as ConstructorParameters<typeof Socket>[0]);
  const fieldOf = (value: unknown): symbol | undefined =>
    Object.getOwnPropertySymbols(probe).find((key) => Reflect.get(probe, key) === value);
  const [buffer, callback] = [fieldOf(onread.buffer), fieldOf(onread.callback)];
  return buffer === undefined || callback === undefined ? null : { buffer, callback };
}

/** False for a socket of TLS. */
export const isPlain = (socket: Socket): boolean => !("encrypted" in socket);

/** The socket's `push` gets a copy of each read. False: the socket reads as usual. */
export function shareReadBuffer(socket: Socket): boolean {
  if (fields === undefined) fields = findFields();
  if (fields === null || !isPlain(socket)) return false;
  try {
    Reflect.get(socket, "_handle").useUserBuffer(shared);
  } catch {
    return false; // the socket is closed, or Deno is older than 2.8
  }
  Reflect.set(socket, fields.buffer, shared);
  Reflect.set(socket, fields.callback, pushCopy);
  return true;
}

function pushCopy(this: Socket, length: number): boolean {
  return this.push(length > SHORT_COPY ? shared.slice(0, length) : copyToBlock(length));
}

function copyToBlock(length: number): Uint8Array {
  if (filled + length > BLOCK) {
    block = new ArrayBuffer(BLOCK);
    blockView = new DataView(block);
    filled = 0;
  }
  copyRange(sharedView, 0, length, blockView, filled);
  const chunk = new Uint8Array(block, filled, length);
  filled += length;
  return chunk;
}
