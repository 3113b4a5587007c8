// Changing one path or one image name: a Java ensemble is swapped under load, and containers form
// an ensemble. The second test needs root, podman, runc, nc, wget and curl.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect } from "../../mod.ts";
import { lacking } from "../support/programs.ts";
import {
  apacheHome,
  bareRoot,
  debianFiles,
  output,
  run,
  service,
  unpackedArchive,
} from "../support/servers/archive.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { doneOnce, eventually } from "../support/until.ts";

const debian = await debianFiles("zookeeper");
const PROBES = ["nc", "wget", "curl"];
const missing = lacking("podman", "runc", ...PROBES);
const THREE = [0, 1, 2];

async function childrenAt(port) {
  await using zk = connect(`127.0.0.1:${port}`);
  await zk.sync();
  return (await zk.children("/")).filter((name) => name !== "zookeeper").sort();
}

describe("zkpeer as a drop-in", () => {
  let dir, ours;
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-drop-in-"));
    ours = await unpackedArchive(dir);
  });
  after(() => rmSync(dir, { recursive: true, force: true }));

  it(
    "loses no write when members change their path, and change it back",
    { skip: debian.why },
    async (test) => {
      const apache = await apacheHome(debian.dir, dir);
      const ports = await freePorts(9);
      const lines = THREE.map((i) =>
        `server.${i + 1}=127.0.0.1:${ports[3 + i]}:${ports[6 + i]};${ports[i]}`
      );
      const calls = THREE.map((i) =>
        service(`${dir}/${i}`, i + 1, ["reconfigEnabled=true", ...lines])
      );
      const srvr = (i) => fourLetter(ports[i], "srvr", "127.0.0.1", 3000).catch(() => "");
      const allServe = () =>
        eventually(async () =>
          (await Promise.all(THREE.map(srvr))).every((text) => /Mode/.test(text))
        );
      const written = [];
      let isOver = false;
      try {
        for (const call of calls) await call(apache, "start");
        await allServe();
        await using zk = connect(THREE.map((i) => `127.0.0.1:${ports[i]}`).join());
        const load = (async () => {
          while (!isOver) {
            const name = `n${written.length}`;
            await doneOnce(() => zk.create(`/${name}`, null), ErrorCode.NODEEXISTS);
            written.push(name);
            await wait(10);
          }
        })();
        load.catch(() => {}); // awaited below
        for (const home of [ours, apache]) {
          for (const i of THREE) {
            // The new script stops the server that the old one has started.
            assert.match((await calls[i](home, "restart")).stdout, /STOPPED\n.*STARTED\n$/);
            await allServe();
            assert.equal((await srvr(i)).includes("zkpeer"), home === ours);
            assert.equal(await fourLetter(ports[i], "ruok"), "imok");
            const count = written.length;
            await Promise.race([load, eventually(() => written.length > count + 20)]);
          }
        }
        isOver = true;
        await load;
        for (const i of THREE) assert.deepEqual(await childrenAt(ports[i]), written.toSorted());
        test.diagnostic(`${written.length} writes`);
      } finally {
        isOver = true;
        for (const call of calls) await call(ours, "stop");
      }
    },
  );

  it("forms an ensemble of three containers from ZOO_* variables", { skip: missing }, async () => {
    const own = [
      "podman",
      `--root=${dir}/images`,
      `--runroot=${dir}/run`,
      `--tmpdir=${dir}/tmp`,
      "--storage-driver=vfs",
      "--runtime=runc",
      "--cgroup-manager=cgroupfs",
      "--events-backend=none",
    ];
    const podman = (...words) => output(...own, ...words);
    const limits = ["--network=host", "--ulimit=nofile=1024:1024", "--ulimit=nproc=1024:1024"];
    await bareRoot(`${dir}/base`, PROBES.join(" "));
    await output("tar", "-cf", `${dir}/base.tar`, "-C", `${dir}/base`, ".");
    await podman("import", `${dir}/base.tar`, "localhost/base");
    await podman(
      "build",
      ...limits,
      "--pull-never",
      "--layers=false",
      "--build-arg=BASE=localhost/base",
      "-t",
      "zkpeer",
      "-f",
      `${ours}/image/Containerfile`,
      ours,
    );
    const ports = await freePorts(15);
    const servers = THREE.map((i) =>
      `server.${i + 1}=127.0.0.1:${ports[3 + i]}:${ports[6 + i]};${ports[i]}`
    );
    const forms = [
      [],
      ["--read-only"],
      ["--read-only", "--read-only-tmpfs=false", "--user=1000", "--cap-drop=all"],
    ];
    try {
      for (const i of THREE) {
        const extra = [
          `admin.serverPort=${ports[9 + i]}`,
          `metricsProvider.httpPort=${ports[12 + i]}`,
          "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
        ];
        const env = [
          `MY_ID=${i + 1}`,
          `SERVERS=${servers.join(" ")}`,
          `CFG_EXTRA=${extra.join(" ")}`,
        ].map((pair) => `--env=ZOO_${pair}`);
        await podman(
          "run",
          "-d",
          "--pull=never",
          `--name=zoo${i}`,
          "--memory=256m",
          ...limits,
          ...forms[i],
          ...env,
          "localhost/zkpeer",
        );
      }
      for (const i of THREE) {
        const isReady = async () =>
          (await run([...own, "exec", `zoo${i}`, "zkpeer", "health"])).code === 0;
        await eventually(isReady).catch(async () =>
          assert.fail((await run([...own, "logs", `zoo${i}`])).stderr)
        );
        assert.match(
          await podman("exec", `zoo${i}`, "zkServer.sh", "status"),
          /Mode: (leader|follower)/,
        );
        assert.match(
          await podman("exec", `zoo${i}`, "sh", "-c", `echo srvr | nc 127.0.0.1 ${ports[i]}`),
          /Mode: (leader|follower)/,
        );
        const page = `http://127.0.0.1:${ports[9 + i]}/health/ready`;
        assert.match(
          await podman("exec", `zoo${i}`, "curl", "-fsS", "--noproxy", "*", page),
          /^ready/,
        );
        assert.match(
          await podman("exec", `zoo${i}`, "cat", "/proc/1/status"),
          /^Name:\tdeno\n[^]*Uid:\t1000/,
        );
      }
      {
        await using zk = connect(`127.0.0.1:${ports[0]}`);
        await zk.create("/shared", null);
        // More bytes than a container may hold.
        for (let i = 0; i < 3000; i++) await zk.set("/shared", new Uint8Array(100_000));
      }
      for (const i of THREE) assert.deepEqual(await childrenAt(ports[i]), ["shared"]);
      const scrape = await (await fetch(`http://127.0.0.1:${ports[12]}/metrics`)).text();
      const max = Number(/^jvm_memory_bytes_max\{area="heap"\} (.*)/m.exec(scrape)[1]);
      assert.ok(max > 0 && max <= 256 << 20, `${max}`);
      for (const i of THREE) {
        await podman("stop", `zoo${i}`);
        assert.equal(await podman("wait", `zoo${i}`), "143");
      }
    } finally {
      await run([...own, "rm", "--force", "--ignore", ...THREE.map((i) => `zoo${i}`)]);
    }
  });
});
