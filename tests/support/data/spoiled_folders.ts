// A Java release writes a data directory. Each seed then adds, copies, renames, cuts, empties or
// removes files of it. A start and a restore must give at least what that release loads, or refuse
// and name a file. They may give an older state in silence only if no file has a newer one.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { historiesIn } from "../../../lib/tools/backup/histories.ts";
import { stateSteps } from "../../../lib/tools/backup/state.ts";
import { isFault } from "../../../lib/base/errors.ts";
import { atOnce } from "../../../lib/base/steps.ts";
import { LogReader } from "../../../lib/server/store/log/reader.ts";
import { Store } from "../../../lib/server/store/store.ts";
import { Tree } from "../../../lib/server/tree/tree.ts";
import { copyTxn } from "../../../lib/codec/txn/txn.ts";
import { freePorts, type JavaDist, prepare, runJava } from "../servers/java.ts";
import { clientOf, isSince, javaWrites, seenBy, seenIn, startJava } from "./data_dir.ts";
import { describe, kit, SeededRandom, storeOptions, treeOptions } from "./store_kit.ts";
import { newDisk } from "./store_open.ts";

type Files = Map<string, Uint8Array>;

const DIR = "/data/version-2";
const LOADER = fileURLToPath(new URL("LoadFolders.java", import.meta.url));
const ENDINGS = [".bak", ".fixed", ".tmp", ".old", ".1", "~", "-copy"];
const NAMES_A_FILE = /\/(log|snapshot)\.[0-9a-f]/;

/** Returns how often each outcome came. */
export async function spoilFolders(version: string, seeds: number): Promise<object> {
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-spoiled-"));
  try {
    const dist = await prepare(version);
    const { files, states } = await writtenBy(dist, dir);
    for (const [zxid, state] of [...states].filter((_, index) => index % 7 === 1)) {
      const { tree, said } = outcome(
        files,
        (disk, note) => restore(disk, note, { kind: "zxid", zxid }),
      );
      // Some releases begin without a snapshot, so their first states cannot be restored.
      if (tree === null) assert.ok(!files.has("snapshot.0"), said);
      else assert.equal(stateOf(tree), state, `restored to ${zxid.toString(16)}`);
    }
    const cases = Array.from({ length: seeds }, (_, seed) => spoiled(files, seed));
    const loaded = await loadedBy(dist, dir, cases.map(({ files }) => files));
    const hasEnds = isSince(dist, "3.6.0");
    const counts = { whole: 0, older: 0, refused: 0, likeJava: 0, mixed: 0 };
    for (const [seed, { files: left, story }] of cases.entries()) {
      for (const read of [start, restore]) {
        const result = outcome(left, read);
        const what = `${read.name}, seed ${seed}: ${story} in ${[...files.keys()]}\n${result.said}`;
        const verdict = judge(result, left, { states, hasEnds }, loaded[seed], what);
        const hasOnlyCopies = story.split(", ").every((step) => /^(copy|$)/.test(step));
        if (hasOnlyCopies) assert.equal(verdict, "whole", what);
        if (read === restore) assert.notEqual(verdict, "likeJava", what);
        counts[verdict] += 1;
      }
    }
    // Java chooses when it takes snapshots, so the shares differ from run to run.
    assert.ok(counts.whole > seeds / 2 && counts.refused > 0, JSON.stringify(counts));
    return counts;
  } finally {
    fs.rmSync(dir, { recursive: true, force: true });
  }
}

function judge({ tree, said }, files: Files, { states, hasEnds }, java, what: string) {
  if (tree === null) {
    // A file that is missing has no name, so these refusals name the folder.
    assert.ok(NAMES_A_FILE.test(said) || /no (snapshot|transaction log)/i.test(said), what);
    return "refused";
  }
  assert.ok(java === null || tree.lastZxid >= java.zxid, `Java has more; ${what}`);
  for (const name of files.keys()) {
    const isNewer = newestIn(files, name) > tree.lastZxid;
    assert.ok(!isNewer || said.includes(name), `${name} is passed over in silence; ${what}`);
  }
  if (stateOf(tree) === states.get(tree.lastZxid)) {
    return tree.lastZxid === [...states.keys()].at(-1) ? "whole" : "older";
  }
  if (!hasEnds && isMixedWithoutSign(tree, states)) return "mixed";
  // A member starts on a tree that mixes states, as Java's does. Its leader can complete it.
  assert.match(
    said,
    /the log ends before the snapshot|Digests are not matching/,
    `wrong tree; ${what}`,
  );
  return "likeJava";
}

