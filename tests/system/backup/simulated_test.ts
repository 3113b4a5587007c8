// Backups in the simulator, through elections, restores and ensembles that are made anew.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { World } from "../../../lib/sim/world.ts";
import { MINUTE, playSeed, Story, type StoryOptions } from "../../support/backup_story.ts";
import { createPart, txnOf } from "../../support/data/tree_txns.ts";

/** An ensemble whose backup has ten writes in its log. */
function saved(options: StoryOptions = {}): Story {
  const story = new Story(new World(1), options);
  story.save();
  story.write(10);
  story.save();
  return story;
}

function assertHistories(story: Story, count: number, losses = []): void {
  story.save();
  assert.deepEqual(story.losses(), losses, story.log.join("\n"));
  assert.equal(story.ranges().length, count, story.log.join("\n"));
  assert.ok(story.check() > 10);
}

const ENSEMBLES: Record<string, StoryOptions> = {
  "zkpeer": {},
  "3.9": { kinds: ["3.9", "3.9", "3.9"] },
  "3.4": { kinds: ["3.4", "3.4", "3.4"], settings: { "digest.enabled": "false" } },
};

for (const [name, options] of Object.entries(ENSEMBLES)) {
  describe(`a backup of a simulated ${name} ensemble`, () => {
    it("keeps one history through elections, a stop and a power cut", () => {
      const story = saved(options);
      for (const end of [() => {}, () => story.stopBackup(), () => story.backup.crash()]) {
        end();
        story.elect();
        story.write(3);
        story.save();
      }
      assertHistories(story, 1);
    });

    for (const [zxid, writes] of [["an earlier", 5], ["the same", 10], ["a later", 20]]) {
      it(`begins a new history when a new ensemble has reached ${zxid} zxid`, () => {
        const story = saved(options);
        const { last } = story.ranges()[0];
        story.stopBackup();
        story.makeAnew();
        story.newClient();
        story.write(writes);
        assertHistories(story, 2, [2]);
        assert.match(story.log.join("\n"), /begins again.*address is not of another ensemble/);
        assert.deepEqual(story.ranges()[0].last, last);
      });
    }

    it("follows a new ensemble that has a lower epoch and no transaction", () => {
      const story = saved(options);
      story.elect();
      story.write(1);
      story.save();
      story.makeAnew();
      assertHistories(story, 2, [2]);
    });

    it("finds a loss although the new ensemble has passed the old epoch, until a restore", () => {
      const story = saved(options);
      story.stopBackup();
      story.makeAnew();
      for (let i = 0; i < 3; i++) story.elect();
      story.newClient();
      story.write(20);
      assertHistories(story, 2, [2]);
      const [good] = story.ranges();
      story.restore(good, good.last.zxid);
      assertHistories(story, 3);
    });

    for (const isAway of [false, true]) {
      it(`finds the loss of old volumes ${isAway ? "after its absence" : "at once"}`, () => {
        const story = saved(options);
        const putBack = story.copyFolders();
        story.write(1);
        story.save();
        if (isAway) story.stopBackup();
        putBack();
        story.elect();
        story.newClient();
        story.write(20);
        assertHistories(story, 2, [2]);
      });
    }

    it("finds no loss after a gap", () => {
      const settings = { ...options.settings, forceSnapshotSync: "true" };
      const story = saved({ ...options, settings });
      story.stopBackup();
      story.newClient(true);
      story.elect();
      story.write(20);
      story.client.stop();
      story.write(1);
      assertHistories(story, 2);
    });

    it("lets a running client connect after a restore, although it missed elections", () => {
      const story = saved(options);
      story.stopBackup();
      for (let i = 0; i < 3; i++) story.elect();
      story.write(1);
      const [range] = story.ranges();
      story.restore(range, range.last.zxid - 3n);
      story.write(1);
      assertHistories(story, 2);
    });
  });
}

describe("a simulated backup", () => {
  it("does not advise to move a data directory away when it cannot go back", () => {
    const story = new Story(new World(1), ENSEMBLES["3.9"]);
    story.write(10);
    story.save();
    story.makeAnew();
    story.save();
    assert.match(story.log.join("\n"), /the observer left .*cannot go back/);
    assert.doesNotMatch(story.log.join("\n"), /let the server copy/);
  });

  const SLOW_TICKS = { settings: { tickTime: "5000" } };
  const STALLS = [
    ["has no leader", /can be reached/, ({ cluster }) => cluster.nodes.forEach((n) => n.crash())],
    ["waits for its disk", /check the disk/, (story) => {
      story.backup.storage.hold();
      story.write(1);
    }],
  ];
  for (const [what, hint, stall] of STALLS) {
    it(`ends with an error when it ${what} for too long`, () => {
      const story = saved(SLOW_TICKS);
      stall(story);
      story.wait(9 * MINUTE);
      assert.ok(story.backup.isUp);
      story.wait(2 * MINUTE);
      assert.match(story.backup.faults.join(), /nothing could be saved for 10 min/);
      assert.match(story.backup.faults.join(), hint);
    });
  }

  it("continues a history that has only its snapshot", () => {
    const story = new Story(new World(1));
    story.save();
    story.stopBackup();
    story.write(12);
    assertHistories(story, 1);
  });

  it("keeps running beside an idle ensemble", () => {
    const story = saved(SLOW_TICKS);
    story.wait(12 * MINUTE);
    assertHistories(story, 1);
  });

  it("copies the leader's tree again when its own misses the digests", () => {
    const story = saved(SLOW_TICKS);
    const { tree } = story.backup.peer;
    tree.apply(txnOf(createPart("/stray"), { zxid: tree.lastZxid }), false);
    for (let i = 0; i < 3; i++) {
      story.write(1);
      story.wait(MINUTE / 2);
    }
    assertHistories(story, 2);
  });

  // In seeds 76 and 205, two histories differ only in their sessions.
  for (const seed of [1, 3, 76, 205]) {
    it(`offers only states that the ensemble had, seed ${seed}`, () => {
      assert.ok(playSeed(seed) > 0);
    });
  }
});
