// Scenario files (fixtures/scripts): each must give the trace in its file, with all checks of
// lib/sim. UPDATE=1 rewrites the traces; review the diff.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { parseScript, runScript, scriptText } from "../../../lib/sim/script.ts";

const FOLDER = fileURLToPath(new URL("../../../fixtures/scripts", import.meta.url));
const FILES = readdirSync(FOLDER).filter((name) => name.endsWith(".txt")).sort();
const isUpdated = process.env.UPDATE === "1";

describe("a scenario", () => {
  for (const name of FILES) {
    it(`gives the expected trace: ${name}`, () => {
      const path = join(FOLDER, name);
      const text = readFileSync(path, "utf8");
      const result = runScript(text);
      if (isUpdated) writeFileSync(path, result.text);
      assert.deepEqual(result.violations, []);
      assert.equal(result.text, isUpdated ? result.text : text);
      const last = parseScript(result.text).at(-1);
      assert.match(last?.trace.at(-1) ?? "", /^all is well/, "a script ends with finish");
    });
  }

  it("may be saved with a byte-order mark, in UTF-16 or with Windows line ends", () => {
    const text = "# Zwölf\nensemble 3\n----\n\nstart all\n";
    const bytes = (saved: string): Uint8Array => new TextEncoder().encode(saved);
    const utf16 = (saved: string): Uint8Array =>
      new Uint8Array(Uint16Array.from(saved, (character) => character.charCodeAt(0)).buffer);
    const forms = [
      bytes(`\ufeff${text}`),
      bytes(text.replaceAll("\n", "\r\n")),
      bytes(text.replaceAll("\n", "  \n")),
      bytes(text.trimEnd()),
      bytes(`${text}\n\n`),
      utf16(`\ufeff${text}`),
      utf16(`\ufeff${text}`).map((_, i, all) => all[i ^ 1]),
    ];
    for (const form of forms) assert.equal(scriptText(form), text);
    assert.throws(() => scriptText(Uint8Array.of(35, 10, 0xe4, 10)), /line 2 is not UTF-8/);
    assert.throws(() => scriptText(bytes("\r\n")), /the file is empty/);
  });

  it("names a wrong command", () => {
    const { violations } = runScript("ensemble 3\nstart s1 s9\n----\n");
    assert.deepEqual(violations, ['"start s1 s9" threw: no member s9']);
    assert.match(runScript("fly\n----\n").violations[0], /"fly" threw: no ensemble|there is no/);
  });

  it("fails when an expectation is not met", () => {
    const script = "ensemble 1 standaloneEnabled=false\nstart all\nuntil level\nexpect s1 has /x\n";
    assert.deepEqual(runScript(script).violations, ["expected: s1 has /x"]);
    const late = "ensemble 3\nstart s1\nuntil leader within 5s\n----\n";
    assert.deepEqual(runScript(late).violations, ["not within 5000 ms: leader"]);
  });
});
