// The sum of the bytes that sockets have not taken, with a reply that is longer than their limit.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { getFrame, joined, readFrame, withChildren } from "../../support/fakes/crowd.ts";
import { it } from "../../support/fakes/story.ts";
import { LIMIT, run, stage } from "../../requests/unsent_stage.ts";

describe("a reply that is longer than the limit", () => {
  it("is served, and does not keep other large replies waiting while it leaves slowly", () => {
    const { world, all: [first, second], quiet, fill } = stage(2, {}, 1);
    withChildren(world, "/list", 60_000);
    withChildren(world, "/other", 60_000);
    fill();
    first.says(readFrame(OpCode.getChildren, "/list"));
    run(world, [first], [], 1000, 100_000);
    quiet.client.raw(joined([getFrame("/0")]));
    assert.deepEqual([first.client.queued > LIMIT, quiet.count], [true, 1]);
    second.says(readFrame(OpCode.getChildren, "/other"));
    run(world, [first, second], [], 1000, 100_000);
    assert.equal(second.client.queued, 0, "a second one waits");
    run(world, [first, second], [], 3000, 1e7);
    assert.deepEqual([first.count, second.count], [1, 1]);
  });
});
