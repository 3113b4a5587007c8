import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Quorums } from "../../lib/server/zab/quorums.ts";
import { Votes } from "../../lib/server/zab/leader/votes.ts";
import { Seeded } from "../support/generate.ts";
import { membership, voters } from "../support/fakes/zab.ts";

describe("votes", () => {
  it("count each voter once, whatever the order of acks and the earlier proposals", () => {
    const random = new Seeded(1);
    const none = new Votes(new Quorums(membership([1, 2, 3, 4, 5, 6, 7], [8])), []);
    for (let proposal = 0; proposal < 2000; proposal++) {
      const counted = new Set<bigint>();
      let votes = none;
      for (let step = 0; step < 8; step++) {
        const sid = BigInt(1 + random.below(9));
        const isForgotten = random.below(10) === 0;
        votes = isForgotten ? votes.without(sid) : votes.with(sid);
        if (isForgotten) counted.delete(sid);
        else if (sid <= 7n) counted.add(sid);
        assert.deepEqual(votes.acks, [...counted]);
        assert.equal(votes.areEnough, counted.size >= 4);
      }
    }
  });

  it("are kept for reuse only while they have few acks", () => {
    const none = new Votes(new Quorums(voters(1, 2, 3, 4, 5, 6, 7)), []);
    const three = () => none.with(3n).with(1n).with(2n);
    assert.equal(three(), three());
    assert.notEqual(three().with(4n), three().with(4n));
  });

  it("ask an oracle again, since it may change its answer", () => {
    let mayStandAlone = false;
    const own = new Votes(new Quorums(voters(1, 2), null, () => mayStandAlone), []).with(1n);
    assert.equal(own.areEnough, false);
    mayStandAlone = true;
    assert.equal(own.areEnough, true);
    mayStandAlone = false;
    assert.equal(own.areEnough, false);
  });
});
