import assert from "node:assert/strict";
import { it } from "node:test";
import { part } from "../../lib/client/parts.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { readMultiRequest, writeMultiRequest } from "../../lib/codec/wire/multi.ts";
import { simulated } from "./sim_clients.ts";

it("a check takes its version as a number or in an object, and needs one", () => {
  for (const version of [3, { version: 3 }]) {
    assert.deepEqual(part.check("/a", version).record, { path: "/a", version: 3 });
  }
  for (const version of [undefined, null, {}]) {
    assert.throws(() => part.check("/a", version), /version/);
  }
});

it(
  "readMany names its argument if that is not a list of reads",
  simulated((sim) => assert.rejects(sim.client().readMany("/a"), /readMany: reads must/)),
);

it("options of a create give the op and the flags of client.md 4.2, or exclude each other", () => {
  const all = { ephemeral: true, sequential: true, container: true, ttlMs: 9, mode: 5 };
  const allowed = {
    "": [1, 0],
    "ephemeral": [1, 1],
    "sequential": [1, 2],
    "ephemeral,sequential": [1, 3],
    "container": [19, 4],
    "ttlMs": [21, 5, 9n],
    "sequential,ttlMs": [21, 6, 9n],
    "mode": [1, 5],
    "ttlMs,mode": [21, 5, 9n],
  };
  for (let bits = 0; bits < 32; bits++) {
    const options = Object.fromEntries(Object.entries(all).filter((_, at) => bits >> at & 1));
    const [op, flags, ttl] = allowed[Object.keys(options).join()] ?? [];
    if (op === undefined) assert.throws(() => part.create("/a", "", options), /excludes/);
    else {
      const { header, record } = part.create("/a", "", options);
      assert.deepEqual([header.type, record.flags, record.ttl], [op, flags, ttl]);
    }
  }
});

it("a part is what a server reads from its bytes", () => {
  const creates = [part.create("/a"), part.create("/a", "x", { ttlMs: 1 })];
  const parts = [...creates, part.delete("/a", {}), part.set("/a", "x", 0), part.check("/a", 1)];
  const out = new Output();
  writeMultiRequest(out, parts);
  assert.deepEqual(readMultiRequest(new Input(out.take())).parts, parts);
  assert.deepEqual(parts.slice(2).map(({ record }) => record.version), [-1, 0, 1]);
});

it("a part names itself and its wrong argument", () => {
  for (const [call, second] of [["create"], ["delete"], ["set", ""], ["check", 1]]) {
    assert.throws(() => part[call](5, second), RegExp(`: ${call}: path must be`));
    assert.throws(() => part[call]("/a", 0.5), RegExp(`: ${call}: (data|version) must be`));
  }
  assert.throws(() => part.check("/a", null), /check: version must be/);
});
