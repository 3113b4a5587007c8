// A short run of the fuzzer with fixed inputs (tests/tools/fuzz.ts runs it for any time), and tests that
// it would notice errors.
// Runs in its own process: the fuzzer replaces globals to see allocations.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../../lib/base/errors.ts";
import { Fuzzer, FuzzFailure } from "../../support/captures/fuzzer.ts";

const INPUTS = 1500;

describe("fuzzer", () => {
  it("finds only faults in damaged streams", () => {
    const fuzzer = new Fuzzer(1);
    for (let number = 0; number < INPUTS; number++) fuzzer.run(number);
    const { inputs, messages, faults } = fuzzer.report;
    console.log(
      `${inputs} inputs, ${messages} messages, ${[...faults.values()].length} kinds of fault`,
    );
    assert.equal(inputs, INPUTS);
    assert.ok(messages > INPUTS);
    for (const code of ["SHORT", "LENGTH", "FRAME_TOO_LONG", "UNKNOWN_TYPE", "PROTOCOL"]) {
      assert.ok((faults.get(code) ?? 0) > 0, `${code} was never met`);
    }
  });

  it("notices other errors, large allocations and slowness, and names the input", () => {
    const run = (extra: (window: Uint8Array) => unknown) => () => {
      const fuzzer = new Fuzzer(7, extra);
      for (let number = 0; number < 50; number++) fuzzer.run(number);
    };
    const refuses = (text: RegExp) => (error: unknown) =>
      error instanceof FuzzFailure && text.test(error.message) &&
      /^seed 7 input [0-9]+ /.test(error.message);
    assert.throws(
      run((window) => new DataView(window.buffer).getInt32(300)),
      refuses(/RangeError/),
    );
    assert.throws(run(() => new Uint8Array(1 << 20)), refuses(/1048576 bytes are allocated/));
    const slowly = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2100);
    assert.throws(run(slowly), refuses(/took [0-9]+ ms/));
    run(() => {
      throw new Fault("SHORT", "as expected");
    })();
  });
});
