// Runs the examples of the codec with the sources. interop/package_test.ts runs them as packed.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { pathToFileURL } from "node:url";
import { EXAMPLES, withSources } from "../support/wire_page.ts";

describe("the examples of the codec", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-examples-"));
  after(() => rmSync(dir, { recursive: true }));

  it("are found", () => assert.equal(EXAMPLES.length, 11));

  for (const [at, { code, output }] of EXAMPLES.entries()) {
    it(`example ${at} prints what the manual shows`, async () => {
      const file = join(dir, `example${at}.mts`);
      const printing =
        "export let printed = '';\nconst console = { log: (line) => printed += `${line}\\n` };\n";
      writeFileSync(file, printing + withSources(code));
      assert.equal((await import(pathToFileURL(file).href)).printed, output);
    });
  }
});
