// Which znodes an undo wants, and which writes it plans for them (undo.md).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inspect } from "node:util";
import { READ_ACL } from "../../lib/client/values.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { firstAcl, holderOf } from "../../lib/tools/undo/hold.ts";
import { writesNothing } from "../../lib/tools/undo/plan.ts";
import { subtreeOf } from "../../lib/tools/undo/saved.ts";
import { planLines } from "../../lib/tools/undo/words.ts";
import { acl, createPart, deletePart, OPEN, Script } from "../support/data/tree_txns.ts";
import { PRIVATE } from "./accident.ts";
import { ABOVE, fault, ITEM, sceneOf } from "./znodes.ts";

describe("the saved subtree", () => {
  function filled() {
    const script = new Script();
    for (const path of ["/zookeepers", "/a", "/a/zookeeper"]) script.create(path);
    script.create("/a/ttl", { type: OpCode.createTTL, ttl: 5n });
    script.create("/a/box", { type: OpCode.createContainer });
    script.create("/a/own", { ephemeral: true });
    return script;
  }

  it("has its parents, kinds and counters, but no ephemeral and not /zookeeper", () => {
    const { tree } = filled();
    const { znodes, ephemerals } = subtreeOf(tree, "/a", true);
    assert.deepEqual(znodes.map((one) => [one.path, one.isAbove, one.kind, one.counter]), [
      ["/", true, { container: false }, 2],
      ["/a", false, { container: false }, 4],
      ["/a/box", false, { container: true }, 0],
      ["/a/ttl", false, { ttlMs: 5 }, 0],
      ["/a/zookeeper", false, { container: false }, 0],
    ]);
    assert.equal(ephemerals.size, 1);
    const tops = subtreeOf(tree, "/", false).znodes.filter(({ depth }) => depth === 1);
    assert.deepEqual(tops.map(({ path, counter }) => [path, counter]), [["/a", 0], [
      "/zookeepers",
      0,
    ]]);
  });

  it("knows whether its own last change was a deletion", () => {
    const script = filled();
    const last = (top) => subtreeOf(script.tree, top, true).deletions.at(-1) ?? null;
    assert.equal(last("/a"), null);
    script.apply(deletePart("/a/ttl"));
    assert.deepEqual([last("/a"), last("/a/box")], [script.zxid, null]);
  });

  it("knows the lists of children that last lost a znode, whatever changed later", () => {
    const script = filled();
    const deletions = (top) => subtreeOf(script.tree, top, true).deletions;
    const before = deletions("/a");
    script.apply(deletePart("/a/ttl"));
    const { zxid } = script;
    script.apply(createPart("/a/box/later"));
    assert.deepEqual([before, deletions("/a"), deletions("/a/box")], [[], [zxid], []]);
  });

  it("is refused at an ephemeral or a wrong path", () => {
    const rows = {
      "/a/own": /is ephemeral/,
      "/a/boxx": /try \/a\/box,/,
      "/unlike": /check the path/,
    };
    for (const [top, why] of Object.entries(rows)) {
      assert.throws(() => subtreeOf(filled().tree, top, true), fault(why));
    }
  });
});

describe("a temporary list", () => {
  const digest = (id) => acl(31, "digest", id);
  const [logins, own] = [acl(17, "auth", ""), digest("zkpeer-restore:hash")];

  it("hides a protected znode, and guards numbers that are still missing", () => {
    const rows = [
      [{ counter: 1 }, "/a/b", [OPEN]],
      [{ acl: [...PRIVATE.acl, ...OPEN] }, "/b", [PRIVATE.acl, OPEN]],
      [{ acl: READ_ACL }, "/b", [logins]],
      [PRIVATE, "/a/b", [logins, own]],
      [{ counter: 1 }, "/b", [logins, own, READ_ACL]],
      [{ counter: 1 }, ITEM, [logins, own, READ_ACL]],
    ];
    for (const [saved, other, lists] of rows) {
      const { at } = sceneOf({ "/a": ["missing", saved], [other]: ["missing"] });
      assert.deepEqual(firstAcl(at["/a"], own[0].id), lists.flat());
    }
  });

  it("is known by the user zkpeer-restore of the scheme digest", () => {
    assert.equal(holderOf([...PRIVATE.acl, ...own]), "us");
    assert.equal(holderOf(digest("zkpeer-restore:x")), "another restore");
    const others = [digest("zkpeer-restored:x"), digest(null), acl(31, "sasl", own[0].id.id)];
    assert.equal(holderOf(others.flat()), null);
  });
});

