// Syncs with Java servers that do not go the direct way: commits that come from our log on disk
// (quorum.md 6.12), and members whose previous sync was never finished (quorum.md 6.11).

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { rows } from "../support/rows.ts";
import { founded, PASTS, shared, unloggedSnapshot } from "../support/safety/pasts.ts";
import { Story, tell } from "../support/safety/safety.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";
import { eventually } from "../support/until.ts";

const each = (...sids) =>
  sids.map((sid) => ({ sid, title: `server ${sid} has all writes and nothing else` }));

for (const kind of rows(["3.4.14", "3.6.4", "3.9.6", "3.10.0"], ["3.6.4"])) {
  const skip = javaUnavailable(kind) ?? false;

  describe(`after learners of ${kind} caught up from our log under writes`, { skip }, () => {
    tell({
      lay: () =>
        Story.lay([{ kind, weight: 0 }, { kind: OURS }, { kind, isObserver: true }], [], {
          env: { SERVER_JVMFLAGS: "-Dzookeeper.testingonly.backlogBytes=1" },
        }),
      run: async (story) => {
        await story.start(2);
        // The SNAP takes many turns.
        for (let i = 0; i < 12; i++) await story.write([2], `/n${i}`, new Uint8Array(900_000));
        await story.write([2], "/busy");
        const client = story.made.client([2]);
        let hasJoined = false;
        const joined = story.start(1, 3).finally(() => hasJoined = true);
        while (!hasJoined) await Promise.all([client.set("/busy", new Uint8Array(100)), wait(5)]);
        await joined;
        const log = story.made.server(2).log();
        for (const sid of [1, 3]) assert.match(log, RegExp(`from the log on disk .*sid=${sid}`));
        assert.equal(log.match(/Synchronizing with Learner/g).length, 2);
        await story.write([1], "/after");
        await story.restart(1);
      },
      rows: each(1, 2, 3),
    });
  });

  describe(`after a founding leader cut the log of a member of ${kind} and died`, { skip }, () => {
    tell({
      lay: () =>
        Story.lay([{ ...PASTS[2], kind }, { kind: OURS }, { kind: OURS, past: founded }], ["/a"]),
      run: async (story) => {
        await story.made.start(1, 3);
        await story.said(3, /comes back for a snapshot/);
        await story.restart(3);
        await story.write([1], "/after");
      },
      rows: each(1, 3),
    });
  });

  /** Server 1 has only the SNAP of a leader that was never established. Server 2 leads without it. */
  const layUnloggedSnapshot = (leader) =>
    Story.lay([
      { kind, past: unloggedSnapshot },
      { kind: leader, past: founded },
      { kind: leader, past: founded },
    ], ["/a"]);
  // 3.4 does not end, but connects again.
  const ends = kind !== "3.4.14";
  const failsAtTrunc = async (story, times) => {
    if (!story.made.isRunning(1)) await story.made.start(1);
    if (!ends) return story.said(1, RegExp(`(No log files found to truncate[^]*?){${times}}`));
    await eventually(() => !story.made.isRunning(1), "server 1 ends", { limitMs: 90_000 });
    assert.equal(story.made.server(1).exit().code, 13);
  };

  describe(
    `after a member of ${kind} failed at our TRUNC below its only snapshot`,
    { skip },
    () => {
      tell({
        lay: () => layUnloggedSnapshot(OURS),
        run: async (story) => {
          await story.start(2, 3);
          await failsAtTrunc(story, 1);
          await (ends ? story.start(1) : story.serve(1));
          await story.write([1], "/after");
          // After a restart, 3.4 would have its old snapshot again (quorum.md 6.11).
          if (ends) await story.restart(1);
        },
        rows: each(1, 2),
      });
    },
  );

  describe(`after that member of ${kind} failed at each TRUNC of a Java leader`, { skip }, () => {
    tell({
      lay: () => layUnloggedSnapshot(kind),
      run: async (story) => {
        await story.start(2, 3);
        await failsAtTrunc(story, 1);
        await failsAtTrunc(story, 2);
      },
      rows: each(2),
    });
  });

  describe(`after we told a leader of ${kind} that our cuts are exact`, { skip }, () => {
    tell({
      lay: () => Story.lay([{ kind: OURS, past: shared }, { kind, past: founded }], ["/a"]),
      run: async (story) => {
        writeFileSync(join(story.made.seat(1).dataDir, "version-2", "acceptedEpoch"), "2");
        await story.start(1, 2);
        await story.isLedBy(2);
        await story.write([1], "/after");
      },
      rows: each(1, 2),
    });
  });
}
