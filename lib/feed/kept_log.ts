// Reads transactions from the observer's own data folder, for a reader that does not have them yet
// because it was too slow or names an older zxid.

import { Fault, isFault } from "../base/errors.ts";
import { counterOf, hex, type Zxid } from "../base/ids.ts";
import type { Disk } from "../ports.ts";
import { LogHistory } from "../store/log/history.ts";
import { filesFrom, filesOf, LOG } from "../store/names.ts";
import { decodeTxn, type Txn } from "../txn/txn.ts";

/**
 * The transactions above `after`, up to `upTo`. Null if the log begins after them. `damaged` is
 * called if the log cannot be read to the end; no further transaction may follow then.
 */
export function keptLog(
  disk: Disk,
  dir: string,
  after: Zxid,
  upTo: Zxid,
  damaged: (why: string) => void,
): Iterator<Txn> | null {
  const files = filesFrom(filesOf(disk, dir, LOG), after);
  const log = new LogHistory(disk, files, after, { allowGaps: false, note: () => {} });
  const next = (): Txn | Fault | null => {
    try {
      const record = log.next();
      return record === null ? null : decodeTxn(record.entry.slice());
    } catch (error) {
      if (isFault(error)) return error;
      throw error;
    }
  };
  const first = next();
  return first === null || first instanceof Fault ? null : (function* () {
    let last = after;
    for (let txn: Txn | Fault | null = first; txn !== null; txn = next()) {
      if (txn instanceof Fault) return damaged(txn.message);
      if (txn.header.zxid > upTo) return;
      last = txn.header.zxid;
      yield txn;
    }
    // The zxid at which an epoch begins belongs to no transaction.
    if (last < upTo && counterOf(upTo) !== 0n) {
      damaged(`the log in ${dir} ends at ${hex(last)}, before ${hex(upTo)}`);
    }
  })();
}
