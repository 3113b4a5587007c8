// `restore --into` says where it really writes, and refuses a chroot that the path repeats.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect, part, startServer } from "../../../mod.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { freePorts } from "../../support/servers/java.ts";

const SETTINGS = ["preAllocSize=64", "forceSync=no"];
const PATHS = ["/kafka", "/kafka/brokers", "/kafka/brokers/topics", "/kafka/brokers/topics/a"];
const OTHER = "this is another ensemble than the saved one";

/** The accident leaves `kept` of the paths. `other` is an empty second ensemble. */
function story(title: string, kept: number, work): void {
  it(title, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-target-"));
    try {
      await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
      await using second = await startServer({ settings: SETTINGS });
      await using zk = connect(server.connectString);
      await using other = connect(second.connectString);
      for (const path of PATHS) await zk.create(path, "v");
      const { mzxid } = (await zk.transaction([
        ...PATHS.slice(kept).reverse().map((path) => part.delete(path)),
        part.set("/", null),
      ])).at(-1).stat;
      cpSync(join(dir, "live"), join(dir, "my copy"), { recursive: true });
      const before = `0x${mzxid.toString(16)}`;
      const restore = async (path: string, into: string, ...more: string[]) => {
        const args = ["restore", "my copy", "--before", before, "--path", path, "--into", into];
        const { code, out, err } = await runHere([...args, ...more], fakeIo({ HOME: dir }, dir));
        const lines = out.trimEnd().split("\n");
        const ends = [lines.find((line) => line.startsWith("plan for")), lines.at(-1)];
        return { code, out, err, ends };
      };
      const restoreLive = (zxid: bigint, path: string, into: string, ...more: string[]) => {
        const args = ["restore", "live", "--to", `${zxid}`, "--path", path, "--into", into];
        return runHere([...args, ...more], fakeIo({ HOME: dir }, dir));
      };
      const [own, foreign] = [server.connectString, second.connectString];
      await work({ zk, other, own, foreign, restore, restoreLive, before });
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}

for (const kept of [0, 1, 2]) {
  story(
    `a repeated chroot is refused if the accident left ${kept} of its znodes`,
    kept,
    async (t) => {
      for (
        const [path, root] of [[PATHS[0], PATHS[0]], [PATHS[1], PATHS[0]], [PATHS[1], PATHS[1]]]
      ) {
        for (const more of [[], ["--dry-run"]]) {
          const { code, err } = await t.restore(path, t.own + root, ...more);
          // With nothing left, the ensemble cannot be recognised. The missing chroot stops it then.
          if (kept === 0 && path !== PATHS[0]) assert.match(err, /root path .* does not exist/);
          else {
            const right = [
              "'my copy' --before",
              t.before,
              "--path",
              path,
              "--into",
              t.own,
              ...more,
            ];
            assert.ok(
              err.includes(`: zkpeer restore ${right.join(" ")}\nno znode was changed`),
              err,
            );
            assert.match(err, new RegExp(`write to ${root}${path}; .*--repeat-chroot`));
          }
          assert.equal(code, 2);
        }
      }
      assert.equal(await t.zk.exists("/kafka/kafka"), null);
      const { code, ends } = await t.restore(PATHS[1], `${t.own}/`);
      assert.deepEqual([code, ...ends], [
        0,
        `plan for ${PATHS[1]} in ${t.own}/:`,
        `restored: ${PATHS[1]}`,
      ]);
    },
  );
}

story("a copy below a chroot shows its real paths, and says that it is a copy", 1, async (t) => {
  await t.zk.create("/kaf");
  for (const [root, ...more] of [["/kaf"], ["/kafka", "--repeat-chroot"]]) {
    for (const dry of [["--dry-run"], []]) {
      const { code, out, ends } = await t.restore(PATHS[1], t.own + root, ...more, ...dry);
      assert.equal(code, 0, out);
      assert.ok(out.includes(`\n    ${root}${PATHS[3]}\n`), out);
      assert.ok(ends[0].startsWith(`plan for ${root}${PATHS[1]} in `), out);
      for (const line of ends) assert.match(line, /another place than the saved \/kafka\/brokers/);
      assert.ok(!out.includes(OTHER), out);
    }
    assert.equal(await t.zk.getText(root + PATHS[3]), "v");
  }
});

const FOREIGN = {
  "is empty": () => {},
  async "has the same paths with the same zxids"(zk) {
    for (const path of PATHS.slice(0, 2)) await zk.create(path, "v");
    for (let count = 0; count < 20; count++) await zk.set("/", null);
  },
  async "has only other znodes"(zk) {
    await zk.create("/solr");
    for (let count = 0; count < 20; count++) await zk.set("/", null);
  },
};
for (const [title, prepare] of Object.entries(FOREIGN)) {
  story(`an ensemble that ${title} is named as another one, and gets the copy`, 1, async (t) => {
    await prepare(t.other);
    for (const dry of [["--dry-run"], []]) {
      const { code, out, ends } = await t.restore(PATHS[1], t.foreign, ...dry);
      assert.equal(code, 0, out);
      for (const line of ends) assert.ok(line.includes(OTHER), out);
    }
    assert.equal(await t.other.getText(PATHS[3]), "v");
  });
}

story(
  "--overwrite replaces the data of another ensemble only if that is confirmed",
  1,
  async (t) => {
    await t.other.create(PATHS[1], "theirs", { parents: true });
    for (const dry of [["--dry-run"], []]) {
      const { code, err } = await t.restore(PATHS[1], t.foreign, "--overwrite", ...dry);
      assert.equal(code, 2);
      assert.match(err, /would replace 1 znode .* add --other-ensemble\nno znode was changed/);
    }
    assert.deepEqual([await t.other.getText(PATHS[1]), await t.other.children(PATHS[1])], [
      "theirs",
      [],
    ]);
    assert.equal((await t.restore(PATHS[1], t.foreign, "--overwrite", "--other-ensemble")).code, 0);
    assert.equal(await t.other.getText(PATHS[1]), "v");
  },
);

story("a queue of another ensemble gets saved items only if that is confirmed", 4, async (t) => {
  const queue = PATHS[3];
  const item = await t.zk.create(`${queue}/item-`, "job", { sequential: true });
  const { zxid } = await t.zk.sync();
  const restore = (path, ...more) => t.restoreLive(zxid, path, t.foreign, ...more);
  await t.other.create(queue, "v", { parents: true });
  for (const path of [PATHS[0], queue, item]) {
    for (const dry of [["--dry-run"], []]) {
      const { code, err } = await restore(path, ...dry);
      assert.equal(code, 2);
      assert.match(err, /would add 1 item to a queue .* --other-ensemble\nno znode was changed/);
    }
  }
  assert.deepEqual(await t.other.children(queue), []);
  assert.equal((await restore(queue, "--other-ensemble")).code, 0);
  assert.equal(await t.other.getText(item), "job");

  await t.other.deleteTree(queue);
  assert.equal((await restore(queue)).code, 0, "a new queue has no consumers yet");
});

story(
  "a list of servers from two ensembles is refused, and one with a dead server is not",
  1,
  async (t) => {
    await t.other.create(PATHS[1], "theirs", { parents: true });
    const { code, err } = await t.restore(PATHS[1], `${t.own},${t.foreign}`, "--overwrite");
    assert.equal(code, 2);
    assert.match(err, /servers of the saved ensemble and of another.*\nno znode was changed/);
    const [port] = await freePorts(1);
    assert.equal((await t.restore(PATHS[1], `127.0.0.1:${port},${t.own}`)).code, 0);
    assert.deepEqual([await t.zk.getText(PATHS[1]), await t.other.getText(PATHS[1])], [
      "v",
      "theirs",
    ]);
  },
);

story(
  "parents that an application has created again do not make another ensemble",
  0,
  async (t) => {
    await t.zk.create(PATHS[1], "v", { parents: true });
    const { code, out } = await t.restore(PATHS[1], t.own);
    assert.equal(code, 0, out);
    assert.doesNotMatch(out, /this is another/);
  },
);

story("another ensemble that lacks the saved place takes a repeated chroot", 1, async (t) => {
  await t.other.create("/kafka");
  const { code, out } = await t.restore(PATHS[2], `${t.foreign}/kafka`);
  assert.equal(code, 0, out);
  assert.equal(await t.other.getText(`/kafka${PATHS[3]}`), "v");
});
