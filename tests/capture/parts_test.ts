// The decoder finds the parts of a multi without the codec, which writes the requests here.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { bulkOf, PART_HEADER, requestParts } from "../../lib/tools/capture/protocols/parts.ts";
import { part } from "../../lib/client/parts.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { OpCode, opName } from "../../lib/codec/txn/opcodes.ts";
import { partHeader, writeMultiRequest } from "../../lib/codec/wire/multi.ts";
import { b32, Conversation, HELLO, pcapFile, put, WELCOME } from "./capture_build.ts";
import { decodeAll } from "./capture_damage.ts";

function bodyOf(parts) {
  const out = new Output();
  writeMultiRequest(out, parts);
  return out.view();
}

const read = (kind, path) => ({
  kind,
  header: partHeader(OpCode[kind]),
  record: { path, watch: false },
});

const MULTIS = {
  multi: [
    part.create("/a", "data"),
    part.create("/a/ephemeral", null, { ephemeral: true }),
    part.create("/a/ttl", "data", { ttlMs: 1000 }),
    part.create("/a/container", "", { container: true }),
    part.create("/a/ephemeral-", "", { ephemeral: true, sequential: true }),
    part.set("/b", "data"),
    part.check("/c", 1),
    part.delete("/d", 3),
  ],
  multiRead: [read("getData", "/a"), read("getChildren", "/b"), read("getData", "/c")],
};

for (const [name, parts] of Object.entries(MULTIS)) {
  describe(`the parts of a ${name}`, () => {
    const body = bodyOf(parts);

    it("are in its message", () => {
      const request = put(b32(8 + body.length), b32(1), b32(OpCode[name]), body);
      const { frames } = new Conversation(["10.0.0.1", 40_000], ["10.0.0.2", 2181])
        .open().send(0, HELLO).send(1, WELCOME).send(0, request);
      assert.deepEqual(
        decodeAll(pcapFile(frames)).messages.at(-1).parts,
        parts.map(({ header, record }) => ({ op: opName(header.type), path: record.path })),
      );
    });

    it("have their sizes, and say which znodes are ephemeral", () => {
      assert.deepEqual(
        requestParts(OpCode[name], body, 0, body.length).map((one) => [one.bytes, one.isEphemeral]),
        parts.map((one) => [
          bodyOf([one]).length - 2 * PART_HEADER,
          one.record.path.includes("ephemeral"),
        ]),
      );
    });
  });
}

it("a large multi is named by the znode or the subtree that has most of its bytes", () => {
  const ROWS = [
    [{ "/a/b": 60, "/c": 40 }, "/a/b"],
    [{ "/a/b/1": 30, "/a/b/2": 30, "/a/c": 20, "/d": 20 }, "/a/b/**"],
    [{ "/a/b/1": 30, "/a/b/2": 20, "/a/bc": 25, "/d": 25 }, "/a/**"],
    [{ "/a/1": 50, "/b/1": 50 }, "/**"],
  ];
  for (const [sizes, name] of ROWS) {
    assert.equal(bulkOf(Object.entries(sizes).map(([path, bytes]) => ({ path, bytes }))), name);
  }
});
