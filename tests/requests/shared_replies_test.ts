// A shared reply is never old. Seeded changes of data, stats, children and access lists run beside
// many slow readers. Each reply must be that of a plain model at the reply's zxid, and that of a
// server which shares nothing.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe } from "node:test";
import * as records from "../../lib/codec/records/client.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { MULTI_END } from "../../lib/codec/wire/multi.ts";
import { Reader, readers, readFrame, withChildren } from "../support/fakes/crowd.ts";
import { endTurn, FakeClient, FakeServer, OPEN } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { Seeded } from "../support/generate.ts";

const PATHS = ["/a", "/b", "/c"];
const SIZES = [10, 32_768, 32_769, 40_000, 40_000, 40_000];
const CLOSED = [{ perms: 30, id: OPEN[0].id }];
const { getData, getChildren, getChildren2, multiRead } = OpCode;

const int = (value) => Buffer.from(Int32Array.of(value).buffer).reverse();
const long = (value) => Buffer.from(BigInt64Array.of(value).buffer).reverse();
const sized = (bytes) => Buffer.concat([int(bytes.length), Buffer.from(bytes)]);

/** The znodes of PATHS after each zxid. A znode is replaced when it changes. */
class Model {
  nodes = {};
  history = new Map();

  apply({ op, path, data, name, isOpen }, zxid, time) {
    const old = this.nodes[path];
    const [names, cversion] = [old?.names, old?.cversion + 1];
    const fresh = { czxid: zxid, mzxid: zxid, pzxid: zxid, ctime: time, mtime: time, names: [] };
    const node = {
      create: () => ({ ...fresh, version: 0, cversion: 0, aversion: 0, data, isOpen: true }),
      delete: () => undefined,
      set: () => ({ ...old, data, mzxid: zxid, mtime: time, version: old.version + 1 }),
      acl: () => ({ ...old, isOpen, aversion: old.aversion + 1 }),
      add: () => ({ ...old, names: [...names, name], cversion, pzxid: zxid }),
      remove: () => ({ ...old, names: names.filter((one) => one !== name), cversion, pzxid: zxid }),
    }[op]();
    this.nodes = { ...this.nodes, [path]: node };
    this.history.set(zxid, this.nodes);
  }

  /** The error code and the body. */
  read(op, path, zxid) {
    const node = this.history.get(zxid)[path];
    if (!node?.isOpen) return [node ? ErrorCode.NOAUTH : ErrorCode.NONODE, []];
    const stat = [
      ...[node.czxid, node.mzxid, node.ctime, node.mtime].map(long),
      ...[node.version, node.cversion, node.aversion].map(int),
      ...[long(0n), int(node.data.length), int(node.names.length), long(node.pzxid)],
    ];
    if (op === getData) return [0, [sized(node.data), ...stat]];
    return [0, [
      int(node.names.length),
      ...node.names.map(sized),
      ...op === getChildren ? [] : stat,
    ]];
  }

  reply({ xid, op, path, parts }, zxid) {
    const head = (type, isDone, err) => [int(type), Buffer.of(isDone), int(err)];
    const partOf = ({ op, path }) => {
      const [err, body] = this.read(op, path, zxid);
      return err === 0 ? [...head(op, 0, 0), ...body] : [...head(-1, 0, err), int(err)];
    };
    const [err, body] = op === multiRead
      ? [0, [...parts.flatMap(partOf), ...head(-1, 1, -1)]]
      : this.read(op, path, zxid);
    return sized(Buffer.concat([int(xid), long(zxid), int(err), ...body]));
  }
}

function writePart(out, { op, path, data, name }) {
  const [type, write] = {
    create: [OpCode.create, records.writeCreateRequest],
    add: [OpCode.create, records.writeCreateRequest],
    set: [OpCode.setData, records.writeSetDataRequest],
  }[op] ?? [OpCode.delete, records.writeDeleteRequest];
  records.writeMultiHeader(out, { type, done: false, err: -1 });
  const whole = name === undefined ? path : `${path}/${name}`;
  write(out, { path: whole, data: data ?? null, acl: OPEN, flags: 0, version: -1 });
}

