// The size of a list of children, which a server guesses before it finds room for the reply.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Output } from "../../lib/codec/bytes/output.ts";
import { Script } from "../support/data/tree_txns.ts";

it("the guess of a list is enough if its first or its last name is the longest", () => {
  for (const names of [[], ["a"], ["aa", "bb"], ["long-name", "b", "c"], ["a", "b", "long-name"]]) {
    const script = new Script();
    for (const path of ["/p", ...names.map((name) => `/p/${name}`)]) script.create(path);
    const out = new Output();
    script.tree.writeChildren(script.node("/p"), out);
    const guess = script.tree.guessListBytes(script.node("/p"));
    assert.ok(guess >= out.size && guess <= 2 * out.size, `${guess} for ${out.size}: ${names}`);
  }
});
