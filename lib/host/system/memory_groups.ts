// Reads the memory limits of Linux's control groups, in both versions. The limit of every group
// above a process counts too, such as that of a systemd slice or of a pod. The budget, V8's heap and
// the free memory all follow from here.

import { groupFolders, type Read, readFiles, textsIn } from "./control_groups.ts";

export interface MemoryGroup {
  /** In bytes. */
  readonly limit: number;
  /** The bytes of all its processes, without the caches that the system can drop. */
  readonly used: number;
}

const VERSIONS = [{
  version: "v2",
  files: ["memory.max", "memory.current", "memory.stat"],
  caches: /^(?:in)?active_file (\d+)/gm,
}, {
  version: "v1",
  files: ["memory.limit_in_bytes", "memory.usage_in_bytes", "memory.stat"],
  caches: /^total_(?:in)?active_file (\d+)/gm,
}] as const;

/** Version 1 also tells the lowest limit above a group, where a container cannot look. */
const INHERITED_LIMIT = /^hierarchical_memory_limit (\d+)/m;

/** The groups of this process that have a limit. */
export function memoryGroups(read: Read = readFiles): MemoryGroup[] {
  const folders = groupFolders("memory", read);
  return VERSIONS.flatMap(({ version, files, caches }) => {
    return textsIn(folders[version], files, read).map(([limit, used, stat]) => {
      const cached = [...stat.matchAll(caches)].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
      const limits = [limit, INHERITED_LIMIT.exec(stat)?.[1]].map((n) => Number(n) || Infinity);
      return { limit: Math.min(...limits), used: Number(used) - cached };
    });
  }).filter(({ limit }) => limit < Number.MAX_SAFE_INTEGER);
}
