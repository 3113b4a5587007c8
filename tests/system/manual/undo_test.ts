// The samples of docs/recover/undo.md.

import assert from "node:assert/strict";
import { it } from "node:test";
import { hex } from "../../../lib/base/ids.ts";
import { connect, digestAcl, part } from "../../../mod.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { Samples } from "../../support/samples.ts";
import { assertRuns, besideEnsemble, nextMillisecond } from "./recovery.ts";

const page = new Samples("docs/recover/undo.md");
const TOP = "/prod/billing";

/** Resolves to the paths of the queue's items. */
async function fill(zk): Promise<string[]> {
  await zk.create(`${TOP}/config`, "rate=5", { parents: true });
  await zk.create(`${TOP}/worker-1`, "10.0.4.17", { ephemeral: true });
  const items = [];
  for (const job of [1, 2]) {
    const options = { parents: true, sequential: true };
    items.push(await zk.create(`${TOP}/queue/item-`, `invoice ${job}`, options));
  }
  return items;
}

async function deleteAll(servers: string, items: string[]): Promise<void> {
  await using operator = connect(servers);
  await operator.transaction([...items, `${TOP}/queue`].map((path) => part.delete(path)));
  await nextMillisecond();
  await operator.transaction([`${TOP}/worker-1`, `${TOP}/config`, TOP].map((p) => part.delete(p)));
}

it("an accident is found and undone as the page shows", () =>
  besideEnsemble(async ({ dir, ensemble, zk, names, backingUp }) => {
    let items;
    await backingUp(async () => await deleteAll(ensemble.connectString, items = await fill(zk)));
    const finder = page.sample("the last run of deletions");
    const zxidIn = (text) => /--before (\w+)/.exec(text)[1];
    const zxid = zxidIn(await assertRuns(finder, 0, dir, names));
    const shows = (code, ...texts) =>
      assertRuns(page.sample(...texts), code, dir, { ...names, [zxid]: zxidIn(finder.output) });

    await shows(0, "zkpeer diff");
    const into = ["--path", TOP, "--into", ensemble.connectString];
    const restore = (...args) =>
      runHere(["restore", "backup", ...args, ...into], fakeIo({ HOME: dir }, dir));
    const { code, err } = await restore("--to", "latest");
    assert.deepEqual([code, /has no znode .* choose a moment before/.test(err)], [2, true]);
    const { acl } = await zk.getAcl("/prod");
    await zk.auth("digest", "owner:secret");
    await zk.setAcl("/prod", [digestAcl("owner", "secret"), { ...acl[0], perms: 1 }]);
    await shows(2, "this login may not");
    await zk.setAcl("/prod", acl);

    assert.equal((await restore("--before", zxid, "--dry-run")).code, 0);
    assert.deepEqual(await zk.children("/prod"), []);
    await shows(0, "--before", "no difference");
    await zk.sync();
    await zk.set(`${TOP}/config`, "rate=1");
    await shows(4, "with other data");

    // After a real run with --to, one with --before brings the rest. The backup has not seen this
    // second accident, so that needs --confirm.
    const doomed = [...items, `${TOP}/queue`, `${TOP}/config`, TOP];
    await zk.transaction(doomed.map((path) => part.delete(path)));
    for (
      const [option, code, ...more] of [["--to", 4], ["--before", 4], ["--before", 0, "--confirm"]]
    ) {
      assert.equal((await restore(option, zxid, ...more)).code, code, option);
    }
    await zk.sync();
    assert.equal((await zk.children(`${TOP}/queue`)).length, items.length);
  }));

it("a consumer before the accident makes the restore ask for the right state", () =>
  besideEnsemble(async ({ dir, ensemble, zk, names, backingUp }) => {
    await backingUp(async () => {
      const [taken, item] = await fill(zk);
      await zk.delete(taken);
      await using operator = connect(ensemble.connectString);
      const doomed = [item, `${TOP}/queue`, `${TOP}/worker-1`, `${TOP}/config`, TOP];
      await operator.transaction(doomed.map((path) => part.delete(path)));
    });
    const run = (...args) =>
      runHere(["restore", "backup", "--path", TOP, ...args], fakeIo({ HOME: dir }, dir));
    const zxidsIn = (text) => [...text.matchAll(/--before (\w+)/g)].map(([, zxid]) => zxid);
    const [first, second] = zxidsIn((await run()).out);
    const sample = page.sample("add --confirm");
    const [shownFirst, shownSecond] = zxidsIn(sample.command + sample.output);
    await assertRuns(sample, 4, dir, { ...names, [first]: shownFirst, [second]: shownSecond });
    assert.deepEqual(await zk.children("/prod"), []);
    assert.equal(
      (await run("--before", second, "--into", ensemble.connectString, "--confirm")).code,
      0,
    );
    await zk.sync();
    assert.deepEqual(await zk.children(`${TOP}/queue`), ["item-0000000001"]);
  }));

it("an accident in a gap is not found, but the state before the gap undoes it", () =>
  besideEnsemble(async ({ dir, zk, names, backingUp }) => {
    await backingUp(() => zk.create(`${TOP}/config`, "rate=5", { parents: true }));
    const { stat: { mzxid } } = await zk.get("/prod");
    await zk.transaction([part.delete(`${TOP}/config`), part.delete(TOP)]);
    await backingUp(async () => {});
    const said = await assertRuns(page.sample("the logs have a gap"), 2, dir, names);
    assert.ok(said.includes(`--to ${hex(mzxid)}\n`), said);
    const undo = page.sample("zkpeer restore /backup/history-001");
    const shown = /--to (\w+)/.exec(undo.command)[1];
    await assertRuns(undo, 0, dir, { ...names, [hex(mzxid)]: shown });
    await zk.sync();
    assert.deepEqual(await zk.children(TOP), ["config"]);
  }));

it("each sample of undo.md is compared", () => page.assertAllCompared());
