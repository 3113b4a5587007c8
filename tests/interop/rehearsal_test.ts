// `serve --dry-run` beside a running Java member, and beside real starts.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { clientOf, startJava } from "../support/data/data_dir.ts";
import { rehearseSeed } from "../support/data/rehearsals.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { rows } from "../support/rows.ts";
import { fourLetter, freePorts, javaUnavailable, prepare } from "../support/servers/java.ts";
import { BIN, plainUserProblem, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { mountProblem, onSmallDisk } from "../support/servers/small_disk.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { inServer } from "../cli/server_folders.ts";

const skip = javaUnavailable("3.9.5") ??
  (spawnSync("strace", ["-o", "/dev/null", "true"]).status === 0 ? false : "strace does not work");

const CHANGING = "bind,listen,flock,creat,mkdir,mkdirat,unlink,unlinkat,rmdir,rename,renameat," +
  "renameat2,link,linkat,symlink,symlinkat,truncate,ftruncate,chmod,fchmodat,chown,fchownat,utimensat";

/** The calls that change a file or open a port. Deno's own cache is left out. */
function changesIn(trace: string): string[] {
  const { stdout } = spawnSync(scriptEnv().DENO, ["info", "--json"], { encoding: "utf8" });
  const cache = JSON.parse(stdout).denoDir;
  return trace.split("\n").filter((line) => {
    const call = /^\d+ +(\w+)\(/.exec(line)?.[1];
    if (call === undefined || line.includes(cache) || line.includes('"/dev/null"')) return false;
    return !call.startsWith("open") || /O_(WRONLY|RDWR|CREAT|TRUNC)/.test(line);
  });
}

it(
  "a rehearsal only reads, while a Java member writes, rolls and purges",
  { skip },
  () =>
    inServer(async (_run, top) => {
      const dir = `${top}/java`;
      fs.mkdirSync(`${dir}/data`, { recursive: true });
      fs.writeFileSync(`${dir}/data/myid`, "1");
      const [quorum, election] = await freePorts(2);
      const flags = ["snapCount=40", "preAllocSize=16", "forceSync=no"].map((flag) =>
        `-Dzookeeper.${flag}`
      );
      flags.push(
        "-Dcom.sun.management.jmxremote",
        "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.IPAuthenticationProvider",
        "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:0",
      );
      const java = await startJava(await prepare("3.9.5"), dir, flags, {
        standaloneEnabled: "false",
        reconfigEnabled: "true",
        "server.1": `127.0.0.1:${quorum}:${election}`,
      });
      // Only a shell can tell what this script sets.
      fs.writeFileSync(
        `${dir}/java.env`,
        'if true; then SERVER_JVMFLAGS="-Dzookeeper.extendedTypesEnabled=true -javaagent:a.jar=SECRET"; fi\n' +
          "JMXPORT=9999 ZOO_LOG_FILE=zk.log\n",
      );
      let isBusy = true;
      const repeat = async (work) => {
        while (isBusy) await work();
      };
      try {
        const zk = await clientOf(java);
        await zk.create("/load");
        let [count, purged] = [0, 0];
        const write = () => zk.create(`/load/${count++}`, "x".repeat(100));
        const load = Promise.all([
          repeat(() => Promise.all([write(), write(), write(), wait(20)])),
          repeat(async () => {
            const { out } = await runHere(["purge", `${dir}/zoo.cfg`, "-n", "3"]);
            purged += out.split("Removing").length - 1;
            await wait(500);
          }),
        ]);
        const strace = [
          "strace",
          "-f",
          "--seccomp-bpf",
          "-y",
          "-o",
          `${top}/trace`,
          "-e",
          `trace=open,openat,${CHANGING}`,
        ];
        const script = [`${BIN}/zkServer.sh`, "--config", dir, "--dry-run"];
        const env = { ...scriptEnv(), ZOO_LOG_DIR: `${top}/new-logs` };
        let said = "";
        for (let round = 0; round === 0 || purged === 0; round++) {
          const acknowledged = count - 3;
          const ended = await runCommand([...strace, ...script], { env });
          said = ended.said;
          assert.equal(ended.code, 0, said);
          assert.ok(Number(/^znodes +(\S+)/m.exec(said)[1].replace(",", "")) > acknowledged, said);
          const trace = fs.readFileSync(`${top}/trace`, "utf8");
          assert.match(trace, /version-2\/snapshot\./);
          const isOwn = (line) => /"(\/dev\/tty|\/proc\/self\/oom_score_adj)"/.test(line);
          assert.deepEqual(changesIn(trace).filter((line) => !isOwn(line)), []);
        }
        isBusy = false;
        await load;
        // Java remembers the digest of every 128th zxid.
        const zxid = BigInt(/^Zxid: (\S+)/m.exec(await fourLetter(java.clientPort, "srvr"))[1]);
        await Promise.all(Array.from({ length: 128 - Number(zxid % 128n) }, write));
        zk.abandon();
        assert.match(said, new RegExp(`runs there +Java, process ${java.pid}\n`));
        const lost = [
          "-agentlib:jdwp",
          "-javaagent:a.jar",
          "jmxremote",
          "JMXPORT",
          "superDigest",
          "authProvider.1",
          "snapCount",
        ];
        for (const name of lost) assert.match(said.split("would lose")[1], new RegExp(`${name}  `));
        assert.doesNotMatch(said, /SECRET|super:|extendedTypesEnabled/);

        const { out } = await runHere(["serve", `${dir}/zoo.cfg`, "--dry-run"], fakeIo({}, dir));
        const mntr = await fourLetter(java.clientPort, "mntr");
        const ours = (name) => new RegExp(`^${name} +(\\S+)`, "m").exec(out)[1].replace(",", "");
        assert.match(mntr, new RegExp(`zk_znode_count\t${ours("znodes")}\n`));
        assert.match(
          await fourLetter(java.clientPort, "hash"),
          new RegExp(`: ${ours("digest")}\n`),
        );
      } finally {
        isBusy = false;
        await java.stop();
      }
    }),
);

it(
  "a rehearsal loads nothing if the memory is short",
  { skip: mountProblem() },
  () =>
    inServer(async (_run, dir) => {
      const rehearse = (kibibytes) => {
        fs.writeFileSync(`${dir}/meminfo`, `MemTotal: 9000000 kB\nMemAvailable: ${kibibytes} kB\n`);
        const inside = `mount --bind ${dir}/meminfo /proc/meminfo && exec "$@"`;
        const serve = ["serve", "0", `${dir}/data`, "--set", `dataLogDir=${dir}/logs`, "--dry-run"];
        serve.push("--set", "extendedTypesEnabled=true");
        return runCommand([
          "unshare",
          "-m",
          "sh",
          "-c",
          inside,
          "sh",
          ...zkpeerCommand(),
          ...serve,
        ]);
      };
      assert.equal((await rehearse(200_000)).code, 5);
      // The newest snapshot gets a hole of 1 GiB. It still looks complete, but cannot be loaded.
      const path = `${dir}/data/version-2/snapshot.20`;
      const bytes = fs.readFileSync(path);
      fs.truncateSync(path, 2 ** 30);
      fs.appendFileSync(path, bytes);
      const { code, said } = await rehearse(200_000);
      assert.equal(code, 1, said);
      assert.match(said, /does not have the memory.* 1\.\d+ GiB, and 195/);
      assert.doesNotMatch(said, /snapshot cannot be read/);
    }),
);

it(
  "a rehearsal fails on a disk that is full or read-only",
  { skip: mountProblem() },
  () =>
    inServer((run, dir) =>
      onSmallDisk(`${dir}/data`, "1m", async ({ remount }) => {
        fs.mkdirSync(`${dir}/data/version-2`);
        const rehearse = () => run("serve 0 data --dry-run");
        assert.match(await rehearse(), /^5 .*the disk is nearly full/s);
        assert.throws(() => fs.writeFileSync(`${dir}/data/filler`, new Uint8Array(2 << 20)));
        assert.match(await rehearse(), /^10 .*no space left/s);
        remount("ro");
        assert.match(await rehearse(), /^3 .*Cannot write/s);
      })
    ),
);

for (const first of rows([0, 8, 16, 24], [0])) {
  const title = `rehearsals of the seeds ${first} to ${first + 7} end as real starts do`;
  it(title, { skip: plainUserProblem() }, async () => {
    for (let seed = first; seed < first + 8; seed++) await rehearseSeed(seed);
  });
}
