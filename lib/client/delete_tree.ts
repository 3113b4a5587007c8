// Deletes a znode with everything below it. It lists the whole subtree first, so a znode that the
// client may not list stops it before the first delete.

import { ErrorCode } from "../codec/txn/opcodes.ts";
import { pipelined } from "./async/pipeline.ts";
import type { Connection } from "./connection.ts";
import { isZkError, nullOn, ZkError } from "./errors.ts";
import { getChildren, remove } from "./requests.ts";
import { retried } from "./retry.ts";
import { levelsOf } from "./subtree.ts";

/** How often the work begins again because others have created children meanwhile. */
const ROUNDS_MAX = 10;

/** Resolves to the number of deletes that the server has confirmed. */
export async function deleteTree(
  connection: Connection,
  top: string,
  signal?: AbortSignal,
): Promise<number> {
  if (["/", "/zookeeper"].includes(connection.root.outer(top))) {
    throw new ZkError(ErrorCode.BADARGUMENTS, top, "this znode cannot be deleted", "delete");
  }
  await connection.connected(signal);
  const sent = <T>(ask: () => Promise<T>): Promise<T> =>
    retried(connection, ask, { signal, isBounded: true });
  const list = (path: string): Promise<string[] | null> =>
    nullOn(sent(() => getChildren(connection, path, { signal })), ErrorCode.NONODE);
  let count = 0;
  for (let round = 1;; round++) {
    try {
      for (const level of (await levelsOf(top, list)).reverse()) {
        await pipelined(level, async (path) => {
          if (await sent(() => remove(connection, path, signal))) count += 1;
        });
      }
      return count;
    } catch (error) {
      if (round === ROUNDS_MAX || !isZkError(error, ErrorCode.NOTEMPTY)) throw error;
    }
  }
}
