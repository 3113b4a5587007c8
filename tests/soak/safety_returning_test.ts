// Java members return with a write that no quorum had, in each place where they keep their state:
// log, snapshots, and a log that begins after a snapshot. Our leader syncs them before or after its
// epoch is established. Then no member may have that write, however often it restarts.
//

import { describe } from "node:test";
import process from "node:process";
import { javaUnavailable, RECENT_RELEASES } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";
import { type Part, Story, tell } from "../support/safety/safety.ts";
import { founded, PASTS, shared } from "../support/safety/pasts.ts";

const RELEASES = ["3.4.14", "3.6.4", ...RECENT_RELEASES];
const skip = RELEASES.map((release) => javaUnavailable(release)).find(Boolean) ?? false;
/** The leader; a Java release shows what Java does in its place. */
const LEADS = process.env.SAFETY_LEADER ?? OURS;

/** Java servers alone print it, too, if a snapshot contains a write that was truncated. */
const DIGESTS = /Digests are not matching/;

/** Each past with each release; every other member is an observer. */
const returning = PASTS.flatMap((past, i) =>
  RELEASES.map((kind, j) => ({ ...past, kind, isObserver: (i + j) % 2 === 1 }))
);
const rows = returning.map(({ kind, isObserver, title }, i) => ({
  sid: i + 1,
  title: `${isObserver ? "an observer" : "a follower"} of ${kind} ${title}`,
}));
const back = rows.map(({ sid }) => sid);

describe("an established leader leaves no lost write in", { skip }, () => {
  const stayers: Part[] = [1, 2, 3].map(() => ({ kind: LEADS, past: shared }));
  const stay = stayers.map((_, i) => back.length + i + 1);
  tell({
    lay: () =>
      Story.lay([...returning.map((part) => ({ ...part, weight: 0 })), ...stayers], ["/a"]),
    run: async (story) => {
      await story.start(...stay);
      await story.start(...back);
      await story.write(stay, "/after");
      await story.restart(...back);
      await story.restart(...back, ...stay);
      await story.write(stay, "/at-the-end");
    },
    rows: [...rows, ...stay.map((sid) => ({ sid, title: `server ${sid}, which never had it` }))],
  });
});

for (const kind of RELEASES) {
  describe(`the leader dies after it has cut the log of a member of ${kind}, and`, { skip }, () => {
    tell({
      lay: () =>
        Story.lay([{ ...PASTS[2], kind }, ...[2, 3].map(() => ({ kind: LEADS, past: shared }))], [
          "/a",
        ]),
      run: async (story) => {
        await story.start(2, 3);
        const first = await story.made.leader();
        const next = first === 2 ? 3 : 2;
        await story.made.start(1);
        await story.said(first, /comes back for a snapshot/);
        await story.end(first);
        await story.serve(1);
        await story.write([next], "/after");
        await story.start(first);
        await story.restart(1);
      },
      rows: [
        { sid: 1, title: "it has no lost write under the next leader" },
        { sid: 2, title: "server 2 never had it" },
        { sid: 3, title: "server 3 never had it" },
      ],
    });
  });
}

describe("a leader that establishes its epoch leaves no lost write in", { skip }, () => {
  const founder = back.length + 2; // one before it is absent
  const voters = returning.filter(({ isObserver }) => !isObserver).length;
  tell({
    lay: () =>
      Story.lay([
        ...returning.map((part) => ({ ...part, weight: 1 })),
        { kind: OURS, weight: voters - 1 }, // so that no voter of the others can be missed
        { kind: LEADS, past: founded, weight: 1 },
      ], ["/a"]),
    run: async (story) => {
      await story.start(founder, ...back);
      await story.write([founder], "/after");
      await story.restart(...back);
      await story.restart(...back, founder);
      await story.write([founder], "/at-the-end");
    },
    // All of them are needed, so their snapshots are replaced only when they come back once more.
    rows: [
      ...rows.map((row) => ({ ...row, excuse: DIGESTS })),
      { sid: founder, title: "the leader, which never had it" },
    ],
  });
});

describe("a leader that establishes its epoch with one other voter leaves no lost write in", {
  skip,
}, () => {
  const voter = { ...PASTS[1], kind: RECENT_RELEASES[0] };
  tell({
    lay: () => Story.lay([voter, { kind: OURS }, { kind: LEADS, past: founded }], ["/a"]),
    run: async (story) => {
      await story.start(1, 3);
      await story.isLedBy(3);
      await story.write([1], "/after");
      await story.restart(1);
      await story.restart(1, 3);
    },
    rows: [
      { sid: 1, title: `a follower of ${voter.kind} ${voter.title}` },
      { sid: 3, title: "the leader, which never had it" },
    ],
  });
});
