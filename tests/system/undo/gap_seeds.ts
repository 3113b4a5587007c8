// Generates an ensemble with one deleteall, saves it with gaps, and follows each hint of the finder.
// The judge knows the zxids of the deleteall. A state between two of them must not give exit code 0.

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hex } from "../../../lib/base/ids.ts";
import { hexOf, logName } from "../../../lib/server/store/names.ts";
import { SnapshotWriter } from "../../../lib/server/store/snapshot/writer.ts";
import { DIGEST_VERSION, makeTxn } from "../../../lib/codec/txn/txn.ts";
import { logOf } from "../../backup/folders.ts";
import { newDisk, treeAfter } from "../../support/data/store_open.ts";
import {
  createPart,
  deletePart,
  openPart,
  setDataPart,
  txnOf,
} from "../../support/data/tree_txns.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { Seeded } from "../../support/generate.ts";

const zxidOf = (txn) => txn.header.zxid;
const timeOf = (txn) => Number(txn.header.time);

/** The transactions, and the places of the first and the last deletion among them. */
function ensemble(random: Seeded) {
  const [tree, txns, deletions] = [treeAfter([]), [], []];
  let [zxid, time, version] = [1n << 32n, 1_800_000_000_000, 0];
  const elections = random.pick([6, 1000]);
  const commit = (part, session = 1n) => {
    if (txns.length > 0 && random.below(elections) === 0) zxid = (zxid >> 32n) + 1n << 32n;
    const txn = txnOf(part, { zxid: ++zxid, time: BigInt(++time), session });
    tree.apply(txn, false);
    const digest = { version: DIGEST_VERSION, treeDigest: tree.digest() };
    txns.push(makeTxn(txn.header, txn.body, digest));
  };
  const create = (path) => {
    const parent = tree.get(path.replace(/\/[^/]*$/, ""));
    commit(createPart(path, { cversion: tree.createdChildren(parent) + 1 }));
  };
  const work = () => commit(setDataPart("/app", null, ++version));
  const rest = () => {
    for (let count = 0; count < 3; count++, time += 6000) work();
  };
  const doomed = Array.from({ length: 10 }, (_, at) => `/app/${at % 2}/n${at}`).sort();
  for (const path of ["/app", "/app/0", "/app/1", "/app/0/old", ...doomed]) create(path);
  const filled = txns.length;
  commit(deletePart("/app/0/old"));
  work();
  time += 25 * 3_600_000;
  rest();
  const style = random.pick(["one session", "a session each", "beside a producer"]);
  if (style !== "beside a producer") doomed.splice(5, 0, "/app/0");
  const paceMs = random.pick([1, 1500, 4900]);
  const stallAt = style === "one session" ? 1 + random.below(12) : -1;
  for (const [at, path] of doomed.entries()) {
    const session = BigInt(style === "a session each" ? 2 + at : 2);
    if (at === 0 || session > 2n) commit(openPart(30_000), session);
    deletions.push(txns.length);
    commit(deletePart(path), session);
    if (style === "beside a producer") create(`${path}-new`);
    time += at === stallAt ? 5001 + random.below(50_000) : random.below(paceMs);
    for (let count = random.below(3); count > 0; count--) work();
  }
  rest();
  return {
    txns,
    filled,
    isLoop: style === "a session each",
    deletions,
    first: deletions[0],
    last: deletions.at(-1),
  };
}

