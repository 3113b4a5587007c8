// An undo from files that end too early. They cannot show who deleted the rest, so a consumer may have.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";

const ITEMS = 4;

// The copy has this many deletions: first those of the items, and then that of the queue.
for (let copied = 0; copied <= ITEMS + 1; copied++) {
  const isWhole = copied > ITEMS;
  it(`a copy with ${copied} of ${ITEMS + 1} deletions ends with ${isWhole ? 0 : 4}`, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-old-copy-"));
    try {
      const settings = ["preAllocSize=64", "forceSync=no"];
      await using server = await startServer({ dataDir: join(dir, "live"), settings });
      await using zk = connect(server.connectString);
      const doomed = ["/app/queue"];
      for (let count = 0; count < ITEMS; count++) {
        doomed.unshift(
          await zk.create("/app/queue/item-", "", { parents: true, sequential: true }),
        );
      }
      const { zxid } = await zk.sync();
      for (const path of doomed.slice(0, copied)) await zk.delete(path);
      cpSync(join(dir, "live"), join(dir, "copy"), { recursive: true });
      for (const path of doomed.slice(copied)) await zk.delete(path);
      const restore = (into: string, ...more: string[]) =>
        runHere(
          ["restore", "copy", "--to", `${zxid}`, "--path", "/app", "--into", into, ...more],
          fakeIo({ HOME: dir }, dir),
        );

      await zk.create("/scratch");
      const aside = await restore(`${server.connectString}/scratch`);
      assert.equal(aside.code, 0, "a copy in another place gives no consumer an item twice");
      if (!isWhole) {
        assert.equal((await restore(server.connectString, "--dry-run")).code, 4);
        const { code, out, err } = await restore(server.connectString);
        assert.equal(code, 4);
        assert.match(err, new RegExp(`do not show who deleted ${doomed.length - copied} znode`));
        assert.match(out, /\nnot confirmed: no znode was changed; .*add --confirm\n$/);
        assert.deepEqual(await zk.children("/app"), []);
      }
      const { code, err } = await restore(server.connectString, ...isWhole ? [] : ["--confirm"]);
      assert.equal(code, 0, err);
      assert.equal((await zk.children("/app/queue")).length, ITEMS);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}
