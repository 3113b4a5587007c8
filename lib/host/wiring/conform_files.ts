// Gives the test of any mode its files of known failures. A wrong file is refused before the first
// case runs, and a file is replaced in one step, so that no interruption leaves half of it.

import { accessSync, constants, readFileSync, realpathSync, renameSync } from "node:fs";
import { existsSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { Fault, isFault } from "../../base/errors.ts";
import type { CaseFacts } from "../../tools/conform/case.ts";
import { type ExpectFile, knownIn, readExpect } from "../../tools/conform/expect.ts";
import { type ExpectFiles, judge, type Suite } from "../../tools/conform/judge.ts";
import type { ConformResults, JudgeOptions } from "../../tools/conform/results.ts";
import { systemCode } from "../system_errors.ts";

/** Rejects with Fault "CONFIG" for a file that cannot be used, and as the suite does. */
export async function runSuite<C extends CaseFacts>(
  suite: Suite<C>,
  options: JudgeOptions,
): Promise<ConformResults> {
  const { expect, writeExpect } = options;
  const load = (path: string): ExpectFile =>
    readExpect(readFileSync(path, "utf8"), suite.mode, suite.groups, path);
  const read = expect === undefined ? null : {
    name: basename(expect),
    file: attempt("cannot read the known failures", () => load(expect)),
  };
  const written = writeExpect === undefined ? null : target(writeExpect, load, read?.file ?? []);
  return await judge(suite, options, { read, written });
}

/** `given` is the file of `expect`. It adds the cases that the file at `path` does not have. */
function target(
  path: string,
  load: (path: string) => ExpectFile,
  given: ExpectFile,
): ExpectFiles["written"] {
  const cannot = `cannot write ${path}`;
  return attempt(cannot, () => {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found?.isDirectory() === true) throw new Error("it is a folder");
    const isDevice = found !== undefined && !found.isFile(); // such as /dev/stdout
    const real = found?.isFile() === true ? realpathSync(path) : path;
    accessSync(found === undefined ? dirname(real) : real, constants.W_OK);
    const own = found?.isFile() === true ? load(path) : [];
    const known = knownIn(own);
    const more = given.filter(({ entry }) =>
      own.length === 0 || entry !== null && !known.has(entry.id)
    );
    const replace = (text: string): void =>
      attempt(cannot, () => isDevice ? writeFileSync(real, text) : swap(real, text, found?.mode));
    return { name: basename(path), file: [...own, ...more], replace };
  });
}

/** A file that is mounted into a container, or whose folder is read-only, is written in place. */
function swap(path: string, text: string, mode?: number): void {
  const draft = `${path}.tmp`;
  try {
    writeFileSync(draft, text, { mode });
    renameSync(draft, path);
  } catch (error) {
    if (!["EBUSY", "EACCES", "EPERM", "EROFS"].includes(systemCode(error) ?? "")) throw error;
    writeFileSync(path, text);
  } finally {
    if (existsSync(draft)) rmSync(draft);
  }
}

function attempt<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (isFault(error)) throw error;
    throw new Fault("CONFIG", `${what}: ${(error as Error).message}`, { cause: error });
  }
}
