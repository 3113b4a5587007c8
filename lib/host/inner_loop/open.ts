// Opens the inner loop if this runtime and this system allow it.

import * as fs from "node:fs";
import process from "node:process";
import { handleLimit } from "../facts.ts";
import { InnerLoop, type LoopLimits } from "./inner_loop.ts";
import { type DenoFfi, Libc } from "./libc.ts";

const TIMES = { runMs: 20, pauseMs: 10 };
/** Sockets are shared until this part of all handles is in use. */
const HANDLE_SHARE = 1 / 8;

interface DenoGlobal extends DenoFfi {
  readonly permissions: { querySync(permission: { name: string }): { state: string } };
}

/** Returns the loop, or the reason why there is none. */
export function openInnerLoop(limits: Partial<LoopLimits> = {}): InnerLoop | string {
  const deno = Reflect.get(globalThis, "Deno") as unknown as DenoGlobal | undefined;
  if (deno === undefined || /^2\.[0-8]\./.test(process.versions.deno ?? "")) {
    return "it needs Deno 2.9 or later";
  }
  if (process.platform !== "linux" || process.arch !== "x64") return "it needs Linux on x86-64";
  // Asking first avoids a prompt in a terminal.
  if (deno.permissions.querySync({ name: "ffi" }).state !== "granted") return "it needs deno -A";
  try {
    if (hasCallFilter()) return "a seccomp filter may forbid io_uring";
    if (!hasSystemHandles()) return "the runtime hides the handles of its files";
    const handles = (handleLimit() ?? 0) * HANDLE_SHARE;
    return new InnerLoop(new Libc(deno), { ...TIMES, handles, ...limits });
  } catch (error) {
    return (error as Error).message;
  }
}

/** Some filters kill the process for a forbidden call, so we cannot just try it. */
const hasCallFilter = (): boolean =>
  /^Seccomp:\s*[^0\s]/m.test(fs.readFileSync("/proc/self/status", "utf8"));

/** If node:fs had its own numbers for files, the kernel would flush the wrong file. */
function hasSystemHandles(): boolean {
  const handle = fs.openSync("/proc/version", "r");
  try {
    return fs.readlinkSync(`/proc/self/fd/${handle}`) === "/proc/version";
  } finally {
    fs.closeSync(handle);
  }
}