/**
 * A snapshot before 3.6 does not say when it ended. A deletion, an access list or a session of that
 * time leaves no zxid in it, so only the lost log could tell.
 */
function isMixedWithoutSign(tree: Tree, states: Map<bigint, string>): boolean {
  const linesOf = (state: string) => new Set(state.split("\n"));
  const [found, wanted] = [stateOf(tree), states.get(tree.lastZxid) ?? ""].map(linesOf);
  const later = [...states].filter(([zxid]) => zxid > tree.lastZxid).map(([, s]) => linesOf(s));
  const hasSign = (line: string) => {
    const node = tree.get(line.split(" ")[0]);
    return node !== undefined &&
      [tree.mzxidOf(node), tree.pzxidOf(node)].some((zxid) => zxid > tree.lastZxid);
  };
  const isEarly = (line: string) => !hasSign(line) && later.some((state) => state.has(line));
  return [...found].every((line) => wanted.has(line) || isEarly(line)) &&
    [...wanted].every((line) => found.has(line) || later.some((state) => !state.has(line)));
}

function start(disk, note): Tree {
  const store = new Store({ ...kit(disk).ports, note }, storeOptions());
  return store.recover(treeOptions(note)).tree;
}

function restore(disk, note, target = { kind: "latest" }): Tree | null {
  const source = { kind: "folder", histories: historiesIn(disk, "/data") };
  return atOnce(stateSteps(disk, source, target, note)).tree ?? null;
}

/** The tree with all warnings, or the refusal. */
function outcome(files: Files, read): { tree: Tree | null; said: string } {
  let said = "";
  try {
    const tree = read(diskOf(files), (level, _area, text, detail) => {
      if (level !== "info") said += `${text} ${Object.values(detail ?? {})}\n`;
    });
    return { tree, said };
  } catch (error) {
    if (!isFault(error)) throw error;
    return { tree: null, said: error.message };
  }
}

function diskOf(files: Files) {
  const disk = newDisk();
  disk.makeDir(DIR);
  for (const [name, bytes] of files) disk.put(`${DIR}/${name}`, bytes.slice());
  return disk;
}

const zxidIn = (name: string): bigint => BigInt(`0x${/\.([0-9a-f]+)/.exec(name)?.[1]}`);

function* recordsIn(files: Files, name: string) {
  const reader = new LogReader(diskOf(new Map([[name, files.get(name)]])), `${DIR}/${name}`);
  for (let record = reader.next(); record !== null; record = reader.next()) yield record;
}

const newestIn = (files: Files, name: string): bigint =>
  [...recordsIn(files, name)].at(-1)?.zxid ?? zxidIn(name);

/** Without what each server sets itself: /zookeeper, and the form of the root's open list. */
const stateOf = (tree: Tree): string =>
  describe(tree).split("\n").filter((line) => !/^( |\/zookeeper|digest)/.test(line)).join("\n");

