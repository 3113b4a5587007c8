// `deno task release`: builds the files of a release and tries them, or checks its commit. It
// publishes nothing.

import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { build } from "./build.ts";
import { check, STAGES } from "./check.ts";
import { changesOf, commitOf, ExitCode, Refusal } from "./checkout.ts";
import { tryAll } from "./trial.ts";

const USAGE = `usage: deno task release [options]
Builds the npm package and the archives from the last commit. Installs each, and lets it serve.
  --out FOLDER  where the files go; by default .cache/release
  --check       builds nothing, and tests the last commit in a fresh clone: .ci/run, the upgrade
                from the last release, the suites of kazoo and go-zookeeper, and 500 seeds
Exit code: 0 everything has run and passed, 1 something failed, 2 refused, 3 a file was not tried`;

const ROOT = resolve(fileURLToPath(new URL("../../..", import.meta.url)));

function readOptions() {
  const flag = { type: "boolean", default: false } as const;
  try {
    const { values } = parseArgs({
      options: { out: { type: "string" }, check: flag, help: flag },
    });
    if (!values.check || values.out === undefined) return values;
    throw new Error("--check writes no files, so it takes no --out");
  } catch (error) {
    throw new Refusal(`${(error as Error).message}\n${USAGE}`);
  }
}

async function main(): Promise<ExitCode> {
  const options = readOptions();
  if (options.help) {
    console.log(USAGE);
    return ExitCode.passed;
  }
  if (options.check) {
    return await check({ root: ROOT, stages: STAGES, write: (text) => process.stdout.write(text) });
  }
  const out = resolve(options.out ?? join(ROOT, ".cache/release"));
  const commit = commitOf(ROOT);
  const folder = join(out, commit.slice(0, 8));
  if (changesOf(ROOT) !== "") console.log("NOT INCLUDED: the changes that are not committed");
  console.log(`building commit ${commit} in ${folder}`);
  mkdirSync(folder, { recursive: true });
  return await tryAll(build(ROOT, commit, folder), folder);
}

try {
  process.exitCode = await main(); // process.exit could cut off the output in a pipe
} catch (error) {
  if (!(error instanceof Refusal)) throw error;
  console.error(error.message);
  process.exitCode = ExitCode.refused;
}
