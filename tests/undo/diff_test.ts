// What counts as a difference between two trees.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { pairsOf, savedSide } from "../../lib/tools/undo/diff.ts";
import { acl, bytes, OPEN, Script } from "../support/data/tree_txns.ts";

const PLAIN = { data: bytes(""), acl: OPEN, kind: "persistent", owner: 0n };
const sideOf = (content) => ({ get: () => content, children: () => [] });

describe("a diff", () => {
  it("has each path of either tree once, with parents first and children by name", () => {
    const [from, to] = [["/a", "/a/d", "/a/d/e", "/a/c"], ["/a", "/a/c", "/a/b"]].map((paths) => {
      const script = new Script();
      for (const path of paths) script.create(path);
      return savedSide(script.tree);
    });
    assert.deepEqual([...pairsOf(from, to, "/a")], [
      { path: "/a", change: null, fields: [], from: PLAIN, to: PLAIN },
      { path: "/a/b", change: "created", fields: [], from: null, to: PLAIN },
      { path: "/a/c", change: null, fields: [], from: PLAIN, to: PLAIN },
      { path: "/a/d", change: "deleted", fields: [], from: PLAIN, to: null },
      { path: "/a/d/e", change: "deleted", fields: [], from: PLAIN, to: null },
    ]);
  });

  it("shows the known side of an unreadable znode, and does not enter it", () => {
    const [known, hidden] = [{ ...sideOf(PLAIN), children: assert.fail }, sideOf("unreadable")];
    const unknown = { path: "/", change: "unknown", fields: [], from: null, to: null };
    assert.deepEqual([...pairsOf(known, hidden, "/")], [{ ...unknown, from: PLAIN }]);
    assert.deepEqual([...pairsOf(hidden, known, "/")], [{ ...unknown, to: PLAIN }]);
  });

  const list = (id, scheme = "digest", perms = 31) => ({
    acl: [...OPEN, ...acl(perms, scheme, id)],
  });
  const live = (content) => ({ kind: "not ephemeral", ...content, isFromServer: true });
  const [ttl, ephemeral] = ["ttl", "ephemeral"].map((kind) => (owner) => ({ kind, owner }));
  const rows = [
    ["no data on both sides", { data: null }, { data: null }, null],
    ["no data and empty data", { data: null }, {}, "changed", "data"],
    ["other bytes", { data: bytes("a") }, { data: bytes("b") }, "changed", "data"],
    ["a further entry", list("u:1"), {}, "changed", "acl"],
    ["another password", list("u:1"), live(list("u:2")), "changed", "acl"],
    ["another scheme", { acl: acl(31, "sasl") }, {}, "changed", "acl"],
    ["other rights", list("u:1"), list("u:1", "digest", 1), "changed", "acl"],
    [
      "moved and repeated entries",
      list("anyone", "world", 1),
      { acl: [acl(1), OPEN, OPEN].flat() },
      null,
    ],
    ["a hidden hash", list("u:1"), live(list("u:x")), "unknown"],
    ["a hidden hash of another user", list("v:1"), live(list("u:x")), "changed", "acl"],
    ["a saved hash x", list("u:1"), list("u:x"), "changed", "acl"],
    ["an x in another scheme", list("u:x", "sasl"), live(list("u:x", "sasl")), null],
    ["an entry without an id", list(null), live(list(null)), null],
    ["another TTL", ttl(-1n), ttl(-2n), "changed", "kind"],
    ["a TTL that a server does not show", ttl(-1n), live({}), null],
    ["another session", ephemeral(1n), live(ephemeral(2n)), "changed", "kind"],
  ];
  for (const [what, one, other, change, ...fields] of rows) {
    it(`takes ${what} as ${change ?? "equal"}, in both directions`, () => {
      const [a, b] = [one, other].map((content) => sideOf({ ...PLAIN, ...content }));
      for (const [pair] of [pairsOf(a, b, "/"), pairsOf(b, a, "/")]) {
        assert.deepEqual([pair.change, pair.fields], [change, fields]);
      }
    });
  }
});
