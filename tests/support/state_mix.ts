// Seeded applications for the tables of state. Each has a host and a subtree of its own, and knows
// whether it is a trouble. They go to a real server, and to a plain map of znodes as the judge.

import { Buffer } from "node:buffer";
import {
  TcpWriter,
  writePcapHeader,
  writePcapPacket,
} from "../../lib/tools/capture/packets/write.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { writeCreateRequest, writeMultiHeader } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { MULTI_END, partHeader } from "../../lib/codec/wire/multi.ts";
import { seeded } from "./data/tree_txns.ts";
import { FakeServer, OPEN } from "./fakes/server.ts";

const [EPHEMERAL, SEQUENTIAL, QUEUED] = [1, 2, 3];
const LOCK_NAMES = ["lock-", "_c_17-lock-", "5f3a__lock__", "applock-"];
export const SHARED_NAMES = ["read-", "_c_17-__READ__", "5f3a__rlock__", "_c_17-lease-"];
const TICK_MS = 100;

/** `act(app, i)` runs every `ms`, or up to twice as seldom. `named`: the table of its finding. */
export const APPLICATIONS = {
  "a forgotten lock": {
    named: "queues",
    ms: 1000,
    act: ({ zk, other, home, lock }, i) =>
      (i === 0 ? zk : other).create(`${home}/${lock}`, 0, QUEUED),
  },
  "a leak of ephemerals": {
    named: "owners",
    ms: 100,
    act: ({ zk, home }, i) => zk.create(`${home}/e${i}`, 5, EPHEMERAL),
  },
  "a leak of sequential ephemerals": {
    named: "owners",
    ms: 200,
    act: ({ zk, home }) => zk.create(`${home}/reply-`, 0, QUEUED),
  },
  "locks that leave their parents behind": {
    named: "subtrees",
    ms: 200,
    act: ({ zk, home, lock }, i) =>
      zk.delete(zk.create(`${zk.create(`${home}/j${i}`)}/${lock}`, 0, QUEUED)),
  },
  "a leak that is spread over buckets": {
    named: "subtrees",
    ms: 100,
    act: ({ zk, home }, i) => zk.create(i < 8 ? `${home}/b${i}` : `${home}/b${i % 8}/n${i}`),
  },
  "a queue without its consumer": {
    named: "subtrees",
    ms: 100,
    act: ({ zk, home }) => [1, 2].map(() => zk.create(`${home}/item-`, 30, SEQUENTIAL)),
  },
  "large results that nobody deletes": {
    named: "subtrees",
    ms: 700,
    act: ({ zk, home }, i) => zk.create(`${home}/r${i}`, 70_000 + 100 * i + Number(zk.id & 63n)),
  },
  "a large znode that is rewritten": {
    named: "data",
    ms: 8000,
    act: ({ zk, home }, i) => zk.set(home, 900_000 - i),
  },
  "data that is appended to": {
    named: "data",
    ms: 1000,
    act: ({ zk, home }, i) => zk.set(home, 8000 * (i + 1)),
  },
  "a long list": {
    named: "lists",
    ms: 100,
    act: ({ zk, home }, i) =>
      i < 20 &&
      Array.from({ length: 50 }, () => zk.create(`${home}/${"n".repeat(800)}`, 0, SEQUENTIAL)),
  },
  "an election whose standbys start one by one": {
    ms: 4000,
    act: ({ zk, other, home, lock }, i) =>
      i < 5 && (i === 0 ? zk : other).create(`${home}/${lock}`, 0, QUEUED),
  },
  "a lock whose queue grows and moves": {
    ms: 1000,
    act({ zk, home, lock, held }, i) {
      held.push(zk.create(`${home}/${lock}`, 0, QUEUED));
      if (i % 3 === 2) zk.delete(held.shift());
    },
  },
  "readers that all have their lock": {
    ms: 700,
    act: ({ zk, home, lock }) =>
      zk.create(`${home}/${SHARED_NAMES[LOCK_NAMES.indexOf(lock)]}`, 0, QUEUED),
  },
  "a leak beside ephemerals that come and go": {
    named: "subtrees",
    ms: 200,
    act({ zk, other, home }, i) {
      zk.create(`${home}/j${i}`);
      other.delete(other.create(`${home}/e`, 0, EPHEMERAL));
    },
  },
  "a tree that is filled at the start": {
    ms: 100,
    act: ({ zk, home }, i) => i < 120 && zk.create(`${home}/n${i}`),
  },
  "registrations at the start": {
    ms: 100,
    act: ({ zk, home }, i) => i < 80 && zk.create(`${home}/n${i}`, 9, EPHEMERAL),
  },
  "a queue with a slow consumer": {
    ms: 100,
    act({ zk, other, home, held }, i) {
      held.push(zk.create(`${home}/item-`, 0, SEQUENTIAL));
      if (i % 4 === 3) other.delete(held.shift());
    },
  },
  "a database that inserts": {
    ms: 100,
    act: ({ zk, home }, i) =>
      zk.createAll(
        ["log", "blocks"].map((name) => `${home}/${name}${i === 0 ? "" : `/n${i}`}`),
        40,
      ),
  },
  "a job that ends its session": {
    ms: 100,
    act: ({ zk, home }, i) => i < 60 ? zk.create(`${home}/n`, 0, QUEUED) : i === 60 && zk.close(),
  },
};