/** The changes of one txn. Many of them keep the lengths and the counts as they are. */
function drawChanges(dice, { nodes }) {
  const path = dice.pick(PATHS);
  const data = () => Buffer.alloc(dice.pick(SIZES), dice.below(256));
  const name = () => `${dice.below(1e9)}`.padEnd(dice.pick([10, 9000, 9000, 9000]), "n");
  const add = () => ({ op: "add", path, name: name() });
  const made = [{ op: "create", path, data: data() }, ...Array.from({ length: 5 }, add)];
  const node = nodes[path];
  if (node === undefined) return made;
  const removed = node.names.map((name) => ({ op: "remove", path, name }));
  return dice.pick([
    [{ op: "set", path, data: data() }],
    [{ op: "set", path, data: data() }, { op: "set", path, data: data() }],
    [{ op: "acl", path, isOpen: !node.isOpen || dice.below(2) === 0 }],
    [add()],
    removed.length > 0 ? [dice.pick(removed)] : [add()],
    [...removed.slice(0, 1), add()],
    [...removed, { op: "delete", path }, ...dice.below(3) > 0 ? made : []],
  ]);
}

function drawRead(dice, xid) {
  const part = () => ({ op: dice.pick([getData, getChildren]), path: dice.pick(PATHS) });
  const read = { xid, ...part(), watch: dice.below(2) === 0 };
  if (dice.below(5) > 0) return dice.below(3) === 0 ? { ...read, op: getChildren2 } : read;
  return { xid, op: multiRead, parts: [part(), part(), part()] };
}

const frameOf = ({ xid, op, path, watch, parts }) =>
  op !== multiRead ? readFrame(op, path, watch, xid) : FakeClient.frame(xid, op, (out) => {
    for (const { op: type, path } of parts) {
      records.writeMultiHeader(out, { type, done: false, err: -1 });
      out.ustring(path);
      out.boolean(false);
    }
    records.writeMultiHeader(out, MULTI_END);
  });

/** Returns the frames of each reader, and how many writes to sockets were of shared bytes. */
function play(seed, options, isHurried) {
  const dice = new Seeded(seed);
  const world = new FakeServer(options);
  const all = readers(world, 8, { keeps: true });
  const writer = world.connect();
  const model = new Model();
  model.history.set(world.tree.lastZxid, {});
  const asked = all.map(() => []);
  const uses = new Map();
  for (const one of all) {
    one.isFast = false;
    const { send } = one.client;
    one.client.send = (bytes) => {
      if (bytes.length > 30_000) uses.set(bytes.buffer, (uses.get(bytes.buffer) ?? 0) + 1);
      return send(bytes);
    };
  }
  world.turns.isAutomatic = !isHurried;
  for (let step = 1; step <= 120; step++) {
    const changes = drawChanges(dice, model);
    const [{ op, path, isOpen }] = changes;
    world.wall += 1;
    writer.ask(op === "acl" ? OpCode.setACL : OpCode.multi, (out) => {
      const acl = isOpen ? OPEN : CLOSED;
      if (op === "acl") return records.writeSetACLRequest(out, { path, acl, version: -1 });
      for (const change of changes) writePart(out, change);
      records.writeMultiHeader(out, MULTI_END);
    });
    while (writer.conn.isPaused) world.turns.step();
    for (const change of changes) model.apply(change, world.tree.lastZxid, BigInt(world.wall));
    for (let count = dice.below(10); count > 0; count--) {
      const who = dice.below(all.length);
      asked[who].push({ ...drawRead(dice, asked[who].length + 1), since: world.tree.lastZxid });
      all[who].says(frameOf(asked[who].at(-1)));
    }
    endTurn(world);
    for (const one of all) one.take(dice.pick([0, 10_000, 200_000]));
  }
  while (all.some(({ client }) => client.queued > 0 || client.conn.isPaused)) {
    for (const one of all) one.take();
    world.server.flushTurn();
    world.turns.step();
  }
  all.forEach(({ frames }, who) => judge(model, asked[who], frames, `seed ${seed}, reader ${who}`));
  return {
    frames: all.map(({ frames }) => frames),
    shared: [...uses.values()].filter((count) => count > 1).length,
  };
}

