// `restore --path` finds an accident in the logs, and a state in the middle of one does not count
// as restored. Generated histories hide a deleteall among other work.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { hex } from "../../../lib/base/ids.ts";
import { connect, part, startServer } from "../../../mod.ts";
import { besideEnsemble, nextMillisecond } from "../manual/recovery.ts";
import { SeededRandom } from "../../support/data/store_kit.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { eventually } from "../../support/until.ts";
import { undoWithGaps } from "./gap_seeds.ts";

/** Small logs, so that a run lies in several. */
const SETTINGS = ["preAllocSize=64", "forceSync=no", "snapCount=20"];

const runnerIn = (dir: string) => async (line: string): Promise<string> => {
  const { code, out, err } = await runHere(line.split(" "), fakeIo({ HOME: dir }, dir));
  return `${code} ${out}${err}`;
};

for (const [seed, batch] of [1, 1, 7, 50, 120].entries()) {
  it(`a deleteall in batches of ${batch} is found among other writes, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-deletions-"));
    try {
      await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
      await using app = connect(server.connectString);
      await using operator = connect(server.connectString);
      const run = runnerIn(dir);
      const restore = (more: string) =>
        run(`restore live --path /app --into ${server.connectString} ${more}`.trim());
      const produce = (queue: string) =>
        app.create(`${queue}/item-`, "job", { parents: true, sequential: true });
      const work = () =>
        [
          async () => await app.delete(await produce("/app/other")),
          () => app.set("/app", "busy"),
          async () => await app.delete(await app.create("/app/leader", "", { ephemeral: true })),
          async () => await app.delete(await app.create("/application")),
        ][random.below(4)]();

      const items = await Promise.all(
        Array.from({ length: 2 * batch + 40 }, () => produce("/app/queue")),
      );
      await work();
      assert.match(await run("restore live --path /none"), /^2 .*no deletion in \/none/);
      for (const item of items.splice(0, 5)) await app.delete(item);
      const consumed = (await app.get("/app/queue")).stat.pzxid;
      const doomed = [...items, "/app/queue"];
      const zxids = [];
      for (let at = 0; at < doomed.length; at += batch) {
        const { stat } = (await operator.transaction([
          ...doomed.slice(at, at + batch).map((path) => part.delete(path)),
          part.set("/", null),
        ])).at(-1);
        zxids.push(stat.mzxid);
        for (let count = random.below(3); count > 0; count--) await work();
      }
      await app.delete(await produce("/app/other"));
      await assert.rejects(app.transaction([part.delete("/app/other"), part.delete("/none")]));

      const found = await run("restore live --path /app");
      const told = `session ${hex(operator.sessionId)} deleted ${doomed.length} znodes`;
      const offer = `the state before that session: --before ${hex(zxids[0])}`;
      assert.match(
        found,
        new RegExp(`^0 .* ${told}, such as /app/queue, [^\n]*\n[^\n]*\n +${offer}\n`, "s"),
      );
      assert.match(await restore(""), /^2 the last run .*no znode was changed/s);

      // The consumer's items must not come back unasked.
      const early = new RegExp(
        `^4 .*\nnot confirmed: no znode was .* --before ${hex(zxids[0])} has`,
        "s",
      );
      assert.match(await restore(`--to ${consumed - 2n} --overwrite`), early);
      assert.equal(await app.exists("/app/queue"), null);
      assert.match(
        await restore(`--to ${zxids.at(-1)} --dry-run`),
        /^4 .*the accident may have deleted/s,
      );
      const middle = zxids[1 + random.below(zxids.length - 1)];
      assert.match(
        await restore(`--before ${middle} --overwrite`),
        /^4 .*\nnot confirmed: .*this state has \d+ znodes?, --before \w+ has \d+.*--confirm\n/s,
      );
      const confirmed = await restore(`--before ${zxids[0]} --overwrite --confirm`);
      assert.match(confirmed, /^0 .*\nrestored: \/app/s);
      assert.equal((await app.children("/app/queue")).length, items.length);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}

it("the finder tells an accident from the deletions of a worker just before it", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-deletions-"));
  try {
    await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
    await using worker = connect(server.connectString);
    await using operator = connect(server.connectString);
    const run = runnerIn(dir);
    for (const name of "abcd") await worker.create(`/app/${name}`, "", { parents: true });
    await worker.delete("/app/a");
    await worker.set("/app", "new");
    await operator.delete("/app/b");
    await worker.delete("/app/c");
    for (const path of ["/app/d", "/app"]) await operator.delete(path);

    const found = await run("restore live --path /app");
    assert.match(found, /that state lacks 1 write that this subtree got during the run\n/);
    const [, hint] = /the state before that session: (.*)/.exec(found);
    const line = `restore live ${hint} --path /app --into ${server.connectString}`;
    assert.match(
      await run(line),
      /^4 .*\nnot confirmed: .*state has 4 znodes, --before \w+ has 5/s,
    );
    assert.match(await run(`${line} --confirm`), /^0 /);
    assert.deepEqual((await worker.children("/app")).sort(), ["b", "c", "d"]);
    assert.equal(new TextDecoder().decode((await worker.get("/app")).data), "new");
  } finally {
    rmSync(dir, { recursive: true });
  }
});

// A backup or a member that catches up by a snapshot lacks some deletions.
for (let seed = 0; seed < 6; seed++) {
  const began = seed < 4 ? "in" : "before";
  it(`a deleteall that began ${began} a gap does not count as restored, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-deletions-"));
    try {
      const settings = SETTINGS.filter((setting) => !setting.startsWith("snapCount"));
      const files = join(dir, "live/version-2");
      const run = runnerIn(dir);
      await using server = await startServer({ dataDir: join(dir, "live"), settings });
      await using operator = connect(server.connectString);
      const paths = Array.from({ length: 30 }, (_, at) => `/app/${at % 3}/${at}`).sort();
      for (const path of paths) await operator.create(path, "", { parents: true });
      for (const path of paths.splice(0, began === "in" ? 0 : 3)) await operator.delete(path);
      cpSync(files, join(dir, "backup/history-001/version-2"), { recursive: true });
      for (const path of paths.splice(0, 1 + random.below(25))) await operator.delete(path);
      if (seed % 2 === 1) await operator.set("/app", "busy");

      // A start writes a snapshot and begins a new log. The session goes on.
      const clientPort = server.port;
      await server.stop();
      const old = readdirSync(files);
      await using _again = await startServer({ dataDir: join(dir, "live"), clientPort, settings });
      const isNewSnapshot = (name) => /^snapshot\.\w+$/.test(name) && !old.includes(name);
      await eventually(() => readdirSync(files).some(isNewSnapshot), "the snapshot is complete");
      await operator.exists("/");
      for (const path of paths) await operator.delete(path);
      const second = join(dir, "backup/history-002/version-2");
      cpSync(files, second, { recursive: true });
      for (const name of old.filter((name) => /^(log|snapshot)\./.test(name))) {
        renameSync(join(second, name), join(second, `before-sync-1.${name}`));
      }

      const found = await run("restore backup --path /app");
      assert.match(found, /^0 .*the state before the gap: \S+history-001 --to 0x/s);
      const alone = await run("restore backup/history-002 --path /app");
      assert.match(alone, /^0 .*warning: .* may have begun earlier\nnote: .*before-sync-/s);
      const into = `--path /app --into ${server.connectString}`;
      const all = found.match(/\S+ --(before|to) \w+/g);
      const whole = all.at(-1);
      const hints = all.filter((hint) => hint !== whole);
      assert.equal(hints.length, began === "in" ? 1 : 2);
      for (const hint of hints) {
        assert.match(
          await run(`restore ${hint} ${into} --dry-run`),
          /^4 .*warning: this state (may lack|lacks)/s,
        );
        assert.match(
          await run(`restore ${hint} ${into} --overwrite`),
          /^4 .*\nnot confirmed: .*add --confirm/s,
        );
      }
      const undo = `restore ${whole} ${into} --overwrite`;
      assert.match(await run(undo), /^4 .*do not show that the accident was the last to delete/s);
      assert.match(await run(`${undo} --confirm`), /^0 .*\nrestored: \/app/s);
      assert.equal((await operator.children("/app/0")).length, 10);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}

for (const [first, last] of [[1, 20], [21, 40], [41, 60]]) {
  it(`exit code 0 means the whole subtree, wherever the gaps are (seeds ${first} to ${last})`, async () => {
    await using server = await startServer({ settings: SETTINGS });
    for (let seed = first; seed <= last; seed++) {
      assert.deepEqual(await undoWithGaps(seed, server.connectString), [], `seed ${seed}`);
    }
  });
}

it("a gap between two histories causes no doubt about an older subtree that lost nothing", () =>
  besideEnsemble(async ({ dir, ensemble, zk, backingUp }) => {
    await backingUp(async () => {
      for (const path of ["/app", "/app/a", "/again", "/again/a"]) await zk.create(path);
      await nextMillisecond();
      await zk.create("/other");
    });
    await zk.deleteTree("/again");
    await zk.create("/again");
    await backingUp(() => Promise.all(["/app", "/again"].map((path) => zk.deleteTree(path))));
    const run = runnerIn(dir);
    for (const [path, code] of [["/app", 0], ["/again", 4]]) {
      const [state] = /\S+ --before \w+/.exec(await run(`restore backup --path ${path}`));
      const said = await run(`restore ${state} --path ${path} --into ${ensemble.connectString}`);
      assert.ok(said.startsWith(`${code} `), said);
    }
  }));
