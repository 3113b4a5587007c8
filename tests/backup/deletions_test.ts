// Which deletions form a run and a fall, by the rules of docs/protocol/accidents.md.

import assert from "node:assert/strict";
import { it } from "node:test";
import { gapsSince, lastFalls } from "../../lib/tools/backup/deletions.ts";
import { endsEarly } from "../../lib/tools/backup/gaps.ts";
import { placeOf } from "../../lib/tools/backup/place_of_state.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { filesOf, logName } from "../../lib/server/store/names.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/codec/txn/txn.ts";
import { treeAfter } from "../support/data/store_open.ts";
import {
  createPart,
  deletePart,
  errorPart,
  multiPart,
  openPart,
  setDataPart,
  txnOf,
} from "../support/data/tree_txns.ts";
import { Seeded } from "../support/generate.ts";
import { breakDisk, BUG, DISK_FAULT, logOf, numberOf, saved, zxidOf } from "./folders.ts";

const PARTS = {
  "-": (path) => [deletePart(path)],
  "+": (path) => [createPart(path, { type: OpCode.createContainer })],
  "@": (path) => [createPart(path, { cversion: 8 })],
  "=": (path) => [setDataPart(path, null, 1)],
  "~": (path) => [createPart(path, { ephemeral: true })],
  "!": (code) => [errorPart(-Number(code))],
  "*": (timeOut) => [openPart(Number(timeOut))],
  "#": (count) => Array(Number(count)).fill(deletePart("/q/0000000001")),
};

/**
 * A word is a session and its transaction: `a-/x` deletes, `a+/x` creates, `a=/x` sets,
 * `a#3` deletes three sequential znodes, and `a*30` begins the session. A number is a pause in ms.
 * `a~/x` creates an ephemeral, and `!101` is a part that failed. `|` begins a new log.
 * `a@/x` creates a znode, and thereby raises its parent's counter to 8.
 */
