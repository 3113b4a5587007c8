// Records fixtures/captures/sick: Java ensembles with one fault each, and one without. Every capture
// begins in mid-life. facts.json says who was who. Needs root, tcpdump, strace, iproute2, nft
// and haproxy:
//
//   unshare -n deno run -A tests/tools/record/sick.ts [NAME...]
//
// Run the interop tests once before, because Java's jars cannot be downloaded from there.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { hex } from "../../../lib/base/ids.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, digestAcl, Perm } from "../../../mod.ts";
import { b32, HELLO, put } from "../../capture/capture_build.ts";
import {
  asServer,
  commonCfg,
  javaTools,
  prepare,
  quickJvmArgs,
} from "../../support/servers/java.ts";
import { eventually } from "../../support/until.ts";
import { startRecorder } from "./recorder.ts";

const OUT = fileURLToPath(new URL("../../../fixtures/captures/sick/", import.meta.url));
const [VOTERS, OBSERVER] = [[1, 2, 3], 4];
const sh = (line: string): string => execFileSync("sh", ["-ec", line], { encoding: "utf8" });
assert.match(sh("ip -br link"), /^lo .*\n$/, "run this in a network of its own: unshare -n");

const dist = await prepare("3.9.5");
const JAVA = ["java", ...quickJvmArgs(dist), "-cp", dist.classpath];
const folder = fs.mkdtempSync(`${tmpdir()}/zkpeer-sick-`);
let children = 0;
const run = (...words: string[]) => startChild(words, { logFile: `${folder}/${children++}.log` });

// Each server has a network of its own, and the capture is taken at the bridge between them.
sh("ip link set lo up; ip link add name hub address 02:00:00:00:00:01 type bridge");
sh("ip addr add 10.7.0.100/24 dev hub; ip link set hub up");
const hosts = await Promise.all([...VOTERS, OBSERVER].map(async (sid) => {
  const host = run("unshare", "-n", "sh", "-c", "echo ready; exec sleep infinity");
  await eventually(() => host.log().includes("ready"));
  const there = `nsenter -n -t ${host.pid}`;
  sh(`ip link add name port${sid} type veth peer name eth0 netns ${host.pid}
    ip link set port${sid} master hub up; ${there} ip addr add 10.7.0.${sid}/24 dev eth0
    ${there} ip link set eth0 up; ${there} ip link set lo up`);
  return there.split(" ");
}));

/** All servers share 127.0.0.1, so that only ports tell them apart. */
let isOneMachine = false;
const hostOf = (sid: number) => isOneMachine ? "127.0.0.1" : `10.7.0.${sid}`;
const portOf = (sid: number, usual: number) => isOneMachine ? usual * 10 + sid - 20_000 : usual;
const addressOf = (sid: number) => `${hostOf(sid)}:${portOf(sid, 2181)}`;
const servers = new Map();

function start(sid: number) {
  const dir = `${folder}/${hostOf(sid)}-${sid}`;
  const [clientHost, clientPort] = [hostOf(sid), portOf(sid, 2181)];
  const lines = (isOneMachine ? VOTERS : [...VOTERS, OBSERVER]).map((one) =>
    `server.${one}=${hostOf(one)}:${portOf(one, 2888)}:${portOf(one, 3888)}` +
    (one === OBSERVER ? ":observer\n" : "\n")
  );
  const settings = { dataDir: dir, clientPort: `${clientPort}`, tickTime: "1000", syncLimit: "4" };
  fs.mkdirSync(dir, { recursive: true });
  fs.writeFileSync(`${dir}/myid`, `${sid}`);
  fs.writeFileSync(`${dir}/zoo.cfg`, commonCfg(dist.version, settings) + lines.join(""));
  const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
  const child = run(...isOneMachine ? [] : hosts[sid - 1], ...JAVA, main, `${dir}/zoo.cfg`);
  servers.set(sid, asServer(child, { name: `server ${sid}`, dir, clientHost, clientPort }));
}

async function kill(sid: number) {
  servers.get(sid).kill("SIGKILL");
  await servers.get(sid).exited;
  servers.delete(sid);
}

const leaderAmong = (sids: number[]) =>
  eventually(
    async () => {
      const modes = await Promise.all(sids.map((sid) => servers.get(sid).waitServing()));
      return sids[modes.indexOf("leader")];
    },
    "a leader",
    { everyMs: 1000 },
  );

