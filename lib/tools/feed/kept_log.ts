// Reads transactions from the observer's own data folder, for a reader that does not have them yet
// because it was too slow or names an older zxid.

import { isFault } from "../../base/errors.ts";
import { epochOf, type Zxid } from "../../base/ids.ts";
import type { Disk } from "../../ports.ts";
import { LogHistory } from "../../server/store/log/history.ts";
import { filesFrom, filesOf, LOG, SNAPSHOT } from "../../server/store/names.ts";
import { copyTxn, type Txn } from "../../codec/txn/txn.ts";

/**
 * The transactions above `after`, up to `upTo`. They end early where the log is damaged or may have
 * a gap: the leader may still have the rest. Null if there is none.
 */
export function keptLog(disk: Disk, dir: string, after: Zxid, upTo: Zxid): Iterator<Txn> | null {
  const txns = read(disk, dir, after, upTo);
  const first = txns.next();
  return first.done === true ? null : (function* () {
    yield first.value;
    yield* txns;
  })();
}

function* read(disk: Disk, dir: string, after: Zxid, upTo: Zxid): Generator<Txn, void> {
  try {
    const files = filesFrom(filesOf(disk, dir, LOG), after);
    const log = new LogHistory(disk, files, after, { allowGaps: false, note: () => {} });
    const snapshots = filesOf(disk, dir, SNAPSHOT).map(({ zxid }) => zxid);
    let last = after;
    for (let record = log.next(); record !== null && record.zxid <= upTo; record = log.next()) {
      const { zxid, entry } = record;
      if (epochOf(zxid) !== epochOf(last)) {
        // The end of an epoch may have been purged, or replaced by a leader's snapshot.
        const hasLast = last > after || log.hasStart || snapshots.includes(after);
        if (!hasLast || snapshots.some((snapshot) => last < snapshot && snapshot < zxid)) return;
      }
      if (zxid > last) yield copyTxn(entry);
      last = zxid;
    }
  } catch (error) {
    if (!isFault(error)) throw error;
  }
}
