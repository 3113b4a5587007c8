// Knows who is who among the applications of a capture: which connection has which session, how
// long each session lives, and who owns an ephemeral znode. The rules of this folder share it.

import { hex, makerOf, type SessionId } from "../../../../base/ids.ts";
import { hostOf } from "../../members.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { added, ROWS_MAX } from "../findings/finding.ts";

/**
 * Who did something. A txn names only a session. A connection from before the capture has no
 * session until it writes, so ask for the other half as late as possible.
 */
export type Actor = ClientConnection | SessionId;
export type ActorKey = SessionId | number;

export const sessionOf = (actor: Actor): SessionId | null =>
  typeof actor === "bigint" ? actor : actor.session;

export const keyOf = (actor: Actor): ActorKey =>
  typeof actor === "bigint" ? actor : actor.session ?? actor.conn.id;

export const isSame = (a: Actor, b: Actor): boolean => keyOf(a) === keyOf(b);

/** Of all expired sessions together. */
const LOST_MAX = 8 * ROWS_MAX;

export class Actors {
  /** The time of the last packet, once the capture is over. */
  end = Infinity;
  readonly #clients = new Map<SessionId, ClientConnection>();
  readonly #began = new Map<SessionId, number>();
  readonly #ended = new Map<ActorKey, number>();
  readonly #owners = new Map<string, Actor>();
  readonly #owned = new Map<ActorKey, Set<string>>();
  #ownedCount = 0;
  /** The ephemeral znodes of expired sessions. */
  readonly #lost = new Map<ActorKey, readonly string[]>();
  #lostCount = 0;
  /** Who owned each znode when somebody else last failed to create it. */
  readonly #incumbents = new Map<string, Actor>();
  /** Hosts with a lasting connection whose session the capture does not name. */
  readonly #unnamed = new Map<string, null>();

  /** Remembers the newest connection of a session. */
  saw(client: ClientConnection): void {
    const { session, conn } = client;
    if (session === null || (this.#clients.get(session)?.conn.id ?? 0) >= conn.id) return;
    added(this.#clients, session, client, ({ conn }) => conn.flow.closer === null ? 1 : 0);
  }

  left(client: ClientConnection): void {
    this.saw(client);
    const { session, conn: { flow, client: address } } = client;
    if (session !== null || flow.opener !== null || flow.closer !== null) return;
    added(this.#unnamed, hostOf(address), null, () => 0);
  }

  /** An old session that never writes may belong to any of these. */
  get unnamedHosts(): string[] {
    return [...this.#unnamed.keys()].sort();
  }

  began(session: SessionId, time: number): void {
    added(this.#began, session, time, () => 0);
  }

  /** Returns the ephemeral znodes that the session is known to have had. */
  ended(actor: Actor, time: number): string[] {
    const key = keyOf(actor);
    if (!this.#ended.has(key)) added(this.#ended, key, time, () => 0);
    return [...this.#owned.get(key) ?? []];
  }

  expired(actor: Actor, paths: readonly string[]): void {
    if (paths.length === 0 || this.#lostCount >= LOST_MAX) return;
    this.#lostCount += paths.length;
    this.#lost.set(keyOf(actor), paths);
  }

  lostBy(session: SessionId): readonly string[] {
    return this.#lost.get(session) ?? [];
  }

  /** A create of this ephemeral znode has got NODEEXISTS. */
  contested(path: string): void {
    const owner = this.ownerOf(path);
    if (owner !== null) added(this.#incumbents, path, owner, () => 0);
  }

  /** The name of that znode's owner, if it is known to be on none of these hosts. */
  rivalOf(path: string, hosts: ReadonlySet<string>): string | null {
    const owner = this.#incumbents.get(path);
    if (owner === undefined) return null;
    const host = this.hostOf(owner);
    return host === null || hosts.has(host) ? null : this.name(owner);
  }

  owns(actor: Actor, path: string): void {
    this.removed(path);
    if (this.#ownedCount >= 8 * ROWS_MAX) {
      for (const table of [this.#owners, this.#owned]) table.clear();
      this.#ownedCount = 0;
    }
    this.#ownedCount += 1;
    this.#owners.set(path, actor);
    this.#owned.set(keyOf(actor), (this.#owned.get(keyOf(actor)) ?? new Set<string>()).add(path));
  }

  removed(path: string): void {
    const owner = this.#owners.get(path);
    if (owner === undefined) return;
    this.#owners.delete(path);
    const owned = this.#owned.get(keyOf(owner));
    if (owned?.delete(path)) this.#ownedCount -= 1;
    if (owned?.size === 0) this.#owned.delete(keyOf(owner));
  }

  ownerOf(path: string): Actor | null {
    return this.#owners.get(path) ?? null;
  }

  clientOf(actor: Actor): ClientConnection | null {
    const session = sessionOf(actor);
    const newest = session === null ? undefined : this.#clients.get(session);
    return newest ?? (typeof actor === "bigint" ? null : actor);
  }

  hostOf(actor: Actor): string | null {
    const client = this.clientOf(actor);
    return client === null ? null : hostOf(client.conn.client);
  }

  /** When the session was opened; -Infinity if that was before the capture. */
  beginOf(actor: Actor): number {
    const session = sessionOf(actor);
    return (session === null ? undefined : this.#began.get(session)) ?? -Infinity;
  }

  /** Until when the client is known to be there. */
  endOf(actor: Actor): number {
    const closed = this.clientOf(actor)?.conn.flow.closeTime ?? Infinity;
    return Math.min(this.end, closed, this.#ended.get(keyOf(actor)) ?? Infinity);
  }

  /** The host, or what the capture shows in its place. */
  shortName(actor: Actor): string {
    const session = sessionOf(actor);
    return this.hostOf(actor) ?? (session === null ? "a client" : `session ${hex(session)}`);
  }

  /** "10.0.0.7 (session 0x1…)". The top byte of a session's id tells where to look for its client. */
  name(actor: Actor): string {
    const [host, session] = [this.hostOf(actor), sessionOf(actor)];
    if (session === null) return this.shortName(actor);
    return host === null
      ? `session ${hex(session)} (opened at server.${makerOf(session)})`
      : `${host} (session ${hex(session)})`;
  }
}
