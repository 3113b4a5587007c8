// An undo ends with 0 only if the session that first changed the subtree after the state has done
// all that the undo would take back. Otherwise that may be the work of a consumer or an application.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect, startServer } from "../../../mod.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";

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
  ["a=conf b=conf |", 4, "--overwrite"],
  ["a=conf | b=conf", 4, "--overwrite"],
  ["a-conf b+conf b=conf |", 0, "--overwrite"],
  ["a-conf | b+conf b=conf", 4, "--overwrite"],
  ["a-x | b+new", 0],
  ["a-x a-lock | b+new", 0],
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

// The accident deletes the queue. After a first undo, others do the steps. `-q` deletes the queue with
// its items, as a consumer and the server's removal of a container do.
const STEPS = {
  "+item": (zk) => zk.create("/app/q/new-", "", { sequential: true }),
  "-item": (zk) => zk.delete("/app/q/item-0000000001"),
  "-q": (zk) => zk.deleteTree("/app/q"),
  "+q": (zk) => zk.create("/app/q", "", { container: true, parents: true }),
  "-app": (zk) => zk.deleteTree("/app"),
  "+app": (zk) => zk.create("/app"),
  "=item": (zk) => zk.set("/app/q/item-0000000001", "later"),
};
const REPEATS = [
  ["+item", 0],
  ...["-item", "-q", "-q +q", "-q +q +item", "-app", "-app +app", "-app +q"].map((one) => [one, 4]),
  ["=item", 4, "--overwrite"],
];

async function withDeletedQueue(work) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-one-event-"));
  try {
    await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
    await using zk = connect(server.connectString);
    await STEPS["+q"](zk);
    for (const data of "abc") await zk.create("/app/q/item-", data, { sequential: true });
    const { zxid } = await zk.sync();
    await STEPS["-q"](zk);
    const copy = () => cpSync(join(dir, "live"), join(dir, "copy"), { recursive: true });
    const restore = (source, path, ...flags) => {
      const line = `restore ${source} --to ${zxid} --path ${path} --into ${server.connectString}`;
      return runHere([...line.split(" "), ...flags], fakeIo({ HOME: dir }, dir));
    };
    await using other = connect(server.connectString);
    await work({ zk: other, copy, restore });
  } finally {
    rmSync(dir, { recursive: true });
  }
}

for (const [steps, wanted, ...flags] of REPEATS) {
  it(`an undo that is repeated after ${steps} ends with ${wanted}, and changes nothing`, () =>
    withDeletedQueue(async ({ zk, copy, restore }) => {
      copy();
      assert.equal((await restore("copy", "/app/q")).code, 0);
      for (const step of steps.split(" ")) await STEPS[step](zk);
      const before = await zk.exists("/app/q");
      for (const source of ["copy", "live"]) {
        for (const path of ["/app", "/app/q"]) {
          const { code, out, err } = await restore(source, path, ...flags);
          assert.equal(code, wanted, `${source} ${path}\n${out}${err}`);
        }
      }
      assert.deepEqual(await zk.exists("/app/q"), before);
    }));
}

it("a first undo ends with 0 if the files have all deletions beside the subtree", () =>
  withDeletedQueue(async ({ zk, copy, restore }) => {
    await zk.delete(await zk.create("/app/sibling"));
    await zk.delete(await zk.create("/top"));
    copy();
    for (const path of ["/app/later", "/later"]) await zk.create(path);
    assert.equal((await restore("copy", "/app/q", "--dry-run")).code, 0);
    await zk.delete("/app/later");
    assert.equal((await restore("copy", "/app/q")).code, 4);
    assert.equal((await restore("live", "/app/q")).code, 0);
  }));