/** Also replays the reader's watches: it must get exactly their events, before any newer reply. */
function judge(model, asked, frames, where) {
  const [zxids, watches] = [[...model.history.keys()], new Set()];
  let [at, events] = [0, []];
  const advance = (upTo) => {
    for (; zxids[at] < upTo; at++) {
      for (const path of PATHS) {
        const [old, now] = [zxids[at], zxids[at + 1]].map((zxid) => model.history.get(zxid)[path]);
        const fired = [["data", "mzxid"], ["child", "pzxid"]].filter(([kind, field]) =>
          old?.[field] !== now?.[field] && watches.delete(`${kind} ${path}`)
        );
        // A watch of a znode that the reader may not read is gone without an event.
        if (fired.length > 0 && old.isOpen) events.push(`${zxids[at + 1]} ${path}`);
      }
    }
  };
  const [replies, got] = [[], []];
  for (const frame of frames) {
    const zxid = frame.readBigInt64BE(8);
    if (frame.readInt32BE(4) === -1) {
      got.push(`${zxid} ${frame.subarray(32)}`);
      continue;
    }
    const request = asked[replies.push(frame) - 1];
    assert.ok(zxid >= request.since, where);
    assert.ok(frame.equals(model.reply(request, zxid)), `${where}, request ${request.xid}`);
    advance(zxid);
    assert.deepEqual([...new Set(got)], [...new Set(events)], where);
    if (request.watch && frame.readInt32BE(16) === 0) {
      watches.add(`${request.op === getData ? "data" : "child"} ${request.path}`);
    }
  }
  assert.equal(replies.length, asked.length, where);
}

describe("with shared replies, each reply is that of the model", () => {
  for (const seed of [1, 2, 3, 4]) {
    it(`and of a server without sharing, seed ${seed}`, () => {
      const [sharing, plain] = [32_768, Infinity]
        .map((sharedFromBytes) => play(seed, { limits: { sharedFromBytes } }, false));
      assert.ok(sharing.shared > 20 && plain.shared === 0, `${sharing.shared}, ${plain.shared}`);
      sharing.frames.forEach((frames, who) =>
        assert.ok(Buffer.concat(frames).equals(Buffer.concat(plain.frames[who])), `reader ${who}`)
      );
    });

    it(`also if reads wait for their turn while the tree changes, seed ${seed}`, () => {
      const allowances = { turn: 100, step: 30, little: 10 };
      assert.ok(play(seed, { allowances }, true).shared > 5);
    });
  }
});

describe("a shared list", () => {
  /** Returns how often lists were encoded for these reads. */
  function encodings(world, reader, paths) {
    let count = 0;
    const write = world.tree.writeChildren;
    world.tree.writeChildren = (...args) => (count += 1, write.apply(world.tree, args));
    for (const path of paths) reader.client.raw(readFrame(getChildren, path));
    world.tree.writeChildren = write;
    return count;
  }

  it("outlives changes of its parent's data and of other znodes, but not ten quiet seconds", () => {
    const world = new FakeServer();
    withChildren(world, "/a", 400);
    const [reader, writer] = [new Reader(world), world.connect(20_000)];
    assert.equal(encodings(world, reader, ["/a", "/a"]), 1);
    assert.deepEqual([writer.set("/a", "x"), writer.create("/b")], [0, 0]);
    world.pass(9000);
    assert.equal(encodings(world, reader, ["/a"]), 0);
    world.pass(10_000);
    assert.equal(encodings(world, reader, ["/a"]), 1);
  });

  it("gives way to newer ones when its share of the memory is full", () => {
    const world = new FakeServer({ limits: { inTransitBytes: 4 * 90_000 } });
    for (const path of PATHS) withChildren(world, path, 400);
    const reader = new Reader(world);
    world.limits.budgetBytes = 0;
    assert.equal(encodings(world, reader, ["/a", "/b", "/a", "/c", "/a"]), 3);
    assert.equal(encodings(world, reader, ["/b"]), 1);
  });
});
