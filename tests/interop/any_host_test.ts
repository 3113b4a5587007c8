// On which addresses a server listens for "all addresses", on machines with and without IPv6.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { startChild } from "../support/servers/child.ts";
import { ipv6Problem } from "../support/servers/swaps.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

const works = (...words) => spawnSync(words[0], words.slice(1)).status === 0;
const skip = ipv6Problem() ||
  (!(works("unshare", "-n", "ip", "link") && works("gcc", "--version")) &&
    "it needs root, ip and gcc");

/**
 * A kernel that was started with ipv6.disable=1 answers like this. It is a filter in the kernel,
 * because the epoll transport would not call a preloaded `socket`.
 */
const NO_IPV6 = `#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
__attribute__((constructor)) static void refuse_ipv6(void) {
  struct sock_filter rules[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 3),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET6, 0, 1),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EAFNOSUPPORT),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0) abort();
}`;

/** The server has a network of its own, so these ports are free. */
const PORTS = [2181, 2888, 3888, 7000, 8080];
const CFG = `clientPort=2181
initLimit=5
syncLimit=5
standaloneEnabled=false
server.1=0.0.0.0:2888:3888
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
`;

const BOTH = ["127.0.0.1", "::1"];
const ROWS = [
  ["by default", ":", BOTH],
  ["with net.ipv6.bindv6only", "echo 1 >/proc/sys/net/ipv6/bindv6only", BOTH],
  ["with Java's flag", "export JVMFLAGS=-Djava.net.preferIPv4Stack=true", ["127.0.0.1"]],
  ["without IPv6", "gcc -shared -fPIC -o $0/no.so $0/no.c; export LD_PRELOAD=$0/no.so", [
    "127.0.0.1",
  ]],
];

for (const [when, before, hosts] of ROWS) {
  it(`${when}, every port answers at ${hosts.join(" and ")}`, { skip }, async () => {
    const dir = mkdtempSync(`${tmpdir()}/zkpeer-any-host-`);
    const files = { "no.c": NO_IPV6, "zoo.cfg": `${CFG}dataDir=${dir}`, myid: "1" };
    for (const [name, text] of Object.entries(files)) writeFileSync(`${dir}/${name}`, text);
    const script = `ip link set lo up && ${before} && exec "$@"`;
    const serve = [...zkpeerCommand(), "serve", `${dir}/zoo.cfg`];
    const server = startChild(["unshare", "-n", "sh", "-c", script, dir, ...serve], {
      logFile: `${dir}/log`,
    });
    const inside = ["nsenter", `--net=/proc/${server.pid}/ns/net`, "bash", "-c"];
    const answers = (host, port) => works(...inside, `: </dev/tcp/${host}/${port}`);
    try {
      await eventually(() => /listening for clients/.test(server.log()), server.log);
      const isOpen = () => PORTS.every((port) => hosts.every((host) => answers(host, port)));
      await eventually(isOpen, server.log);
      for (const port of PORTS) assert.deepEqual(BOTH.filter((host) => answers(host, port)), hosts);
    } finally {
      await server.stop();
      rmSync(dir, { recursive: true });
    }
  });
}
