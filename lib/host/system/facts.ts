// Facts about the machine and the process, for `envi` and `mntr`. Secrets are not among them.

import { statSync } from "node:fs";
import { freemem, hostname, release, userInfo } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { heapLimit, memoryLimit } from "./memory_limit.ts";
import { isProcSlow, procCount, procText } from "./proc.ts";
import { memoryUse, workingFolder } from "./process.ts";
import { wholePath } from "./whole_path.ts";

const MIB = 1024 * 1024;

/**
 * The rows of `envi`, with the names that monitors know. Rows without an equivalent are omitted.
 */
export function environment(zookeeperVersion: string): [string, string][] {
  const { version, platform, arch } = process;
  const runtime = "Deno" in globalThis ? `Deno, Node ${version} API` : `Node ${version}`;
  return [
    ["zookeeper.version", zookeeperVersion],
    ["host.name", hostname()],
    ["java.version", `none (${runtime})`],
    ["java.vendor", "none"],
    ["java.home", process.execPath],
    ["java.class.path", ""],
    ["java.library.path", ""],
    ["java.io.tmpdir", process.env.TMPDIR ?? "/tmp"],
    ["java.compiler", "<NA>"],
    ["os.name", platform === "linux" ? "Linux" : platform],
    ["os.arch", arch === "x64" ? "amd64" : arch],
    ["os.version", release()],
    ["user.name", userName()],
    ["user.home", process.env.HOME ?? ""],
    ["user.dir", workingFolder()],
    ["os.memory.free", `${Math.floor(freemem() / MIB)}MB`],
    ["os.memory.max", `${Math.floor(memoryLimit() / MIB)}MB`],
    ["os.memory.total", `${Math.floor(memoryUse().resident / MIB)}MB`],
  ];
}

/** Time of a file's last change, in ms since 1970; null when the file cannot be reached. */
export function fileTime(path: string): number | null {
  try {
    return statSync(path).mtimeMs;
  } catch {
    return null; // a page for operators asks, and must not end the server
  }
}

/** Any client may ask for `mntr`, so it must not start programs more often than this. */
const SLOW_GAUGES_MS = 15_000;
let kept: { rows: [string, number][]; until: number } | null = null;

/** Gauges of the process. Values that the system does not provide are omitted. */
export function processGauges(): [string, number][] {
  if (kept !== null && performance.now() < kept.until) return kept.rows;
  const rows: [string, number][] = [];
  const open = procCount("self/fd");
  if (open !== null) rows.push(["open_file_descriptor_count", open]);
  const limit = /^Max open files\s+(\d+)/m.exec(procText("self/limits") ?? "")?.[1];
  if (limit !== undefined) rows.push(["max_file_descriptor_count", Number(limit)]);
  if (isProcSlow()) kept = { rows, until: performance.now() + SLOW_GAUGES_MS };
  return rows;
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.() ?? ""); // the uid has no entry, as in many containers
  }
}

interface Family {
  readonly name: string;
  readonly type: "gauge" | "counter";
  readonly samples: { labels: Record<string, string>; value: number }[];
}

/** No family for a value that the system does not provide. */
const single = (name: string, value?: number, type: Family["type"] = "gauge"): Family[] =>
  value === undefined ? [] : [{ name, type, samples: [{ labels: {}, value }] }];

const byArea = (name: string, areas: { heap: number; nonheap: number }): Family => ({
  name,
  type: "gauge",
  samples: Object.entries(areas).map(([area, value]) => ({ labels: { area }, value })),
});

/** What the process uses, in Prometheus's names for any process, and Java's for the heap. */
export function processFamilies(): Family[] {
  const { resident, heapUsed, heapTotal, external } = memoryUse();
  const { user, system } = process.cpuUsage();
  const files = new Map(processGauges());
  // Java keeps the tree in its heap. Ours is in buffers, so they count as heap.
  const committed = heapTotal + external;
  const rest = Math.max(0, resident - committed);
  const max = Math.min(
    heapLimit(),
    memoryLimit() - rest,
    getHeapStatistics().heap_size_limit + external,
  );
  return [
    ...single("process_cpu_seconds_total", (user + system) / 1e6, "counter"),
    ...single("process_start_time_seconds", Date.now() / 1000 - process.uptime()),
    ...single("process_resident_memory_bytes", resident),
    ...single("process_open_fds", files.get("open_file_descriptor_count")),
    ...single("process_max_fds", files.get("max_file_descriptor_count")),
    byArea("jvm_memory_bytes_used", { heap: heapUsed + external, nonheap: rest }),
    byArea("jvm_memory_bytes_max", { heap: max, nonheap: -1 }),
    byArea("jvm_memory_bytes_committed", { heap: committed, nonheap: rest }),
  ];
}

/** Undefined for a user without one, as in some containers. */
export const homeFolder = (): string | undefined => process.env.HOME ?? process.env.USERPROFILE;

export const pathFromRoot = (path: string): string => wholePath(workingFolder(), path);
