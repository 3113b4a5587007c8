// A Java server starts on a folder of its own that `zkpeer repair` has repaired.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { clientOf, seenBy, startJava } from "../support/data/data_dir.ts";
import { runHere } from "../support/fakes/io.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";

const skip = javaUnavailable("3.9.5") ?? false;

it("repair refuses while Java runs, and Java starts on its result", { skip }, async () => {
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-repair-java-"));
  const start = async () => startJava(await prepare("3.9.5"), dir, ["-Dzookeeper.preAllocSize=64"]);
  const repair = () => runHere(["repair", join(dir, "data"), "--yes"]);
  let server = await start();
  try {
    const zk = await clientOf(server);
    await zk.create("/kept", "data");
    const expected = await seenBy(zk);
    for (const path of ["/damaged", "/later"]) await zk.create(path);
    await zk.close();
    const log = join(dir, "data/version-2/log.1");
    const bytes = fs.readFileSync(log);
    bytes[bytes.indexOf("/damaged")] ^= 1;
    fs.writeFileSync(log, bytes);
    assert.match((await repair()).err, /process \d+ uses this data directory/);
    await server.stop();
    assert.match((await repair()).out, /repaired: a server starts at 0x2\n/);
    server = await start();
    await using again = await clientOf(server);
    assert.deepEqual(await seenBy(again), expected);
  } finally {
    await server.stop();
    fs.rmSync(dir, { recursive: true });
  }
});
