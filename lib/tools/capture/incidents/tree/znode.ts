// What a capture has shown of one znode, of its children and of its subtree. picture.ts changes it.

import { NO_PATH } from "../../paths.ts";
import type { Actor, ActorKey } from "../applications/actors.ts";

/** `managed`: a container or a znode with a TTL, which the server deletes. */
export type Kind = "persistent" | "ephemeral" | "managed" | "unknown";

/** A session with ephemerals. */
export interface Owner {
  readonly actor: Actor;
  /** Its session, or its connection if the capture does not name the session. */
  readonly key: ActorKey;
  readonly znodes: Set<Znode>;
  /** How many of them were there before the capture. */
  found: number;
  /** The parent of its newest one. */
  path: string;
  fresh: number;
}

export class Znode {
  readonly path: string;
  readonly parent: Znode | null;
  /** The number of its path in the table of paths, if it was ever reached by that. */
  number: number = NO_PATH;
  /** Null until it is known to have had a child. */
  below: Below | null = null;
  kind: Kind = "unknown";
  /** It is taken to be older than the capture. */
  isFound = false;
  bytes = 0;
  /** The time in the capture, if that has its creation; and the wall clock of its Stat, in ms. */
  createdAt: number | null = null;
  ctime: number | null = null;
  /** The last write that was seen of it or of its list of children. An older reply is out of date. */
  zxid = 0;
  /** When a reply last told how many children it has; -1 if none did. */
  toldZxid = -1;
  owner: Owner | null = null;
  /** Kept only for much data. */
  writer: Actor | null = null;
  /** The host that its data names. */
  address: string | null = null;

  constructor(path: string, parent: Znode | null) {
    this.path = path;
    this.parent = parent;
  }

  get childCount(): number {
    return this.below === null ? 0 : this.below.children.size + this.below.unnamed;
  }
}

export class Below {
  readonly children = new Set<Znode>();
  nameBytes = 0;
  /** Children that are only counted, and the mean length of their names if a list has shown it. */
  unnamed = 0;
  unnamedLength: number | null = null;
  /** One of its children was ephemeral and sequential. */
  isQueue = false;
  /** A list has named its children. */
  isNamed = false;
  /** The children that were there before the capture, and those of them with a number. */
  foundChildren = 0;
  foundInLine = 0;
  /** Who has last created a child, and who has last got a list that was new. */
  adder: Actor | null = null;
  lister: Actor | null = null;

  // Of the whole subtree, without its top. `SeenSubtree` explains them.
  znodes = 0;
  bytes = 0;
  found = 0;
  persistent = 0;
  empty = 0;
  removed = 0;
  fresh = 0;
  isBatched = false;
  creator: Actor | null = null;
}

export const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
