// Many random stories of a backup in the simulator, and one with more writes than may wait.

import assert from "node:assert/strict";
import { it } from "node:test";
import { World } from "../../lib/sim/world.ts";
import { playSeed, Story } from "../support/backup_story.ts";

it("a backup offers only states that the ensemble had, in 300 seeds", () => {
  for (let seed = 1; seed <= 300; seed++) assert.ok(playSeed(seed) > 0);
});

it("a backup leaves the leader while 64 MiB wait for its disk, and continues without a gap", () => {
  const story = new Story(new World(1));
  story.save();
  story.backup.storage.hold();
  story.write(70, 1_000_000);
  assert.match(story.log.join("\n"), /left server.*disk of the backup is slower/);
  story.backup.storage.release();
  story.save();
  assert.equal(story.ranges().length, 1);
  assert.ok(story.check() > 70);
});
