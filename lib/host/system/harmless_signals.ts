// Keeps a process running after the signals that people send to a JVM without harm, and keeps
// SIGUSR1 from leaving the runtime's debugger open: that port asks for no login. process.ts has the
// signals that end a server.

import process from "node:process";
import { setTimeout } from "node:timers";
import { noteStops } from "../disk/stopwatch.ts";

/** With SIGXFSZ ignored, a file that is too large is an error of the write. */
const IGNORED = ["SIGUSR1", "SIGUSR2", "SIGXFSZ"] as const;
/** Deno opens the debugger shortly after it has called our listener. */
const LOOKS_MS = [0, 10, 100, 1000];

const hasSignals = process.platform !== "win32";

export function ignoreHarmlessSignals(): void {
  if (!hasSignals) return;
  for (const signal of IGNORED) process.on(signal, () => {});
  noteStops();
  if (process.versions.deno === undefined) {
    // On Node, a listener replaces the debugger's own. But the signal may have come before it.
    const options = [...process.execArgv, process.env.NODE_OPTIONS].join(" ");
    if (process.features.inspector && !options.includes("--inspect")) closeDebugger();
    return;
  }
  // No listener stops Deno 2.9.2 and later, so bin/zkpeer blocks the signal. This is for the rest.
  process.on("SIGUSR1", () => {
    for (const wait of LOOKS_MS) setTimeout(closeDebugger, wait).unref();
  });
}

async function closeDebugger(): Promise<void> {
  try {
    const inspector = await import("node:inspector");
    if (inspector.url() !== undefined) inspector.close();
  } catch {
    return; // An older Deno lacks these functions, and opens no debugger.
  }
}

/** SIGQUIT, from `kill -3` or `jstack`, calls `asked` and no longer ends the process. */
export function onQuitSignal(asked: () => void): void {
  if (hasSignals) process.on("SIGQUIT", asked);
}