const clients = [];
async function client(...sids: number[]) {
  const zk = connect(sids.map(addressOf).join(","), { timeoutMs: 20_000 });
  clients.push(zk);
  await zk.connected();
  return zk;
}

let written = 0;
/** The application: a client of each voter writes and reads twice a second. */
async function work(sid: number, signal: AbortSignal) {
  const zk = await eventually(async () => {
    const one = await client(...VOTERS);
    return one.sessionId >> 56n === BigInt(sid) ? one : void await one.close();
  });
  await zk.create(`/app/${sid}`, "", { parents: true }).catch(() => null);
  (async () => {
    while (!signal.aborted) {
      await zk.set(`/app/${sid}`, "up").then(() => (written++, zk.get("/app"))).catch(() => null);
      await wait(500);
    }
  })();
}

function writes(count: number) {
  const goal = written + count;
  return eventually(() => written >= goal, "writes", { limitMs: 120_000 });
}

/** Gives a server's machine one rule for incoming packets, until the capture has ended. */
function firewall(sid: number, rule: string, undo) {
  const nft = `${hosts[sid - 1].join(" ")} nft`;
  sh(`${nft} 'add table ip t; add chain ip t c { type filter hook input priority 0; }'
    ${nft} 'add rule ip t c ${rule}'`);
  undo(() => sh(`${nft} delete table ip t`));
}

/** A program that is no ZooKeeper client. It sends these bytes, and leaves after a while. */
async function stranger(sid: number, port: number, bytes: string | Uint8Array, ms = 500) {
  const socket = createConnection(port, hostOf(sid)).on("error", () => {}).resume();
  socket.write(bytes);
  await wait(ms);
  socket.destroy();
}

