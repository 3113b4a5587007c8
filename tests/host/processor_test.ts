// The processor quotas of control groups, in both versions. soak/late_loop_test.ts uses a real one.

import assert from "node:assert/strict";
import { it } from "node:test";
import { processorGroups } from "../../lib/host/system/processor.ts";

const groupsIn = (files) => processorGroups((paths) => paths.map((path) => files[path] ?? ""));
const stat = (periods, throttled) =>
  `nr_periods ${periods}\nnr_throttled ${throttled}\nnr_bursts 7`;

it("version 2 gives each group with a quota, also one above the process", () => {
  assert.deepEqual(
    groupsIn({
      "/proc/self/cgroup": "0::/pod/box/zk",
      "/proc/self/mountinfo": "30 20 0:26 / /sys/fs/cgroup rw - cgroup2 none rw",
      "/sys/fs/cgroup/cpu.stat": "usage_usec 5",
      "/sys/fs/cgroup/pod/cpu.max": "25000 50000",
      "/sys/fs/cgroup/pod/cpu.stat": `usage_usec 5\n${stat(90, 40)}`,
      "/sys/fs/cgroup/pod/box/cpu.max": "max 100000",
      "/sys/fs/cgroup/pod/box/cpu.stat": stat(0, 0),
      "/sys/fs/cgroup/pod/box/zk/cpu.max": "200000 100000",
      "/sys/fs/cgroup/pod/box/zk/cpu.stat": stat(45, 0),
    }),
    [
      { name: "/sys/fs/cgroup/pod", processors: 0.5, periods: 90, throttledPeriods: 40 },
      { name: "/sys/fs/cgroup/pod/box/zk", processors: 2, periods: 45, throttledPeriods: 0 },
    ],
  );
});

it("version 1 is found beside cpuacct, and not confused with cpuset", () => {
  const top = "/sys/fs/cgroup/cpu,cpuacct";
  const group = (folder, quota) => ({
    [`${folder}/cpu.stat`]: stat(10, 9),
    [`${folder}/cpu.cfs_quota_us`]: quota,
    [`${folder}/cpu.cfs_period_us`]: "100000",
  });
  assert.deepEqual(
    groupsIn({
      "/proc/self/cgroup": "5:cpuset:/other\n4:cpu,cpuacct:/zk\n0::/",
      "/proc/self/mountinfo": `30 20 0:26 / ${top} rw - cgroup cgroup rw,cpu,cpuacct\n` +
        "31 20 0:27 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset",
      ...group(top, "-1"),
      ...group(`${top}/zk`, "10000"),
      ...group(`${top}/other`, "20000"),
    }),
    [{ name: `${top}/zk`, processors: 0.1, periods: 10, throttledPeriods: 9 }],
  );
});

it("a system without control groups has no quota", () => assert.deepEqual(groupsIn({}), []));
