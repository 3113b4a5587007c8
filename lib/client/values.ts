// The constants and small types that users of the client name (client.md 4.2 and 6.5).

import { Perm } from "../server/auth/acl.ts";
import { digestIdOf } from "../server/auth/schemes.ts";
import type { ACL, Stat } from "../codec/records/data.ts";
import { WatcherType } from "../server/tree/watches.ts";

/** One entry of an access list. */
export type Acl = ACL;

/** What a znode stores. A string is stored as UTF-8. */
export type Data = Uint8Array | string | null;

/** A znode as it was read. */
export interface Znode {
  /** Null if it was written as null. */
  data: Uint8Array | null;
  /** Its versions, times and sizes. */
  stat: Stat;
}

/** The options that every call takes. */
export interface CallOptions {
  /** Rejects the call with the signal's reason. A request that was sent may still be executed. */
  readonly signal?: AbortSignal;
}

/** The kinds of znode, by the numbers of the protocol. */
export const CreateMode = {
  persistent: 0,
  ephemeral: 1,
  persistentSequential: 2,
  ephemeralSequential: 3,
  container: 4,
  persistentWithTtl: 5,
  persistentSequentialWithTtl: 6,
} as const;
/** A value of {@link CreateMode}. */
export type CreateMode = (typeof CreateMode)[keyof typeof CreateMode];

/** Which watches `removeWatches` and `hasWatches` mean. The last two need ZooKeeper 3.9. */
export const WatchType: {
  readonly children: 1;
  readonly data: 2;
  readonly any: 3;
  readonly persistent: 4;
  readonly persistentRecursive: 5;
} = WatcherType;
/** A value of {@link WatchType}. */
export type WatchType = (typeof WatchType)[keyof typeof WatchType];

const ANYONE = { scheme: "world", id: "anyone" };

/** Anyone may do anything. */
export const OPEN_ACL: readonly Acl[] = [{ perms: Perm.ALL, id: ANYONE }];
/** Anyone may read. */
export const READ_ACL: readonly Acl[] = [{ perms: Perm.READ, id: ANYONE }];
/** The logins of the creating session may do anything. */
export const CREATOR_ACL: readonly Acl[] = [{ perms: Perm.ALL, id: { scheme: "auth", id: "" } }];

/** The entry for clients that call `auth("digest", "user:password")`. */
export function digestAcl(user: string, password: string, perms: number = Perm.ALL): Acl {
  if (typeof user !== "string" || typeof password !== "string") {
    throw new TypeError("digestAcl: user and password must be strings");
  }
  return { perms, id: { scheme: "digest", id: digestIdOf(`${user}:${password}`) } };
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Data as UTF-8 text; empty for null. */
export const textOf = (data: Uint8Array | null): string =>
  data === null ? "" : decoder.decode(data);

/** The path of a child. */
export const childPath = (parent: string, name: string): string =>
  parent === "/" ? `/${name}` : `${parent}/${name}`;

/** The path of the parent; `/` for the root itself. */
export const parentPath = (path: string): string =>
  path.slice(0, Math.max(0, path.lastIndexOf("/"))) || "/";
