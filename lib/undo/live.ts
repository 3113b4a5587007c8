// Reads what a live ensemble has in the places of saved znodes. It asks for each znode by its path,
// because a list of children may be forbidden, or too long for a packet.

import { maskDigest } from "../auth/acl.ts";
import { Fault } from "../base/errors.ts";
import { pipelined } from "../client/async/pipeline.ts";
import { part, type ZkClient } from "../client/client.ts";
import { nullOn } from "../client/errors.ts";
import { readable } from "../text/safe.ts";
import { ErrorCode } from "../txn/opcodes.ts";
import { aclKey, sameData } from "./diff.ts";
import { holderOf } from "./hold.ts";
import type { Saved } from "./saved.ts";

export interface Live {
  readonly isHeld: boolean;
  readonly isEphemeral: boolean;
  readonly hasSameData: boolean;
  /** `masked`: the same, as far as the server shows it. */
  readonly acl: "same" | "masked" | "other";
  readonly version: number;
  readonly aversion: number;
  readonly counter: number;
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
      if (saved.parent !== null && !found.has(saved.parent)) return;
      const live = await nullOn(compared(zk, saved), ErrorCode.NONODE);
      if (live !== null) found.set(saved, live);
    });
  }
  if (found.size > 0) return found;
  throw new Fault("CONFIG", "the root path of the connect string does not exist", {
    hint: "create it first",
  });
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
  };
}