function logged(story: string) {
  const folder = saved("");
  let [zxid, time] = [0n, 1_000_000n];
  for (const log of story.split(" | ")) {
    const txns = [];
    for (const word of log.split(" ")) {
      const parts = [...word.matchAll(/([-+=#*~!@])([\w/]+)/g)].flatMap(([, op, on]) =>
        PARTS[op](on)
      );
      const part = parts.length === 1 ? parts[0] : multiPart(...parts);
      if (parts.length === 0) time += BigInt(word);
      else txns.push(txnOf(part, { zxid: ++zxid, time, session: BigInt(`0x${word[0]}`) }));
    }
    folder.disk.put(`/saved/version-2/${logName(txns[0].header.zxid)}`, logOf(txns));
  }
  return folder;
}

const runText = ({ session, isShared, first, last, count, top }) =>
  `${isShared ? "shared " : ""}${session.toString(16)} ${first}-${last}: ${count} ${top}`;

const placeIn = ({ disk, histories: [history] }, zxid, deletions = []) => {
  const tree = Object.assign(treeAfter([]), { lastZxid: BigInt(zxid) });
  return atOnce(placeOf(disk, { history, tree, path: "/", deletions }));
};

const RUNS = [
  ["a-/x 9000 b-/y-/z!102", "a 1-1: 1 /x"],
  ["a-/x a+/y!110 a-/z", "a 1-3: 2 /x"],
  ["b~/y a-/x 9000 b-/y", "a 2-2: 1 /x"],
  ["b~/y b-/y b=/x a-/x", "a 4-4: 1 /x"],
  ["b~/y a-/y a-/x", "a 3-3: 1 /x"],
  ["b~/y b-/y a+/y b-/y", "b 4-4: 1 /y"],
  ["a+/x a=/x a-/x+/y", "a 3-3: 1 /x"],
  ["a+/x-/x+/x-/x", ""],
  ["a-/x/y/z a-/x/long a=/x a-/x/y a-/x/w/z", "a 1-5: 4 /x/long"],
  ["a-/x/y a-/xy a+/z a-/x a-/w", "a 1-4: 2 /x", "/x"],
  ["a=/x-/y", "a 1-1: 1 /y"],
  ["a-/x 5000 a-/y | 5000 a-/z", "a 1-3: 3 /x"],
  ["a-/x 5001 a-/y", "a 1-2: 2 /x"],
  ["a-/x a+/z a-/y", "a 3-3: 1 /y, a 1-1: 1 /x"],
  ["a-/x b+/z a-/y", "a 1-3: 2 /x"],
  ["a-/x b-/y c-/z d#1", "shared d 1-4: 4 /x"],
  ["a-/x b-/y c-/z a#1", "shared a 1-4: 4 /x"],
  ["a-/x c+/z b-/y", "b 3-3: 1 /y, a 1-1: 1 /x"],
  ["a-/x c+/z b-/y a-/w", "shared a 1-4: 3 /x"],
  ["c#1 3000 a-/x 3000 b-/y", "shared b 1-3: 3 /x"],
  ["a#1 b-/x", "shared b 1-2: 2 /x"],
  ["a#1 b-/x 3000 a#1 3000 b-/y", "shared b 1-4: 4 /x"],
  ["a-/x-/y 6000 b-/z 6000 c#9", "shared c 1-3: 12 /x"],
  ["a-/x c+/z b-/y b+/y", "b 3-3: 1 /y, a 1-1: 1 /x"],
  ["a#1 a#99", "a 1-2: 100 /q/0000000001"],
  ["a#100", "a 1-1: 100 /q/0000000001"],
  ["a#2 a#1 a#1-/q a#1", "a 1-4: 6 /q"],
  ["a#2 a#2-/q", "a 1-2: 5 /q"],
  ["a-/x a-/y-/z", "a 1-2: 3 /x"],
  ["a-/x-/y+/z", "a 1-1: 2 /x"],
  // Names do not matter.
  ["a-/t/2147483647", "a 1-1: 1 /t/2147483647"],
  ["a-/t/2147483648 b-/t/4915100000", "shared b 1-2: 2 /t/2147483648"],
  ["c@/q/0000000007 a-/q/0000000007", "a 2-2: 1 /q/0000000007"],
  ["c@/d2026120100 c@/d2026120101 a-/d2026120100 b-/d2026120101", "shared b 3-4: 2 /d2026120100"],
  ["a-/x c@/d2026120100 b-/y", "b 3-3: 1 /y, a 1-1: 1 /x"],
  // A fall ends when the subtree is as large as before. Ephemerals do not fill it.
  ["a-/x-/y c+/z b-/w", "shared b 1-3: 3 /x"],
  ["a-/x-/y c+/z c+/v b-/w", "b 4-4: 1 /w, a 1-1: 2 /x"],
  ["a-/x c~/z b-/y", "shared b 1-3: 2 /x"],
  ["a-/x c+/q/0000000002 b-/y", "b 3-3: 1 /y, a 1-1: 1 /x"],
  ["a-/x c+/z c+/v-/z b-/y", "b 4-4: 1 /y, c 3-3: 1 /z, a 1-1: 1 /x"],
  ["a-/x-/y c+/z c+/v-/z b-/w", "shared b 1-4: 4 /x"],
  ["a#1-/x c+/z b-/y", "shared b 1-3: 3 /x"],
  ["a#1-/x c+/z c+/q/0000000002 b-/y", "b 4-4: 1 /y, a 1-1: 2 /x"],
  ["a#1-/x-/w c+/z c+/v b-/y", "shared b 1-4: 4 /x"],
  ["a-/x c+/z d#1 b-/y", "shared b 3-4: 2 /y, a 1-1: 1 /x"],
  // Or when clients have gone on writing for long enough.
  ["a-/x 999999999 b-/y", "shared b 1-2: 2 /x"],
  ["a-/x c=/z 599999 b-/y", "shared b 1-3: 2 /x"],
  ["a-/x c=/z 600000 b-/y", "b 3-3: 1 /y, a 1-1: 1 /x"],
  ["a-/x-/w c=/z c=/z 1199999 b-/y", "shared b 1-4: 3 /x"],
  ["a-/x-/w c=/z c=/v 600000 b-/y", "b 4-4: 1 /y, a 1-1: 2 /x"],
  [
    `a-/x c${[..."0123456789ab"].map((name) => `=/${name}`).join("")} 60000 b-/y`,
    "shared b 1-3: 2 /x",
  ],
  // A worker that goes on to newer znodes begins a new run.
  ["a-/x b+/y a-/y", "a 3-3: 1 /y, a 1-1: 1 /x"],
  ["a-/x-/z b+/y a-/y", "a 1-3: 3 /x"],
  ["a#1 40000 a#1 b+/q/0000000002 40000 a-/q/0000000002 a-/x", "a 1-5: 4 /x"],
  ["a#1 b+/q/0000000002 a-/q/0000000002 a-/x", "a 3-4: 2 /x, a 1-1: 1 /q/0000000001"],
];
for (const [story, runs, path = "/"] of RUNS) {
  it(`the finder sees ${runs || "no run"} in ${story}`, () => {
    const { disk, histories } = logged(story);
    assert.equal(atOnce(lastFalls(disk, histories, path)).falls.map(runText).join(", "), runs);
  });
}

// The state has no znodes. The last column names the logs that are too far away to be read.
const AROUND = [
  ["b~/y | b=/x | 90000 b-/y a-/x", 3, "a 4-4: 1 /x"],
  ["a#1 b=/x b-/x", 2, "shared b 1-3: 2 /x"],
  ["a-/x c+/z b-/y b+/y", 4, "b 3-3: 1 /y"],
  ["a#1 b-/x", 1, "shared b 1-2: 2 /x"],
  ["a-/x b=/x | b=/x a-/y", 1, "a 1-4: 2 /x"],
  ["a-/x 6000 b=/x b-/y b=/x", 4, "shared b 1-3: 2 /x"],
  ["a-/x c+/z b-/y a-/w b-/v", 3, "shared b 1-5: 4 /x"],
  ["a-/x c+/z b-/y a-/w b-/v", 4, "shared b 1-5: 4 /x"],
  ["a-/u | a-/v | a-/w | a-/x | a-/y | a-/z", 6, "a 1-6: 6 /u"],
  ["a-/x | b=/x | 5000 a-/y", 3, "a 1-3: 2 /x"],
  ["a-/x | b=/x | 60001 a-/y | 6000 b-/z | b-/w", 3, "shared b 1-5: 4 /x"],
  ["a-/x | b=/x | 60001 b=/x", 3, "a 1-1: 1 /x"],
  ["a-/x b+/x | b=/x 86400001 b=/x b=/x | b-/x", 2, "a 1-1: 1 /x", /log.6/],
  ["a-/x | b=/x | b=/x", 3, "a 1-1: 1 /x"],
  ["a-/x | b=/x | b=/x a-/y", 3, "a 1-4: 2 /x"],
];
for (const [story, zxid, expected, far = /^$/] of AROUND) {
  it(`the run around ${zxid} in ${story} is ${expected}`, () => {
    const folder = logged(story);
    breakDisk(folder.disk, "read", far, BUG);
    const { lacked: run } = placeIn(folder, zxid);
    assert.equal(run && runText(run), expected);
  });
}

// The files, and the transaction before each gap.
const GAPS = [
  ["s0 1-4 s4 5-9 s9 s10 11-14 s11 s14", ""],
  ["s3 5-9", ""],
  ["s5", ""],
  ["s0 1-4:bad1", "none"],
  ["s0 1-4 6-9", "4"],
  ["s0 1-9 12-14", "9"],
  ["s0 1-4 s10", "4"],
  ["s0:old 1-4:old s10:old", "4"],
  ["s0 1-9 s10", ""],
  ["s0 1-4 s10:bad", ""],
  ["s0 1-3 s6 7 s10", "3 7"],
  [["s0 1-4 toZxid=5"], "4"],
  [["s0 1-4 toZxid=4"], ""],
  [["s4 toZxid=5"], "none"],
  [["s4 toZxid=4"], ""],
  ["s0 1-5:cut", ""],
  ["s0 1-5:bad4 4-9 11-14", ""],
  ["s0 1-6 s4 3-9 s5", ""],
  ["s0:old 1-4:old s4:old s11:old 11-14:old", ""],
  ["s0:old 1-4:old 11-14", ""],
  ["s0 1-9:other5 11-14:other11", ""],
  ["1-4 s10 11-14", ""],
  [["s0 1-4", "s6 7-9 11"], "4"],
  [["s0 1-4 11", "s0 1-7 11"], "4 11 7"],
];
for (let last = 1; last < 9; last++) {
  for (const files of [`1-9:bad${last + 1}`, `1-${last} s${last + 1}`, `1-${last} s9`]) {
    GAPS.push([files, `${last}`], [`${files} 11-14`, `${last}`]);
  }
  GAPS.push([`s0 1-${last} s10 11-14`, `${last}`], [`s0 1-${last} 11-14`, `${last}`]);
}

function gapsIn({ disk, histories }, isFromRun = false): string {
  const { falls: [run], stops } = atOnce(lastFalls(disk, histories, "/"));
  const gaps = atOnce(gapsSince(disk, stops, isFromRun ? run : null));
  return gaps.map(({ last }) => last ? numberOf(last.zxid) : "none").join(" ");
}

for (const [files, expected] of GAPS) {
  it(`the finder sees ${expected ? `a gap after ${expected}` : "no gap"} in ${files}`, () => {
    assert.equal(gapsIn(saved(files)), expected);
  });
}

// The last column has the gaps that can hide a part of the run, or a later run.
const HIDING = [
  ["a=/x | a=/x | a*30 5000 a-/x", "1"],
  ["a=/x | a=/x | a*30 5001 a-/x", "1"],
  ["a=/x | a=/x | a*30 86400000 a-/x", "1"],
  ["a=/x | a=/x | a*30 86400001 a-/x", ""],
  ["a=/x | a=/x | a=/x 60000 a-/x", "1"],
  ["a=/x | a=/x | a=/x 60001 a-/x", "1"],
  ["a=/x | a=/x | a*30 a-/x a-/y 9000 a-/z", "1"],
  ["a=/x | a=/x | a=/x 5000 a-/x", "1"],
  ["a-/x | a-/y | a-/z", "1"],
  ["a-/x 9000 a=/x | a=/x | 9000 a=/x", "2"],
];
for (const [story, expected] of HIDING) {
  it(`the finder names ${expected ? "the" : "no"} lost second log of ${story}`, () => {
    const folder = logged(story);
    const [, second] = filesOf(folder.disk, "/saved/version-2", "log");
    folder.disk.remove(second.path);
    assert.equal(gapsIn(folder, true), expected);
  });
}

it("the finder names the gaps of the day before the last run", () => {
  const gaps = [86_391_000, 86_391_001].map((ms) => {
    const folder = logged(`a=/x | a-/y | b=/x ${ms} b=/x | a-/z | 9000 a-/x`);
    for (const name of ["log.2", "log.5"]) folder.disk.remove(`/saved/version-2/${name}`);
    return gapsIn(folder, true);
  });
  assert.deepEqual(gaps, ["1 4", "4"]);
});

// Each stop has the time at which the files resume. The last fall begins after two days.
const DAY = 86_400_000;
const STOPS = [
  ["a gap that ends a day before the fall", [["gap", DAY], ["end"]], "gap"],
  ["a gap that ends earlier", [["gap", DAY - 1], ["end"]], ""],
  ["an early gap before a late one", [["gap", DAY - 1], ["gap", DAY], ["end"]], "gap"],
  ["a gap at the end of the files", [["gap"]], "gap"],
  ["the start of a later history a day before the fall", [["start", DAY], ["end"]], "start"],
  ["an earlier start of that history", [["start", DAY - 1], ["end"]], ""],
  ["the start of the first history", [["start", DAY, 0], ["end"]], ""],
  ["a history that follows a day before the fall", [["end"], ["start", DAY], ["end"]], "end"],
  ["a history that follows earlier", [["end"], ["start", DAY - 1], ["end"]], ""],
  ["files without a stop", [], ""],
];
for (const [what, rows, named] of STOPS) {
  it(`the finder names ${named ? `the ${named}` : "nothing"} for ${what}`, () => {
    const { disk, histories } = saved(["", ""]);
    const stops = rows.map(([kind, until = Infinity, at = 1]) => {
      const next = until === Infinity ? null : { zxid: 5n, time: until };
      return { kind, until, next, last: null, history: histories[at] };
    });
    const gaps = atOnce(gapsSince(disk, stops, { from: 2 * DAY }));
    assert.equal(gaps.map(({ kind }) => kind).join(), named);
  });
}

it("the finder names a fall that deleted within a minute before a gap", () => {
  const open = [60_000, 60_001].map((ms) => {
    const { disk, histories } = logged(`a-/x ${ms} b=/y | b=/y | b=/y`);
    disk.remove("/saved/version-2/log.3");
    const { stops } = atOnce(lastFalls(disk, histories, "/"));
    return stops.find(({ kind }) => kind === "gap").open.map(runText);
  });
  assert.deepEqual(open, [["a 1-1: 1 /x"], []]);
});

it("the finder shows the last fall before the largest, and each once", () => {
  const { disk, histories } = logged("a-/x a+/x a-/x-/y a+/x+/y a-/x a+/x a-/x");
  const { falls, more } = atOnce(lastFalls(disk, histories, "/"));
  assert.deepEqual([falls.map(({ first }) => Number(first)), more], [[7, 3, 5, 1], 0]);
});

it("the first run after a state is the one that begins first, whichever ends first", () => {
  for (const end of ["b+/v", "c+/v"]) {
    assert.equal(placeIn(logged(`a=/x b-/x a+/v c-/y ${end}`), 1).later.first, 4n);
  }
});

it("the finder does not hide a fault of the disk while it checks the end of the logs", () => {
  for (const error of [DISK_FAULT, BUG]) {
    const { disk, histories } = saved("s0 1-4 s10");
    const { stops } = atOnce(lastFalls(disk, histories, "/"));
    breakDisk(disk, "read", /log/, error);
    assert.throws(() => atOnce(endsEarly(disk, stops.at(-1))), error);
  }
});

// The first log is lost, and the state is its last transaction, which was a deletion.
const FROM_HOLE = [
  "a=/x | a-/x a-/y",
  "a=/x | b=/x 5000 a-/x",
  "a=/x | b=/x 5001 a-/x",
  "a=/x | a*30 a-/x a-/y",
  "a=/x | b*30 a-/x",
  "a=/x | a*30 a-/x b*30 b-/y",
  "a=/x | a#1 a#1",
  "a=/x | a#1 4000 a#1 | 4000 a#1 | 4000 a-/q",
];
for (const story of FROM_HOLE) {
  it(`a session that is older than the logs may have deleted before them: ${story}`, () => {
    const { disk, histories: [history] } = logged(story);
    disk.remove("/saved/version-2/log.1");
    const paths = ["/x", "/y", "/q", "/q/0000000001", "/old"];
    const parts = [
      ...paths.map((path, at) => createPart(path, { cversion: at + 1 })),
      deletePart("/old"),
    ];
    const txns = parts.map((part, at) => txnOf(part, { zxid: BigInt(at - 4), time: 1_000_000n }));
    const saved = { history, tree: treeAfter(txns), path: "/", deletions: [1n] };
    const { isAfterGap, lacked } = atOnce(placeOf(disk, saved));
    assert.deepEqual([isAfterGap, lacked], [!story.includes("a*30"), null]);
  });
}

it("a fall keeps its first run, its last, and the largest between them", () => {
  const { disk, histories } = logged("1#1 2#1 3#9 4#2 5#8 6#1 7#7 8#6 9#1");
  const [{ runs, runCount }] = atOnce(lastFalls(disk, histories, "/")).falls;
  assert.deepEqual([runs.map(({ session }) => session).join(" "), runCount], ["1 3 5 7 8 9", 9]);
});

// The model knows which epochs it has cut short. Each transaction creates a znode.
for (let seed = 0; seed < 40; seed++) {
  it(`the finder names exactly the epochs that lack their end, with seed ${seed}`, () => {
    const random = new Seeded(seed);
    const folder = saved("s0");
    const [tree, cut] = [treeAfter([]), []];
    for (let epoch = 0, count = 0; epoch < 6; epoch++) {
      const txns = Array.from({ length: 2 + random.below(5) }, (_, at) => {
        const part = createPart(`/${++count}`, { cversion: count });
        const txn = txnOf(part, { zxid: zxidOf(10 * epoch + at + 1) });
        tree.apply(txn, false);
        const digest = { version: DIGEST_VERSION, treeDigest: tree.digest() };
        return makeTxn(txn.header, txn.body, digest);
      });
      const isCut = epoch < 5 && random.below(3) === 0;
      const kept = isCut ? txns.slice(0, 1 + random.below(txns.length - 1)) : txns;
      folder.disk.put(`/saved/version-2/${logName(txns[0].header.zxid)}`, logOf(kept));
      if (!isCut) continue;
      // As a Java member does, it catches up by a snapshot at the start of the next epoch.
      cut.push(numberOf(kept.at(-1).header.zxid));
      tree.lastZxid = zxidOf(10 * epoch + 10);
      SnapshotWriter.writeNow(folder.disk, "/saved/version-2", tree, { digest: true });
    }
    assert.equal(gapsIn(folder), cut.join(" "));
  });
}

it("the finder shows the last five falls and the largest, and counts the others", () => {
  const { disk, histories } = logged(`a-/x-/y a+/x+/y${" a-/x a+/x".repeat(8)}`);
  const { falls, more } = atOnce(lastFalls(disk, histories, "/"));
  assert.deepEqual([falls.map(({ first }) => Number(first)), more], [[17, 1, 15, 13, 11, 9], 3]);
});

it("the finder pauses now and then in a long log", () => {
  const { disk, histories } = logged("a=/x" + " a=/x".repeat(5000));
  assert.equal([...lastFalls(disk, histories, "/")].length, 1);
});