describe("a plan", () => {
  /** Each entry with its field, its path unless that is /a, and its version or number of steps. */
  const textOf = ({ existing, ...writes }) =>
    Object.entries({ ...existing, ...writes }).flatMap(([field, entries]) =>
      entries.map(({ saved, path = saved.path, version, by, isSecret }) =>
        [field, path !== "/a" && path, version, by, isSecret && "secret"].filter(Boolean).join(" ")
      )
    ).join(", ");

  function check(paths, expected, overwritten = expected) {
    for (const [overwrites, text] of [[false, expected], [true, overwritten]]) {
      const { plan } = sceneOf(paths, overwrites);
      assert.equal(textOf(plan), text, `${inspect(paths)}: ${textOf(plan)}`);
      assert.equal(writesNothing(plan), !/sets|creates|lists|Raises/.test(text));
    }
  }

  it("changes an existing znode only if it is unfinished or may be overwritten", () => {
    const rows = [
      ["same", "same"],
      ["masked", "unknown"],
      ["unreadable", "unknown", "unknown, unreadable"],
      ["set data", "kept", "overwritten, sets 3"],
      ["set acl", "kept", "overwritten, lists 4"],
      ["set data acl", "kept", "overwritten, holds 4 secret, sets 3, lists 4"],
      ["ephemeral", "kept"],
      ["anew used set", "doubtful"],
      ["anew bare data", "kept, doubtful", "overwritten, doubtful, sets"],
      ["set held", "unfinished, lists 4"],
      ["set held data", "unfinished, holds 4 secret, sets 3, lists 4"],
      ["data settled", ""],
      ["unreadable settled", ""],
      ["missing settled", ""],
      ["data denied", ""],
    ];
    for (const [live, ...expected] of rows) check({ "/a": [live] }, ...expected);
    check({ "/a": ["data acl", ABOVE] }, "parents");
    check({ "/a": ["unreadable", { ...ABOVE, ...PRIVATE }] }, "unknown");
  });

  it("raises a counter by what the new children leave, and first if others take numbers", () => {
    const five = { counter: 5 };
    const rows = [
      ["missing", { counter: 1 }, "/a/b", "creates, creates /a/b"],
      ["missing", five, ITEM, `creates, creates ${ITEM}, lateRaises 4, lists`],
      ["used", five, "/a/b", "same, creates /a/b, lateRaises 3"],
      ["used", five, ITEM, `same, earlyRaises 4, creates ${ITEM}`],
      ["used", { ...five, ...ABOVE }, "/a/b", "creates /a/b"],
      ["used", { ...five, ...ABOVE }, ITEM, `earlyRaises 4, creates ${ITEM}`],
      ["ephemeral", five, "/b", "kept, creates /b"],
      ["held used", five, ITEM, `unfinished, holds, creates ${ITEM}, lateRaises 3, lists`],
      ["held used", five, "/b", "unfinished, holds, creates /b, lateRaises 4, lists"],
      ["held", PRIVATE, "/a/b", "unfinished, holds secret, creates /a/b, lists"],
    ];
    for (const [live, saved, missing, expected] of rows) {
      check({ "/a": [live, saved], [missing]: ["missing"] }, expected);
    }
    check({ "/a": ["same", five] }, "same, lateRaises 5");
    assert.throws(() => sceneOf({ "/a": ["missing", { counter: -1 }] }), fault(/--skip-counters/));
  });

  it("must read a parent only if new items could get the numbers of saved ones", () => {
    const parent = (counter) => ({ "/a": ["unreadable", { ...ABOVE, ...PRIVATE, counter }] });
    check({ ...parent(2), [ITEM]: ["missing"] }, `creates ${ITEM}, unreadable`);
    check({ ...parent(1), [ITEM]: ["missing"] }, `creates ${ITEM}`);
    check({ ...parent(2), "/a/b": ["missing"] }, "creates /a/b");
    check({ ...parent(2), [ITEM]: ["settled"] }, "unknown");
  });

  it("creates parents first and releases them last, but nothing below a denied znode", () => {
    const below = { "/a/b": ["missing", PRIVATE], "/a/b/c": ["missing", PRIVATE] };
    const all = "creates, creates /a/b, creates /a/b/c, lists /a/b/c, lists /a/b";
    check({ "/a": ["missing settled"], ...below }, all);
    check({ "/a": ["denied"], ...below }, "");
  });

  it("does not create a consumed item again, even if it had children", () => {
    const gone = ["missing settled"];
    check({ "/a": ["settled"], [ITEM]: gone, [`${ITEM}/part`]: gone }, "");
  });

  it("keeps a new item that has the number of a saved one, but overwrites the saved one", () => {
    for (const overwrites of [false, true]) {
      const { plan } = sceneOf({ "/a": ["data"], [ITEM]: ["data anew"] }, overwrites);
      assert.match(planLines(plan, 0, false).join(""), RegExp(`keep 1 znode [^/]*${ITEM}$`));
      assert.ok(plan.sets.every(({ saved }) => saved.path !== ITEM));
    }
    assert.equal(sceneOf({ "/a": ["same"], [ITEM]: ["data"] }, true).plan.sets.length, 1);
  });

  it("is shown with each kind of znode, and the largest raise first", () => {
    const paths = {
      "/new": ["missing"],
      "/held": ["held", { counter: 2 }],
      "/data": ["data", { counter: 1000 }],
      "/own": ["ephemeral"],
      "/masked": ["masked"],
      "/lock": ["anew used set"],
      "/above": ["acl", ABOVE],
      "/same": ["same", { counter: 1 }],
    };
    const expected = [
      "^create 1 znode  /new",
      "finish 1 znode of an interrupted restore  /held",
      "overwrite 1 znode  /data",
      "raise 3 sequence counters by 1,003  /data by 1,000  /held by 2  /same by 1",
      "set 1 access list",
      "keep 1 znode with other content[^/]*/own",
      "keep 1 znode that this login cannot compare  /masked",
      "keep 1 znode that a client has created again[^/]*/lock",
      "keep 1 znode above the subtree[^/]*/above",
      "keep 1 znode with the saved content",
      "leave out 2 ephemerals$",
    ];
    assert.match(
      planLines(sceneOf(paths, true).plan, 2, false).join(""),
      RegExp(expected.join("")),
    );
    assert.deepEqual(planLines(sceneOf({}).plan, 0, false), ["write nothing"]);
  });
});
