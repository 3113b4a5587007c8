// Reads what a live ensemble has in the places of saved znodes.
// It keeps only how each differs, and not its data.

import { maskDigest } from "../../server/auth/acl.ts";
import { Fault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import { pipelined } from "../../client/async/pipeline.ts";
import { part, type ZkClient } from "../../client/client.ts";
import { nullOn } from "../../client/errors.ts";
import { levelsOf } from "../../client/subtree.ts";
import { childPath } from "../../client/values.ts";
import type { Stat } from "../../codec/records/data.ts";
import { readable } from "../../base/text/safe.ts";
import { nameOf } from "../../server/tree/paths.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { sameAcl, sameData } from "./diff.ts";
import { holderOf } from "./hold.ts";
import { isReserved, type Saved } from "./saved.ts";

/** A list of children saves one request for each missing child, but it must fit a packet. */
const LISTED_MAX = 10_000;

export interface Live {
  readonly isHeld: boolean;
  readonly isEphemeral: boolean;
  /** It is not known to be the very znode that was saved. */
  readonly isAnew: boolean;
  readonly czxid: Zxid;
  readonly mzxid: Zxid;
  readonly pzxid: Zxid;
  /** It has no data and was never changed, like a parent that a recipe has made. */
  readonly isBare: boolean;
  readonly hasSameData: boolean;
  /** `masked`: the same, as far as the server shows it. */
  readonly acl: "same" | "masked" | "other";
  readonly version: number;
  readonly aversion: number;
  readonly counter: number;
  readonly children: number;
  /** The names of the children. With null, each saved child is asked for by its path. */
  readonly names: ReadonlySet<string> | null;
}

/** A missing znode has no entry. */
export type LiveTree = ReadonlyMap<Saved, Live | "unreadable">;

export type Progress = (what: string, done: number, total: number) => void;

/** Clients see the sum of creations and deletions, in 32 bits (client.md 1.4). */
export const counterOf = ({ cversion, numChildren }: Stat): number =>
  (cversion + numChildren) >>> 1;

export interface ReadOptions {
  readonly progress: Progress;
  /** Each access list of an existing znode counts as the saved one. */
  readonly keepsLists?: boolean;
}

/** Rejects with a `ZkError`, or with Fault CONFIG. */
export async function readLive(
  zk: ZkClient,
  znodes: readonly Saved[],
  { progress, keepsLists = false }: ReadOptions,
): Promise<LiveTree> {
  // A quorum commits this check, so our server then has all earlier writes.
  await zk.multi([part.check("/", -1)]);
  const levels: Saved[][] = [];
  for (const saved of znodes) (levels[saved.depth] ??= []).push(saved);
  const found = new Map<Saved, Live | "unreadable">();
  let done = 0;
  for (const level of levels) {
    await pipelined(level, async (saved) => {
      progress("comparing znodes", done++, znodes.length);
      const parent = saved.parent && found.get(saved.parent);
      if (parent === undefined) return;
      if (parent !== "unreadable" && parent?.names?.has(nameOf(saved.path)) === false) return;
      const live = await nullOn(compared(zk, saved, keepsLists), ErrorCode.NONODE);
      if (live !== null) found.set(saved, live);
    });
  }
  if (found.size > 0) return found;
  throw noRoot();
}

export const noRoot = (): Fault =>
  new Fault("CONFIG", "the root path of the connect string does not exist", {
    hint: "check it, or create it first",
  });

/** The highest znodes of the subtree that the saved state lacks. */
export interface Extras {
  readonly paths: readonly string[];
  /** So many more have too many siblings for a list. */
  readonly unlisted: number;
}

const visible = <T>(request: Promise<T>): Promise<T | null> =>
  nullOn(request, ErrorCode.NOAUTH, ErrorCode.NONODE);

const namesIn = async (zk: ZkClient, path: string, count: number): Promise<readonly string[]> =>
  count === 0 || count > LISTED_MAX ? [] : await visible(zk.children(path)) ?? [];

export async function extrasOf(
  zk: ZkClient,
  znodes: readonly Saved[],
  tree: LiveTree,
): Promise<Extras> {
  const counts = new Map<Saved | null, number>();
  for (const { parent } of tree.keys()) counts.set(parent, (counts.get(parent) ?? 0) + 1);
  const parents: (readonly [path: string, children: number])[] = [];
  let unlisted = 0;
  for (const [saved, live] of tree) {
    if (saved.isAbove || live === "unreadable") continue;
    const more = live.children - (counts.get(saved) ?? 0);
    if (more !== 0) parents.push([saved.path, live.children]);
    if (more > 0 && live.children > LISTED_MAX) unlisted += more;
  }
  const known = new Set(parents.length === 0 ? [] : znodes.map(({ path }) => path));
  const paths: string[] = [];
  await pipelined(parents, async ([parent, count]) => {
    for (const name of await namesIn(zk, parent, count)) {
      const path = childPath(parent, name);
      if (!known.has(path) && !isReserved(path)) paths.push(path);
    }
  });
  return { paths: paths.sort(), unlisted };
}

/** Held znodes that the saved state lacks. A run with another moment has left them. */
export async function strayHolds(zk: ZkClient, extras: Extras): Promise<string[]> {
  const held: string[] = [];
  await pipelined(extras.paths, async (top) => {
    await levelsOf(top, async (path) => {
      const list = await visible(zk.getAcl(path));
      if (list !== null && holderOf(list.acl) !== null) held.push(path);
      return list && await namesIn(zk, path, list.stat.numChildren);
    });
  });
  return held.sort();
}

async function compared(
  zk: ZkClient,
  saved: Saved,
  keepsLists: boolean,
): Promise<Live | "unreadable"> {
  const both = Promise.all([zk.get(saved.path), zk.getAcl(saved.path)]);
  const found = await nullOn(both, ErrorCode.NOAUTH);
  if (found === null) return "unreadable";
  const [znode, list] = found;
  const holder = holderOf(list.acl);
  if (holder === "another restore") {
    throw new Fault(
      "CONFIG",
      `a restore with another login has not finished ${readable(saved.path)}`,
      {
        hint: "run it again as the same user on the same machine, or give its --own-password",
      },
    );
  }
  if (holder === "us" && keepsLists && !list.acl.some(({ id }) => id.scheme === "world")) {
    throw new Fault("CONFIG", `${readable(saved.path)} is unfinished, and must not become open`, {
      hint: "run the import without --no-acl, so that it gets its saved access list",
    });
  }
  const { version, numChildren, ephemeralOwner, czxid, mzxid, pzxid } = znode.stat;
  const isListed = numChildren < Math.min(saved.children, LISTED_MAX);
  return {
    isHeld: holder === "us",
    isEphemeral: ephemeralOwner !== 0n,
    isAnew: saved.czxid !== czxid,
    czxid,
    mzxid,
    pzxid,
    isBare: !znode.data?.length && version === 0 && list.stat.aversion === 0,
    hasSameData: sameData(znode.data, saved.data),
    acl: keepsLists || sameAcl(list.acl, saved.acl)
      ? "same"
      : sameAcl(list.acl, maskDigest(saved.acl))
      ? "masked"
      : "other",
    version,
    aversion: list.stat.aversion,
    counter: counterOf(znode.stat),
    children: numChildren,
    names: isListed ? new Set(await zk.children(saved.path)) : null,
  };
}
