// `readMany` on a server with and without the limits of a multiRead.
// tests/interop/new_releases_test.ts compares these limits with Java's.

import assert from "node:assert/strict";
import { it } from "node:test";
import { connect, ErrorCode, startServer, textOf } from "../../mod.ts";
import { fourLetter } from "../support/servers/java.ts";

/** The text or error code of each read, and the number of requests that they took. */
async function read(settings, paths) {
  await using server = await startServer({ settings: [...settings, "4lw.commands.whitelist=*"] });
  await using zk = connect(server.connectString);
  for (const text of ["a", "bb", "cccccc"]) await zk.create(`/${text}`, text);
  const results = await zk.readMany(paths.map((get) => ({ get })));
  const requests = /op_count_multi_read\t(\d+)/.exec(await fourLetter(server.port, "mntr"))[1];
  return [results.map(({ data, error }) => error?.code ?? textOf(data)), Number(requests)];
}

const many = (a, b) => Array.from({ length: 2500 }, (_, at) => at % 3 === 0 ? a : b);

it("readMany sends one request to a server that takes it", async () => {
  assert.deepEqual(await read([], many("/a", "/bb")), [many("a", "bb"), 1]);
  assert.deepEqual(await read([], []), [[], 1]);
});

const REFUSED = { code: ErrorCode.BADARGUMENTS, message: /multiRead\.maxOps.*smaller groups/ };

it("readMany fails above Java's limit of parts, because groups would show several states", async () => {
  const [limit, paths] = [["multiRead.maxOps=1000"], many("/a", "/no")];
  await assert.rejects(read(limit, paths), REFUSED);
  const fitting = await read(limit, paths.slice(0, 1000));
  assert.deepEqual(fitting, [many("a", ErrorCode.NONODE).slice(0, 1000), 1]);
});

it("readMany fails if its answer would be too long", async () => {
  const limit = ["multiRead.maxResponseBytes=5"];
  await assert.rejects(read(limit, ["/bb", "/a", "/cccccc", "/bb"]), REFUSED);
  assert.deepEqual(await read(limit, ["/bb", "/a", "/bb"]), [["bb", "a", "bb"], 1]);
});
