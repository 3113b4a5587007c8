// On Deno, a listener of node:net never accepts again once an accept has failed for
// lack of file handles, and it reports no error. So all of them are bound anew after a shortage.
// A server on epoll has none.

import type { ListenOptions, Server } from "node:net";
import process from "node:process";
import { clearInterval, setInterval } from "node:timers";
import type { Millis } from "../../base/time.ts";
import type { Closable } from "../../ports.ts";
import { hasHandles } from "../disk/handles.ts";

export const LOOK_EVERY: Millis = 250;
/** With fewer free handles, an accept may fail before the next look. */
export const HANDLES_MIN = 3;

const listeners = new Set<{ mayBeDeaf: boolean }>();

/** Runs after each accept at any port: a shortage may be over before the next regular look. */
function lookForShortage(): void {
  if (hasHandles(HANDLES_MIN)) return;
  for (const listener of listeners) listener.mayBeDeaf = true;
}

/** `server` listens, and `bound` has its real port. Its owner must ignore `listening` from now on. */
export function keepAccepting(server: Server, bound: ListenOptions): Closable {
  if (process.versions.deno === undefined) return { close() {} };
  const listener = { mayBeDeaf: false };
  listeners.add(listener);
  server.on("connection", lookForShortage);
  server.on("error", () => listener.mayBeDeaf ||= !server.listening);
  const timer = setInterval(() => {
    if (!hasHandles(HANDLES_MIN)) listener.mayBeDeaf = true;
    else if (listener.mayBeDeaf) {
      listener.mayBeDeaf = false;
      server.close().listen(bound);
    }
  }, LOOK_EVERY).unref();
  return {
    close() {
      clearInterval(timer);
      listeners.delete(listener);
    },
  };
}
