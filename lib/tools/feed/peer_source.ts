// An unlisted observer (peer/unlisted_observer), as the source of a feed.

import { assert } from "../../base/assert.ts";
import type { Peer } from "../../server/peer/peer.ts";
import type { Disk } from "../../ports.ts";
import { keptLog } from "./kept_log.ts";
import { askMissed } from "./missed.ts";
import type { Source } from "./source.ts";

/** `peer` has started on `disk`. */
export function sourceOf(peer: Peer, disk: Disk): Source {
  const { unlistedObserver } = peer;
  assert(unlistedObserver !== null, "the source of a feed is an unlisted observer");
  return {
    get tree() {
      return peer.tree;
    },
    get epoch() {
      return unlistedObserver.epoch;
    },
    get isReceiving() {
      return peer.replica.isStale;
    },
    get missesDigest() {
      return peer.replica.missesDigest;
    },
    kept: (after, upTo) => keptLog(disk, peer.store.dirs.logs, after, upTo),
    askMissed(after, extent, done) {
      const clock = peer.newClock();
      const side = unlistedObserver.sideLink(after);
      if (side !== null) return askMissed(after, extent, side, clock, done);
      clock.wakeAt(clock.now().mono, () => done({ kind: "failed", why: "there is no leader" }));
      return { close: () => clock.wakeAt(null, () => {}) };
    },
    askSnapshot: (why) => unlistedObserver.askSnapshot(why),
    fellBehind: (why, isReady) => unlistedObserver.fellBehind(why, isReady),
  };
}
