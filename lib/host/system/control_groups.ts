// Finds the folders of this process's control groups, in both versions of Linux's interface, and
// reads files there. The groups above it count too, such as a systemd slice or a pod.

import { mountsIn } from "./mounts.ts";
import { procTexts } from "./processes.ts";

/** A missing file has an empty text. */
export type Read = (paths: readonly string[]) => string[];
export const readFiles: Read = (paths) => procTexts(paths.map((path) => `..${path}`));

/** The folders for a controller such as `memory`. Only one version has it at a time. */
export function groupFolders(controller: string, read: Read): { v2: string[]; v1: string[] } {
  const [groups, mounts] = read(["/proc/self/cgroup", "/proc/self/mountinfo"]);
  /** `own` finds the group in the first file, and `mount` matches the end of a line of the second. */
  const find = (own: RegExp, mount: RegExp, usualFolder: string): string[] => {
    const group = own.exec(groups)?.[1] ?? "/";
    const mounted = mounts.split("\n").filter((line) => mount.test(line)).flatMap(mountsIn)
      .flatMap(({ root, point }) => foldersOf(group, root, point));
    return [...new Set([usualFolder, ...mounted])];
  };
  return {
    v2: find(/^0::(.*)$/m, / - cgroup2 /, "/sys/fs/cgroup"),
    v1: find(
      new RegExp(`^\\d+:(?:[^:]*,)?${controller}(?:,[^:]*)?:(.*)$`, "m"),
      new RegExp(` - cgroup .*\\b${controller}\\b`),
      `/sys/fs/cgroup/${controller}`,
    ),
  };
}

/** The texts of `files`, for each folder. */
export function textsIn(
  folders: readonly string[],
  files: readonly string[],
  read: Read,
): string[][] {
  const texts = read(folders.flatMap((folder) => files.map((file) => `${folder}/${file}`)));
  return folders.map((_, at) => texts.slice(at * files.length, (at + 1) * files.length));
}

/**
 * The folders of `group` and of the groups above it, in a mount that shows the group `root` at
 * `folder`. In a container, `root` is often the container's own group.
 */
function foldersOf(group: string, root: string, folder: string): string[] {
  const [names, above] = [group, root].map((path) => path.split("/").filter((name) => name !== ""));
  if (above.some((name, at) => name !== names[at])) return [];
  const below = names.slice(above.length);
  if (below.includes("..")) return [];
  return [folder, ...below.map((_, at) => [folder, ...below.slice(0, at + 1)].join("/"))];
}