/** Saves the transactions from `from` to before `to`, and the state to which they apply. */
export function save(folder: string, txns, [from, to]: number[], random: Seeded): void {
  const files = join(folder, "version-2");
  fs.mkdirSync(files, { recursive: true });
  const [disk, tree] = [newDisk(), treeAfter(txns.slice(0, from))];
  // A new leader names its snapshot after its epoch.
  if (from > 0) tree.lastZxid = zxidOf(txns[from]) - 1n;
  SnapshotWriter.writeNow(disk, "/", tree, { digest: true, lastZxid: true });
  const name = `snapshot.${hexOf(tree.lastZxid)}`;
  fs.writeFileSync(join(files, name), disk.get(`/${name}`));
  const size = random.pick([1, 4, 1000]);
  for (let at = from; at < to; at += size) {
    const log = txns.slice(at, Math.min(to, at + size));
    fs.writeFileSync(join(files, logName(zxidOf(log[0]))), logOf(log));
  }
  if (!folder.includes("history-")) return;
  const began = timeOf(txns[Math.max(0, from - 1)]);
  const until = timeOf(txns[to] ?? txns.at(-1)) - 1;
  const covers = { from: began, to: random.pick([began, until]), snapshots: { [name]: began } };
  fs.writeFileSync(join(folder, "covers.json"), JSON.stringify(covers));
}

/** What was wrong. The server has no /app, and is not changed. */
export async function undoWithGaps(seed: number, server: string): Promise<string[]> {
  const random = new Seeded(seed);
  const { txns, filled, isLoop, deletions, first, last } = ensemble(random);
  const cuts = Array.from(
    { length: 2 * (1 + random.below(3)) },
    () => filled + 3 + random.below(txns.length - filled - 3),
  );
  const edges = [0, ...cuts.sort((a, b) => a - b), txns.length];
  const isSaved = (at) => edges.findLastIndex((edge) => edge <= at) % 2 === 0;
  const times = deletions.filter(isSaved).map((at) => timeOf(txns[at]));
  // If a gap makes a pause longer than a minute, the logs show two runs.
  const seemsTwo = times.some((time, at) => time - times[at - 1] > 60_000);
  const isBackup = random.below(2) === 0;
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-gaps-"));
  const run = async (line: string) => {
    const { code, out, err } = await runHere(line.split(" "), fakeIo({ HOME: dir }, dir));
    return { code, text: `${line}: ${code}\n${out}${err}` };
  };
  const wrong = [];
  /** Whether the undo brings all back, with exit code 0 when it is confirmed. */
  const undo = async (state: string, mayDoubt = true): Promise<boolean> => {
    const line = `restore ${state} --path /app --into ${server} --dry-run`;
    const { code, text } = await run(line);
    const zxid = BigInt(/^from: (\w+)/m.exec(text)?.[1] ?? -1);
    const isWhole = zxid >= zxidOf(txns[filled]) && zxid < zxidOf(txns[first]);
    const isPart = zxid >= zxidOf(txns[first]) && zxid <= zxidOf(txns[last]);
    if (zxid < 0n || (isPart && code !== 4) || (isWhole && code !== 0 && !mayDoubt)) {
      wrong.push(text);
    }
    return isWhole && (code === 0 || (await run(`${line} --confirm`)).code === 0);
  };
  try {
    const states = new Map();
    for (let at = 0; at < edges.length; at += 2) {
      const [from, to] = edges.slice(at);
      const folder = isBackup ? `saved/history-00${at / 2 + 1}` : "saved";
      save(join(dir, folder), txns, [from, to], random);
      const logged = txns.slice(Math.max(from, filled), to).map(zxidOf);
      const zxids = logged.length > 0 ? [logged[0], random.pick(logged), logged.at(-1)] : [];
      if (from > 0) zxids.push(zxidOf(txns[from]) - 1n);
      // A gap allows a doubt, and so do a deletion of the same day and a loop of sessions.
      const mayDoubt = (zxid) => from > 0 || zxid < zxidOf(txns[filled + 2]) || isLoop || seemsTwo;
      for (const zxid of zxids) states.set(`${folder} --to ${hex(zxid)}`, mayDoubt(zxid));
    }
    for (const [state, mayDoubt] of states) await undo(state, mayDoubt);
    const { text } = await run("restore saved --path /app");
    let isBack = false;
    for (const [, hint] of text.matchAll(/the state before [\w ]+: (.*)/g)) {
      if (await undo(isBackup ? hint : `saved ${hint}`)) isBack = true;
    }
    if (!isBack) wrong.push(`no hint gives the whole subtree: ${text}`);
    return wrong;
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}
