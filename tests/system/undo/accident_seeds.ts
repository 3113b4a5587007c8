// Generates an accident in a live subtree, follows each offer of the finder, and undoes it in a real
// server. The judge is a plain model that knows which sessions were the operator's.

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hex } from "../../../lib/base/ids.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { DIGEST_VERSION, makeTxn } from "../../../lib/codec/txn/txn.ts";
import { treeAfter } from "../../support/data/store_open.ts";
import * as parts from "../../support/data/tree_txns.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { Seeded } from "../../support/generate.ts";
import { save } from "./gap_seeds.ts";

const TOP = "/prod/app";
const [PRODUCER, CONSUMER, LOCKER] = [1n, 2n, 3n];
const HOUR = 3_600_000;

const parentOf = (path: string) => path.replace(/\/[^/]*$/, "");
const isIn = (path: string, top: string) => path === top || path.startsWith(`${top}/`);

/** An ensemble that logs its transactions. `znodes` is the model: each path, and its owner or 0. */
class Site {
  txns = [];
  znodes = new Map();
  /** The lasting znodes after each transaction, and those that the operator or the consumer took. */
  states = new Map();
  doomed = new Set();
  consumed = new Set();
  isQuiet = false;
  time = 1_800_000_000_000;
  #tree = treeAfter([]);
  #sessions = 10n;

  constructor(random: Seeded) {
    this.random = random;
  }

