// Puts zkpeer's own files where the archive has them: the scripts, and the code that bin/zkpeer runs.
// The caller adds the runtime as lib/deno.
//
//   node .ci/build_archive_code.mjs FOLDER

import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const [, , home] = process.argv;
// Deno parses all modules of a program before it runs one, unless they are in an npm package. That
// would cost each command 80 MiB, and a server would keep 50 of them.
const code = join(home, "lib/zkpeer/node_modules/zkpeer");

execFileSync("node", [join(ROOT, ".ci/build_package.mjs"), code], { stdio: "inherit" });
writeFileSync(join(code, "package.json"), '{ "type": "module" }\n');
// With this file, Deno does not look at the working folder. The empty workspace keeps it from
// reading the projects above the archive.
const settings = { nodeModulesDir: "manual", lock: false, workspace: [] };
writeFileSync(join(code, "deno.json"), JSON.stringify(settings) + "\n");
cpSync(join(ROOT, "lib/deploy"), home, { recursive: true });
