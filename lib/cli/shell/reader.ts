// What the reading commands need of a tree. A session and a saved state both provide it.

import type { ZkClient } from "../../client/client.ts";
import { ZkError } from "../../client/errors.ts";
import type { Acl, Znode } from "../../client/values.ts";
import { Input } from "../../codec/bytes/input.ts";
import { Output } from "../../codec/bytes/output.ts";
import { readStat, type Stat } from "../../codec/records/data.ts";
import { STAT_SIZE, type Znode as StoredZnode } from "../../server/tree/nodes.ts";
import type { TreeView } from "../../server/tree/view.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";

export interface Reader {
  get(path: string): Promise<Znode>;
  exists(path: string): Promise<Stat | null>;
  children(path: string): Promise<string[]>;
  childrenWithStat(path: string): Promise<{ children: string[]; stat: Stat }>;
  getAcl(path: string): Promise<{ acl: readonly Acl[]; stat: Stat }>;
  countDescendants(path: string): Promise<number>;
  getConfig(): Promise<Znode>;
}

export const liveReader = (zk: ZkClient, signal: AbortSignal, watch: boolean): Reader => ({
  get: (path) => zk.get(path, { signal, watch }),
  exists: (path) => zk.exists(path, { signal, watch }),
  children: (path) => zk.children(path, { signal, watch }),
  childrenWithStat: (path) => zk.childrenWithStat(path, { signal, watch }),
  getAcl: (path) => zk.getAcl(path, { signal }),
  countDescendants: (path) => zk.countDescendants(path, { signal }),
  getConfig: () => zk.getConfig({ signal, watch }),
});

/** Access lists do not apply, because the user can read the files. */
export function savedReader(tree: TreeView): Reader {
  const reading = <T>(read: (node: StoredZnode) => T) => (path: string): Promise<T> => {
    const node = tree.get(path);
    if (node === undefined) return Promise.reject(new ZkError(ErrorCode.NONODE, path));
    return Promise.resolve(read(node));
  };
  const out = new Output(STAT_SIZE);
  const statOf = (node: StoredZnode): Stat => {
    out.reset();
    tree.writeStat(node, out);
    return readStat(new Input(out.view()));
  };
  const namesOf = (node: StoredZnode): string[] => {
    const names: string[] = [];
    tree.forEachChild(node, (name) => names.push(name));
    return names;
  };
  const get = reading((node) => ({ data: tree.dataOf(node), stat: statOf(node) }));
  return {
    get,
    exists: (path) => tree.get(path) === undefined ? Promise.resolve(null) : reading(statOf)(path),
    children: reading(namesOf),
    childrenWithStat: reading((node) => ({ children: namesOf(node), stat: statOf(node) })),
    getAcl: reading((node) => ({ acl: tree.aclShown(node), stat: statOf(node) })),
    countDescendants: reading((node) => tree.descendants(node)),
    getConfig: () => get("/zookeeper/config"),
  };
}
