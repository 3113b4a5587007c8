// Checks that each name which a file imports is exported by the file that it comes from. The type
// checker does this for the source; tests have no types, and a test file that cannot be loaded
// would otherwise show only when its turn comes.

import { readdirSync } from "node:fs";
import { build } from "esbuild";

const files = [
  "mod.ts",
  ...["bench", "jute", "lib", "tests"].flatMap((folder) =>
    readdirSync(folder, { recursive: true }).map((name) => `${folder}/${name}`)
  ),
].filter((path) => path.endsWith(".ts"));

// One entry imports all files. With an entry for each, esbuild would link most of lib a thousand times.
const contents = files.map((path) => `import ${JSON.stringify(`./${path}`)};`).join("\n");

await build({
  stdin: { contents, resolveDir: "." },
  bundle: true,
  write: false,
  outdir: "unused",
  packages: "external",
  platform: "node",
  format: "esm",
  logLevel: "error",
}).catch(() => process.exit(1));
