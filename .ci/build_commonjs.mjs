// Writes a CommonJS twin beside each built module that the package's entries load. Only a loader
// that cannot require an ES module takes these: Jest, and Node before 20.19 or 22.12. The twins keep
// the split into chunks, so both entries share their classes, and the client loads no server.

import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const OWN_IMPORT = /((?:from |import |import\()"\.{1,2}\/[^"]*)\.js"/g;

const PRELUDE = [
  // lib/host/paths.ts finds the package's files from the place of the ES module.
  'const moduleUrl = require("node:url").pathToFileURL(__filename.replace(/cjs$/, "js")).href;',
  // Jest runs code in a context of its own, where the errors of Node's modules are not Errors.
  "const AnyError = { [Symbol.hasInstance]: (value) =>",
  '  value instanceof Error || require("node:util").types.isNativeError(value) };',
].join("\n");

export function buildCommonJs(esbuild, entries) {
  const files = new Set(entries);
  for (const file of files) {
    const source = readFileSync(file, "utf8")
      .replace(OWN_IMPORT, (_, start) => {
        files.add(join(dirname(file), `${start.split('"')[1]}.js`));
        return `${start}.cjs"`;
      })
      .replace(/\binstanceof Error\b/g, "instanceof AnyError");
    const { code } = esbuild.transformSync(source, {
      format: "cjs",
      platform: "node",
      target: "node20",
      supported: { "dynamic-import": false }, // Jest allows import() only with a flag
      define: { "import.meta.url": "moduleUrl" },
      banner: `"use strict";\n${PRELUDE}`,
      logLevel: "warning",
    });
    writeFileSync(file.replace(/js$/, "cjs"), code);
  }
}
