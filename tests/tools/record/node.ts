// Records fixtures/captures/node: what a Kubernetes node sees of a client in one of its pods, and of
// a Java server in a pod of another node. Needs root, dumpcap, iproute2 and nftables:
//
//   unshare -n deno run -A tests/tools/record/node.ts
//
//   client 10.244.1.2 ─ veth ─ cni0 ─ NAT ─ flannel.1 ─ uplink ═ VXLAN ═ server 10.244.2.2:2181
//
// The service 10.96.0.1 leads to the server; 10.96.0.2 also masquerades, with another source port.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect } from "../../../lib/host/wiring/client.ts";
import { commonCfg, prepare, quickJvmArgs } from "../../support/servers/java.ts";
import { eventually } from "../../support/until.ts";

const OUT = fileURLToPath(new URL("../../../fixtures/captures/node/", import.meta.url));
const sh = (line: string): string => execFileSync("sh", ["-ec", line], { encoding: "utf8" });
assert.match(sh("ip -br link"), /^lo .*\n$/, "run this in a network of its own: unshare -n");

const folder = fs.mkdtempSync(`${tmpdir()}/zkpeer-node-`);
const children = [];
function run(line: string) {
  const logFile = `${folder}/${children.length}.log`;
  children.push(startChild(["sh", "-c", `exec ${line}`], { logFile }));
  return children.at(-1);
}

async function network() {
  const host = run("unshare -n sh -c 'echo ready; exec sleep infinity'");
  await eventually(() => host.log().includes("ready"));
  return [host.pid, `nsenter -n -t ${host.pid}`];
}

try {
  // This process is the client's pod.
  const [[nodePid, node], [farPid, far]] = [await network(), await network()];
  sh(`ip link add eth0 type veth peer name veth0 netns ${nodePid}
    ip addr add 10.244.1.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.244.1.1
    ${node} ip link add cni0 type bridge; ${node} ip link set veth0 master cni0 up
    ${node} ip addr add 10.244.1.1/24 dev cni0; ${node} ip link set cni0 up
    ${node} ip link add uplink type veth peer name uplink netns ${farPid}
    ${node} sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'`);
  for (const [there, own, other] of [[node, 1, 2], [far, 2, 1]]) {
    sh(`${there} ip addr add 192.168.7.${own}/24 dev uplink; ${there} ip link set uplink up
      ${there} ip link add flannel.1 type vxlan id 1 dstport 8472 remote 192.168.7.${other}
      ${there} ip addr add 10.244.${own}.0/32 dev flannel.1; ${there} ip link set flannel.1 up
      ${there} ip route add 10.244.${other}.0/24 via 10.244.${other}.0 dev flannel.1 onlink
      ${there} ip link set lo up`);
  }
  // Without offloading on the uplink, a long request is cut into segments on its way.
  sh(`${far} ip addr add 10.244.2.2/32 dev lo; ${node} ip link set uplink gso_max_segs 1
    ${node} nft 'table ip kube {
      chain services { type nat hook prerouting priority -100
        ip daddr 10.96.0.0/24 dnat to 10.244.2.2; }
      chain leaving { type nat hook postrouting priority 100
        ct original ip daddr 10.96.0.2 masquerade fully-random; }
      chain firewall { type filter hook forward priority 0; tcp dport 2183 drop; }
    }'`);

  const dist = await prepare("3.9.5");
  const cfg = commonCfg(dist.version, { dataDir: folder, clientPort: "2181" });
  fs.writeFileSync(`${folder}/zoo.cfg`, cfg);
  const main = "org.apache.zookeeper.server.ZooKeeperServerMain";
  run(
    `${far} java ${quickJvmArgs(dist).join(" ")} -cp '${dist.classpath}' ${main} ${folder}/zoo.cfg`,
  );
  const sessions = () =>
    Promise.all(["10.96.0.1", "10.96.0.2"].map(async (service) => {
      const zk = connect(`${service}:2181`, { timeoutMs: 30_000 });
      await zk.connected();
      return zk;
    }));
  await eventually(() => sh(`${far} ss -Hltn sport = 2181`) !== "", "Java", { limitMs: 60_000 });
  const older = await sessions();

  const devices = {
    any: "-P -i any -y LINUX_SLL",
    any2: "-P -i any -y LINUX_SLL2",
    bridge: "-P -i cni0",
    uplink: "-P -i uplink",
    two: "-i veth0 -i uplink",
  };
  const recorders = Object.entries(devices).map(([name, words]) =>
    run(`${node} dumpcap -q ${words} -w ${folder}/${name}`)
  );
  await eventually(() => recorders.every((one) => one.log().includes("File:")), "dumpcap");
  await wait(1000);
  for (const [i, zk] of [...older, ...await sessions()].entries()) {
    await zk.create(`/${i}`, new Uint8Array(5000));
    await zk.get(`/${i}`);
    await zk.close();
  }
  // Port 2182 refuses. The firewall drops what goes to 2183, so the SYN is sent twice.
  for (const port of [2182, 2183]) {
    sh(`timeout 1.5 bash -c ': </dev/tcp/10.96.0.2/${port}' 2>/dev/null || true`);
  }
  await wait(500);
  fs.mkdirSync(OUT, { recursive: true });
  for (const [i, name] of Object.keys(devices).entries()) {
    await recorders[i].stop();
    const bytes = gzipSync(fs.readFileSync(`${folder}/${name}`), { level: 9 });
    fs.writeFileSync(`${OUT}${name}.${name === "two" ? "pcapng" : "pcap"}.gz`, bytes);
  }
} finally {
  for (const child of children) child.kill("SIGKILL");
  fs.rmSync(folder, { recursive: true });
}
process.exit(0);
