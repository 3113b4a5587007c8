// setWatches: a client that reconnects sends its watches and the newest zxid it has seen. It gets
// the events that it missed, and the other watches are set again (client.md 6.4).
//
// Must agree with Java's DataTree.setWatches of 3.9.6.

import type { Zxid } from "../../base/ids.ts";
import type { Znode } from "./nodes.ts";
import type { Tree } from "./tree.ts";
import { EventType, NULL_PATH, type Watcher, WatchMode } from "./watches.ts";

/** The lists of setWatches as a client sent them. The last two are only filled by setWatches2. */
export interface WatchLists {
  readonly dataWatches: PathList;
  readonly existWatches: PathList;
  readonly childWatches: PathList;
  readonly persistentWatches: PathList;
  readonly persistentRecursiveWatches: PathList;
}
type PathList = readonly (string | null)[] | null;

/** The zxid of events that no transaction caused. */
const NO_ZXID = -1n;

/**
 * Sends the events before the reply, in the order of the lists. A missed change of a znode that the
 * client may not read gives no event and no watch. A deleted znode has no access list to check.
 * Returns false when a list is null or contains a null path that must be looked up, and stops
 * there.
 */
export function setWatches(
  tree: Tree,
  watcher: Watcher,
  relativeZxid: Zxid,
  lists: WatchLists,
): boolean {
  const { data, child } = tree.watches;
  const missed = (type: EventType, path: string, node: Znode): void => {
    if (watcher.canRead(tree.acl(node))) watcher.notify(type, path, NO_ZXID);
  };
  if (lists.dataWatches === null) return false;
  for (const path of lists.dataWatches) {
    if (path === null) return false;
    const node = tree.get(path);
    if (node === undefined) watcher.notify(EventType.NodeDeleted, path, NO_ZXID);
    else if (tree.mzxidOf(node) > relativeZxid) {
      missed(EventType.NodeDataChanged, path, node);
    } else data.add(path, watcher, WatchMode.standard);
  }
  if (lists.existWatches === null) return false;
  for (const path of lists.existWatches) {
    if (path === null) return false;
    const node = tree.get(path);
    if (node !== undefined) missed(EventType.NodeCreated, path, node);
    else data.add(path, watcher, WatchMode.standard);
  }
  if (lists.childWatches === null) return false;
  for (const path of lists.childWatches) {
    if (path === null) return false;
    const node = tree.get(path);
    if (node === undefined) watcher.notify(EventType.NodeDeleted, path, NO_ZXID);
    else if (tree.pzxidOf(node) > relativeZxid) {
      missed(EventType.NodeChildrenChanged, path, node);
    } else child.add(path, watcher, WatchMode.standard);
  }
  if (lists.persistentWatches === null) return false;
  for (const path of lists.persistentWatches) {
    data.add(path ?? NULL_PATH, watcher, WatchMode.persistent);
    child.add(path ?? NULL_PATH, watcher, WatchMode.persistent);
  }
  if (lists.persistentRecursiveWatches === null) return false;
  for (const path of lists.persistentRecursiveWatches) {
    data.add(path ?? NULL_PATH, watcher, WatchMode.recursive);
  }
  return true;
}
