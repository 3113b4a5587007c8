// The functions of the C library that the inner loop calls, through Deno's foreign function
// interface. All numbers and layouts in this folder are those of Linux on x86-64.

import { constants } from "node:os";

type Pointer = object | null;

/**
 * Lengths are declared as 32 bits, since 64 bits would need a bigint. That works for the first six
 * arguments, which are passed in registers.
 */
const SIGNATURES = {
  recv: { parameters: ["i32", "buffer", "u32", "i32"], result: "i32" },
  send: { parameters: ["i32", "buffer", "u32", "i32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  epoll_create1: { parameters: ["i32"], result: "i32" },
  epoll_ctl: { parameters: ["i32", "i32", "i32", "buffer"], result: "i32" },
  epoll_wait: { parameters: ["i32", "buffer", "i32", "i32"], result: "i32" },
  mmap: { parameters: ["pointer", "u32", "i32", "i32", "i32", "u32"], result: "pointer" },
  pollInThread: {
    name: "poll",
    parameters: ["buffer", "u32", "i32"],
    result: "i32",
    nonblocking: true,
  },
  syscall: { parameters: ["u32", "u32", "u32", "u32", "u32", "pointer", "pointer"], result: "i32" },
  syscallWithBuffer: { name: "syscall", parameters: ["u32", "u32", "buffer"], result: "i32" },
  __errno_location: { parameters: [], result: "pointer" },
};

interface Functions {
  recv(handle: number, into: Uint8Array, length: number, flags: number): number;
  send(handle: number, bytes: Uint8Array, length: number, flags: number): number;
  close(handle: number): number;
  epoll_create1(flags: number): number;
  epoll_ctl(epoll: number, operation: number, handle: number, event: Int32Array): number;
  epoll_wait(epoll: number, events: Int32Array, count: number, millis: number): number;
  mmap(at: null, size: number, rights: number, flags: number, file: number, from: number): Pointer;
  pollInThread(requests: Int32Array, count: number, millis: number): Promise<number>;
  syscall(call: number, ...rest: [number, number, number, number, null, null]): number;
  syscallWithBuffer(call: number, first: number, second: Int32Array): number;
  __errno_location(): Pointer;
}

/** The part of the global `Deno` that is used here. */
export interface DenoFfi {
  dlopen(library: string, signatures: object): { symbols: Functions };
  readonly UnsafePointer: { value(pointer: Pointer): bigint };
  readonly UnsafePointerView: { getArrayBuffer(pointer: Pointer, size: number): ArrayBuffer };
}

const PROT_READ_WRITE = 3;
const MAP_SHARED = 1;
const MAP_FAILED = 2n ** 64n - 1n;

export class Libc {
  readonly call: Functions;
  readonly #deno: DenoFfi;
  readonly #errno: Int32Array;

  /** Throws if the library cannot be loaded. */
  constructor(deno: DenoFfi) {
    this.#deno = deno;
    this.call = deno.dlopen("libc.so.6", SIGNATURES).symbols;
    this.#errno = this.#wordsAt(this.call.__errno_location(), 4);
  }

  /** Why the last call has failed. */
  get errno(): number {
    return this.#errno[0];
  }

  /** Maps a part of a file until the process ends. */
  map(handle: number, from: number, size: number): Int32Array {
    const at = this.call.mmap(null, size, PROT_READ_WRITE, MAP_SHARED, handle, from);
    const { errno } = this;
    if (this.#deno.UnsafePointer.value(at) === MAP_FAILED) throw systemError("mmap", errno);
    return this.#wordsAt(at, size);
  }

  #wordsAt(pointer: Pointer, size: number): Int32Array {
    return new Int32Array(this.#deno.UnsafePointerView.getArrayBuffer(pointer, size));
  }
}

/** An error like those of node:fs and node:net. */
export function systemError(call: string, errno: number): Error {
  const code = Object.entries(constants.errno).find(([, number]) => number === errno)?.[0];
  return Object.assign(new Error(`${call}: ${code ?? `error ${errno}`}`), { code });
}
