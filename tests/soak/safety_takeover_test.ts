// A server of the other kind continues on a member's data folder, after an ordinary failure that
// the former server could handle. It must serve, and have the same data as all others.

import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe } from "node:test";
import { javaUnavailable, RECENT_RELEASES } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";
import { Story, tell } from "../support/safety/safety.ts";
import { shared } from "../support/safety/pasts.ts";
import { mountProblem, onSmallDisk } from "../support/servers/small_disk.ts";
import { until } from "../support/until.ts";

const RELEASES = ["3.4.14", "3.6.4", ...RECENT_RELEASES];
const skip = RELEASES.map((release) => javaUnavailable(release)).find(Boolean) ?? false;

/** What all have: a write of one epoch, and one of the next. */
function later(folder) {
  folder.create("/a").create("/b", 1n);
  return Promise.resolve(1n);
}

/** Java removed `/ghost` by a TRUNC, which cuts the log but no snapshot. */
const strays = (keep) => async (folder) => {
  const epoch = await later(folder);
  await folder.stray((other) => other.create("/a").create("/ghost"), keep);
  return epoch;
};

const FOLDERS = [
  { title: "with a snapshot of a write that was truncated", past: strays(1) },
  { title: "with half a snapshot of a write that was truncated", past: strays(0.5) },
];

for (const leading of [...RECENT_RELEASES, OURS]) {
  describe(`zkpeer continues on a folder of Java's under a leader of ${leading}`, { skip }, () => {
    const stayers = [1, 2, 3].map(() => ({ kind: leading, past: later }));
    const takers = FOLDERS.flatMap((folder) =>
      [false, true].map((isObserver) => ({ ...folder, isObserver, kind: OURS, weight: 0 }))
    );
    const back = takers.map((_, i) => i + 4);
    tell({
      lay: () => Story.lay([...stayers, ...takers], ["/a", "/b"]),
      run: async (story) => {
        await story.start(1, 2, 3);
        await story.start(...back);
        await story.write([1], "/after");
        await story.restart(...back);
        await story.restart(...story.made.sids);
      },
      rows: takers.map(({ isObserver, title }, i) => ({
        sid: i + 4,
        title: `as ${isObserver ? "an observer" : "a follower"}, ${title}`,
      })),
    });
  });
}

/** Three members of ours, one that fails, and Java servers that continue on its folder. */
const VICTIM = 4;
const heirs = RELEASES.map((kind, i) => ({ kind, isObserver: i === 1, weight: 0, sid: i + 5 }));
const heirSids = heirs.map(({ sid }) => sid);
const cast = [
  ...[1, 2, 3].map(() => ({ kind: OURS, past: shared })),
  { kind: OURS, weight: 0, past: shared },
  ...heirs,
];
const rows = heirs.map(({ sid, kind, isObserver }) => ({
  sid,
  title: `${kind} continues on its folder as ${isObserver ? "an observer" : "a follower"}`,
}));

async function inherit(story) {
  await story.start(...heirSids);
  await story.start(VICTIM);
  await story.write([1], "/after");
  await story.restart(...story.made.sids);
}

/** The bytes of its log that a server has written in an epoch, however long the file is. */
function loggedIn(epoch, folder) {
  return readdirSync(folder).filter((name) => name.startsWith(`log.${epoch}0000`))
    .reduce((sum, name) => sum + 512 * statSync(join(folder, name)).blocks, 0);
}

/** Blocks this process, so that it notices at once what another process does. */
function watchFor(condition) {
  const deadline = performance.now() + 60_000;
  const clock = new Int32Array(new SharedArrayBuffer(4));
  while (!condition()) {
    assert.ok(performance.now() < deadline, `${condition} did not come about`);
    Atomics.wait(clock, 0, 0, 1);
  }
}

describe(
  "zkpeer is killed while it logs a DIFF that leads into another epoch, and",
  { skip },
  () => {
    const PIECE = new Uint8Array(1_000_000);

    /**
     * Kills it between its first record of epoch 2 and the end of the DIFF; tries again if it is
     * late.
     */
    async function killInTime(made) {
      const { dataDir } = made.seat(VICTIM);
      const [folder, before] = [join(dataDir, "version-2"), join(dataDir, "before")];
      cpSync(folder, before, { recursive: true });
      for (let tries = 0; tries < 20; tries++) {
        await made.start(VICTIM);
        watchFor(() => loggedIn(2, folder) > PIECE.length);
        await made.kill(VICTIM);
        if (readFileSync(join(folder, "currentEpoch"), "utf8") === "1") return;
        rmSync(folder, { recursive: true });
        cpSync(before, folder, { recursive: true });
      }
      assert.fail("it was always killed too late");
    }

    tell({
      lay: () => Story.lay(cast, ["/a"]),
      run: async (story) => {
        await story.start(1, 2, 3);
        for (let i = 0; i < 40; i++) await story.write([1], `/x${i}`, PIECE);
        await killInTime(story.made);
        story.copyFolder(VICTIM, ...heirSids);
        await inherit(story);
      },
      rows,
    });
  },
);

describe("the disk of zkpeer is full when it begins a log, and", {
  skip: skip || mountProblem(),
}, () => {
  tell({
    lay: () => Story.lay(cast.map((part) => ({ ...part, past: undefined })), []),
    run: async (story) => {
      const { made } = story;
      const { dataDir } = made.seat(VICTIM);
      mkdirSync(dataDir, { recursive: true });
      await story.start(1, 2, 3);
      await story.write([1], "/a");
      await onSmallDisk(dataDir, "3m", async () => {
        await story.start(VICTIM);
        await story.restart(VICTIM); // up to date, so it begins no log
        const filler = join(dataDir, "filler");
        assert.throws(() => writeFileSync(filler, new Uint8Array(4 << 20)), { code: "ENOSPC" });
        await story.write([1], "/b");
        await until(() => !made.isRunning(VICTIM), "the end of the server with a full disk");
        rmSync(filler);
        story.copyFolder(VICTIM, ...heirSids);
      });
      story.copyFolder(heirSids[0], VICTIM);
      await inherit(story);
    },
    rows,
  });
});
