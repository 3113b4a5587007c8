// Whether one server should get clients, and why. `/health/ready` and `zkpeer health` both ask here.
// status/health.ts judges a whole ensemble.

import type { DiskObstacle } from "../../base/errors.ts";
import { failureText, type SelfTestFailure } from "./self_test_report.ts";

export interface ServerCondition {
  /** As in `srvr`; null while it serves no clients. A member serves only after its sync. */
  readonly mode: string | null;
  /** As on the page `zabstate`; null if unknown. */
  readonly zabState: string | null;
  readonly disk: DiskObstacle | null;
  /** What its self-test has found. */
  readonly failures?: readonly SelfTestFailure[];
}

export interface Probe {
  readonly isGood: boolean;
  readonly line: string;
}

/** A restart mends neither a lost quorum nor a full disk, so every server that answers is live. */
export const LIVE: Probe = { isGood: true, line: "live: the server answers\n" };

const WHY_NOT_SERVING: ReadonlyMap<string | null, string> = new Map([
  ["election", "has no quorum"],
  ["discovery", "is agreeing on an epoch with its quorum"],
  ["synchronization", "is syncing"],
]);

const WHY_NOT_WRITING: Readonly<Record<DiskObstacle, string>> = {
  "full": "has too little free disk space",
  "no-inodes": "has no free inodes on its disk",
  "read-only": "has a read-only disk",
  "failing": "has a disk that reports errors",
};

/**
 * Space runs out on all members at about the same time, and so do certificates. Members that still
 * serve must not all be taken out of service for that, so these only give a warning.
 */
export function readinessOf({ mode, zabState, disk, failures = [] }: ServerCondition): Probe {
  const no = (why: string): Probe => ({ isGood: false, line: `not ready: the server ${why}\n` });
  if (mode === null) return no(WHY_NOT_SERVING.get(zabState) ?? "has no quorum or is syncing");
  if (mode === "read-only") return no("has no quorum and serves only reads");
  const isLow = disk === "full" || disk === "no-inodes";
  if (disk !== null && (!isLow || mode === "standalone")) return no(WHY_NOT_WRITING[disk]);
  // For a full or read-only disk, `disk` is newer than the self-test.
  const broken = failures.find(({ code }) => code === "disk-hangs" || code === "disk-fails");
  if (broken !== undefined) return no(`cannot use its disk: ${broken.why}`);
  const missing = failures.find(({ code }) => code === "files-missing");
  if (missing !== undefined && !isLow) return no(`would lose data in a restart: ${missing.why}`);
  const warnings = [
    ...isLow ? [`it ${WHY_NOT_WRITING[disk]}`] : [],
    ...failures.filter(({ code }) => code !== "disk-unwritable").map(failureText),
  ];
  const rest = warnings.map((warning) => `warning: ${warning}\n`).join("");
  return { isGood: true, line: `ready: the server serves as ${mode}\n${rest}` };
}
