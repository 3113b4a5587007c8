// The system tests must pass on a machine that has only Node. A test that needs another program is
// skipped there, and the runner lists it. With CI=true, that is a failure.

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";

/** For a test's option `skip`: names the first of these programs that is not on the path. */
export function lacking(...programs: readonly string[]): string | false {
  const folders = (process.env.PATH ?? "").split(delimiter);
  const absent = programs.find((name) => !folders.some((dir) => existsSync(join(dir, name))));
  return absent !== undefined && `${absent} is not installed`;
}
