// Linux's calls for TCP sockets and epoll, bound through `Deno.dlopen`. No other file calls native
// code for a link, and no other one knows the layout of a C structure.
//
// Native code does not check bounds. So no method here takes a length: each length that the system
// gets is that of the array beside it. A failed call returns minus its errno.

import { networkInterfaces } from "node:os";
import process from "node:process";
import type { Address } from "../../../base/address.ts";
import { assert } from "../../../base/assert.ts";

/** The same on x64 and arm64. */
export const Errno = {
  EINTR: 4,
  EAGAIN: 11,
  ENOMEM: 12,
  ENFILE: 23,
  EMFILE: 24,
  ENOBUFS: 105,
  EISCONN: 106,
  EALREADY: 114,
  EINPROGRESS: 115,
} as const;
export const Events = { IN: 1, OUT: 4, ERROR: 8, HANG_UP: 16, ONCE: 1 << 30 } as const;
export const Change = { add: 1, remove: 2, modify: 3 } as const;
/** The level and the number of each option of a socket. */
export const Option = {
  reuseAddress: [1, 2],
  keepAlive: [1, 9],
  noDelay: [6, 1],
  ipv6Only: [41, 26],
} as const;

const [AF_INET, AF_INET6, SOCK_STREAM] = [2, 10, 1];
const [SOL_SOCKET, SO_ERROR, SO_LINGER, SHUT_WR] = [1, 4, 13, 1];
const [MSG_NOSIGNAL, MSG_MORE] = [0x4000, 0x8000];
const [NONBLOCK, CLOEXEC] = [0x800, 0x80000];
const [SOCKADDR_IN_BYTES, SOCKADDR_IN6_BYTES, INET6_ADDRSTRLEN] = [16, 28, 46];

/**
 * `struct epoll_event` in words of four bytes. It is packed on x64. Elsewhere, padding aligns its
 * second field, in which we store the handle.
 */
const EVENT_LAYOUTS: Readonly<Record<string, EventLayout>> = {
  x64: { words: 3, handleAt: 1 },
  arm64: { words: 4, handleAt: 2 },
};

interface EventLayout {
  readonly words: number;
  readonly handleAt: number;
}

/** Events that one wait reports. The system reports the others first in the next wait. */
export const EVENTS_MAX = 512;

