// `deno task release`: builds the files of a release and tries them, or runs every test. It
// publishes nothing.

import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { build } from "./build.ts";
import { check, partsOf } from "./check.ts";
import { changesOf, commitOf, ExitCode, Refusal, RESULTS_FILE } from "./checkout.ts";
import { tryAll } from "./trial.ts";

const USAGE = `usage: deno task release [options]
Builds the npm package and the archives from the last commit. Installs each, and lets it serve.
  --out FOLDER  where files and logs go; by default .cache/release
  --check       builds nothing, and runs all tests that have not yet passed for this version.
                The results go to ${RESULTS_FILE}, which is to be committed
  --only TEXT   with --check, runs the part of that name, or else those whose name contains the
                text, even if they have passed; may be repeated
  --report      with --check, runs nothing and prints the results
Exit code: 0 everything has run and passed, 1 something failed, 2 refused, 3 something has not run`;

const ROOT = resolve(fileURLToPath(new URL("../../..", import.meta.url)));

function readOptions() {
  const flag = { type: "boolean", default: false } as const;
  try {
    const { values } = parseArgs({
      options: {
        out: { type: "string", default: join(ROOT, ".cache/release") },
        check: flag,
        only: { type: "string", multiple: true, default: [] as string[] },
        report: flag,
        help: flag,
      },
    });
    if (values.check || (values.only.length === 0 && !values.report)) return values;
    throw new Error("--only and --report need --check");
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
  const out = resolve(options.out);
  if (options.check) {
    const { only, report: isReport } = options;
    const folder = join(out, "check");
    return check({ root: ROOT, folder, parts: partsOf(ROOT), only, isReport, print: console.log });
  }
  const commit = commitOf(ROOT);
  const folder = join(out, commit.slice(0, 8));
  if (changesOf(ROOT) !== "") console.log("NOT INCLUDED: the changes that are not committed");
  console.log(`building commit ${commit} in ${folder}`);
  mkdirSync(folder, { recursive: true });
  return await tryAll(build(ROOT, commit, folder), folder);
}

try {
  process.exit(await main());
} catch (error) {
  if (!(error instanceof Refusal)) throw error;
  console.error(error.message);
  process.exit(ExitCode.refused);
}
