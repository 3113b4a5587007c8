// Access lists by number (client.md 5.6), and how they are loaded (storage.md 4.4).

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { isFault } from "../../lib/base/errors.ts";
import type { ACL } from "../../lib/codec/records/data.ts";
import { AclStore } from "../../lib/server/tree/acl_store.ts";
import { TreeLoader } from "../../lib/server/tree/loader.ts";
import {
  acl,
  createPart,
  deletePart,
  dumpWhole,
  loadDump,
  OPEN,
  readDump,
  Script,
  setAclPart,
  treeOptions,
  txnOf,
} from "../support/data/tree_txns.ts";

describe("numbers", () => {
  test("begin at 1; lists that differ in order or in null parts get different numbers", () => {
    const store = new AclStore();
    const a = acl(1, "ip", "a");
    const b = acl(1, "ip", "b");
    const lists: (ACL[] | null)[] = [
      OPEN,
      acl(1),
      [...a, ...b],
      [...b, ...a],
      [],
      null,
      [{ perms: 1, id: { scheme: null, id: null } }],
      [{ perms: 1, id: { scheme: "", id: "" } }],
      [{ perms: 1, id: { scheme: "ip:1", id: "x" } }],
      [{ perms: 1, id: { scheme: "ip", id: "1:x" } }],
    ];
    const ids = lists.map((list) => store.use(list));
    assert.deepEqual(ids, [1, 2, 3, 4, 5, -1, 6, 7, 8, 9]);
    assert.deepEqual(lists.map((list) => store.use(list)), ids);
    assert.deepEqual(ids.map((id) => store.list(id)), lists);
  });

  test("of unused lists are not used again", () => {
    const store = new AclStore();
    assert.equal(store.use(OPEN), 1);
    assert.equal(store.use(OPEN), 1);
    store.drop(1);
    assert.equal(store.has(1), true);
    store.drop(1);
    assert.deepEqual([store.has(1), store.size], [false, 0]);
    assert.equal(store.use(OPEN), 2);
  });

  test("a stored list does not change when the caller changes its array", () => {
    const store = new AclStore();
    const list = acl(1);
    const id = store.use(list);
    list[0].id.id = "changed";
    list[0].perms = 31;
    assert.deepEqual(store.list(id), acl(1));
  });
});

test("the lists of a tree are exactly those of its nodes", () => {
  const script = new Script(); // /zookeeper/config has a list
  assert.equal(script.tree.aclCount, 1);
  script.create("/a", { acl: acl(3, "ip", "x") });
  script.create("/b", { acl: acl(3, "ip", "x") });
  assert.equal(script.tree.aclCount, 2);
  script.apply(setAclPart("/a", acl(4, "ip", "y"), 1));
  assert.equal(script.tree.aclCount, 3);
  script.apply(deletePart("/b"));
  assert.equal(script.tree.aclCount, 2);
  script.apply(createPart("/a", { acl: acl(5, "ip", "z") })); // the node exists, but takes the list
  assert.equal(script.tree.aclCount, 2);
  script.apply(createPart("/none/x", { acl: acl(6, "ip", "z") }));
  assert.equal(script.tree.aclCount, 2);
  script.apply(setAclPart("/a", null, 2));
  assert.equal(script.tree.aclCount, 1);
});

