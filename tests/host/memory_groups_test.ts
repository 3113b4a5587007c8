// The limits of control groups, on generated systems. soak/memory_group_test.ts uses real ones.

import assert from "node:assert/strict";
import { it } from "node:test";
import { GIB, MIB } from "../../lib/base/memory.ts";
import { memoryGroups } from "../../lib/host/system/memory_groups.ts";
import { heapSizesFor } from "../../lib/host/system/memory_limit.ts";
import { Seeded } from "../support/generate.ts";

const NO_LIMIT_V1 = "9223372036854771712";
const NAMES = ["system.slice", "zk.service", "kubepods", "pod:1", "with space", "memory"];
const reader = (files) => (paths) => paths.map((path) => files.get(path) ?? "");

/** A process below up to four groups, of which it may see only the lower ones, as in a container. */
function systemOf(random) {
  const isV2 = random.below(2) === 0;
  const names = Array.from({ length: random.below(5) }, () => random.pick(NAMES));
  const groups = [null, ...names].map((name) => ({
    limit: name === null || random.below(2) === 0 ? Infinity : (200 + random.below(900)) * MIB,
    used: random.below(100) * MIB,
    cached: (1 + random.below(100)) * MIB,
  }));
  const hidden = random.below(names.length + 1);
  const hasNamespace = random.below(2) === 0;
  const pathOf = (from, to) => `/${names.slice(from, to).join("/")}`;
  const [root, own] = hasNamespace ? ["/", pathOf(hidden)] : [pathOf(0, hidden), pathOf(0)];
  const folder = random.pick([isV2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory", "/mnt/c group"]);
  const controllers = random.pick(["memory", "cpu,memory", "memory,pids"]);
  const place = [root, folder].map((path) => path.replaceAll(" ", "\\040")).join(" ");
  const files = new Map([
    ["/proc/self/cgroup", isV2 ? `0::${own}` : `5:blkio:/\n4:${controllers}:${own}\n0::/`],
    [
      "/proc/self/mountinfo",
      "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n" +
      "31 20 0:27 / /sys/fs/cgroup/blkio rw - cgroup cgroup rw,blkio\n" +
      `30 20 0:26 ${place} rw shared:4 - ${
        isV2 ? "cgroup2 none rw" : `cgroup c rw,${controllers}`
      }`,
    ],
  ]);
  const lowest = (some) => Math.min(...some.map(({ limit }) => limit));
  for (const [depth, { limit, used, cached }] of [...groups.entries()].slice(hidden)) {
    const at = [folder, ...names.slice(hidden, depth)].join("/");
    const text = (bytes) => bytes < Infinity ? `${bytes}` : isV2 ? "max" : NO_LIMIT_V1;
    const caches = (prefix) => `${prefix}inactive_file ${cached - 7}\n${prefix}active_file 7`;
    const inherited = `hierarchical_memory_limit ${text(lowest(groups.slice(0, depth + 1)))}`;
    files.set(`${at}/memory.${isV2 ? "max" : "limit_in_bytes"}`, text(limit));
    files.set(`${at}/memory.${isV2 ? "current" : "usage_in_bytes"}`, `${used + cached}`);
    files.set(`${at}/memory.stat`, isV2 ? caches("") : `${inherited}\n${caches("total_")}`);
    files.set(`${at}/neighbour/memory.${isV2 ? "max" : "limit_in_bytes"}`, "4096");
  }
  // Version 2 does not tell the limits of hidden groups.
  const limit = lowest(isV2 ? groups.slice(hidden) : groups);
  return { files, limit, seen: groups.slice(hidden).filter(({ limit }) => limit < Infinity) };
}

it("the lowest limit above a process is found, in both versions and in any mount", () => {
  for (let seed = 1; seed <= 2000; seed++) {
    const { files, limit, seen } = systemOf(new Seeded(seed));
    const found = memoryGroups(reader(files));
    assert.equal(Math.min(...found.map(({ limit }) => limit)), limit, `seed ${seed}`);
    for (const { limit, used } of seen) {
      assert.ok(found.some((one) => one.used === used && one.limit <= limit), `seed ${seed}`);
    }
  }
});

it("a container without /proc has the limit in the usual folder, and other systems have none", () => {
  const files = new Map([["/sys/fs/cgroup/memory.max", `${GIB}`]]);
  assert.deepEqual(memoryGroups(reader(files)), [{ limit: GIB, used: 0 }]);
  assert.deepEqual(memoryGroups(reader(new Map())), []);
});

it("V8 gets the sizes of a limit that it has missed, and half of a large memory", () => {
  // The MiB of the memory, of V8's own choice and of ZK_SERVER_HEAP; then those for V8.
  const ROWS = [
    [512, 4192, null, 512, 8],
    [3072, 4192, null, 3072, 16],
    [1024, 524, null, null, null],
    [6144, 4192, null, null, 16],
    [16384, 4192, null, 8192, 16],
    [16384, 4192, 64, 200, 16],
    [512, 4192, 1024, 512, 8],
  ];
  for (const [memory, own, budget, oldMib, youngMib] of ROWS) {
    assert.deepEqual(heapSizesFor(memory * MIB, own * MIB, budget), { oldMib, youngMib });
  }
});
