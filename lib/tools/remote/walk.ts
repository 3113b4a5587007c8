// Reads a subtree of a running ensemble through a client. The result is not one moment of the tree:
// others may write meanwhile.

import { type ZkClient, ZkError } from "../../client/client.ts";
import type { Stat } from "../../codec/records/data.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";

/** So many znodes are requested before their turn, so that round trips overlap. */
const READ_AHEAD = 64;

export interface Visit {
  readonly path: string;
  /** 0 for the root of the walk. */
  readonly depth: number;
  /** Null: the session may not read this znode, so its children are not visited. */
  readonly znode: {
    readonly data: Uint8Array | null;
    readonly stat: Stat;
    readonly children: readonly string[];
  } | null;
}

/**
 * Visits each parent before its children, and children in the order of their names. A znode that is
 * deleted meanwhile is left out; a missing `root` rejects. `enters` may leave out subtrees.
 */
export async function* walk(
  client: Pick<ZkClient, "get" | "children">,
  root: string,
  enters: (path: string, depth: number) => boolean = () => true,
): AsyncGenerator<Visit> {
  const read = async (path: string): Promise<Visit["znode"]> => {
    const { data, stat } = await client.get(path);
    return {
      data,
      stat,
      children: stat.numChildren > 0 ? (await client.children(path)).sort() : [],
    };
  };
  const begin = (path: string) => read(path).catch((error: Error) => error);
  const stack: { path: string; depth: number; reading?: ReturnType<typeof begin> }[] = [{
    path: root,
    depth: 0,
  }];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { path, depth, reading = begin(path) } = next;
    for (const later of stack.slice(-READ_AHEAD).reverse()) later.reading ??= begin(later.path);
    const znode = await reading;
    if (znode instanceof Error) {
      const code = znode instanceof ZkError ? znode.code : null;
      if (code === ErrorCode.NOAUTH) yield { path, depth, znode: null };
      else if (code !== ErrorCode.NONODE || depth === 0) throw znode;
      continue;
    }
    yield { path, depth, znode };
    for (const name of [...znode?.children ?? []].reverse()) {
      const child = `${path === "/" ? "" : path}/${name}`;
      if (enters(child, depth + 1)) stack.push({ path: child, depth: depth + 1 });
    }
  }
}
