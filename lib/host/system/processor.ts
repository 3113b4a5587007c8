// What this process gets of the processor: the time that it has used, and how often its control
// groups have held it back.

import process from "node:process";
import type { Millis } from "../../base/time.ts";
import type { Processor, ProcessorGroup } from "../../ports.ts";
import { groupFolders, type Read, readFiles, textsIn } from "./control_groups.ts";

/** Each list of files gives the statistics, then the quota and its period. */
const VERSIONS = [
  ["v2", ["cpu.stat", "cpu.max"]],
  ["v1", ["cpu.stat", "cpu.cfs_quota_us", "cpu.cfs_period_us"]],
] as const;

/** The groups of this process that have a quota. */
export function processorGroups(read: Read = readFiles): ProcessorGroup[] {
  const folders = groupFolders("cpu", read);
  return VERSIONS.flatMap(([version, files]) =>
    textsIn(folders[version], files, read).map(([stat, ...limit], at) => {
      const [quota, period] = limit.join(" ").trim().split(/\s+/).map(Number);
      const count = (name: string): number =>
        Number(new RegExp(`^${name} (\\d+)`, "m").exec(stat)?.[1] ?? 0);
      return {
        name: folders[version][at],
        processors: quota / period,
        periods: count("nr_periods"),
        throttledPeriods: count("nr_throttled"),
      };
    })
  ).filter(({ processors }) => processors > 0);
}

function usedMs(): Millis {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export const hostProcessor: Processor = { usedMs, groups: () => processorGroups() };
