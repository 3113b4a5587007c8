// Starts the epoll transport where it can work, and otherwise says why it cannot.

import process from "node:process";
import { ringAfterFlushes } from "../../disk/file_thread.ts";
import { errorOf } from "../../system_errors.ts";
import { type DenoFfi, isKnownProcessor, Libc } from "./libc.ts";
import { Poller } from "./poller.ts";

interface DenoPermissions {
  readonly permissions: Record<
    "querySync" | "revokeSync",
    (permission: { name: "ffi" | "run" }) => { readonly state: string }
  >;
}

const deno: DenoFfi & DenoPermissions | undefined = Reflect.get(globalThis as object, "Deno");

/** Whether this runtime and this system can have the transport at all. */
export const mayHaveEpoll = (): boolean =>
  deno !== undefined && process.platform === "linux" && isKnownProcessor();

let loaded: Poller | string | undefined;
let bound = Promise.resolve();

export interface PollerOptions {
  /** The log's thread is started, and rings the poller after a flush. */
  readonly hearsDisk?: boolean;
  readonly library?: string;
}

/** The poller of this process, or the reason why there is none. The first call's options count. */
export function loadPoller({ hearsDisk = false, library }: PollerOptions = {}): Poller | string {
  if (loaded !== undefined) return loaded;
  loaded = load(library);
  const bell = hearsDisk && typeof loaded !== "string" ? loaded.newBell() : null;
  if (bell === null) giveUpNativeCode();
  else bound = new Promise<void>((done) => ringAfterFlushes(bell, done)).then(giveUpNativeCode);
  return loaded;
}

/** Resolves when {@link loadPoller} no longer needs the permission for native code. */
export const nativeCallsBound = (): Promise<void> => bound;

const isGranted = (name: "ffi" | "run"): boolean =>
  deno?.permissions.querySync({ name }).state === "granted";

function load(library: string | undefined): Poller | string {
  if (deno === undefined || !mayHaveEpoll()) return "epoll needs Deno on Linux, on x64 or arm64";
  if (!isGranted("ffi")) return "Deno was started without --allow-ffi";
  try {
    const libc = new Libc(deno, library);
    const [epoll, bell] = [libc.newEpoll(), libc.newBell()];
    const error = Math.min(epoll, bell);
    return error < 0 ? `epoll failed: ${errorOf(error).message}` : new Poller(libc, epoll, bell);
  } catch (error) {
    return `the C library cannot be loaded: ${(error as Error).message}`;
  }
}

/**
 * For all threads. A process that may run any program gains no safety by this. It would lose
 * Kerberos, and the files that Deno opens only with all permissions.
 */
function giveUpNativeCode(): void {
  if (isGranted("ffi") && !isGranted("run")) deno?.permissions.revokeSync({ name: "ffi" });
}
