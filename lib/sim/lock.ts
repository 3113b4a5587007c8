// Clients that take turns in holding one lock, an ephemeral znode. As with Curator, a client trusts its
// lock for as long as it is connected. Two must never trust it at the same time.

import type { Millis } from "../base/time.ts";
import { ErrorCode } from "../codec/txn/opcodes.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom, World } from "./world.ts";

export const EPHEMERAL = 1;
const RETRY: Millis = 400;

export class Lock {
  isStopped = false;
  /** For the moment, a holder does not give the lock up. */
  isKept = false;
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #path: string;
  readonly #holdMs: Millis;
  readonly #violation: (what: string) => void;
  /** The session in which each holder got the lock. */
  readonly #holders = new Map<SimClient, object>();
  readonly #rivals = new Set<SimClient>();

  constructor(world: World, path: string, holdMs: Millis, violation: (what: string) => void) {
    this.#world = world;
    this.#random = world.random("lock");
    this.#path = path;
    this.#holdMs = holdMs;
    this.#violation = violation;
  }

  /** The client that trusts the lock now. */
  get holder(): SimClient | null {
    return this.#trusting[0] ?? null;
  }

  get #trusting(): SimClient[] {
    return [...this.#holders]
      .filter(([client, session]) => client.session === session && client.isConnected)
      .map(([client]) => client);
  }

  /** False, and a violation, if two clients trust it. One that reconnects trusts it again. */
  isSound(): boolean {
    const [first, second] = this.#trusting;
    if (second === undefined) return true;
    this.#violation(`clients ${first.number} and ${second.number} both hold the lock`);
    return false;
  }

  competes(client: SimClient): boolean {
    return this.#rivals.has(client);
  }

  compete(client: SimClient): void {
    this.#rivals.add(client);
    this.#after(RETRY, () => this.take(client));
  }

  /** Tries at once, and competes if that fails. */
  take(client: SimClient): void {
    if (!client.isConnected) return this.compete(client);
    client.create(this.#path, EPHEMERAL, (err) => {
      if (err === 0) return this.#hold(client);
      if (err !== ErrorCode.NODEEXISTS || !client.isConnected) return this.compete(client);
      // The reply to an earlier create or delete may have been lost.
      client.read(this.#path, (found) => {
        const owner = found === null || found === "absent" ? null : found.stat.ephemeralOwner;
        if (owner === client.session.id) this.#hold(client);
        else this.compete(client);
      });
    });
  }

  #hold(client: SimClient): void {
    this.#world.count("lock taken");
    this.#holders.set(client, client.session);
    this.isSound();
    this.#releaseLater(client, client.session);
  }

  #releaseLater(client: SimClient, session: object): void {
    this.#after(this.#holdMs, () => {
      if (this.isKept && client.session === session) return this.#releaseLater(client, session);
      this.#holders.delete(client);
      if (client.session === session && client.isConnected) client.delete(this.#path);
      this.compete(client);
    });
  }

  #after(meanMs: Millis, task: () => void): void {
    this.#world.after(this.#random.below(2 * meanMs), () => this.isStopped || task());
  }
}