/** A story causes its fault, and returns facts. `undo` takes what must happen after the capture. */
const STORIES = {
  async healthy() {
    start(OBSERVER);
    await eventually(() =>
      /Peer state changed: observing - broadcast/.test(servers.get(OBSERVER).log())
    );
    await (await client(OBSERVER)).close();
  },
  async slow_disk({ followers: [slow], undo }) {
    const tasks = `/proc/${servers.get(slow).pid}/task`;
    const thread = fs.readdirSync(tasks)
      .find((id) => fs.readFileSync(`${tasks}/${id}/comm`, "utf8").startsWith("SyncThread"));
    undo(run("strace", "-p", thread, "-e", "inject=fsync,fdatasync:delay_enter=400000").stop);
    await writes(30);
    return { slow };
  },
  async paused_client({ followers: [sid], undo }) {
    const cli = [...JAVA, javaTools.cli, "-timeout", "4000", "-server", addressOf(sid)];
    sh(`mkfifo ${folder}/keys`);
    const java = run("sh", "-c", `exec "$@" <>${folder}/keys`, "sh", ...cli);
    undo(java.stop);
    fs.writeFileSync(`${folder}/keys`, "create -e /app/lock\n");
    const owner = await client(sid);
    const { ephemeralOwner } = await eventually(() => owner.exists("/app/lock"), "the lock", {
      everyMs: 1000,
    });
    java.kill("SIGSTOP");
    await eventually(async () => !await owner.exists("/app/lock"), "expiry", { everyMs: 1000 });
    java.kill("SIGCONT");
    return { session: hex(ephemeralOwner) };
  },
  async herd() {
    const herd = await Promise.all(Array.from({ length: 60 }, (_, i) => client(VOTERS[i % 3])));
    const watch = () => Promise.all(herd.map((zk) => zk.get("/app", true)));
    for (let round = 0; round < 2; round++) {
      await watch();
      await herd[0].set("/app", `${round}`);
      await watch();
      await writes(6);
    }
  },
  async large_packet({ followers: [sid] }) {
    const zk = await client(sid);
    for (let i = 0; i < 6; i++) await assert.rejects(zk.set("/app", new Uint8Array(1_200_000)));
    return { session: hex(zk.sessionId) };
  },
  async chatty_client({ followers: [sid] }) {
    const zk = await client(sid);
    for (let i = 0; i < 40; i++) {
      await Promise.all([wait(50), ...Array.from({ length: 40 }, () => zk.exists("/app/flag"))]);
    }
    return { session: hex(zk.sessionId) };
  },
  async stopped_leader({ leader, followers, undo }) {
    servers.get(leader).kill("SIGSTOP");
    undo(() => kill(leader));
    await writes(40);
    return { next: await leaderAmong(followers) };
  },
  async cut_off_leader({ leader, followers, undo }) {
    sh(`ip link set port${leader} nomaster`);
    undo(() => kill(leader).then(() => sh(`ip link set port${leader} master hub`)));
    await writes(40);
    return { next: await leaderAmong(followers) };
  },
  async lost_quorum({ followers }) {
    for (const sid of followers) await kill(sid).then(() => wait(2000));
    await wait(3000);
    start(followers[0]);
    await writes(6);
    return { next: await leaderAmong([...servers.keys()]) };
  },
  async unplugged_follower({ followers: [sid], undo }) {
    sh(`ip link set port${sid} nomaster`);
    undo(() => kill(sid).then(() => sh(`ip link set port${sid} master hub`)));
    await wait(8000);
    return { sid };
  },
  async dropped_quorum_port({ leader, followers: [sid], undo }) {
    await kill(sid);
    firewall(leader, `ip saddr ${hostOf(sid)} tcp dport 2888 drop`, undo);
    start(sid);
    undo(() => kill(sid));
    await eventually(() => /FOLLOWING - /.test(servers.get(sid).log()));
    await wait(4000);
    return { sid };
  },
  async small_mtu({ leader, followers: [sid], undo }) {
    firewall(sid, "ip length > 1400 drop", undo);
    await (await client(leader)).set("/app", new Uint8Array(5000));
    await wait(6000);
    undo(() => kill(sid));
    return { sid };
  },
  async lossy_link({ leader, followers: [sid], undo }) {
    firewall(sid, `ip saddr ${hostOf(leader)} numgen inc mod 8 0 drop`, undo);
    await writes(80);
    return { sid };
  },
  async rejected_client({ followers: [sid], undo }) {
    firewall(sid, "tcp dport 2181 tcp flags syn reject with icmp type host-prohibited", undo);
    for (let i = 0; i < 3; i++) await stranger(sid, 2181, HELLO);
    return { sid };
  },
  async idle_proxy({ followers: [sid], undo }) {
    const timeouts = ["connect", "client", "server"].map((one) => `timeout ${one} 2s`);
    const lines = ["listen zk", "bind :2181", ...timeouts, `server a ${addressOf(sid)}`, ""];
    fs.writeFileSync(`${folder}/haproxy.cfg`, lines.join("\n"));
    undo(run(...hosts[OBSERVER - 1], "haproxy", "-db", "-f", `${folder}/haproxy.cfg`).stop);
    await wait(1000);
    await client(OBSERVER);
    await wait(9000);
  },
  async unread_replies({ followers: [sid], undo }) {
    await (await client(sid)).set("/app", new Uint8Array(30_000));
    const read = (xid) => put(b32(17), b32(xid), b32(4), b32(4), Buffer.from("/app"), [0]);
    const socket = createConnection(2181, hostOf(sid)).on("error", () => {}).pause();
    undo(() => socket.destroy());
    socket.write(HELLO);
    await wait(500);
    for (let xid = 1; xid <= 30; xid++) socket.write(read(xid));
    await (await client(sid)).set("/app", "");
    await wait(5000);
    return { sid };
  },
  async strangers({ followers: [sid] }) {
    await stranger(sid, 2181, "GET /metrics HTTP/1.1\r\nHost: zk\r\n\r\n");
    await stranger(sid, 2181, "PROXY TCP4 10.0.0.1 10.0.0.2 40000 2181\r\n");
    await stranger(sid, 3888, HELLO);
    await stranger(sid, 2181, HELLO.with(8, 0x10));
    const zk = await client(sid);
    await zk.create("/secret", "", { acl: [digestAcl("ann", "right", Perm.ALL)], ephemeral: true });
    await assert.rejects(zk.get("/secret"));
    await assert.rejects(zk.create("/ttl", "", { ttlMs: 1000 }));
    return { sid };
  },
  async tls_handshakes({ undo, stopWork }) {
    stopWork();
    const dir = `${folder}/tls`;
    const keytool = "keytool -storepass secret -noprompt";
    await run(
      "sh",
      "-ec",
      `mkdir ${dir}; cd ${dir}; for name in server stranger; do
      ${keytool} -genkeypair -keyalg EC -alias a -dname CN=$name -ext SAN=ip:10.7.0.4 \\
        -keystore $name.p12
      ${keytool} -exportcert -alias a -keystore $name.p12 |
        ${keytool} -importcert -alias a -keystore $name-trust.p12
      done`,
    ).exited;
    const stores = (key, trust) =>
      Object.entries({ keyStore: key, trustStore: `${trust}-trust` }).filter(([, name]) => name)
        .flatMap((
          [store, name],
        ) =>
          [`location=${dir}/${name}.p12`, "password=secret"].map((is) =>
            `-Dzookeeper.ssl.${store}.${is}`
          )
        );
    const [java, ...flags] = [...JAVA, "-Dzookeeper.ssl.hostnameVerification=false"];
    fs.writeFileSync(
      `${dir}/zoo.cfg`,
      `dataDir=${dir}\nsecureClientPort=2281\nadmin.enableServer=false`,
    );
    const netty =
      "-Dzookeeper.serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory";
    const main = "org.apache.zookeeper.server.ZooKeeperServerMain";
    const server = run(
      ...hosts[OBSERVER - 1],
      java,
      netty,
      ...stores("server", "server"),
      ...flags,
      main,
      `${dir}/zoo.cfg`,
    );
    undo(server.stop);
    await eventually(() => /bound to port 2281/.test(server.log()));
    /** Each client has a machine of its own. */
    const cli = async (sid, key, trust, version) => {
      const secure = [
        "client.secure=true",
        "clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
        `ssl.enabledProtocols=${version}`,
      ];
      const own = [...secure.map((is) => `-Dzookeeper.${is}`), ...stores(key, trust)];
      const words = [java, ...own, ...flags, javaTools.cli, "-server", "10.7.0.4:2281", "ls", "/"];
      const child = run(...hosts[sid - 1] ?? [], ...words);
      await child.exited;
    };
    await cli(0, "server", "server", "TLSv1.3");
    await cli(0, "server", "server", "TLSv1.2");
    await cli(1, "server", "stranger", "TLSv1.3");
    await cli(2, null, "server", "TLSv1.3");
    await cli(3, "stranger", "server", "TLSv1.2");
    await stranger(OBSERVER, 2281, HELLO, 3000);
  },
  async killed_leader({ leader, followers }) {
    await kill(leader);
    await writes(6);
    return { next: await leaderAmong(followers) };
  },
};

