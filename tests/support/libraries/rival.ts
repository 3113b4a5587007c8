// A client at a sound member that takes each lock as soon as its holder's ephemeral is gone.

import { setTimeout as wait } from "node:timers/promises";
import type { ZkClient } from "../../../lib/client/client.ts";
import { CreateMode } from "../../../lib/client/values.ts";

export const LOCKS = "/locks";
const LOOK_EVERY_MS = 50;

export class Rival {
  readonly #zk: ZkClient;
  readonly #wanted = new Set<string>();
  readonly #takenAt = new Map<string, number>();
  #count = 0;

  constructor(zk: ZkClient) {
    this.#zk = zk;
  }

  /** A path that nobody has used. */
  newLock(): string {
    return `${LOCKS}/${this.#count++}`;
  }

  /** Call this when the holder has the lock. */
  want(path: string): void {
    this.#wanted.add(path);
  }

  takenAt(path: string): number {
    return this.#takenAt.get(path) ?? Infinity;
  }

  /** Rejects if its own session ends, because it would then miss every second holder. */
  async contend(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // An election may break the connection. The next look finds what this one has missed.
      await this.#look().catch((error) => {
        if (this.#zk.state === "lost" && !signal.aborted) throw error;
      });
      await wait(LOOK_EVERY_MS);
    }
  }

  async #look(): Promise<void> {
    const held = new Set((await this.#zk.children(LOCKS)).map((name) => `${LOCKS}/${name}`));
    const free = [...this.#wanted].filter((path) => !held.has(path));
    await Promise.all(free.map(async (path) => {
      await this.#zk.create(path, null, CreateMode.ephemeral);
      this.#takenAt.set(path, performance.now());
    }));
  }
}
