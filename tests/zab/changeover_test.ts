// Which quorums decide while a leader changes the membership, and who leads afterwards.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Changeover } from "../../lib/server/zab/changeover.ts";
import { membership, voters, zx } from "../support/fakes/zab.ts";

const sids = (...list: number[]): bigint[] => list.map(BigInt);
const V1 = zx(6, 1);

function changing(from: number[], to: number[], keepsAddress = true): Changeover {
  const changeover = new Changeover(voters(...from), null, "old");
  changeover.propose({ membership: membership(to, [], V1), configText: "new", keepsAddress });
  return changeover;
}

describe("the quorums of a leader that changes the membership", () => {
  it("are both the old and the new one after the proposal of a reconfig", () => {
    const { quorums } = changing([1, 2, 3], [3, 4, 5]);
    assert.equal(quorums.holds(sids(1, 2, 3)), false, "one of the new voters");
    assert.equal(quorums.holds(sids(3, 4, 5)), false, "one of the old voters");
    assert.equal(quorums.holds(sids(1, 3, 4)), true);
  });

  it("are the new one after the commit, but earlier proposals keep theirs", () => {
    const changeover = changing([1, 2, 3], [3, 4, 5]);
    const before = changeover.quorums;
    changeover.commit(3n, [sids(1, 3, 4)]);
    assert.equal(changeover.quorums.holds(sids(4, 5)), true);
    assert.equal(changeover.quorums.holds(sids(1, 2, 3)), false);
    assert.equal(before.holds(sids(4, 5)), false);
  });

  it("do not include a leader that leaves", () => {
    const { quorums } = changing([1, 2, 3], [2, 3]);
    assert.equal(quorums.holds(sids(1, 2)), false, "two old voters, and one of two new ones");
    assert.equal(quorums.holds(sids(2, 3)), true);
  });
});

describe("NEWLEADER during a reconfig", () => {
  it("names the committed membership: the proposed one may never be committed", () => {
    const changeover = changing([1, 2], [1, 2, 3]);
    assert.equal(changeover.configText, "old");
    changeover.commit(1n, [sids(1, 2)]);
    assert.equal(changeover.configText, "new");
  });
});

describe("the leader after a reconfig (quorum.md 8.6 step 2)", () => {
  const acks = (...lists: number[][]) => lists.map((list) => sids(...list));

  it("stays the same if it stays a voter at its address", () => {
    assert.equal(changing([1, 2, 3], [1, 2]).commit(1n, acks([2, 1])), 1n);
  });

  it("changes if the present leader leaves, becomes an observer or moves", () => {
    assert.equal(changing([1, 2, 3], [2, 3]).commit(1n, acks([1, 3, 2])), 2n);
    assert.equal(changing([1, 2, 3], [1, 2, 3], false).commit(1n, acks([1, 3])), 3n);
  });

  it("has acknowledged the reconfig and most of the later proposals", () => {
    const next = changing([1, 2, 3, 4, 5], [2, 3, 4, 5, 6]);
    assert.equal(next.commit(1n, acks([1, 3, 4, 5], [1, 4, 5], [1, 5], [1])), 5n);
  });

  it("is not chosen for a later proposal if it lacks an earlier one", () => {
    const next = changing([1, 2, 3, 4], [2, 3, 4]);
    assert.equal(next.commit(1n, acks([1, 2, 3, 4], [2, 3], [1], [3])), 2n);
  });

  it("stays the same if it is the only voter and moves", () => {
    assert.equal(changing([1, 2], [1], false).commit(1n, acks([1, 2])), 1n);
  });
});