/** `each` is called after every step of the time. */
export function playApplications(seed, names, each = (_server) => {}) {
  const below = seeded(seed);
  const server = new FakeServer();
  const capture = new Output();
  writePcapHeader(capture);
  const stage = { server, capture, znodes: new Map(), clients: [] };
  const apps = names.map((name, i) => {
    const [zk, other] = [1, 2].map((net) => clientOf(stage, `10.0.${net}.${i + 1}`));
    let home = zk.create(`/app${i}`);
    for (let depth = below(3); depth > 0; depth--) home = zk.create(`${home}/d${depth}`);
    const lock = LOCK_NAMES[below(LOCK_NAMES.length)];
    return { ...APPLICATIONS[name], zk, other, home, lock, held: [], due: below(3000), done: 0 };
  });
  for (let ms = 0, end = 30_000 + below(10_000); ms < end; ms += TICK_MS) {
    server.pass(TICK_MS);
    for (const app of apps.filter(({ due }) => due <= ms)) {
      app.act(app, app.done++);
      app.due += app.ms + below(app.ms);
    }
    if (ms % 3000 === 0 || ms + TICK_MS >= end) stage.clients.forEach((zk) => zk.ping());
    each(server);
  }
  const troubles = apps.filter(({ named }) => named).map((
    { named, home, zk },
  ) => [named, home, zk.host]);
  return { server, capture: capture.view(), znodes: stage.znodes, troubles, hosts: stage.clients };
}

function clientOf({ server, capture, znodes, clients }, host) {
  const fake = server.dial(host);
  const take = (packet) => writePcapPacket(capture, 1000 * server.wall, packet);
  const wire = new TcpWriter({ host, port: 40_000 }, { host: "10.9.0.1", port: 2181 }, take);
  for (const [side, name] of ["raw", "send"].entries()) {
    const pass = fake[name].bind(fake);
    fake[name] = (bytes) => (wire.send(side, bytes), pass(bytes));
  }
  fake.connect(20_000);
  const write = (out, path, bytes, flags) =>
    writeCreateRequest(out, { path, data: Buffer.alloc(bytes), acl: OPEN, flags });
  const zk = {
    host,
    id: fake.sessionId,
    create(name, bytes = 0, flags = 0) {
      const { path } = fake.call(OpCode.create, (out) => write(out, name, bytes, flags)).record;
      const owner = flags & EPHEMERAL ? host : null;
      znodes.set(path, { bytes, owner, isQueued: flags === QUEUED, at: server.wall });
      return path;
    },
    createAll: (paths, bytes) =>
      fake.call(OpCode.multi, (out) => {
        for (const path of paths) {
          writeMultiHeader(out, partHeader(OpCode.create));
          write(out, path, bytes, 0);
          znodes.set(path, { bytes, owner: null });
        }
        writeMultiHeader(out, MULTI_END);
      }),
    delete: (path) => (fake.delete(path), znodes.delete(path)),
    set: (path, bytes) => (fake.set(path, "x".repeat(bytes)), znodes.get(path).bytes = bytes),
    ping: () => fake.isClosed || fake.read(OpCode.exists, "/"),
    close() {
      fake.call(OpCode.closeSession, () => {});
      for (const [path, { owner }] of znodes) if (owner === host) znodes.delete(path);
    },
  };
  clients.push(zk);
  return zk;
}
