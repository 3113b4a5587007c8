// The processes of one trial, and its waiting. Every wait fails when the run is interrupted, or when
// a process has ended that should run. So no trial goes on without one of its parts.

import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { type Child, startChild } from "../../tests/support/servers/child.ts";

const LOOK_EVERY_MS = 250;
const SET_UP_MS = 180_000;

export class Processes {
  readonly #folder: string;
  readonly #interruption: AbortSignal;
  readonly #all: Child[] = [];
  /** Those that should run, with their names. */
  readonly #needed = new Map<Child, string>();

  constructor(folder: string, interruption: AbortSignal) {
    this.#folder = folder;
    this.#interruption = interruption;
  }

  /** Its output goes to the file `name`.out. Ctrl-C does not reach it, so that `end` decides. */
  start(name: string, command: readonly string[]): Child {
    const logFile = join(this.#folder, `${name}.out`);
    const child = startChild(command, { logFile, detached: true });
    this.#all.push(child);
    this.#needed.set(child, name);
    return child;
  }

  kill(child: Child): void {
    this.#needed.delete(child);
    child.kill("SIGKILL");
  }

  async sleep(ms: number): Promise<void> {
    const end = performance.now() + ms;
    do {
      await wait(Math.max(0, Math.min(LOOK_EVERY_MS, end - performance.now())));
      this.#interruption.throwIfAborted();
      for (const [child, name] of this.#needed) {
        const exit = child.exit();
        if (exit === null) continue;
        const lastLine = child.log().trim().split("\n").at(-1);
        throw new Error(`${name} has ended with ${exit.signal ?? exit.code}. ${lastLine}`.trim());
      }
    } while (performance.now() < end);
  }

  /** Waits for a step of the set-up. */
  async need(
    what: string,
    isDone: () => boolean | Promise<boolean>,
    limitMs: number = SET_UP_MS,
  ): Promise<void> {
    const end = performance.now() + limitMs;
    while (!await isDone()) {
      if (performance.now() > end) throw new Error(`waited ${limitMs / 1000} s for ${what}`);
      await this.sleep(LOOK_EVERY_MS);
    }
  }

  /** The namespaces and their mounts end with the last process in them. */
  async end(): Promise<void> {
    for (const child of this.#all) this.kill(child);
    await Promise.all(this.#all.map(({ exited }) => exited));
  }
}