  commit(part, session) {
    const zxid = (1n << 32n) + BigInt(this.txns.length + 1);
    this.states.set(zxid - 1n, new Set(this.lasting()));
    const txn = parts.txnOf(part, { zxid, time: BigInt(++this.time), session });
    this.#tree.apply(txn, false);
    const digest = { version: DIGEST_VERSION, treeDigest: this.#tree.digest() };
    this.txns.push(makeTxn(txn.header, txn.body, digest));
  }

  open() {
    this.commit(parts.openPart(30_000), ++this.#sessions);
    return this.#sessions;
  }

  /** A `#` stands for the parent's counter. Nothing happens if the parent is missing. */
  create(name: string, session = PRODUCER, ephemeral = false) {
    const parent = this.#tree.get(parentOf(name));
    if (parent === undefined) return;
    const cversion = this.#tree.createdChildren(parent) + 1;
    const path = name.replace("#", String(cversion - 1).padStart(10, "0"));
    if (this.znodes.has(path)) return;
    this.commit(parts.createPart(path, { ephemeral, cversion }), session);
    this.znodes.set(path, ephemeral ? session : 0n);
  }

  /** False if the server refuses it, because a znode is gone or has a child. */
  delete(paths: string[], session): boolean {
    const rest = [...this.znodes.keys()].filter((path) => !paths.includes(path));
    const deletions = paths.map(parts.deletePart);
    if (paths.some((path) => !this.znodes.has(path) || rest.some((each) => isIn(each, path)))) {
      this.commit(parts.multiPart(...deletions.slice(1), parts.errorPart(-111)), session);
      return false;
    }
    this.commit(paths.length > 1 ? parts.multiPart(...deletions) : deletions[0], session);
    for (const path of paths) {
      if (session > LOCKER && isIn(path, TOP) && this.znodes.get(path) === 0n) {
        this.doomed.add(path);
      }
      if (session === CONSUMER) this.consumed.add(path);
      this.znodes.delete(path);
    }
    return true;
  }

  below = (top: string) => [...this.znodes.keys()].filter((path) => isIn(path, top));
  lasting = () => this.below(TOP).filter((path) => this.znodes.get(path) === 0n);

  fill(name: string, topics: number) {
    for (const path of ["", "/ids", "/lock", "/queue", "/topics"]) this.create(TOP + path);
    for (let topic = 0; topic < topics; topic++) {
      const path = `${TOP}/topics/${name}${topic}`;
      for (const below of ["", "/p0", "/p1", "/p0/state", "/p1/state"]) this.create(path + below);
    }
    for (let count = 0; count < 12; count++) this.create(`${TOP}/queue/item-#`);
  }

  /** Ordinary work: a queue, a lock, a registration and a heartbeat. */
  work(steps: number) {
    const takeFirst = (top, session) => {
      const [, first] = this.below(top);
      if (first !== undefined) this.delete([first], session);
    };
    for (; steps > 0; steps--) {
      // A quiet subtree has only its ephemerals.
      this.random.pick([
        () => this.create(`${TOP}/queue/item-#`),
        () => takeFirst(`${TOP}/queue`, CONSUMER),
        () => takeFirst(`${TOP}/queue`, CONSUMER),
        () => this.create(`${TOP}/lock/lock-#`, LOCKER, true),
        () => takeFirst(`${TOP}/lock`, LOCKER),
        () => this.create(`${TOP}/ids/worker-#-up`, PRODUCER, true),
        () => this.znodes.has(TOP) && this.commit(parts.setDataPart(TOP, null, 1), PRODUCER),
      ].slice(...this.isQuiet ? [3, -1] : []))();
    }
  }

  /** As Apache's: it lists the tree, deletes the deepest znodes first, and stops at an error. */
  *deleteAll(top: string, batch: number) {
    const session = this.open();
    const doomed = this.below(top).sort((a, b) => b.split("/").length - a.split("/").length);
    for (let at = 0; at < doomed.length; at += batch) {
      if (!this.delete(doomed.slice(at, at + batch), session)) break;
      yield;
    }
    this.commit({ type: OpCode.closeSession, body: { kind: "closeSession", paths: [] } }, session);
  }

  /** As kazoo's: it lists each znode when it gets there, and stops at one that has a new child. */
  *deleteRecursively(top: string, session = this.open()) {
    for (const child of this.below(top).filter((path) => parentOf(path) === top)) {
      if (!(yield* this.deleteRecursively(child, session))) return false;
    }
    if (this.znodes.has(top) && !this.delete([top], session)) return false;
    yield;
    return true;
  }
}

/** What happened long before the accident. It ends with a filled subtree. */
function past(site: Site, random: Seeded): void {
  site.create("/prod");
  const kind = random.pick(["nothing", "refilled", "refilled less", "one topic less"]);
  if (kind !== "nothing") {
    site.fill("old", 8);
    Array.from(site.deleteAll(kind === "one topic less" ? `${TOP}/topics/old0` : TOP, 10));
  }
  site.fill("t", { "refilled less": 3, "one topic less": 0 }[kind] ?? 8);
  site.work(10);
  site.time += kind === "refilled" && !site.isQuiet ? 0 : 24 * HOUR;
}

/** Each yields after a transaction of the operator, or yields the length of a pause. */
const ACCIDENTS = {
  *plain(site, top, batch) {
    yield* site.deleteAll(top, batch);
  },
  *repeated(site, top, batch, random) {
    for (let tries = 0; tries < 4 && site.znodes.has(TOP); tries++) {
      yield* site.deleteAll(top, batch);
      yield random.pick([2000, 8000, 90_000]);
    }
  },
  *interrupted(site, top, batch, random) {
    // Its session is lost without a trace, and the operator comes back much later.
    const first = site.deleteAll(top, batch);
    const size = site.lasting().length;
    while (site.lasting().length > size / 2 && !first.next().done) yield;
    yield random.pick([10_000, 300_000]);
    yield* site.deleteAll(top, batch);
  },
  *recursive(site, top, _batch, random) {
    const first = random.pick([top, `${TOP}/queue`]);
    for (let tries = 0; tries < 4 && site.znodes.has(first); tries++) {
      yield* site.deleteRecursively(first);
      // Producers may fill the queue again before the command is typed again.
      for (let items = random.pick([0, 1, 15]); items > 0; items--) {
        site.create(`${TOP}/queue/item-#`);
      }
      yield random.pick([2000, 90_000, 3 * HOUR]);
    }
  },
  *parallel(site, top, batch, random) {
    const topics = site.below(TOP).filter((path) => parentOf(path) === `${TOP}/topics`);
    const shells = new Set(topics.map((path) => site.deleteAll(path, batch)));
    while (shells.size > 0) {
      const shell = random.pick([...shells]);
      if (shell.next().done) shells.delete(shell);
      yield;
    }
    if (random.below(2) === 0) yield* site.deleteAll(top, batch);
  },
  *loop(site, _top, batch, random) {
    const pauseMs = random.pick([1500, 7000, 70_000]);
    for (const path of site.below(TOP).filter((path) => parentOf(path) === `${TOP}/topics`)) {
      yield* site.deleteAll(path, batch);
      yield pauseMs;
    }
  },
};

function generate(random: Seeded) {
  const site = new Site(random);
  site.isQuiet = random.below(4) === 0;
  past(site, random);
  site.consumed.clear();
  const today = site.txns.at(-1).header.zxid;
  site.work(20);
  const calm = site.txns.at(-1).header.zxid;
  site.work(10);
  const whole = site.lasting();
  site.doomed.clear();
  const kinds = [
    ...Object.keys(ACCIDENTS),
    "recursive",
    ...site.isQuiet ? Array(6).fill("plain") : [],
  ];
  const kind = random.pick(kinds);
  const top = random.pick([TOP, TOP, "/prod", `${TOP}/topics`]);
  const isCreating = kind !== "plain" && random.below(2) === 0;
  // The states after each transaction in which the operator deleted a lasting znode.
  const partial = [];
  let [count, created] = [0, 0];
  for (const pauseMs of ACCIDENTS[kind](site, top, random.pick([1, 3, 10, 1000]), random)) {
    if (site.doomed.size > count) partial.push(site.txns.at(-1).header.zxid);
    count = site.doomed.size;
    site.work(random.below(pauseMs ? 6 : 2));
    // The application creates znodes, but fewer than the operator deletes.
    if (isCreating && created + 1 < partial.length && random.below(pauseMs ? 1 : 8) === 0) {
      site.create(`${TOP}/ids/broker${created++}`);
    }
    site.time += pauseMs ?? random.below(20);
  }
  site.work(10);
  site.open();
  const { txns, states, consumed, doomed, isQuiet } = site;
  return {
    txns,
    states,
    consumed,
    doomed: [...doomed],
    whole,
    kind,
    today,
    calm,
    partial,
    isQuiet,
  };
}

/** What was wrong, and whether the first offer ended with 0. The undo goes below `/SEED`. */
export async function undoOfAccident(seed: number, zk, server: string) {
  const random = new Seeded(seed);
  const { txns, states, consumed, doomed, whole, kind, today, calm, partial, isQuiet } = generate(
    random,
  );
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-accidents-"));
  const run = async (more: string) => {
    const line = `restore saved --path ${TOP} ${more}`.trim();
    const { code, out, err } = await runHere(line.split(" "), fakeIo({ HOME: dir }, dir));
    return { code, text: `${kind}: ${line}: ${code}\n${out}${err}` };
  };
  const wrong = [];
  try {
    save(join(dir, random.pick(["saved", "saved/history-001"])), txns, [0, txns.length], random);
    await zk.create(`/${seed}`);
    const into = `--into ${server}/${seed} --skip-counters`;
    const found = await run("");
    const offers = [...found.text.matchAll(/--before (\w+)/g)].map(([, zxid]) => BigInt(zxid) - 1n);
    const has = (zxid, paths) => paths.every((path) => states.get(zxid).has(path));
    if (doomed.length === 0) return { wrong, isRestored: false };
    if (!found.text.includes(`had ${states.get(offers[0]).size} znodes in that state`)) {
      wrong.push(found.text);
    }

    // Exit code 0 has no excuse. The offers for what happened days ago are not about this accident.
    const recent = offers.filter((zxid) => zxid >= today);
    const codes = new Map();
    for (const zxid of new Set([offers[0], ...recent, random.pick(partial), calm])) {
      const { code, text } = await run(`--to ${hex(zxid)} ${into} --dry-run`);
      const isLate = !states.get(zxid).has(TOP);
      const hasTaken = [...states.get(zxid)].some((path) => consumed.has(path));
      const isRight = has(zxid, doomed) && !hasTaken;
      if (isLate ? code !== 2 : code === 0 ? !isRight : code !== 4) wrong.push(text);
      const size = `this state has ${states.get(zxid).size} znode`;
      if (code === 4 && !text.includes(size)) wrong.push(text);
      for (const [, other, size] of text.matchAll(/--before (\w+) has (\d+)/g)) {
        if (states.get(BigInt(other) - 1n).size !== Number(size)) wrong.push(text);
      }
      codes.set(zxid, code);
    }
    if (isQuiet && kind === "plain") {
      const { code, text } = await run(`--to ${hex(calm)} ${into} --dry-run`);
      if (code !== 0 || codes.get(offers[0]) !== 0) wrong.push(text, found.text);
    }

    // One offer has all that the accident took from the subtree as it was before.
    const taken = doomed.filter((path) => whole.includes(path));
    const best = offers.find((zxid) => has(zxid, taken));
    if (best === undefined) return { wrong: [...wrong, `no offer is whole: ${found.text}`] };
    const { code, text } = await run(`--to ${hex(best)} ${into} --confirm`);
    const stats = await Promise.all(taken.map((path) => zk.exists(`/${seed}${path}`)));
    if (code !== 0 || stats.includes(null)) wrong.push(text);
    return { wrong, isRestored: codes.get(offers[0]) === 0 };
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}
