// Reads what a live ensemble has in the places of saved znodes.
// It keeps only how each differs, and not its data.

import { maskDigest } from "../auth/acl.ts";
import { Fault } from "../base/errors.ts";
import { pipelined } from "../client/async/pipeline.ts";
import { part, type ZkClient } from "../client/client.ts";
import { nullOn } from "../client/errors.ts";
import { levelsOf } from "../client/subtree.ts";
import { childPath } from "../client/values.ts";
import { readable } from "../text/safe.ts";
import { nameOf } from "../tree/paths.ts";
import { ErrorCode } from "../txn/opcodes.ts";
import { aclKey, sameData } from "./diff.ts";
import { holderOf } from "./hold.ts";
import type { Saved } from "./saved.ts";

/** A list of children saves one request for each missing child, but it must fit a packet. */
const LISTED_MAX = 10_000;

export interface Live {
  readonly isHeld: boolean;
  readonly isEphemeral: boolean;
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

/** Rejects with a `ZkError`, or with Fault CONFIG. */
export async function readLive(
  zk: ZkClient,
  znodes: readonly Saved[],
  progress: Progress,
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
      const live = await nullOn(compared(zk, saved), ErrorCode.NONODE);
      if (live !== null) found.set(saved, live);
    });
  }
  if (found.size > 0) return found;
  throw new Fault("CONFIG", "the root path of the connect string does not exist", {
    hint: "create it first",
  });
}

/** Held znodes that the saved state lacks. A run with another moment has left them. */
export async function strayHolds(zk: ZkClient, tree: LiveTree): Promise<string[]> {
  const visible = <T>(request: Promise<T>): Promise<T | null> =>
    nullOn(nullOn(request, ErrorCode.NOAUTH), ErrorCode.NONODE);
  const namesIn = async (path: string, count: number): Promise<readonly string[]> =>
    count === 0 || count > LISTED_MAX ? [] : await visible(zk.children(path)) ?? [];
  const known = new Set<string>();
  const counts = new Map<Saved | null, number>();
  for (const { path, parent } of tree.keys()) {
    known.add(path);
    counts.set(parent, (counts.get(parent) ?? 0) + 1);
  }
  const tops: string[] = [];
  await pipelined([...tree], async ([saved, live]) => {
    if (saved.isAbove || live === "unreadable" || live.children === counts.get(saved)) return;
    for (const name of await namesIn(saved.path, live.children)) {
      const path = childPath(saved.path, name);
      if (!known.has(path)) tops.push(path);
    }
  });
  const held: string[] = [];
  await pipelined(tops, async (top) => {
    await levelsOf(top, async (path) => {
      const list = await visible(zk.getAcl(path));
      if (list !== null && holderOf(list.acl) !== null) held.push(path);
      return list && await namesIn(path, list.stat.numChildren);
    });
  });
  return held.sort();
}

async function compared(zk: ZkClient, saved: Saved): Promise<Live | "unreadable"> {
  const znode = await nullOn(zk.get(saved.path), ErrorCode.NOAUTH);
  const list = znode && await nullOn(zk.getAcl(saved.path), ErrorCode.NOAUTH);
  if (znode === null || list === null) return "unreadable";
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
  const { version, cversion, numChildren, ephemeralOwner } = znode.stat;
  const key = aclKey(list.acl);
  const isListed = numChildren < Math.min(saved.children, LISTED_MAX);
  return {
    isHeld: holder === "us",
    isEphemeral: ephemeralOwner !== 0n,
    hasSameData: sameData(znode.data, saved.data),
    acl: key === aclKey(saved.acl)
      ? "same"
      : key === aclKey(maskDigest(saved.acl))
      ? "masked"
      : "other",
    version,
    aversion: list.stat.aversion,
    // Clients see the sum of creations and deletions, in 32 bits (client.md 1.4).
    counter: (cversion + numChildren) >>> 1,
    children: numChildren,
    names: isListed ? new Set(await zk.children(saved.path)) : null,
  };
}
