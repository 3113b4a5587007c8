// An undo ends with 0 only if the session that first changed the subtree after the state has done
// all that the undo would take back. Otherwise that may be the work of a consumer or an application.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";

const SETTINGS = ["preAllocSize=64", "forceSync=no", "extendedTypesEnabled=true"];
const ZNODES = { x: {}, y: {}, conf: {}, other: {}, ttl: { ttlMs: 86_400_000 } };

// After the state: `a-x` deletes /app/x in session a, `a=x` sets it, and `a+x` creates it. The files
// end at `|`. Session a owns /app/lock. Then come the exit code and the options.
const ROWS = [
  ["a-x a-y |", 0],
  ["a-x a-ttl |", 0],
  ["| a-x a-y", 4],
  ["a-x | a-y", 4],
  ["| a-ttl", 4],
  ["|", 0],
  ["a-lock b-x |", 0],
  ["a=conf |", 0, "--overwrite"],
  ["a=conf a=other a-x |", 0, "--overwrite"],
  ["a-conf | b+conf", 0, "--overwrite"],
  ["| a=conf", 4, "--overwrite"],
  ["a=conf b=other |", 4, "--overwrite"],
  ["a=conf b-x b-y |", 4, "--overwrite"],
  ["a=conf b-x b-y |", 4],
  ["b-x a=conf |", 4, "--overwrite"],
  ["a+new b-x |", 4],
  ["a-x | b+x b-x", 4],
  ["a-x a-y | b+x b+y b-y", 4],
];

for (const [story, wanted, ...flags] of ROWS) {
  it(`${[story, ...flags].join(" ")} ends with ${wanted}`, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-one-event-"));
    try {
      await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
      await using a = connect(server.connectString);
      await using b = connect(server.connectString);
      for (const [name, kind] of Object.entries(ZNODES)) {
        await a.create(`/app/${name}`, "saved", { parents: true, ...kind });
      }
      await a.create("/app/lock", "", { ephemeral: true });
      const { zxid } = await a.sync();
      for (const word of story.split(" ")) {
        const [zk, path] = [{ a, b }[word[0]], `/app/${word.slice(2)}`];
        if (word === "|") cpSync(join(dir, "live"), join(dir, "copy"), { recursive: true });
        else if (word[1] === "-") await zk.delete(path);
        else await (word[1] === "=" ? zk.set(path, "new") : zk.create(path, "new"));
      }
      const texts = () =>
        Promise.all(Object.keys(ZNODES).map((name) => a.getText(`/app/${name}`).catch(() => null)));
      const restore = (root: string, ...more: string[]) => {
        const line = `restore copy --to ${zxid} --path /app --into ${server.connectString}${root}`;
        return runHere([...line.split(" "), ...flags, ...more], fakeIo({ HOME: dir }, dir));
      };

      await a.create("/scratch");
      assert.equal((await restore("/scratch")).code, 0, "a copy elsewhere takes nothing back");
      assert.equal((await restore("", "--dry-run")).code, wanted);
      const before = await texts();
      const { code, out, err } = await restore("");
      assert.equal(code, wanted, out + err);
      if (wanted === 4) {
        assert.match(out, /\nnot confirmed: no znode was changed; .*add --confirm\n$/);
        assert.deepEqual(await texts(), before);
        assert.equal((await restore("", "--confirm", "--overwrite")).code, 0);
      }
      assert.deepEqual(await texts(), Object.keys(ZNODES).map(() => "saved"));
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}

// The accident deletes the queue. Between two undos from one copy, others do `then`.
const REPEATS = {
  "nothing was consumed": { then: (zk) => zk.create("/app/queue/new"), wanted: 0 },
  "an item was consumed": { then: (zk) => zk.delete("/app/queue/item-0000000001"), wanted: 4 },
  "the queue was deleted again": { then: (zk) => zk.deleteTree("/app/queue"), wanted: 4 },
  "the emptied container is gone": {
    path: "/app/queue",
    then: (zk) => zk.deleteTree("/app/queue"),
    wanted: 4,
  },
};

for (const [name, { path = "/app", then, wanted }] of Object.entries(REPEATS)) {
  it(`a repeated undo from an old copy ends with ${wanted} if ${name}`, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-one-event-"));
    try {
      await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
      await using zk = connect(server.connectString);
      await zk.create("/app/queue", "", { parents: true, container: true });
      for (const data of "abc") await zk.create("/app/queue/item-", data, { sequential: true });
      const { zxid } = await zk.sync();
      await zk.deleteTree("/app/queue");
      cpSync(join(dir, "live"), join(dir, "copy"), { recursive: true });
      const line = `restore copy --to ${zxid} --path ${path} --into ${server.connectString}`;
      const restore = () => runHere(line.split(" "), fakeIo({ HOME: dir }, dir));
      assert.equal((await restore()).code, 0);
      await then(zk);
      const items = () => zk.children("/app/queue").catch(() => null);
      const before = await items();
      const { code, out, err } = await restore();
      assert.equal(code, wanted, out + err);
      assert.deepEqual(await items(), before);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}
