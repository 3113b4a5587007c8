// Our server and Java's get the same requests and must give the same replies: requests that once
// showed a difference, a short random trial, and the seeds that once failed.
// soak/differential_test.ts runs long trials.

import { strict as assert } from "node:assert";
import { describe, it } from "node:test";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { exclusions } from "../../support/differential/known.ts";
import { generateSteps } from "../../support/differential/generate.ts";
import { JAVA_VERSION } from "../../support/differential/servers.ts";
import type { Fields, Request, Step } from "../../support/differential/steps.ts";
import { attempt, planOf, trial } from "../../support/differential/trial.ts";
import { javaUnavailable } from "../../support/servers/java.ts";
import { keptSeeds } from "./seeds.ts";

const skip = javaUnavailable(JAVA_VERSION) ?? false;
const QUICK_SEED = 20;
const QUICK_REQUESTS = 1_500;

const open = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
const ask = (op: number, record: Fields): Request => ({ op, record });
const create = (path: string | null, flags = 0): Request =>
  ask(OpCode.create, { path, data: null, acl: open, flags });
const lists = {
  relativeZxid: 0n,
  dataWatches: [],
  existWatches: [],
  childWatches: [],
  persistentWatches: [],
  persistentRecursiveWatches: [],
};
const part = (op: number, record: Fields) => ({ op, record });

/** Differences that were fixed, and the requests that showed them. */
const mended: readonly (readonly [string, readonly Request[]])[] = [
  ["a multiRead of writes replies with an empty result after its error", [
    {
      op: OpCode.multiRead,
      parts: [part(OpCode.delete, { path: "/a", version: -1 })],
    },
    {
      op: OpCode.multiRead,
      parts: [part(OpCode.delete, { path: null, version: -1 })],
    },
    {
      op: OpCode.multiRead,
      parts: [
        part(OpCode.getData, { path: "/", watch: false }),
        part(OpCode.getData, { path: null, watch: false }),
      ],
    },
  ]],
  ["setWatches processes its lists in order and stops at a null", [
    create("/a"),
    ask(OpCode.setWatches2, {
      ...lists,
      dataWatches: ["/none", "/a"],
      existWatches: ["/a", null, "/a"],
    }),
    ask(OpCode.setWatches2, { ...lists, dataWatches: ["/none"], childWatches: null }),
    ask(OpCode.setWatches2, { ...lists, persistentWatches: [null] }),
  ]],
  ["a watch on a null path is accepted, found and removed", [
    ask(OpCode.addWatch, { path: null, mode: 0 }),
    ask(OpCode.checkWatches, { path: null, type: 4 }),
    ask(OpCode.removeWatches, { path: null, type: 3 }),
    ask(OpCode.checkWatches, { path: null, type: 4 }),
  ]],
  ["the root counts itself under the empty path", [
    ask(OpCode.getAllChildrenNumber, { path: "" }),
    ask(OpCode.getAllChildrenNumber, { path: "/" }),
  ]],
  ["flags of a create are checked before its path", [create(null, 6), create(null, 0)]],
];

describe("differential test", () => {
  it("generates the same steps from the same seed", () => {
    const plan = planOf(500);
    assert.deepEqual(generateSteps(5, plan), generateSteps(5, plan));
    assert.notDeepEqual(generateSteps(5, plan), generateSteps(6, plan));
  });

  it("omits only requests that hit a known defect of Java's", () => {
    const met = (request: Request) =>
      exclusions.filter(({ meets }) => meets(request)).map(({ name }) => name);
    assert.deepEqual(met(create("/a")), []);
    assert.deepEqual(met({ op: OpCode.deleteContainer, raw: new Uint8Array(0) }), [
      "clients cannot delete containers",
      "an unreadable write reuses a zxid",
    ]);
    assert.deepEqual(met(create("/zookeeper/quota/zookeeper_limits")), [
      "a quota on the root halts",
      "limits that are no limits refuse every create",
    ]);
  });

  it("gives Java's replies where it once did not", { skip }, async () => {
    const steps = mended.map(([, requests]): Step => ({ kind: "requests", slot: 1, requests }));
    const report = await attempt(0, steps);
    assert.equal(report.requests, mended.flatMap(([, requests]) => requests).length);
  });

  it(`gives the same replies as Java to ${QUICK_REQUESTS} random requests`, { skip }, async () => {
    const report = await trial(QUICK_SEED, QUICK_REQUESTS);
    assert.ok(report.requests > QUICK_REQUESTS * 0.9 && report.txns > 0);
  });

  for (const { seed, size, story } of keptSeeds("differential")) {
    it(`gives the same replies as Java to seed ${seed}: ${story}`, { skip }, async () => {
      assert.ok((await trial(seed, size)).requests > 0);
    });
  }
});
