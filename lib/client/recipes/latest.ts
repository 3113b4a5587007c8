// Streams of the latest data or children of one znode. They use only watches that fire once, so
// they work with every release.

import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { Queue, type Stream } from "../async/queue.ts";
import { nullOn } from "../errors.ts";
import { exists, type Read } from "../requests.ts";
import type { WatchType } from "../values.ts";
import { type Context, wasClosedByUser } from "./context.ts";

/**
 * Gives what `read` finds, or null while there is no such znode. A value with the same `keyOf` as
 * the previous one is left out. A slow loop gets only the newest value. `type` is the watch that `read`
 * sets.
 */
export function latest<T>(
  context: Context,
  path: string,
  type: WatchType,
  read: Read<T>,
  keyOf: (value: T) => unknown,
  signal?: AbortSignal,
): Stream<T | null> {
  const { connection, watches } = context;
  const values = new Queue<T | null>(signal);
  if (connection.isClosed) values.fail(connection.closedError(path, null));
  const { ended } = values;
  let lastKey: unknown;
  const look = async (watch: () => boolean): Promise<boolean> => {
    const asked = read(connection, path, { watch: watch(), signal: ended });
    const value = await nullOn(asked, ErrorCode.NONODE);
    // Only `exists` sets a watch on a missing znode.
    if (value === null && await exists(connection, path, { watch: watch(), signal: ended })) {
      return await look(watch);
    }
    const key = value === null ? null : keyOf(value);
    if (key !== lastKey) values.replaceAll(value);
    lastKey = key;
    return false;
  };
  connection.connected(ended)
    .then(() => watches.until(path, look, ended, type))
    .catch((error) => wasClosedByUser(context) ? values.finish() : values.fail(error));
  return values;
}
