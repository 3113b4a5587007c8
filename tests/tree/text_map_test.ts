// The map for watches, access lists, quotas and colliding paths, with any text that clients choose.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { AclStore, OPEN_ACL_ID } from "../../lib/server/tree/acl_store.ts";
import { Collisions } from "../../lib/server/tree/collisions.ts";
import { TextMap } from "../../lib/server/tree/text_map.ts";
import { type Watcher, Watches } from "../../lib/server/tree/watches.ts";
import { isBrisk } from "../support/brisk.ts";
import { acl, seeded } from "../support/data/tree_txns.ts";

const HASHED_MAX = 16_383;
const COUNT = 1500;

/** Different texts of one length, longer than what the runtime hashes. */
const longTexts = (): string[] => {
  const same = `/${"x".repeat(HASHED_MAX)}`;
  return Array.from({ length: COUNT }, (_, i) => flat(same + String(i).padStart(6, "0")));
};

/** The text as a decoder returns it, not as a rope of its parts. */
const flat = (text: string): string => new TextDecoder().decode(new TextEncoder().encode(text));

describe("a map by text", () => {
  test("behaves like the runtime's own map, however long the texts are", () => {
    const below = seeded(7);
    const texts = ["", "a", "/", "é", "\ud800", "\ud83d\ude00"];
    for (const length of [8191, 8192, 8193, 16_384, 16_385, 24_576, 30_000]) {
      for (const last of ["", "a", "b", "é"]) texts.push("p".repeat(length) + last);
      texts.push("q".repeat(length), "p".repeat(length - 4) + "\ud83d\ude00");
    }
    const map = new TextMap<number>();
    const model = new Map<string, number>();
    for (let i = 0; i < 4000; i++) {
      const text = texts[below(texts.length)];
      if (below(2) === 0) {
        map.set(text, i);
        model.set(text, i);
      } else assert.equal(map.delete(text), model.delete(text));
      assert.equal(map.size, model.size);
      assert.equal(map.get(text), model.get(text));
      if (i % 100 === 0) {
        for (const each of texts) assert.equal(map.has(each), model.has(each));
        const inOrder = (values: Iterable<number>) => [...values].sort((a, b) => a - b);
        assert.deepEqual(inOrder(map.values()), inOrder(model.values()));
      }
    }
    map.clear();
    assert.deepEqual([map.size, [...map.values()], map.get(texts[1])], [0, [], undefined]);
  });
});

describe("with many long texts of one length, a lookup does not search through all of them", () => {
  test("as paths with watches", () => {
    const paths = longTexts();
    const watcher: Watcher = { notify() {}, canRead: () => true };
    isBrisk(3000, () => {
      const watches = new Watches();
      return () => {
        for (const path of paths) watches.add(path, watcher, 0);
        for (const path of paths) watches.changed(path, 1n, null);
        watches.drop(watcher);
        assert.equal(watches.data.pathCount, 0);
      };
    });
  });

  test("as access lists", () => {
    const lists = longTexts().map((id) => acl(31, "digest", id));
    isBrisk(3000, () => {
      const store = new AclStore();
      return () => {
        const ids = lists.map((list) => store.use(list));
        assert.equal(new Set(ids).size, COUNT);
        for (const id of ids) store.drop(id);
        assert.deepEqual([store.size, store.use(null)], [0, OPEN_ACL_ID]);
      };
    });
  });

  test("as paths with colliding checksums", () => {
    const paths = longTexts();
    isBrisk(3000, () => {
      const collisions = new Collisions();
      return () => {
        for (const [i, path] of paths.entries()) collisions.add(path, 1, i + 1);
        for (const [i, path] of paths.entries()) assert.equal(collisions.get(path), i + 1);
        for (const path of paths) collisions.remove(path, 1);
        assert.equal(collisions.size, 0);
        assert.equal(collisions.size, 0);
      };
    });
  });
});
