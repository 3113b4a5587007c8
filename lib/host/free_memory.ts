// How much memory this process can take now without taking it from others: on the machine, and in
// each control group that it belongs to. Caches count as free, because the system drops them.

import { freemem } from "node:os";
import { dirname, join } from "node:path";
import { procText } from "./proc.ts";
import { procTexts } from "./processes.ts";

/** For each version of control groups: the line in /proc/self/cgroup, the folder and the files. */
const VERSIONS = [
  [/^0::(.*)$/m, "", "memory.max", "memory.current", ""],
  [/^\d+:memory:(.*)$/m, "/memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_"],
] as const;

export function freeMemory(): number {
  const kibibytes = /^MemAvailable:\s*(\d+)/m.exec(procText("meminfo") ?? "")?.[1];
  let free = kibibytes === undefined ? freemem() : 1024 * Number(kibibytes);
  const groups = procText("self/cgroup") ?? "";
  for (const [line, folder, limitFile, usedFile, prefix] of VERSIONS) {
    for (const group of withParents(line.exec(groups)?.[1] ?? "/")) {
      const [limit, used, stat] = procTexts(
        [limitFile, usedFile, "memory.stat"].map((file) =>
          `../sys/fs/cgroup${folder}${join(group, file)}`
        ),
      );
      const caches = [...stat.matchAll(new RegExp(`^${prefix}(?:in)?active_file (\\d+)`, "gm"))]
        .reduce((sum, [, bytes]) => sum + Number(bytes), 0);
      if (Number(limit) > 0) free = Math.min(free, Number(limit) - Number(used) + caches);
    }
  }
  return free;
}

const withParents = (path: string): string[] =>
  path === dirname(path) ? [path] : [path, ...withParents(dirname(path))];
