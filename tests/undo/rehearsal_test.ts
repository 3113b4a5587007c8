// What an undo refuses before its first write, and when it gives up. The server is simulated.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Perm } from "../../lib/server/auth/acl.ts";
import { digestAcl } from "../../lib/client/values.ts";
import { checkSupport } from "../../lib/tools/undo/rehearsal.ts";
import { planLines } from "../../lib/tools/undo/words.ts";
import { simulated } from "../client/sim_clients.ts";
import { acl, bytes, OPEN } from "../support/data/tree_txns.ts";
import { PRIVATE } from "./accident.ts";
import { undoWith } from "./undo_seeds.ts";
import { CONTAINER, fault, refuse, sceneOf, TTL } from "./znodes.ts";

const HELD = { acl: [digestAcl("zkpeer-restore", "pw"), ...acl(Perm.READ)] };
const DATA = { data: bytes("saved") };
const OVERWRITE = { overwrites: true };
const without = (perms) => ({ acl: acl(Perm.ALL & ~perms) });

/** `restore` takes the saved fields of each path. */
function story(title, work, settings = {}) {
  it(
    title,
    simulated((sim) => {
      const zk = sim.client();
      const restore = (paths, options) => {
        const rows = Object.entries(paths).map(([path, saved]) => [path, ["missing", saved]]);
        return undoWith(zk, sceneOf(Object.fromEntries(rows)).znodes, options);
      };
      return work(zk, restore);
    }, { voters: 1, settings }),
  );
}

