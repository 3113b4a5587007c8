// What an undo and a diff read of a running ensemble. The test plays the client.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parentPath } from "../../lib/client/values.ts";
import { nameOf } from "../../lib/server/tree/paths.ts";
import { extrasOf, readLive, strayHolds } from "../../lib/tools/undo/live.ts";
import { liveSide } from "../../lib/tools/undo/live_side.ts";
import { acl, bytes, OPEN } from "../support/data/tree_txns.ts";
import { PRIVATE } from "./accident.ts";
import { ABOVE, fault, refuse, SAME, sceneOf } from "./znodes.ts";

const held = (hash) => ({ acl: acl(31, "digest", `zkpeer-restore:${hash}`) });

/** Each path has its data, list and fields of its stat, or the name of an error. */
function clientOf(paths) {
  const [all, asked] = [{ "/": {}, ...paths }, []];
  const read = (call) => async (path) => {
    asked.push(`${call} ${path}`);
    const znode = all[path] ?? "NONODE";
    if (typeof znode === "string") await refuse(znode);
    const names = Object.keys(all).slice(1).filter((one) => parentPath(one) === path).map(nameOf);
    const { data = null, acl = OPEN, ...own } = znode;
    const zxids = { czxid: 1n, mzxid: 1n, pzxid: 1n };
    const stat = { ...zxids, version: 0, aversion: 0, cversion: 0, ephemeralOwner: 0n };
    if (call === "children") return znode.isDeleted ? refuse("NONODE") : names;
    return { data, acl, stat: { ...stat, numChildren: names.length, ...own } };
  };
  const [get, getAcl, children] = ["get", "getAcl", "children"].map(read);
  const exists = async (path) => all[path] && await get(path);
  return { asked, get, getAcl, children, exists, multi() {}, sync() {} };
}

const savedAt = (...paths) => sceneOf(Object.fromEntries(paths.map((path) => [path, ["same"]])));
const QUIET = { progress() {} };

describe("an undo", () => {
  async function compared(live, keepsLists) {
    const { at, znodes } = sceneOf({ "/a": ["same", PRIVATE] });
    const zk = clientOf({ "/a": { ...PRIVATE, ...live } });
    return (await readLive(zk, znodes, { ...QUIET, keepsLists })).get(at["/a"]);
  }

  it("reads how a znode differs", async () => {
    const rows = [
      [{ data: bytes("") }, { hasSameData: false }],
      [{ data: bytes("x") }, { hasSameData: false, isBare: false }],
      [{ version: 1 }, { version: 1, isBare: false }],
      [{ aversion: 1 }, { aversion: 1, isBare: false }],
      [{ czxid: 2n, ephemeralOwner: 9n }, { czxid: 2n, isAnew: true, isEphemeral: true }],
      [{ cversion: 8, numChildren: 2 }, { counter: 5, children: 2 }],
      [{ cversion: -2 }, { counter: 2 ** 31 - 1 }],
      [{ acl: acl(31, "digest", "owner:x") }, { acl: "masked" }],
      [held("hash"), { acl: "other", isHeld: true }],
      [{ acl: acl(31, "ip", "::1") }, {}, true],
      [{ acl: [...held("hash").acl, ...acl(1)] }, { isHeld: true }, true],
    ];
    for (const [live, expected, keepsLists] of rows) {
      assert.deepEqual(await compared(live, keepsLists), { ...SAME, isBare: true, ...expected });
    }
    await assert.rejects(compared(held("x")), fault(/not finished \/a; .*--own-password/));
    await assert.rejects(
      compared(held("hash"), true),
      fault(/not become open; run the import without --no-acl/),
    );
  });

  it("asks for no znode that is known to be missing, but below an unreadable one", async () => {
    const { znodes } = savedAt("/a", "/a/b", "/a/c", "/a/c/d", "/e");
    const [zk, counts] = [clientOf({ "/a": "NOAUTH", "/a/b": {} }), []];
    const tree = await readLive(zk, znodes, { progress: (_, done) => counts.push(done) });
    assert.deepEqual([...tree.keys()], znodes.slice(0, 3));
    assert.equal(tree.get(znodes[1]), "unreadable");
    const asked = zk.asked.filter((line) => !line.startsWith("getAcl"));
    assert.deepEqual(asked, ["get /", "children /", "get /a", "get /a/b", "get /a/c"]);
    assert.deepEqual(counts, [0, 1, 2, 3, 4, 5]);
    await assert.rejects(
      readLive(clientOf({ "/": null }), znodes, QUIET),
      fault(/create it first/),
    );
  });

  it("names the highest extra znodes among up to 10,000 siblings, and counts the rest", async () => {
    const live = { "/a": {}, "/z": {}, "/z/y": {}, "/b": {}, "/zookeeper": {} };
    const rows = [
      [{ numChildren: 10_000 }, {}, ["/b", "/z"], 0],
      [{ numChildren: 10_001 }, {}, [], 10_000],
      [{ isDeleted: true }, {}, [], 0],
      [{}, ABOVE, [], 0],
      ["NOAUTH", {}, [], 0],
    ];
    for (const [root, saved, paths, unlisted] of rows) {
      const { znodes } = sceneOf({ "/": ["same", saved], "/a": ["same"] });
      const zk = clientOf({ "/": root, ...live });
      const extras = await extrasOf(zk, znodes, await readLive(zk, znodes, QUIET));
      assert.deepEqual(extras, { paths, unlisted });
    }
  });

  it("finds held znodes below extra ones, as far as it may read", async () => {
    const zk = clientOf({ "/a": {}, "/a/b": held("x"), "/c": held("hash"), "/d": "NOAUTH" });
    assert.deepEqual(await strayHolds(zk, { paths: ["/a", "/c", "/d", "/e"] }), ["/a/b", "/c"]);
  });
});

describe("the live side of a diff", () => {
  const read = (paths) => liveSide(clientOf(paths), "/a", () => {});

  it("has unreadable znodes, but none that was deleted meanwhile", async () => {
    const below = { "/a/own": { ephemeralOwner: 9n }, "/a/hidden": "NOAUTH", "/a/gone": "NONODE" };
    const { get, children } = await read({ "/": "NOAUTH", "/a": {}, ...below });
    const content = { data: null, acl: OPEN, isFromServer: true };
    assert.deepEqual(get("/a"), { ...content, kind: "not ephemeral", owner: 0n });
    assert.deepEqual(get("/a/own"), { ...content, kind: "ephemeral", owner: 9n });
    assert.equal(get("/a/hidden"), "unreadable");
    assert.deepEqual(["/a", "/a/own"].map(children), [["own", "hidden"], []]);
  });

  it("does not take a wrong root or a lost connection for an empty tree", async () => {
    await assert.rejects(read({ "/": null }), fault(/root path/));
    await assert.rejects(read({ "/a": "CONNECTIONLOSS" }), /CONNECTIONLOSS/);
  });
});