/** A `ssize_t` is read as "i32": every length is far below 2 GiB, and a bigint would be slow. */
const SIGNATURES = {
  __errno_location: { parameters: [], result: "pointer" },
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  getsockname: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
  bind: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  listen: { parameters: ["i32", "i32"], result: "i32" },
  accept4: { parameters: ["i32", "buffer", "buffer", "i32"], result: "i32" },
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  recv: { parameters: ["i32", "buffer", "usize", "i32"], result: "i32" },
  send: { parameters: ["i32", "buffer", "usize", "i32"], result: "i32" },
  shutdown: { parameters: ["i32", "i32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  inet_pton: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
  inet_ntop: { parameters: ["i32", "buffer", "buffer", "u32"], result: "void" },
  eventfd: { parameters: ["u32", "i32"], result: "i32" },
  eventfd_write: { parameters: ["i32", "u64"], result: "i32" },
  eventfd_read: { parameters: ["i32", "buffer"], result: "i32" },
  epoll_create1: { parameters: ["i32"], result: "i32" },
  epoll_ctl: { parameters: ["i32", "i32", "i32", "buffer"], result: "i32" },
  epoll_wait: { parameters: ["i32", "buffer", "i32", "i32"], result: "i32" },
  epoll_wait_in_thread: {
    name: "epoll_wait",
    parameters: ["i32", "buffer", "i32", "i32"],
    result: "i32",
    nonblocking: true,
  },
} as const;

/** Deno also takes a number for 64 bits, but V8 then compiles the caller again and again. */
type Argument<Type> = Type extends "buffer" ? ArrayBufferView
  : Type extends "usize" | "u64" ? bigint
  : number;

type Arguments<Types> = { [I in keyof Types]: Argument<Types[I]> };

type Functions = {
  readonly [Name in keyof typeof SIGNATURES]: (
    ...args: Arguments<(typeof SIGNATURES)[Name]["parameters"]>
  ) => (typeof SIGNATURES)[Name] extends { nonblocking: true } ? Promise<number> : number;
};

/** The parts of Deno that are used here. Node's type checker does not know them. */
export interface DenoFfi {
  dlopen(library: string, signatures: typeof SIGNATURES): { readonly symbols: Functions };
  readonly UnsafePointerView: { getArrayBuffer(pointer: unknown, length: number): ArrayBuffer };
}

export const isKnownProcessor = (): boolean => process.arch in EVENT_LAYOUTS;

export class Libc {
  readonly library: string;
  readonly #c: Functions;
  /** The memory of this thread's errno. */
  readonly #errno: Int32Array;
  readonly #layout = EVENT_LAYOUTS[process.arch];
  readonly #events = new Int32Array(EVENTS_MAX * this.#layout.words);
  readonly #change = new Int32Array(this.#layout.words);
  /** A thread may write here at any time, so nobody reads it. */
  readonly #eventInThread = new Int32Array(this.#layout.words);
  readonly #address = new Uint8Array(SOCKADDR_IN6_BYTES);
  readonly #length = new Uint32Array(1);
  readonly #int = new Int32Array(1);
  readonly #counter = new Uint8Array(8);

  /** Throws what Deno throws if it cannot load the library. Later calls need no permission. */
  constructor(deno: DenoFfi, library = "libc.so.6") {
    this.library = library;
    this.#c = deno.dlopen(library, SIGNATURES).symbols;
    this.#errno = new Int32Array(
      deno.UnsafePointerView.getArrayBuffer(this.#c.__errno_location(), 4),
    );
  }

  #result(value: number): number {
    return value < 0 ? -this.#errno[0] : value;
  }

  #lengthOf(bytes: ArrayBufferView): Uint32Array {
    this.#length[0] = bytes.byteLength;
    return this.#length;
  }

  // ---- sockets ------------------------------------------------------------------------------------

  /** A TCP socket that never blocks, for the family of an IP address. */
  socket(host: string): number {
    return this.#result(this.#c.socket(familyOf(host), SOCK_STREAM | NONBLOCK | CLOEXEC, 0));
  }

  set(handle: number, [level, name]: readonly [number, number], isOn: boolean): number {
    const value = this.#int.fill(Number(isOn));
    return this.#result(this.#c.setsockopt(handle, level, name, value, value.byteLength));
  }

  /** A linger time of 0 makes the close of this socket a reset. */
  resetOnClose(handle: number): number {
    const linger = Int32Array.of(1, 0);
    const result = this.#c.setsockopt(handle, SOL_SOCKET, SO_LINGER, linger, linger.byteLength);
    return this.#result(result);
  }

  /** The error that has ended a connection or its attempt, as minus its errno; 0 for none. */
  takeError(handle: number): number {
    const value = this.#int;
    const length = this.#lengthOf(value);
    return this.#result(this.#c.getsockopt(handle, SOL_SOCKET, SO_ERROR, value, length)) ||
      -value[0];
  }

  bind(handle: number, at: Address): number {
    const address = this.#encode(at);
    return this.#result(this.#c.bind(handle, address, address.byteLength));
  }

  listen(handle: number, backlog: number): number {
    return this.#result(this.#c.listen(handle, backlog));
  }

  accept(listener: number): { readonly handle: number; readonly remote: Address } | number {
    const [address, length] = [this.#address, this.#lengthOf(this.#address)];
    const handle = this.#result(this.#c.accept4(listener, address, length, NONBLOCK | CLOEXEC));
    return handle < 0 ? handle : { handle, remote: this.#decode() };
  }

  connect(handle: number, to: Address): number {
    const address = this.#encode(to);
    return this.#result(this.#c.connect(handle, address, address.byteLength));
  }

  localAddress(handle: number): Address {
    const result = this.#c.getsockname(handle, this.#address, this.#lengthOf(this.#address));
    return result < 0 ? { host: "", port: 0 } : this.#decode();
  }

  /** The number of bytes that were read; 0 if the other side sends no more. */
  receive(handle: number, into: Uint8Array): number {
    return this.#result(this.#c.recv(handle, into, sizeOf(into), 0));
  }

  /** The number of bytes that the system has taken. With `hasMore`, they wait for the next call. */
  send(handle: number, bytes: Uint8Array, hasMore = false): number {
    const flags = hasMore ? MSG_NOSIGNAL | MSG_MORE : MSG_NOSIGNAL;
    return this.#result(this.#c.send(handle, bytes, sizeOf(bytes), flags));
  }

  stopSending(handle: number): number {
    return this.#result(this.#c.shutdown(handle, SHUT_WR));
  }

  close(handle: number): void {
    this.#c.close(handle);
  }

  // ---- waiting ------------------------------------------------------------------------------------

  newEpoll(): number {
    return this.#result(this.#c.epoll_create1(CLOEXEC));
  }

  change(epoll: number, change: number, handle: number, events: number): number {
    this.#change[0] = events;
    this.#change[this.#layout.handleAt] = handle;
    return this.#result(this.#c.epoll_ctl(epoll, change, handle, this.#change));
  }

  /** The number of events for {@link handleOf} and {@link eventsOf}. A signal ends the wait. */
  wait(epoll: number, ms: number): number {
    const room = this.#events.length / this.#layout.words;
    return Math.max(0, this.#c.epoll_wait(epoll, this.#events, room, ms));
  }

  handleOf(event: number): number {
    return this.#events[event * this.#layout.words + this.#layout.handleAt];
  }

  eventsOf(event: number): number {
    return this.#events[event * this.#layout.words];
  }

  /** Resolves when a handle is ready. Like a socket of the runtime, it keeps the process alive. */
  waitInThread(epoll: number): Promise<unknown> {
    const room = this.#eventInThread.length / this.#layout.words;
    return this.#c.epoll_wait_in_thread(epoll, this.#eventInThread, room, -1);
  }

  /** A handle that is ready from {@link ring} until {@link silence}. */
  newBell(): number {
    return this.#result(this.#c.eventfd(0, NONBLOCK | CLOEXEC));
  }

  ring(bell: number): void {
    this.#c.eventfd_write(bell, 1n);
  }

  silence(bell: number): void {
    this.#c.eventfd_read(bell, this.#counter);
  }

  // ---- struct sockaddr_in and struct sockaddr_in6 -------------------------------------------------

  /** `host` is an IP address, perhaps with a zone as in `fe80::1%eth0`. */
  #encode({ host, port }: Address): Uint8Array {
    const [text, zone] = host.split("%");
    const family = familyOf(text);
    const bytes = new Uint8Array(SOCKADDR_IN6_BYTES);
    const view = new DataView(bytes.buffer);
    view.setUint16(0, family, true);
    view.setUint16(2, port);
    if (zone !== undefined) view.setUint32(24, zoneNumber(zone), true);
    const isValid = this.#c.inet_pton(family, new TextEncoder().encode(`${text}\0`), ipIn(bytes));
    assert(isValid === 1, "a name is resolved before it gets a socket");
    return family === AF_INET ? bytes.subarray(0, SOCKADDR_IN_BYTES) : bytes;
  }

  #decode(): Address {
    const bytes = this.#address;
    const port = bytes[2] << 8 | bytes[3];
    if (bytes[0] === AF_INET) return { host: ipIn(bytes).join("."), port };
    const text = new Uint8Array(INET6_ADDRSTRLEN);
    this.#c.inet_ntop(AF_INET6, ipIn(bytes), text, text.byteLength);
    return { host: String.fromCharCode(...text.subarray(0, text.indexOf(0))), port };
  }
}

/** Only a number of 32 bits becomes a bigint without a call into the runtime. */
const sizeOf = (bytes: Uint8Array): bigint => BigInt(bytes.length >>> 0);

const familyOf = (host: string): number => host.includes(":") ? AF_INET6 : AF_INET;

/** The IP address in a structure, with the size that its family needs. */
const ipIn = (address: Uint8Array): Uint8Array =>
  address[0] === AF_INET ? address.subarray(4, 8) : address.subarray(8, 24);

/** 0 for an unknown interface: the system then refuses the address. */
const zoneNumber = (zone: string): number =>
  Number(zone) || (networkInterfaces()[zone]?.find(({ scopeid }) => scopeid)?.scopeid ?? 0);