describe("an undo", () => {
  story("names the first obstacle, and writes nothing", async (zk, restore) => {
    const rows = [
      [without(Perm.READ), { "/a": {} }, /may not read \/a; log in/],
      [
        without(Perm.CREATE),
        { "/a": { counter: 2 }, "/a/b": {} },
        /may not create children of \/a;/,
      ],
      [without(Perm.DELETE), { "/a": { counter: 1 } }, /raises the counter of \/a;/],
      [without(Perm.WRITE), { "/a": { ...DATA, ...without(Perm.WRITE) } }, /may not write \/a;/],
      [without(Perm.ADMIN), { "/a": DATA }, /may not set the access list of \/a;/],
      [PRIVATE, { "/a": {}, "/hidden": {} }, /may not read \/a, and lacks rights on 1 more;/],
      [{ ephemeral: true }, { "/a": {}, "/a/b": {} }, /now ephemeral \(\/a\)/],
      [{}, { "/a": { acl: acl(1, "odd") } }, /refuses an access list \(\/a\).* schemes odd$/],
      [{}, { "/b": { acl: [...OPEN, ...acl(1, "odd")] } }, /schemes world, odd$/],
      [{}, { "/b": CONTAINER, "/c": TTL }, /znodes with a TTL \(\/c\)/],
      [{}, { "/b": HELD }, /had not finished \/b; .*choose a moment/],
    ];
    await zk.create("/hidden", null, PRIVATE);
    for (const [live, paths, why] of rows) {
      await zk.create("/a", null, live);
      await assert.rejects(restore({ "/new": {}, ...paths }, OVERWRITE), fault(why));
      assert.equal(await zk.exists("/new"), null);
      await zk.delete("/a");
    }
  }, { extendedTypesEnabled: "false" });

  story(
    "needs no right that a hold gives it, also in a dry run",
    async (zk, restore) => {
      await zk.create("/a", "live", without(Perm.WRITE | Perm.CREATE));
      const paths = { "/a": DATA, "/a/b": TTL };
      const before = await zk.get("/a");
      const { differences, unlisted } = await restore(paths, { ...OVERWRITE, isDry: () => true });
      assert.deepEqual([differences, unlisted, await zk.get("/a")], [[], 0, before]);
      assert.deepEqual((await restore(paths, OVERWRITE)).differences, []);
    },
  );

  story("tries an overwrite without harm, at any version", async (zk, restore) => {
    await zk.create("/a", "live");
    for (let version = 0; version < 4; version++) {
      await restore({ "/a": DATA }, { ...OVERWRITE, isDry: () => true });
      await assert.doesNotReject(zk.set("/a", "live", version));
    }
  });

  story(
    "restores a znode that fits a packet, and refuses a longer one in time",
    async (zk, restore) => {
      const open = { acl: [...OPEN, ...acl(1, "digest", "€€€:hash")] };
      const queue = { counter: 1 };
      await zk.auth("digest", "zkpeer-restore:pw");
      for (const [parent, own] of [[{}, open], [{}, TTL], [{}, queue], [{ counter: 2 }, queue]]) {
        const attempt = (length) =>
          restore({ "/a": parent, "/a/b": { ...own, data: new Uint8Array(length) } });
        let [fits, tooLong] = [7744, 8000];
        while (tooLong - fits > 1) {
          const length = (fits + tooLong) / 2;
          const { message } = await attempt(length).catch((error) => error);
          if (message === undefined) {
            fits = length;
            await zk.deleteTree("/a");
          } else {
            tooLong = length;
            assert.match(message, /exceeds the ensemble's packet limit/);
            assert.equal(await zk.exists("/a"), null);
          }
        }
        // Without the rehearsal of its size, the server itself refuses one byte more.
        zk.set = () => refuse("BADVERSION");
        await assert.rejects(attempt(tooLong), /CONNECTIONLOSS/);
        delete zk.set;
        await zk.deleteTree("/a");
      }
    },
    { "jute.maxbuffer": "8000" },
  );

  story("does not confirm a hidden password hash by overwriting the data", async (zk, restore) => {
    const ownedWith = (password) => ({ acl: [...acl(3), digestAcl("owner", password)] });
    await zk.create("/a", "live", ownedWith("other"));
    const saved = { ...DATA, ...ownedWith("saved") };
    const { plan, differences } = await restore({ "/a": saved, "/new": saved }, OVERWRITE);
    assert.deepEqual(differences, [{ why: "unknown", path: "/a" }]);
    assert.match(
      planLines(plan, 0, false).join(),
      /list,keep the access list of 1 znode [^,]*, +.a$/,
    );
  });

  story("need not read the root", async (zk, restore) => {
    await zk.setAcl("/", without(Perm.READ).acl);
    assert.deepEqual((await restore({ "/a": DATA })).differences, []);
  });

  story("releases unfinished znodes although it lacks a right", async (zk, restore) => {
    await zk.create("/a", null, without(Perm.CREATE));
    await zk.create("/b", null, HELD);
    await assert.rejects(restore({ "/a": {}, "/a/c": {}, "/b": { counter: 1 } }), fault(/may not/));
    assert.deepEqual((await zk.getAcl("/b")).acl, OPEN);
  });

  story("names extra znodes, and fails if they are unfinished", async (zk, restore) => {
    await zk.create("/a/b", null, { parents: true });
    const paths = { "/a": { ...await zk.get("/a"), ...await zk.exists("/a") } };
    assert.deepEqual((await restore(paths)).differences, [{ why: "extra", path: "/a/b" }]);
    await zk.create("/a/c", null, HELD);
    await assert.rejects(restore(paths), fault(/finished \/a\/c, which .*; finish that .* --to/));
    await zk.create("/a/d", null, HELD);
    await assert.rejects(restore(paths), fault(/finished \/a\/c and 1 more, which/));
  });

  story("remembers what it has found equal or doubtful", async (zk, restore) => {
    for (const path of ["/a", "/b"]) await zk.create(path);
    const planned = () => void zk.set("/a", "later");
    const { differences } = await restore({ "/a": {}, "/b": DATA }, { ...OVERWRITE, planned });
    assert.deepEqual(differences.map(({ why }) => why), ["changed", "container"]);
  });

  story("needs the scheme digest only if it may hold a znode", async (zk, restore) => {
    zk.auth = () => refuse("AUTHFAILED");
    await restore({ "/": { isAbove: true, counter: 9 }, "/a": {} });
    await restore({ "/a": DATA }, { ...OVERWRITE, keepsLists: true });
    await assert.rejects(restore({ "/a": DATA }, OVERWRITE), fault(/needs the scheme digest/));
    await assert.rejects(restore({ "/a": {}, "/b": PRIVATE }), fault(/needs the scheme digest/));
  });

  story("logs in to take over a znode that another password holds", async (zk, restore) => {
    await zk.create("/a", null, { acl: [digestAcl("zkpeer-restore", "lost"), ...acl(17)] });
    assert.deepEqual((await restore({ "/a": DATA })).differences, []);
  });

  story("tries twelve rounds after a race, and one after other errors", async (zk, restore) => {
    const rows = { NODEEXISTS: 12, NONODE: 12, BADVERSION: 12, NOAUTH: 12, QUOTAEXCEEDED: 1 };
    for (const [name, expected] of Object.entries(rows)) {
      let [rounds, logins] = [0, 0];
      zk.multi = () => (rounds++, refuse(name));
      const password = () => `pw${logins++}`;
      await assert.rejects(restore({ "/a": PRIVATE }, { password }), RegExp(name));
      assert.deepEqual([rounds, logins], [expected, 1]);
    }
    zk.multi = () => (zk.abandon(), refuse("CONNECTIONLOSS"));
    await assert.rejects(restore({}, { interrupted: () => assert.fail() }), /CONNECTIONLOSS/);
  });

  story("shrinks its multis only if the first write costs the connection", async (zk, restore) => {
    const rows = [
      ["CONNECTIONLOSS", "a", "ab a b c d"],
      ["CONNECTIONLOSS", "c", "ab cd cd"],
      ["CONNECTIONLOSS", "zkpeer-restore-counter", "ab cd"],
      ["NODEEXISTS", "a", "ab ab cd"],
    ];
    const large = { data: new Uint8Array(50_000) };
    const [transaction, create] = [zk.transaction.bind(zk), zk.create.bind(zk)];
    for (let [error, failing, expected] of rows) {
      const sent = [];
      zk.create = (path, ...rest) => (sent.push(path.slice(1)), create(path, ...rest));
      zk.transaction = (parts) => {
        const names = parts.map(({ record }) => record.path.slice(1));
        if (parts.at(-1).kind === "create") sent.push(names.join(""));
        return names[0] === failing ? (failing = null, refuse(error)) : transaction(parts);
      };
      await restore({ "/a": large, "/b": large, "/c": large, "/d": large });
      assert.equal(sent.join(" "), expected);
      for (const name of "abcd") await zk.delete(`/${name}`);
    }
  });
});

describe("a rehearsal", () => {
  const rehearse = (paths, calls) =>
    checkSupport({ setAcl() {}, set() {}, sync() {}, ...calls }, sceneOf(paths, true).plan);
  const sized = (live, length) => [live, { data: new Uint8Array(length) }];

  it("knows both answers of a server without containers, and passes on other errors", async () => {
    const box = (transaction) => rehearse({ "/a": ["missing", CONTAINER] }, { transaction });
    for (const name of ["UNIMPLEMENTED", "MARSHALLINGERROR"]) {
      await assert.rejects(box(() => refuse(name)), fault(/support containers \(\/a\)/));
    }
    await assert.rejects(box(() => refuse("SESSIONEXPIRED")), /SESSIONEXPIRED/);
    await assert.rejects(box(() => Promise.reject(new TypeError())), TypeError);
  });

  it("tries the longest request, in which a create has 27 bytes more", async () => {
    const rows = [
      [{ "/a": sized("missing", 100), "/b": sized("data", 126) }, "/a 127"],
      [{ "/a": sized("missing", 100), "/b": sized("data", 128) }, "/b 128"],
      [{ "/a": sized("data", 28), "/long": ["missing"] }, "/long 27"],
    ];
    for (const [paths, expected] of rows) {
      const sent = [];
      await rehearse(paths, { set: (path, data) => sent.push(`${path} ${data.length}`) });
      assert.deepEqual(sent, [expected]);
    }
  });

  it("takes a znode as too large after three lost connections", async () => {
    const lose = (times, znode) =>
      rehearse({ "/a": znode }, {
        set: () => refuse(times-- > 0 ? "CONNECTIONLOSS" : "BADVERSION"),
      });
    await lose(2, sized("missing", 9));
    await assert.rejects(lose(3, sized("missing", 9)), fault(/of 9 bytes exceeds/));
    await assert.rejects(lose(3, ["missing"]), fault(/of 0 bytes exceeds/));
  });
});
