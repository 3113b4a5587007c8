// The Python program of the manual reads docs/program/wire_vectors.json.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, it } from "node:test";
import { lacking } from "../../support/programs.ts";
import { blocksOf, PAGE, VECTORS } from "../../support/wire_page.ts";

const skip = lacking("python3");

describe("the test vectors", () => {
  it(
    "of the election are rebuilt from their fields by the Python program of the manual",
    { skip },
    () => {
      const [{ code, output }] = blocksOf(PAGE, "python");
      const { status, stdout, stderr } = spawnSync("python3", ["-c", code, VECTORS], {
        encoding: "utf8",
      });
      assert.deepEqual({ status, stdout, stderr }, { status: 0, stdout: output, stderr: "" });
    },
  );
});
