// The walks of the shell's commands. They show progress and can be interrupted.

import { nullOn } from "../../client/errors.ts";
import { childPath } from "../../client/values.ts";
import { type Visit, walk } from "../../tools/remote/walk.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { znodesText } from "../../base/text/amounts.ts";
import type { Call } from "./call.ts";
import { Failure } from "./failure.ts";

/** So many siblings are listed at once. */
const READ_AHEAD = 64;

/** The paths of a subtree in zkCli's order: all children of a znode, then the subtree of each. */
export async function listSubtree(
  call: Call,
  top: string,
  use: (path: string) => void,
): Promise<void> {
  const { tree } = call;
  const list = (path: string): Promise<string[] | null> => {
    const listing = nullOn(tree.children(path), ErrorCode.NONODE);
    listing.catch(() => {}); // the error is thrown when this znode has its turn
    return listing;
  };
  const descend = async (parent: string, names: string[] | null): Promise<void> => {
    const paths = (names ?? []).sort().map((name) => childPath(parent, name));
    for (const path of paths) {
      use(path);
      await call.step("listed", path, 0);
    }
    await call.step("listed", parent);
    for (let at = 0; at < paths.length; at += READ_AHEAD) {
      const listings = paths.slice(at, at + READ_AHEAD).map(list);
      for (const [i, listing] of listings.entries()) await descend(paths[at + i], await listing);
    }
  };
  await tree.get(top);
  use(top);
  await descend(top, await list(top));
}

export interface Visitor {
  readonly enters?: (path: string, depth: number) => boolean;
  visit(visit: Visit): void | Promise<void>;
  end?(): void | Promise<void>;
}

/** Visits each parent before its children. It fails at the end if znodes could not be read. */
export async function readSubtree(call: Call, top: string, visitor: Visitor): Promise<void> {
  let refused = 0;
  for await (const visit of walk(call.tree, top, visitor.enters)) {
    await visitor.visit(visit);
    if (visit.znode === null) {
      refused += 1;
      call.out.note(`Insufficient permission : ${visit.path}`);
    }
    await call.step("read", visit.path);
  }
  await visitor.end?.();
  if (refused === 0) return;
  throw new Failure(`incomplete: ${znodesText(refused)} could not be read; log in with addauth`);
}
