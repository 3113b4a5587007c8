// The requests with which an undo carries out a plan. The test plays the client.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Writer } from "../../lib/tools/undo/writer.ts";
import { acl, OPEN } from "../support/data/tree_txns.ts";
import { PRIVATE } from "./accident.ts";
import { ABOVE, ITEM, refuse, sceneOf } from "./znodes.ts";

/** `write` gives a line for each request. A list is shown by its users, and `auth` is the logins. */
function play() {
  const [lines, progress, versions] = [[], [], {}];
  const usersOf = (list) => list.map(({ id }) => id.id.split(":")[0] || id.scheme).join("+");
  const zk = {
    session: { lastZxid: 9n },
    create: (path, _, options) => lines.push(`create ${path} ${usersOf(options.acl)}`),
    transaction: (parts) => lines.push(`multi of ${parts.length}`),
    set: (path, _, { version }) => lines.push(`set ${path} ${version}`),
    setAcl(path, list, { version }) {
      lines.push(`setAcl ${path} ${version} ${usersOf(list)}`);
      return Promise.resolve({ aversion: versions[path] = version + 1 });
    },
    getAcl: (path) => ({
      acl: acl(17, "digest", "zkpeer-restore:hash"),
      stat: { aversion: versions[path] ?? 0 },
    }),
  };
  const writer = new Writer(zk, (what, done, total) => progress.push(`${what} ${done}/${total}`));
  const write = (paths) => writer.write(sceneOf(paths, true).plan).then(() => lines.splice(0));
  return { zk, writer, write, progress };
}

describe("the writer", () => {
  const OTHER = { "/a": ["set data acl", PRIVATE] };
  const QUEUE = { "/a": ["missing", { counter: 3 }], [ITEM]: ["missing"] };

  it("hides a znode while it replaces data and list, and names each version", async () => {
    const { write, writer, progress } = play();
    const from = (version) => [
      `setAcl /a ${version} auth+zkpeer-restore`,
      "set /a 3",
      `setAcl /a ${version + 1} owner`,
    ];
    assert.deepEqual(await write(OTHER), ["setAcl /a 4 auth", ...from(5)]);
    assert.equal(
      progress.join(),
      "locking znodes 1/1,overwriting data 1/1,setting access lists 1/1",
    );
    assert.equal(writer.requests, 2, "a hold is no progress");
    assert.deepEqual(await write(OTHER), from(4));
  });

  it("holds a new queue until it has its items and its counter", async () => {
    const { write, writer, progress } = play();
    assert.deepEqual(await write(QUEUE), [
      "create /a auth+anyone",
      "setAcl /a 0 auth+zkpeer-restore+anyone",
      `create ${ITEM} anyone`,
      "multi of 4",
      "setAcl /a 1 anyone",
    ]);
    assert.match(
      progress.join(),
      /^creating znodes 1\/2,creating znodes 2\/2,raising counters 2\/2/,
    );
    assert.equal(writer.requests, 4);
    assert.deepEqual(await write(QUEUE), ["multi of 2", "multi of 4", "setAcl /a 0 anyone"]);
  });

  it("does not learn its user from a list that somebody has changed", async () => {
    for (const paths of [OTHER, QUEUE]) {
      const { zk, write } = play();
      zk.getAcl = () => ({ acl: OPEN, stat: { aversion: 7 } });
      await assert.rejects(write(paths), /BADVERSION for \/a/);
    }
  });

  it("settles a new znode that expires, and its parent only above the subtree", async () => {
    for (const [parent, paths] of [[{}, "/a/b"], [ABOVE, "/a/b,/a"]]) {
      const { zk, write, writer } = play();
      zk.setAcl = () => refuse("NONODE");
      await write({ "/a": ["same", parent], "/a/b": ["missing", PRIVATE] });
      assert.equal([...writer.settled.keys()].map(({ path }) => path).join(), paths);
    }
  });

  it("keeps a multi within 128 KiB of data, names and lists, and half of it after shrinking", async () => {
    const { write, writer } = play();
    const requestsFor = async (saved, name = "") =>
      (await write({ [`/a${name}`]: ["missing", saved], [`/b${name}`]: ["missing", saved] }))
        .length;
    const kib = (count) => ({ data: new Uint8Array(count << 10) });
    assert.equal(await requestsFor(kib(63)), 1);
    assert.equal(await requestsFor(kib(64)), 2);
    assert.equal(await requestsFor(kib(200)), 2);
    assert.equal(await requestsFor({}, "€".repeat(22_000)), 2);
    assert.equal(await requestsFor({ acl: [...OPEN, ...acl(1, "sasl", "€".repeat(22_000))] }), 2);
    const raise = { [`/${"€".repeat(10_000)}`]: ["same", { counter: 5 }] };
    assert.deepEqual(await write(raise), ["multi of 4", "multi of 4", "multi of 2"]);
    writer.shrink();
    assert.deepEqual([await requestsFor(kib(31)), await requestsFor(kib(32))], [1, 2]);
  });
});