/** Two runs of a server, and its state after each transaction. With digests, they are two epochs. */
async function writtenBy(dist: JavaDist, dir: string) {
  const [quorum, election] = await freePorts(2);
  const member = { standaloneEnabled: "false", "server.1": `127.0.0.1:${quorum}:${election}` };
  const args = [
    "-Dzookeeper.snapCount=60",
    "-Dzookeeper.preAllocSize=8",
    "-Dzookeeper.forceSync=no",
  ];
  fs.mkdirSync(join(dir, "data"));
  fs.writeFileSync(join(dir, "data/myid"), "1");
  let seen = new Map();
  for (const round of [0, 1]) {
    const server = await startJava(dist, dir, args, isSince(dist, "3.6.0") ? member : {});
    try {
      const client = await clientOf(server);
      seen = await javaWrites(client, dist, round).then(() => seenBy(client))
        .finally(() => client.abandon());
    } finally {
      server.kill("SIGKILL");
      await server.exited;
    }
  }
  const names = fs.readdirSync(dir + DIR).filter((name) => /^(log|snapshot)\./.test(name))
    .sort((a, b) => Number(zxidIn(a) - zxidIn(b)));
  const files: Files = new Map(
    names.map((name) => [name, new Uint8Array(fs.readFileSync(join(dir, DIR, name)))]),
  );
  const tree = new Tree(treeOptions());
  const states = new Map([[0n, stateOf(tree)]]);
  for (const { zxid, entry } of names.flatMap((name) => [...recordsIn(files, name)])) {
    tree.apply(copyTxn(entry), false);
    states.set(zxid, stateOf(tree));
  }
  const ofClients = (all) => [...all].filter(([path]) => path.startsWith("/round"));
  assert.deepEqual(ofClients(seenIn(tree)), ofClients(seen));
  return { files, states };
}

/** Seed 0 changes nothing. Seed 1 adds an early copy of every file. */
function spoiled(original: Files, seed: number): { files: Files; story: string } {
  const random = new SeededRandom(seed);
  const pick = (list) => list[random.below(list.length)];
  const files = new Map(original);
  if (seed === 1) {
    for (const [name, bytes] of original) files.set(`${name}.bak`, bytes.slice(0, 500));
    return { files, story: "copy the beginning of each file" };
  }
  const story: string[] = [];
  for (let left = seed === 0 ? 0 : 1 + random.below(4); left > 0; left--) {
    const name = pick([...files.keys()].slice(pick([0, -4]))); // the newest files matter most
    const bytes = files.get(name);
    const ends = [...recordsIn(files, name)].map(({ end }) => end);
    const length = pick([random.below((ends.at(-1) ?? bytes.length) + 1), pick([16, ...ends])]);
    const copy = name + pick(ENDINGS);
    const added = `${pick(["log", "snapshot"])}.${
      (zxidIn(name) + BigInt(random.below(60))).toString(16)
    }`;
    const [text, change] = pick([
      [`add an empty ${added}`, () => files.set(added, new Uint8Array(0))],
      [`add noise as ${added}`, () => files.set(added, random.bytes(100))],
      [`copy to ${copy}`, () => files.set(copy, bytes)],
      [`copy ${length} bytes to ${copy}`, () => files.set(copy, bytes.slice(0, length))],
      [`rename to ${copy}`, () => files.set(copy, bytes).delete(name)],
      [`cut ${name} at ${length}`, () => files.set(name, bytes.slice(0, length))],
      [`empty ${name}`, () => files.set(name, new Uint8Array(0))],
      [`remove ${name}`, () => files.delete(name)],
    ]);
    change();
    story.push(text);
  }
  return { files, story: story.join(", ") };
}

/** What Java loads from each folder; null if it refuses. */
async function loadedBy(dist: JavaDist, dir: string, folders: readonly Files[]) {
  const paths = folders.map((files, index) => {
    const path = join(dir, String(index));
    fs.mkdirSync(join(path, "version-2"), { recursive: true });
    for (const [name, bytes] of files) fs.writeFileSync(join(path, "version-2", name), bytes);
    return path;
  });
  const jvmArgs = ["-Dzookeeper.extendedTypesEnabled=true"];
  const { stdout, stderr } = await runJava(dist, LOADER, [], { stdin: paths.join("\n"), jvmArgs });
  const results = [...stdout.matchAll(/^result (\S+)/gm)]
    .map(([, zxid]) => zxid === "refused" ? null : { zxid: BigInt(zxid) });
  assert.equal(results.length, folders.length, stderr.slice(-2000));
  assert.notEqual(results[0], null, "Java loads its own folder");
  return results;
}
