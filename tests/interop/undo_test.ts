// `restore --into` on ensembles of Java servers. tests/soak has the same story with more znodes.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { clientOf, seenBy, startJava } from "../support/data/data_dir.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";
import { fill, OWNER, PRIVATE, TOP } from "../undo/accident.ts";
import { undoInJava } from "../undo/java_story.ts";

for (const version of rows(["3.4.14", "3.6.4", "3.9.5"], ["3.6.4"])) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `a deleteall on Java ${version} is undone in spite of kills`,
    { skip },
    () => undoInJava(version, 2500, 1),
  );
}

for (const [version, lacked] of [["3.4.14", "containers"], ["3.9.5", "znodes with a TTL"]]) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `Java ${version} reports missing rights and ${lacked} before the first write`,
    { skip },
    async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-undo-refused-"));
      const java = await startJava(await prepare(version), dir, [
        "-Dzookeeper.extendedTypesEnabled=false",
      ]);
      try {
        const dataDir = join(dir, "source");
        await using source = await startServer({
          dataDir,
          settings: ["extendedTypesEnabled=true"],
        });
        await using owner = connect(source.connectString);
        await owner.auth("digest", OWNER);
        await fill(owner, 10);
        await using zk = await clientOf(java);
        await zk.create("/prod", null, PRIVATE);
        const before = await seenBy(zk);
        const into = `${java.clientHost}:${java.clientPort}`;
        const restore = (...more: string[]) =>
          runHere(
            ["restore", dataDir, "--to", "latest", "--path", TOP, "--into", into, ...more],
            fakeIo({ HOME: dir }),
          );
        assert.match((await restore()).err, /may not create children of \/prod;/);
        assert.match(
          (await restore("--auth", OWNER)).err,
          new RegExp(`does not support ${lacked}`),
        );
        assert.deepEqual(await seenBy(zk), before);
      } finally {
        await java.stop();
        rmSync(dir, { recursive: true });
      }
    },
  );
}
