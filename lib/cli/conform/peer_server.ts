// The program that `zkpeer conform peer` tests: starts and ends its process, and empties its data
// folder. A folder with data that the test has not made is refused, since the test removes data.

import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { Fault } from "../../base/errors.ts";
import type { Config } from "../../server/config/config.ts";
import type { Subject } from "../../tools/conform/peer/stage.ts";
import { systemCode } from "../../host/system_errors.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { type Child, startChild } from "../../host/launch/child.ts";
import { INITIALIZE } from "../../server/store/data_dirs.ts";
import { refuseJavaServerIn } from "../../host/wiring/java_servers.ts";

/** Marks a folder whose data the test has made. It is there only while the test runs. */
const MARK = ".zkpeer-conform";
const LOG = "zkpeer-conform.log";
/** What a folder may contain that holds no data. */
const KEPT: ReadonlySet<string> = new Set(["myid", LOG, MARK]);

export class TestedServer implements Subject {
  /** The output of the program. */
  readonly logFile: string;
  readonly #command: readonly string[];
  readonly #cwd: string;
  readonly #folders: readonly string[];
  #child: Child | null = null;

  /** Throws Fault CONFIG when a data folder holds data of somebody else. */
  constructor(
    command: readonly string[],
    { dataDir, dataLogDir }: Pick<Config, "dataDir" | "dataLogDir">,
    cwd: string,
  ) {
    this.#command = command;
    this.#cwd = cwd;
    this.#folders = [...new Set([wholePath(cwd, dataDir), wholePath(cwd, dataLogDir)])];
    this.logFile = join(this.#folders[0], LOG);
    for (const folder of this.#folders) {
      refuseJavaServerIn(folder);
      const data = dataIn(folder);
      if (data.length === 0) continue;
      // Somebody may have put real data there since a test was killed.
      const whose = existsSync(join(folder, MARK))
        ? "which a killed test may have left"
        : "which this test has not made";
      throw new Fault("CONFIG", `${folder} contains ${data[0]}, ${whose}`, {
        hint: "the test removes all data; give the tested server a dataDir with nothing but myid",
      });
    }
  }

  start(isFresh: boolean): Promise<void> {
    if (isFresh) {
      for (const folder of this.#folders) {
        mkdirSync(folder, { recursive: true });
        writeFileSync(join(folder, MARK), "zkpeer conform peer removes the data in this folder\n");
        empty(folder);
        // Without it, a careful server takes an empty folder for a lost disk, and does not vote.
        writeFileSync(join(folder, INITIALIZE), "");
      }
    }
    // Its own process group, so that a script and the server that it starts end together.
    this.#child = startChild(this.#command, {
      logFile: this.logFile,
      cwd: this.#cwd,
      detached: true,
    });
    return Promise.resolve();
  }

  async end(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch (error) {
      if (systemCode(error) !== "ESRCH") throw error; // it has ended already
    }
    await child.exited;
  }

  ended(): string | null {
    const exit = this.#child?.exit() ?? null;
    if (exit === null) return null;
    return exit.code === null ? `was ended by ${exit.signal}` : `ended with exit code ${exit.code}`;
  }

  hasWrittenNothing(): boolean {
    return this.#folders.every((folder) => dataIn(folder).every((name) => name === INITIALIZE));
  }

  /** Removes the data and leaves the folders as they were, with the output of the program. */
  clear(): void {
    for (const folder of this.#folders) {
      if (!existsSync(join(folder, MARK))) continue;
      empty(folder);
      rmSync(join(folder, MARK));
    }
  }
}

const dataIn = (folder: string): string[] =>
  existsSync(folder) ? readdirSync(folder).filter((name) => !KEPT.has(name)) : [];

function empty(folder: string): void {
  for (const name of dataIn(folder)) rmSync(join(folder, name), { recursive: true, force: true });
}
