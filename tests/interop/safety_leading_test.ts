// A Java member that we have synced leads later, and syncs others from its own log. A fault in that
// log would spread: a write that no quorum had, or a gap where our snapshot was. Java uses its log
// for that only if the database is large compared with it; a setting removes that limit here.

import { describe } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";
import { Story, tell } from "../support/safety/safety.ts";
import { LOGGED, shared } from "../support/safety/pasts.ts";

const NO_LIMIT = ["-Dzookeeper.snapshotSizeFactor=0"];
const SNAP_ALWAYS = { SERVER_JVMFLAGS: "-Dzookeeper.forceSnapshotSync=true" };
const ours = { kind: OURS, past: shared };

const each = (...sids: number[]) =>
  sids.map((sid) => ({ sid, title: `server ${sid} has all writes and nothing else` }));

for (const release of rows(["3.6.4", "3.9.6", "3.10.0"], ["3.9.6"])) { // a leader of 3.4 does not send from its disk
  const skip = javaUnavailable(release) ?? false;

  describe(
    `after a ${release} member with a lost write returned and became leader`,
    { skip },
    () => {
      tell({
        lay: () =>
          Story.lay([ours, ours, { kind: release, past: LOGGED.past }], ["/a"], {
            jvmArgs: NO_LIMIT,
          }),
        run: async (story) => {
          await story.start(1, 2);
          await story.start(3);
          await story.end(1);
          await story.write([2], "/without-1");
          await story.end(2);
          await story.start(1);
          await story.isLedBy(3);
          await story.start(2);
          await story.write([1, 2, 3], "/after");
          await story.restart(1, 2, 3);
        },
        rows: each(1, 2, 3),
      });
    },
  );

  describe(`after a ${release} member with a gap in its log became leader`, { skip }, () => {
    tell({
      lay: () =>
        Story.lay([ours, ours, ours, { kind: release, past: shared }, ours], ["/a"], {
          jvmArgs: NO_LIMIT,
          env: SNAP_ALWAYS,
          settings: { syncLimit: "8" }, // 4 waits this long for 5, which refuses the gap
        }),
      run: async (story) => {
        await story.start(1, 2, 3);
        await story.write([1], "/in-the-hole");
        await story.start(4);
        await story.write([1], "/behind-it");
        await story.end(1, 2);
        await story.start(5); // it is behind, and with 3 and 4 it makes a quorum
        await story.isLedBy(4);
        await story.write([3, 4, 5], "/after");
        await story.start(1, 2);
        await story.restart(1, 2, 3, 4, 5);
      },
      rows: each(1, 2, 3, 4, 5),
    });
  });

  describe(`after a ${release} server became leader on a folder of ours that began with a SNAP`, {
    skip,
  }, () => {
    const away = { kind: release, isObserver: true, past: shared };
    tell({
      lay: () =>
        Story.lay([ours, ours, { kind: OURS, past: LOGGED.past }, away], ["/a"], {
          jvmArgs: NO_LIMIT,
          env: SNAP_ALWAYS,
        }),
      run: async (story) => {
        await story.start(1, 2);
        await story.write([1], "/without-3");
        await story.start(3);
        await story.write([3], "/with-3"); // so that 3 has it when it ends
        await story.end(1, 2);
        await wait(200); // 3 may have applied the end of a session before it logged it
        await story.end(3);
        story.become(release, 1, 3);
        await story.start(1, 3);
        await story.isLedBy(3);
        await story.start(4); // it was away all the time: 3 sends it what its log has
        await story.write([1, 3], "/after");
        await story.restart(1, 3, 4);
      },
      rows: each(1, 3, 4),
    });
  });
}
