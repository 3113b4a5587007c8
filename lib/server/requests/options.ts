// What the operator configures for clients: plain values (operations.md 1.8).
// lib/server/peer makes them from zoo.cfg.

import type { AuthOptions } from "../auth/mod.ts";
import type { ThrottleOptions } from "./throttle.ts";
import type { NameRule } from "../auth/mechanism.ts";

export interface ServerOptions {
  readonly tickTimeMs: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** No client of another machine can connect. */
  readonly listensOnLoopbackOnly: boolean;
  /** Longest frame taken from a client (`jute.maxbuffer`). */
  readonly frameLimit: number;
  /** Longest string or buffer inside one: the frame limit and its extra. */
  readonly recordLimit: number;
  readonly auth: AuthOptions;
  /** Passwords by user for SASL; null: there are none. */
  readonly saslUsers: ReadonlyMap<string, string> | null;
  /** Makes the ids of those users whose name has an @; null: they keep their names. */
  readonly saslNames: NameRule | null;
  /** `allowSaslFailedClients`: clients that fail SASL stay connected, without a sasl id. */
  readonly keepsSaslFailures: boolean;
  /** `enableEagerACLCheck`: refuse what the applied tree already forbids, without a txn. */
  readonly eagerAclCheck: boolean;
  readonly localSessions: boolean;
  readonly localSessionsUpgrading: boolean;
  /** Closes a connection that sends no connect request; also the width of idle buckets. */
  readonly sessionlessTimeoutMs: number;
  /** `znode.container.checkIntervalMs` and the rest: client.md 4.10. */
  readonly reapIntervalMs: number;
  readonly reapsPerMinute: number;
  readonly neverUsedContainerMs: number;
  /** `usage.enabled`: the server keeps the account that `zkpeer top` shows. */
  readonly countsUsage: boolean;
  /** A request that takes this long is logged; 0: none is. */
  readonly slowRequestMs: number;
  readonly throttle: ThrottleOptions;
}
