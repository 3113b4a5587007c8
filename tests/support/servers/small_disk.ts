// Small file systems for tests of full disks and of flushes. Mounting them needs root.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import process from "node:process";
import { eventually } from "../until.ts";

export interface SmallDisk {
  resize(size: string): void;
  /** Changes mount options, such as `ro`. */
  remount(how: string): void;
}

/** Mounts a file system of this size, such as `8m`, on a folder while `work` runs. */
export async function onSmallDisk(
  folder: string,
  size: string,
  work: (disk: SmallDisk) => Promise<void>,
): Promise<void> {
  mount("-t", "tmpfs", "-o", `size=${size}`, "tmpfs", folder);
  try {
    await work({
      resize: (size) => mount("-o", `remount,size=${size}`, folder),
      remount: (how) => mount("-o", `remount,${how}`, folder),
    });
  } finally {
    // A process counts as ended a moment before its last thread has closed its files.
    await eventually(() => spawnSync("umount", [folder]).status === 0, `${folder} is free`, {
      limitMs: 5000,
    });
  }
}

/** Covers a folder with a read-only view. A remount would fail while a server has files open. */
export async function whileReadOnly(folder: string, work: () => Promise<void>): Promise<void> {
  mount("--bind", "-o", "ro", folder, folder);
  try {
    await work();
  } finally {
    run("umount", "--lazy", folder);
  }
}

/** Mounts ext4 from the new file `image`. That file holds what a power cut would leave. */
export async function onDiskImage(
  folder: string,
  image: string,
  work: () => Promise<void>,
): Promise<void> {
  run("/sbin/mkfs.ext4", "-q", image, "8m");
  mount("-o", "loop,commit=300", image, folder);
  try {
    await work();
  } finally {
    run("umount", "--lazy", folder);
  }
}

const mount = (...args: string[]): void => run("mount", ...args);

function run(command: string, ...args: string[]): void {
  const { status, stderr } = spawnSync(command, args, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
}

/** Why no small file system can be mounted here; false when it can. */
export function mountProblem(): string | false {
  if (process.getuid?.() !== 0) return "mounting a small file system needs root";
  const { status, stderr } = spawnSync("unshare", ["-m", "mount", "-t", "tmpfs", "tmpfs", "/mnt"], {
    encoding: "utf8",
  });
  return status === 0 ? false : `no file system can be mounted: ${String(stderr).trim()}`;
}
