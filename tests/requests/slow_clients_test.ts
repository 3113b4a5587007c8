// Clients that request more than they read, after writes of their own. Waiting requests stay within
// limits, keep their order, and see the tree as it was when their turn came.
// Runs in its own process: after other files, its long paths take much longer to encode.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { describe } from "node:test";
import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import type { Output } from "../../lib/codec/bytes/output.ts";
import * as records from "../../lib/codec/records/client.ts";
import { defaultServerOptions } from "../support/fakes/options.ts";
import { ErrorCode as E, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { MULTI_END } from "../../lib/codec/wire/multi.ts";
import { endTurn, FakeClient, type FakeOptions, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { LITTLE_MEMORY, stall, writeCreate } from "./stalled_client.ts";

const BIG = 1 << 19;
/** The most that a server writes for a client that does not read, plus one node. */
const PORTION_MAX = (4 << 20) + 2 * BIG;
const writePath = (path: string) => (out: Output) => {
  out.ustring(path);
  out.boolean(false);
};
const create = (xid: number, path: string): Uint8Array =>
  FakeClient.frame(xid, OpCode.create, writeCreate(path));
/** Reads of this znode cost nothing by their estimate, so a later write of their client is taken. */
const CREATE_LATE = FakeClient.frame(2, OpCode.create, writeCreate("/late", new Uint8Array(BIG)));
const getBig = (from: number, count: number, path = "/big"): Uint8Array[] =>
  Array.from(
    { length: count },
    (_, i) => FakeClient.frame(from + i, OpCode.getData, writePath(path)),
  );

/** A client whose writes wait for the test, and a node of half a megabyte. */
function withBig(options: FakeOptions = {}): { server: FakeServer; client: FakeClient } {
  const server = new FakeServer({ ...options, instant: false });
  const client = server.connect();
  client.raw(FakeClient.frame(1, OpCode.create, writeCreate("/big", new Uint8Array(BIG))));
  server.flush();
  client.take();
  return { server, client };
}

/** Reads all output; returns its size, and "xid err" of each reply. */
function taken(client: FakeClient): { size: number; headers: string[] } {
  const bytes = Buffer.from(client.take());
  const headers: string[] = [];
  for (let at = 0; at < bytes.length; at += 4 + bytes.readInt32BE(at)) {
    headers.push(`${bytes.readInt32BE(at + 4)} ${bytes.readInt32BE(at + 16)}`);
  }
  return { size: bytes.length, headers };
}

/** The socket reports that it has room. */
function drained(client: FakeClient): void {
  client.queued = 0;
  if (client.conn !== null) client.home.server.drained(client.conn);
  endTurn(client.home);
}

const okay = (from: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${from + i} 0`);

describe("reads after a write", () => {
  it("are answered in portions, each after the previous one was sent", () => {
    const { server, client } = withBig();
    stall(client);
    client.raw(new Uint8Array(Buffer.concat([create(2, "/a"), ...getBig(3, 60)])));
    server.flush();
    const all: string[] = [];
    for (let portions = 0; all.length < 61; portions++) {
      assert.ok(portions < 61, "it is stuck");
      const { size, headers } = taken(client);
      assert.ok(size > 0 && size < PORTION_MAX, `${size} bytes in one turn`);
      all.push(...headers);
      server.flush();
      assert.equal(taken(client).size, 0, "nothing has left");
      drained(client);
    }
    assert.deepEqual(all, okay(2, 61));
    assert.equal(client.isHeld, false);
    assert.equal(server.server.inspection.outstanding, 0);
  });

  it("continue after the connection was paused by the outstanding limit", () => {
    const throttle = { ...defaultServerOptions(DEFAULT_AUTH).throttle, outstandingLimit: 5 };
    const { server, client } = withBig({ server: { throttle } });
    stall(client);
    client.raw(create(2, "/a"));
    for (const frame of getBig(3, 40)) client.raw(frame);
    server.flush();
    const all: string[] = [];
    for (let turns = 0; all.length < 41; turns++) {
      assert.ok(turns < 41, "it is stuck");
      all.push(...taken(client).headers);
      drained(client);
    }
    assert.deepEqual(all, okay(2, 41));
    assert.equal(client.isHeld, false);
  });

  it("do not see a later write, even if their client is slow", () => {
    const { server, client } = withBig();
    stall(client);
    client.raw(
      new Uint8Array(Buffer.concat([
        CREATE_LATE,
        ...getBig(3, 20, "/late"),
        FakeClient.frame(23, OpCode.exists, writePath("/b")),
        create(24, "/b"),
        FakeClient.frame(25, OpCode.exists, writePath("/b")),
      ])),
    );
    server.standalone.durable(server.log[server.log.length - 2].header.zxid); // only the first
    server.server.flushTurn();
    assert.equal(server.tree.get("/b"), undefined);
    const { headers } = taken(client);
    assert.ok(headers.length < 20, "the rest waits");
    server.flush();
    headers.push(...taken(client).headers);
    drained(client);
    headers.push(...taken(client).headers);
    assert.deepEqual(headers, [...okay(2, 21), `23 ${E.NONODE}`, "24 0", "25 0"]);
  });

  it("keep a later write unread while they are large, and so all are answered", () => {
    const { server, client } = withBig();
    stall(client);
    client.raw(
      new Uint8Array(Buffer.concat([create(2, "/a"), ...getBig(3, 200), create(203, "/b")])),
    );
    const all: string[] = [];
    for (let portions = 0; all.length < 202; portions++) {
      assert.ok(portions < 202, "it is stuck");
      server.flush();
      const { size, headers } = taken(client);
      assert.ok(size < PORTION_MAX, `${size} bytes at once`);
      all.push(...headers);
      drained(client);
    }
    assert.deepEqual(all, okay(2, 202));
  });

  it("close the connection if too many must be answered before the next write", () => {
    const limits = { ...LITTLE_MEMORY, sharedFromBytes: Infinity };
    const { server, client } = withBig({ limits });
    stall(client);
    client.raw(
      new Uint8Array(Buffer.concat([CREATE_LATE, ...getBig(3, 200, "/late"), create(203, "/b")])),
    );
    server.flush();
    assert.equal(client.isClosed, true);
    assert.ok(taken(client).size < (64 << 20) + PORTION_MAX);
    assert.notEqual(server.tree.get("/b"), undefined, "it was on its way already");
    assert.equal(server.server.inspection.outstanding, 0);
  });
});

describe("reads that count very many nodes", () => {
  it("close the connection if they would block everybody before the next write", () => {
    for (const [count, isClosed] of [[500, false], [900, true]] as const) {
      const server = new FakeServer({ instant: false });
      const client = server.connect();
      // The subtree is not there yet when the reads come, so the write behind them is taken.
      const subtree = FakeClient.frame(4, OpCode.multi, (out) => {
        for (let i = -1; i < 6000; i++) {
          records.writeMultiHeader(out, { type: OpCode.create, done: false, err: -1 });
          writeCreate(i < 0 ? "/a" : `/a/${i}`)(out);
        }
        records.writeMultiHeader(out, MULTI_END);
      });
      const count6000 = FakeClient.frame(3, OpCode.getAllChildrenNumber, (o) => o.ustring("/a"));
      const counts = Array.from({ length: count }, () => count6000);
      client.raw(new Uint8Array(Buffer.concat([subtree, ...counts, create(5, "/c")])));
      server.flush();
      assert.equal(client.isClosed, isClosed);
      assert.notEqual(server.tree.get("/c"), undefined);
      if (!isClosed) assert.equal(taken(client).headers.length, count + 2);
      assert.equal(server.server.inspection.outstanding, 0);
    }
  });
});

describe("requests with an xid of 0", () => {
  it("pause their connection at the outstanding limit like any others", () => {
    const throttle = { ...defaultServerOptions(DEFAULT_AUTH).throttle, outstandingLimit: 2 };
    const { server, client } = withBig({ server: { throttle } });
    const before = server.log.length;
    for (let i = 0; i < 10; i++) client.raw(create(0, `/n${i}`));
    assert.equal(client.isHeld, true);
    assert.equal(server.log.length - before, 3);
    for (let i = 0; i < 5; i++) server.flush();
    assert.equal(client.isHeld, false);
    assert.notEqual(server.tree.get("/n9"), undefined);
  });
});

describe("a multiRead", () => {
  const ask = (client: FakeClient, count: number): void =>
    client.raw(FakeClient.frame(7, OpCode.multiRead, (out) => {
      for (let i = 0; i < count; i++) {
        records.writeMultiHeader(out, { type: OpCode.getData, done: false, err: -1 });
        writePath("/big")(out);
      }
      records.writeMultiHeader(out, MULTI_END);
    }));

  it("with a result above the limit is refused with -5", () => {
    const { client, server } = withBig();
    ask(client, 1000);
    assert.deepEqual(taken(client), { size: 20, headers: [`7 ${E.MARSHALLINGERROR}`] });
    assert.match(server.notes.join(), /its answer would be too long/);
    assert.equal(client.isClosed, false);
  });

  it("with a large result is answered", () => {
    const { client } = withBig();
    ask(client, 100);
    const { size, headers } = taken(client);
    assert.ok(size > 100 * BIG);
    assert.deepEqual(headers, ["7 0"]);
  });
});