describe("loading", () => {
  const zero = new Script().persisted("/");
  const load = (
    table: [bigint, ACL[] | null][],
    nodes: [string, bigint][],
    notes: string[] = [],
  ) => {
    const loader = new TreeLoader(treeOptions({ note: (_l, _a, said) => notes.push(said) }));
    for (const [id, list] of table) loader.acl(id, list);
    loader.node("", null, -1n, zero);
    for (const [path, id] of nodes) loader.node(path, null, id, zero);
    return loader.finish();
  };

  test("keeps numbers, drops unused lists, and continues above the highest number", () => {
    const tree = load([[2n, OPEN], [7n, acl(1)], [9n, acl(2)]], [["/a", 7n], ["/b", 2n]]);
    assert.equal(tree.aclCount, 2);
    const { acls } = readDump(dumpWhole(tree));
    assert.deepEqual(acls, [[2n, OPEN], [7n, acl(1)]]);
    tree.apply(txnOf(createPart("/c", { acl: acl(2) }), { zxid: 1n }), false);
    assert.deepEqual(readDump(dumpWhole(tree)).acls[2], [10n, acl(2)]);
  });

  test("knows whether a znode is protected, apart from a read-only config", () => {
    const granted = [{ perms: 31, id: { scheme: "digest", id: "app:hash" } }, ...acl(1)];
    const isProtected = (...nodes: [string, bigint][]) =>
      load([[1n, OPEN], [2n, acl(1)], [3n, acl(15)], [4n, granted]], [["/zookeeper", 1n], ...nodes])
        .hasProtectedZnodes;
    assert.equal(isProtected(["/a", 1n]), false);
    assert.equal(isProtected(["/zookeeper/config", 2n]), false);
    assert.equal(isProtected(["/zookeeper/config", 3n]), true);
    assert.equal(isProtected(["/zookeeper/config", 4n]), true);
    assert.equal(isProtected(["/zookeeper/config", 2n], ["/a", 2n]), true);
    assert.equal(isProtected(["/zookeeper/config", 1n], ["/a", 2n]), true);
    assert.equal(isProtected(["/a", 9n]), true, "a missing list");
    const tree = load([[2n, acl(1)]], [["/a", 2n]]);
    tree.apply(txnOf(deletePart("/a"), { zxid: 1n }), false);
    assert.equal(tree.hasProtectedZnodes, false);
  });

  test("counts the znodes that the world may not read", () => {
    for (let perms = 0; perms <= 31; perms++) {
      const list = [...acl(31, "ip", "10.0.0.1"), ...acl(perms)];
      const tree = load([[1n, OPEN], [2n, list]], [["/a", 2n], ["/b", 2n], ["/c", 1n]]);
      assert.equal(tree.unreadableCount, perms % 2 === 0 ? 2 : 0, `${perms}`);
      tree.apply(txnOf(deletePart("/a"), { zxid: 1n }), false);
      assert.equal(tree.hasUnreadableZnodes, perms % 2 === 0);
      tree.apply(txnOf(deletePart("/b"), { zxid: 2n }), false);
      assert.equal(tree.hasUnreadableZnodes, false);
    }
    assert.equal(load([[1n, OPEN]], [["/a", 9n]]).hasUnreadableZnodes, true, "a missing list");
  });

  test("two numbers for one list become one, and any number is accepted", () => {
    const tree = load(
      [[1n, OPEN], [2n, OPEN], [1n << 40n, acl(1)], [-7n, acl(2)], [3n, null]],
      [["/a", 1n], ["/b", 2n], ["/c", 1n << 40n], ["/d", -7n], ["/e", 3n]],
    );
    assert.equal(tree.aclCount, 3);
    const lists = ["/a", "/b", "/c", "/d", "/e"].map((path) => tree.acl(tree.get(path) ?? 0));
    assert.deepEqual(lists, [OPEN, OPEN, acl(1), acl(2), null]);
  });

  test("keeps a node with an unknown list number closed until a setACL repairs it", () => {
    const notes: string[] = [];
    const tree = load([[1n, OPEN]], [["/a", 5n], ["/b", 6n], ["/c", 1n]], notes);
    assert.deepEqual(tree.acl(tree.get("/a") ?? 0), acl(0));
    assert.deepEqual(tree.acl(tree.get("/b") ?? 0), acl(0));
    assert.deepEqual(notes, ["some znodes refer to a missing access list"]);
    const again = loadDump(readDump(dumpWhole(tree)));
    assert.deepEqual(again.acl(again.get("/a") ?? 0), acl(0));
    again.apply(txnOf(setAclPart("/a", OPEN, 1), { zxid: 1n }), false);
    assert.deepEqual(again.acl(again.get("/a") ?? 0), OPEN);
  });

  test("rejects a child before its parent, a repeated node, and a tree without root", () => {
    const corrupt = (claim: RegExp) => (e: unknown) =>
      isFault(e, "CORRUPT") && claim.test(e.message);
    assert.throws(() => load([], [["/a/b", -1n]]), corrupt(/precedes its parent \(\/a\/b\)/));
    assert.throws(() => load([], [["a", -1n]]), corrupt(/precedes its parent/));
    assert.throws(() => load([], [["/a", -1n], ["/a", -1n]]), corrupt(/twice \(\/a\)/));
    assert.throws(() => load([], [["", -1n]]), corrupt(/twice/));
    assert.throws(() => new TreeLoader(treeOptions()).finish(), corrupt(/no root/));
    const orphan = new TreeLoader(treeOptions());
    assert.throws(() => orphan.node("/a", null, -1n, zero), corrupt(/precedes its parent/));
  });

  test("a snapshot of 3.4, without the config node, loads", () => {
    const tree = load([], [["/zookeeper", -1n], ["/zookeeper/quota", -1n]]);
    assert.equal(tree.get("/zookeeper/config"), undefined);
    assert.equal(tree.nodeCount, 4);
  });
});

test("numbers begin again after the highest one, and skip those in use", () => {
  const store = new AclStore();
  const loaded = [1n, 0x7ffffffdn, 1n << 62n, 1n << 61n].map((id, i) => store.load(id, acl(i)));
  const ids = [...loaded, store.use(acl(4)), store.use(acl(5))];
  assert.deepEqual(ids, [1, 0x7ffffffd, 0x7ffffffe, 2, 3, 4]);
  assert.deepEqual(ids.map((id) => store.list(id)), ids.map((_, i) => acl(i)));
});
