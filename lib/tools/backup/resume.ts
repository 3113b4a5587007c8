// Finds where a backup continues. The observer starts with that state, so the leader sends only
// what came after it.

import { isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Trace } from "../../base/trace.ts";
import { type Bookmark, markAt, markOf } from "../feed/bookmark.ts";
import type { Disk } from "../../ports.ts";
import { LogReader } from "../../server/store/log/reader.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { decodeTxn } from "../../codec/txn/txn.ts";
import { type Range, rangesIn } from "./contents.ts";
import { historiesOf, logsOf } from "./histories.ts";
import { rebuildSteps } from "./rebuild.ts";
import { finishRemains } from "./remains.ts";

export interface Resumption {
  /** The newest state and its last transaction. Both are null if a new history must begin. */
  readonly tree: Tree | null;
  readonly mark: Bookmark | null;
  /** Why an existing history cannot be continued. */
  readonly why: string | null;
}

/** Works in steps, so that the caller can stop it. Faults: DISK, DISK_FULL. */
export function* resumeSteps(
  disk: Disk,
  backup: string,
  note: Trace["note"],
): Steps<Resumption> {
  finishRemains(disk, backup, note);
  const newest = historiesOf(disk, backup).at(-1);
  if (newest === undefined) return { tree: null, mark: null, why: null };
  try {
    const [range] = rangesIn(disk, newest.path);
    const tree = yield* rebuildSteps(disk, range.history, range.last.zxid, note);
    note("info", "backup", "going on", { after: hex(tree.lastZxid) });
    return { tree, mark: lastMark(disk, range), why: null };
  } catch (error) {
    if (!isFault(error) || error.code.startsWith("DISK")) throw error;
    const why = `the last state of the backup cannot be used: ${error.message}`;
    return { tree: null, mark: null, why };
  }
}

function lastMark(disk: Disk, { history, last }: Range): Bookmark {
  let before = last.zxid - 1n;
  // The transaction before the last one may be in the previous file.
  for (const { path } of logsOf(disk, history.files).slice(-2)) {
    const reader = new LogReader(disk, path);
    for (let record = reader.next(); record !== null; record = reader.next()) {
      if (record.zxid === last.zxid) return markOf(decodeTxn(record.entry), before);
      before = record.zxid;
    }
  }
  return markAt(last.zxid);
}
