// Runs the cases on a server that lacks one operation: only those that are about it may fail.

import assert from "node:assert/strict";
import { it } from "node:test";
import { operationsOf } from "../../../lib/tools/conform/operations.ts";
import { runCases } from "../../../lib/tools/conform/run.ts";
import { sentenceOf } from "../../../lib/tools/conform/sentences.ts";
import { ErrorCode, errorName } from "../../../lib/codec/txn/opcodes.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { startServer } from "../../../mod.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { lacking } from "../../support/planted_faults/lacking.ts";
import { ALL } from "../../conform/faults.ts";

export const WAYS = [ErrorCode.UNIMPLEMENTED, ErrorCode.SYSTEMERROR, "closes"];
/** A case with more bytes of steps sends thousands of requests. */
const QUICK_MAX = 10_000;

export const asksOf = ({ steps }) =>
  steps.flatMap((step) => step.asks ?? [step.ask ?? step]).filter(({ kind }) => kind === "ask");

const uses = (one, operation) =>
  asksOf(one).some(({ request }) => operationsOf(request).includes(operation)) ||
  ["ping", "exists"].includes(operation) && one.steps.some(({ kind }) => kind === "events");

/** The outcomes of the cases that use the operation, on the server at `port` without it. */
export async function outcomesWithout(port, operation, way, cases = ALL) {
  const faulty = await startFaulty(port, () => lacking(operation, way));
  try {
    const address = { host: "127.0.0.1", port: faulty.port };
    const options = { ports: hostRemote(), address, release: "3.9.6", patienceMs: 60_000 };
    return (await runCases(cases.filter((one) => uses(one, operation)), options)).outcomes;
  } finally {
    await faulty.stop();
  }
}

export function testLacking(operation, way, isQuick) {
  const how = way === "closes" ? "closes the connection at" : `answers ${errorName(way)} to`;
  it(`a server that ${how} ${operation} fails only cases about that`, async () => {
    await using server = await startServer({ settings: ["extendedTypesEnabled=true"] });
    const cases = isQuick
      ? ALL.filter(({ steps }) => JSON.stringify(steps).length < QUICK_MAX)
      : ALL;
    const outcomes = await outcomesWithout(server.port, operation, way, cases);
    const failed = outcomes.filter(({ end }) => end === "failed");
    const unjust = failed.filter((one) => !one.case.about?.includes(operation));
    assert.deepEqual(unjust.map((one) => `${one.case.id}: ${sentenceOf(one.wrong[0])}`), []);
    assert.deepEqual([...new Set(outcomes.flatMap(({ lacks }) => lacks ?? []))], [operation]);
    for (const { wrong } of outcomes.filter(({ end }) => end === "not judged")) {
      assert.equal(sentenceOf(wrong[0]), `not judged, because the server lacks ${operation}`);
    }
    // Without create no case has a node. TTL nodes may be switched off.
    const isExcused = operation === "create" || operation === "createTTL" && way === WAYS[0];
    assert.ok(failed.length > 0 || isExcused, "no case fails");
  });
}
