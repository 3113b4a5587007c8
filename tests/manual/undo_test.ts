// The samples of docs/recover/undo.md.

import assert from "node:assert/strict";
import { it } from "node:test";
import { hex } from "../../lib/base/ids.ts";
import { connect, digestAcl, part } from "../../mod.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { Samples } from "../support/samples.ts";
import { assertRuns, besideEnsemble, nextMillisecond } from "./recovery.ts";

const page = new Samples("docs/recover/undo.md");
const TOP = "/prod/billing";

/** A queue whose first two items were consumed. Resolves to the paths of the others. */
async function fill(zk): Promise<string[]> {
  await zk.create(`${TOP}/config`, "rate=5", { parents: true });
  await zk.create(`${TOP}/worker-1`, "10.0.4.17", { ephemeral: true });
  const items = [];
  for (const job of [1, 2, 3, 4]) {
    const options = { parents: true, sequential: true };
    items.push(await zk.create(`${TOP}/queue/item-`, `invoice ${job}`, options));
  }
  for (const item of items.splice(0, 2)) await zk.delete(item);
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
    await shows(2, "--to latest --path", "--into");
    await shows(4, "--to 0x", "in the middle");
    const { acl } = await zk.getAcl("/prod");
    await zk.auth("digest", "owner:secret");
    await zk.setAcl("/prod", [digestAcl("owner", "secret"), { ...acl[0], perms: 1 }]);
    await shows(2, "this login may not");
    await zk.setAcl("/prod", acl);

    await shows(0, "--dry-run", "plan for");
    assert.deepEqual(await zk.children("/prod"), []);
    await shows(0, "--before", "no difference");
    await zk.sync();
    await zk.set(`${TOP}/config`, "rate=1");
    await shows(4, "\nnot restored");

    // After a real run with --to, one with --before brings the rest.
    const doomed = [...items, `${TOP}/queue`, `${TOP}/config`, TOP];
    await zk.transaction(doomed.map((path) => part.delete(path)));
    const into = ["--path", TOP, "--into", ensemble.connectString];
    for (const [option, code] of [["--to", 4], ["--before", 0]]) {
      const args = ["restore", "backup", option, zxid, ...into];
      assert.equal((await runHere(args, fakeIo({ HOME: dir }, dir))).code, code, option);
    }
    await zk.sync();
    assert.equal((await zk.children(`${TOP}/queue`)).length, items.length);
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