fs.mkdirSync(OUT, { recursive: true });
const factsFile = `${OUT}facts.json`;
const facts = fs.existsSync(factsFile) ? JSON.parse(fs.readFileSync(factsFile, "utf8")) : {};
for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(STORIES)) {
  const isMoved = isOneMachine !== (name === "killed_leader");
  for (const sid of [...servers.keys()]) if (isMoved || sid === OBSERVER) await kill(sid);
  isOneMachine = name === "killed_leader";
  for (const sid of VOTERS) if (!servers.has(sid)) start(sid);
  const leader = await leaderAmong(VOTERS);
  const followers = VOTERS.filter((sid) => sid !== leader);
  const working = new AbortController();
  for (const sid of VOTERS) await work(sid, working.signal);
  await writes(12);
  const file = `${folder}/${name}.pcap`;
  const recorder = await startRecorder(
    `${hostOf(0).replace(/\d+$/, "0")}/24`,
    file,
    isOneMachine ? "lo" : "hub",
  );
  await writes(12);
  const later = [];
  const more = await STORIES[name]({
    leader,
    followers,
    undo: (step) => later.push(step),
    stopWork: () => working.abort(),
  });
  if (!working.signal.aborted) await writes(9);
  working.abort();
  assert.equal((await recorder.stop()).dropped, 0);
  for (const step of later) await step();
  await Promise.all(clients.splice(0).map((zk) => zk.close()));
  facts[name] = { leader, ...more };
  fs.writeFileSync(`${OUT}${name}.pcap.gz`, gzipSync(fs.readFileSync(file), { level: 9 }));
  fs.writeFileSync(factsFile, `${JSON.stringify(facts, null, 2)}\n`);
  console.log(name, facts[name]);
}
for (const sid of [...servers.keys()]) await kill(sid);
fs.rmSync(folder, { recursive: true });
process.exit(0);
