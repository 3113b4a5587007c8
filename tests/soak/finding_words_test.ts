// No result of the decoder depends on the words of a finding. A copy of the decoder in which all
// those words are gone must make the same findings, apart from their words.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, it } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { gunzipSync } from "node:zlib";
import { decodeCapture } from "../../lib/tools/capture/iterate.ts";

const ts = createRequire(import.meta.url)("typescript");
const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const filesIn = (folder: string, ending: RegExp) =>
  readdirSync(folder, { recursive: true }).filter((name) => ending.test(name))
    .map((name) => join(folder, name));

/** Empties each string that is a part of a value called text, guess, check or more. */
function withoutWords(source: string): string {
  const emptied = (context) => {
    const visit = (node, areWords: boolean) => {
      if (areWords && ts.isStringLiteral(node)) return ts.factory.createStringLiteral("");
      if (areWords && ts.isTemplateLiteral(node)) return ts.factory.createStringLiteral("");
      const isValue = ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node);
      const isNamed = isValue && /^(text|guess|check|more)$/.test(node.name.text ?? "");
      return ts.visitEachChild(node, (child) => visit(child, areWords || isNamed), context);
    };
    return (file) => visit(file, false);
  };
  const file = ts.createSourceFile("file.ts", source, ts.ScriptTarget.Latest);
  return ts.createPrinter().printFile(ts.transform(file, [emptied]).transformed[0]);
}

function findingsOf(decode, bytes: Uint8Array) {
  const run = decode(bytes);
  for (;;) {
    const { done, value } = run.next();
    if (done) return value.findings;
  }
}

// Inside the project, so that the copy finds the same packages.
const copy = mkdtempSync(join(ROOT, ".cache", "wordless-"));
after(() => rmSync(copy, { recursive: true }));

it("the findings of all recordings stay the same when their words are removed", async () => {
  cpSync(join(ROOT, "lib"), copy, { recursive: true });
  for (const file of filesIn(join(copy, "tools/capture/incidents"), /\.ts$/)) {
    writeFileSync(file, withoutWords(readFileSync(file, "utf8")));
  }
  const wordless = await import(pathToFileURL(join(copy, "tools/capture/iterate.ts")).href);
  const codesOf = ({ text: _t, guess: _g, check: _c, ...codes }) => codes;
  let changed = 0;
  for (const file of filesIn(join(ROOT, "fixtures", "captures"), /\.pcap(ng)?\.gz$/)) {
    const bytes = gunzipSync(readFileSync(file));
    const [before, now] = [decodeCapture, wordless.decodeCapture].map((one) =>
      findingsOf(one, bytes)
    );
    assert.deepEqual(now.map(codesOf), before.map(codesOf), file);
    changed += now.filter(({ text }, i) => text !== before[i].text).length;
  }
  assert.ok(changed > 100, `only ${changed} findings have lost their words`);
});
