// Paths add up to subtrees. Each seed plants a load whose right row is known.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { Account, WHOLE } from "../../lib/server/usage/account.ts";
import { usageTables } from "../../lib/server/usage/tables.ts";
import { seeded } from "../capture/capture_build.ts";

const SMALL = { err: 0, requestBytes: 0, replyBytes: 0, ms: 0, setsWatch: false };
const use = (client, op, path) => ({ ...SMALL, client, op: OpCode[op], path });
const many = (count, make) => Array.from({ length: count }, (_, i) => make(i));

function pathRows(uses) {
  const account = new Account(WHOLE, 0);
  for (const one of uses) account.add(one, 0);
  const { rows } = usageTables(account.report(1000)).find(({ title }) => title === "paths");
  const counted = rows.reduce((sum, { numbers }) => sum + numbers[1] + numbers[2], 0);
  assert.equal(counted, uses.length, "each request is in one row");
  return rows;
}

const treeOf = (top, width, depth) => [
  top,
  ...depth === 0 ? [] : many(width, (i) => treeOf(`${top}/n${i}`, width, depth - 1)).flat(),
];

describe("the table of paths", () => {
  it("begins with the top of a walk, and keeps the row of a busy znode", () => {
    for (let seed = 0; seed < 60; seed++) {
      const random = seeded(seed);
      const chroot = "/app".repeat(random(3));
      const walked = treeOf(`${chroot}/catalog`, 3 + random(7), 2 + random(2));
      const busy = [`${chroot}/state`, "/state", `${chroot}/catalog/busy`][random(3)];
      const rows = pathRows([
        ...walked.map((path) => use("walker", "getData", path)),
        ...many(walked.length >> 1, () => use("other", "getData", busy)),
        ...many(walked.length >> 4, (i) => use("other", "exists", `${chroot}/flags/${i}`)),
      ]);
      assert.deepEqual(
        rows.slice(0, 2).map(({ name, note, numbers }) => [name, note, numbers[1]]),
        [
          [`${chroot}/catalog/**`, "walker", walked.length],
          [busy, "other", walked.length >> 1],
        ],
        `seed ${seed}`,
      );
    }
  });

  it("keeps two loads below one chroot apart", () => {
    const paths = [...treeOf("/app/a", 50, 1), ...treeOf("/app/b", 40, 1), "/app/c"];
    const rows = pathRows(paths.map((path) => use("one", "getData", path)));
    assert.deepEqual(rows.map(({ name }) => name), ["/app/a/**", "/app/b/**", "/app/c"]);
  });

  it("has one row for each lock, with the names of any recipe", () => {
    const id = (i) => i.toString(16).padStart(32, "a");
    const prefixes = [(i) => `${id(i)}__lock__`, (i) => `_c_${id(i)}-lock-`, () => "n_"];
    const rows = pathRows(prefixes.flatMap((prefix, lock) =>
      many(20 - lock, (i) => {
        const path = `/locks/${lock}/${prefix(i)}`;
        return [
          use("one", "create", path),
          use("one", "getChildren", `/locks/${lock}`),
          use("one", "delete", path + String(i).padStart(10, "0")),
        ];
      }).flat()
    ));
    assert.deepEqual(rows.map(({ name }) => name), many(3, (i) => `/locks/${i}/**`));
  });
});

it("a check in a multi of any length counts as a small read", () => {
  for (const count of [1, 5, 40]) {
    const account = new Account(WHOLE, 0);
    const parts = many(count, () => [use("", "check", "/epoch"), use("", "setData", "/a")]).flat();
    account.addParts(use("one", "multi", ""), parts, 0);
    const rows = account.report(1000).paths;
    assert.deepEqual(rows.map(({ path, reads, writes, cost }) => [path, reads, writes, cost]), [
      ["/a", 0, count, 10 * count],
      ["/epoch", count, 0, count],
    ]);
  }
});
