// Whether a member has the same data as the others, while both keep changing.

import assert from "node:assert/strict";
import { it } from "node:test";
import { digestsOf } from "../../lib/tools/remote/facts.ts";
import { commonTop, digestsAgree, judge, type Seen } from "../../lib/tools/observe/compare.ts";

const stat = {
  czxid: 1n,
  mzxid: 5n,
  ctime: 1n,
  mtime: 5n,
  version: 2,
  cversion: 1,
  aversion: 0,
  ephemeralOwner: 0n,
  dataLength: 1,
  numChildren: 3,
  pzxid: 4n,
};
const seen = (changes: Partial<typeof stat> = {}, data = "x"): Seen => ({
  data: new TextEncoder().encode(data),
  stat: { ...stat, ...changes },
});
const [TTL, OWNED] = [{ ephemeralOwner: -(1n << 56n) + 600_000n }, { ephemeralOwner: 7n }];

it("a changing znode is read again, and a different one is reported", () => {
  const rows: [title: string, before: Seen, theirs: Seen, after: Seen, expected: string][] = [
    ["the same", seen(), seen(), seen(), "equal"],
    [
      "other data of the same write",
      seen(),
      seen({}, "y"),
      seen(),
      "has other data from byte 0 on",
    ],
    ["longer data", seen(), seen({}, "xy"), seen(), "has 2 bytes of data, not 1"],
    ["a TTL that we take for an owner", seen(TTL), seen(), seen(TTL), "equal"],
    ["a lost owner", seen(OWNED), seen(), seen(OWNED), "has ephemeralOwner 0, not 7"],
    ["another version", seen(), seen({ version: 3 }), seen(), "has version 3, not 2"],
    [
      "a missed setACL",
      seen({ aversion: 1 }),
      seen(),
      seen({ aversion: 1 }),
      "has aversion 0, not 1",
    ],
    ["a setACL while we asked", seen(), seen(), seen({ aversion: 1 }), "equal"],
    ["a setACL only there", seen(), seen({ aversion: 1 }), seen(), "has aversion 1, not 0"],
    ["written there first", seen(), seen({ mzxid: 6n }, "y"), seen(), "changing"],
    ["written while we asked", seen(), seen(), seen({ mzxid: 6n }, "y"), "equal"],
    ["an older state", seen(), seen({ mzxid: 3n }), seen(), "has an older state"],
    ["missing there", seen(), null, seen(), "is missing"],
    ["deleted while we asked", seen(), null, null, "equal"],
    ["created again while we asked", seen(), null, seen({ czxid: 7n, mzxid: 7n }), "changing"],
    ["one child less", seen(), seen({ numChildren: 2 }), seen(), "has 2 children, not 3"],
    [
      "a missed delete",
      seen(),
      seen({ numChildren: 4, pzxid: 3n }),
      seen(),
      "has 4 children, not 3",
    ],
    ["a new child there", seen(), seen({ numChildren: 4, pzxid: 6n }), seen(), "changing"],
  ];
  for (const [title, before, theirs, after, expected] of rows) {
    const verdict = judge(before, theirs, after);
    assert.equal("how" in verdict ? verdict.how : verdict.kind, expected, title);
  }
});

it("digests are compared at the newest zxid that both servers have", () => {
  const word = digestsOf("100000080: 5\n100000100: -1\n");
  const page = digestsOf('{ "digests" : [ {\n "zxid" : 4294967552,\n "digest" : 7 } ] }');
  assert.deepEqual(digestsAgree(word, page), { zxid: 0x100000100n, isEqual: false });
  assert.deepEqual(digestsAgree(word, new Map([[0x100000080n, 5n]])), {
    zxid: 0x100000080n,
    isEqual: true,
  });
  assert.equal(digestsAgree(word, new Map()), null);
  assert.equal(digestsOf("hash is not executed because it is not in the whitelist.").size, 0);
});

it("the common top of paths is a znode, not a part of a name", () => {
  assert.equal(commonTop(["/a/b/c"]), "/a/b/c");
  assert.equal(commonTop(["/a/b/c", "/a/b/cd", "/a/b"]), "/a/b");
  assert.equal(commonTop(["/ab", "/a"]), "/");
  assert.equal(commonTop(["/"]), "/");
});
