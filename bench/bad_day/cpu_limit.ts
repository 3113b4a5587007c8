// A real control group that limits processor time, as that of a container does. Where the machine
// gives none, this fails: nothing else throttles a process in the same way.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { eventually } from "../../tests/support/until.ts";

const PERIOD_MICROS = 100_000;
let count = 0;

export class CpuLimit {
  readonly #folder: string;

  constructor(cores: number) {
    const groups = readFileSync("/proc/self/cgroup", "utf8");
    const v1 = /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
    // In version 2, a group with processes cannot give limits to groups below it.
    const parent = v1 === undefined ? "/sys/fs/cgroup" : join("/sys/fs/cgroup/cpu", v1);
    const folder = this.#folder = join(parent, `zkpeer-bad-day-${process.pid}-${++count}`);
    const write = (name: string, text: string): void =>
      writeFileSync(join(folder, name), text, { flag: "r+" });
    const quota = cores * PERIOD_MICROS;
    try {
      mkdirSync(folder);
      if (v1 === undefined) write("cpu.max", `${quota} ${PERIOD_MICROS}`);
      else {
        write("cpu.cfs_period_us", `${PERIOD_MICROS}`);
        write("cpu.cfs_quota_us", `${quota}`);
      }
    } catch (error) {
      if (existsSync(folder)) rmdirSync(folder);
      throw new Error(`this machine gives no control group that limits processor time (${error})`);
    }
  }

  /** A command line that runs `command` in the group, under the same pid. */
  inside(command: readonly string[]): string[] {
    return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', this.#folder, ...command];
  }

  /** How often its processes had to wait for the next period, since they started. */
  get timesThrottled(): number {
    return Number(
      /^nr_throttled (\d+)/m.exec(readFileSync(`${this.#folder}/cpu.stat`, "utf8"))?.[1],
    );
  }

  /** Its processes must have been killed. */
  async remove(): Promise<void> {
    const isEmpty = (): boolean => readFileSync(`${this.#folder}/cgroup.procs`, "utf8") === "";
    await eventually(isEmpty, `the processes of ${this.#folder} to end`);
    rmdirSync(this.#folder);
  }
}
