// The archive in the place of Apache's: its scripts, its needs, and the rights of its server.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { procText } from "../../lib/host/system/proc.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect } from "../../mod.ts";
import { issue } from "../support/pki/certificates.ts";
import { opensslStore, pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { rows } from "../support/rows.ts";
import {
  apacheHome,
  bareRoot,
  debianFiles,
  output,
  run,
  service,
  unpackedArchive,
} from "../support/servers/archive.ts";
import {
  fourLetter,
  freePorts,
  javaTools,
  javaUnavailable,
  prepare,
  runJava,
} from "../support/servers/java.ts";
import { mountProblem } from "../support/servers/small_disk.ts";
import { prepareHomes, traitsOf, trial, whyNoTrials } from "../support/surroundings/trial.ts";
import { eventually } from "../support/until.ts";

const debian = await debianFiles("zookeeper");

describe("the archive", { skip: debian.why ?? javaUnavailable() ?? false }, () => {
  let dir, home;
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-archive-"));
    home = await unpackedArchive(dir);
  });
  after(() => output("rm", "-rf", dir));

  const serving = (call, home) => eventually(async () => (await call(home, "status")).code === 0);

  it("has scripts in which shellcheck finds nothing", async () => {
    const scripts = readdirSync(`${home}/bin`).map((name) => `${home}/bin/${name}`);
    assert.equal(
      await output("shellcheck", "-x", ...scripts, `${home}/image/docker-entrypoint.sh`),
      "",
    );
  });

  it("runs below a broken project, in a closed folder, and without a flag of V8", async () => {
    const project = mkdtempSync(join(tmpdir(), "zkpeer-project-"));
    const script = `cd "$1" && chmod 755 . && cp -a "$0" zk && echo { | tee deno.json >package.json
      grep -rlZe --expose-gc zk/lib/zkpeer | xargs -0 sed -i s/--expose-gc/--dropped/
      mkdir closed && cd closed && chmod 0 .
      setpriv --bounding-set=-all --inh-caps=-all "$1/zk/bin/zkpeer" serve --help 2>&1`;
    try {
      assert.match(await output("bash", "-ec", script, home, project), /flag --dropped[^]*Usage/);
    } finally {
      await output("rm", "-rf", project);
    }
  });

  it("answers with the words and exit codes of Apache's zkServer.sh", async () => {
    const [port, quorum, election] = await freePorts(3);
    const call = service(`${dir}/words`, 1, [
      `clientPort=${port}`,
      "standaloneEnabled=false",
      `server.1=127.0.0.1:${quorum}:${election}`,
    ]);
    const story = async (home) => {
      const said = [];
      try {
        for (const verb of ["status", "stop", "start", "start", "restart", "status", "stop"]) {
          const { code, stdout, stderr } = await call(home, verb);
          said.push([
            verb,
            code,
            stdout.replace(/process \d+/, "process N"),
            stderr.replace(/^JMX.*\n/gm, "").split("\n")[0],
          ]);
          if (!stdout.endsWith("STARTED\n")) continue;
          await serving(call, home);
          assert.equal(await fourLetter(port, "ruok"), "imok");
        }
      } finally {
        await call(home, "stop");
      }
      assert.match((await call(home, "version")).stdout, /^Apache ZooKeeper, version 3\.9\./);
      return [said, readdirSync(`${dir}/words/logs`)];
    };
    const java = await story(await apacheHome(debian.dir, dir));
    assert.deepEqual(java[0].map(([, code]) => code), [1, 0, 0, 1, 0, 0, 0]);
    const [words, [out]] = java;
    const [ownWords, logs] = await story(home);
    assert.deepEqual([ownWords, logs.sort()], [words, [out, `${out}.1`, `${out}.2`]]);
  });

  it("keeps the logs of five earlier starts with their mode, and leaves a link alone", async () => {
    const call = service(`${dir}/kept`, 1, ["clientPort=x"]);
    await call(home, "start");
    const logs = () => readdirSync(`${dir}/kept/logs`).sort().map((n) => `${dir}/kept/logs/${n}`);
    const texts = () => logs().slice(1).map((file) => readFileSync(file, "utf8"));
    const [out] = logs();
    for (const [at, text] of [..."abcdef"].entries()) {
      writeFileSync(at ? `${out}.${at}` : out, text);
    }
    await output("chmod", "600", out);
    await call(home, "start");
    assert.deepEqual(texts(), [..."abcde"]);
    assert.match(await output("stat", "-c", "%a", out, `${out}.1`), /^600\n600$/m);

    await output("ln", "-sf", `${out}.5`, out);
    await call(home, "start");
    assert.match(texts().join(""), /^abcd.*clientPort=x/);
  });

  // soak/surroundings_test.ts runs all seeds.
  it("serves as Java does in seeded surroundings", { skip: whyNoTrials }, async (test) => {
    const homes = await prepareHomes(dir, home);
    for (const seed of rows([[22, 25], [24, 26]], [22], ([first]) => first).flat()) {
      test.diagnostic(`seed ${seed}: ${traitsOf(seed).map(({ name }) => name).join("; ")}`);
      assert.ok(await trial(homes, seed), `Java does not serve with seed ${seed}`);
    }
  });

  it("does not say STARTED with an invalid configuration", async () => {
    const { code, stdout, stderr } = await service(`${dir}/bad`, 1, ["clientPort=x"])(
      home,
      "start",
    );
    assert.deepEqual([code, stdout], [1, "Starting zookeeper ... FAILED TO START\n"]);
    const [out] = readdirSync(`${dir}/bad/logs`);
    assert.ok(stderr.endsWith(`The reason is in ${dir}/bad/logs/${out}\n`), stderr);
    assert.match(readFileSync(`${dir}/bad/logs/${out}`, "utf8"), /clientPort=x/);
  });

  it("does not say STARTED when a slow server finds its port in use", async () => {
    const [port] = await freePorts(1);
    const call = service(`${dir}/slow`, 1, [`clientPort=${port}`]);
    writeFileSync(`${dir}/slow/java.env`, 'nohup() { sleep 1.5; exec nohup "$@"; }');
    const other = createServer().listen(port);
    try {
      const { code, stdout } = await call(home, "start");
      assert.deepEqual([code, stdout], [1, "Starting zookeeper ... FAILED TO START\n"]);
    } finally {
      await call(home, "stop");
      other.close();
    }
  });

  it("says STOPPED only for the server that runs, also after a second start", async () => {
    const [port] = await freePorts(1);
    const call = service(`${dir}/twice`, 1, [`clientPort=${port}`]);
    const pidFile = `${dir}/twice/data/zookeeper_server.pid`;
    const starts = await Promise.all([call(home, "start"), call(home, "start")]);
    const pid = readFileSync(pidFile, "utf8");
    try {
      assert.deepEqual(starts.map(({ stdout }) => stdout).sort(), [
        "Starting zookeeper ... STARTED\n",
        `Starting zookeeper ... already running as process ${pid}.\n`,
      ]);
      rmSync(pidFile);
      assert.match((await call(home, "start")).stdout, /FAILED TO START/);
      assert.match((await call(home, "stop")).stdout, /STOPPED/);
      await assert.rejects(fourLetter(port, "ruok"));
    } finally {
      writeFileSync(pidFile, pid);
      await call(home, "stop");
    }
    await assert.rejects(fourLetter(port, "ruok"));
  });

  it("stops a server, but not another program that has the id of an old pid file", async () => {
    const call = service(`${dir}/stale`, 1, []);
    const OTHERS = [
      "run",
      "manage.py serve",
      "/opt/zkpeer/site.py serve",
      "-Dzookeeper.log.dir=. org.apache.zookeeper.ZooKeeperMain",
    ];
    const SERVERS = [
      "/opt/zkpeer/lib/zkpeer/lib/cli/main.js serve",
      "/clone/lib/deploy/../cli/main.ts serve",
      "lib/cli/main.ts serve",
      "/usr/bin/zkpeer serve",
      "dist/lib/cli/zkpeer.mjs serve",
      "org.apache.zookeeper.server.quorum.QuorumPeerMain",
      "-Dzookeeper.log.dir=. site.Main",
    ];
    for (const line of [...OTHERS, ...SERVERS]) {
      const program = spawn("sh", ["-c", "read x", "sh", ...line.split(" ")]);
      const ended = once(program, "exit");
      writeFileSync(`${dir}/stale/data/zookeeper_server.pid`, `${program.pid}`);
      const { code, stderr } = await call(home, "stop");
      program.kill("SIGKILL");
      const isOther = OTHERS.includes(line);
      assert.deepEqual([code, await ended], [0, [null, isOther ? "SIGKILL" : "SIGTERM"]], line);
      assert.equal(/process \d+ is not a ZooKeeper server/.test(stderr), isOther);
    }
  });

  it("keeps the pid file in the dataDir that the server reads, and makes no other", async () => {
    const site = `${dir}/forms`;
    const call = service(site, 1, []);
    const line = `dataDir=${site}/data\n`;
    const FORMS = [
      [`\ufeff${line}`],
      [`\ufeff${line}`, "utf16le"],
      [`dataDir=${site}/data\rclientPort=1\r`],
      [`dataDir=${site}/d\\u0061ta`],
      [`dataDir=${site}/\\\n  data`],
      [`dataDir="${site}/data"`],
    ];
    for (const [text, encoding] of FORMS) {
      writeFileSync(`${site}/zoo.cfg`, text, encoding);
      writeFileSync(`${site}/data/zookeeper_server.pid`, "");
      assert.match((await call(home, "stop")).stdout, /STOPPED/, text);
    }
    writeFileSync(`${site}/zoo.cfg`, `clientPort=1\ndataDir=${site}/data # here`);
    assert.equal((await call(home, "start")).code, 1);
    assert.deepEqual(readdirSync(site).sort(), ["data", "java.env", "logs", "zoo.cfg"]);
  });

  it("fails a rehearsal if start could not write its log or its pid file", async () => {
    const [port] = await freePorts(1);
    const site = `${dir}/rehearsed`;
    const call = service(site, 1, [`clientPort=${port}`]);
    for (const variable of ["ZOO_LOG_DIR", "ZOOPIDFILE"]) {
      writeFileSync(`${site}/java.env`, `${variable}=${site}/zoo.cfg/below/file`);
      const { code, stderr } = await call(home, "--dry-run");
      assert.equal(code, 1);
      assert.match(stderr, new RegExp(`start cannot write .*set ${variable}`));
    }
  });

  it("keeps flags that the site's scripts set with declare", async () => {
    const call = service(`${dir}/declare`, 1, []);
    writeFileSync(`${dir}/declare/zookeeper-env.sh`, "declare -x SERVER_JVMFLAGS=-Dfirst=1");
    writeFileSync(`${dir}/declare/java.env`, "declare JVMFLAGS=-Dsecond=2");
    assert.match((await call(home, "print-cmd")).stdout, /-Dfirst=1 JVMFLAGS=-Dsecond=2/);
  });

  it("runs a server that may write only its data, and has tools for that data", async () => {
    const [port] = await freePorts(1);
    const data = `${dir}/tools/data`;
    const call = service(`${dir}/tools`, 1, [`clientPort=${port}`]);
    const tool = (
      name,
      ...words
    ) => [`${home}/bin/${name}.sh`, "--config", `${dir}/tools`, ...words];
    assert.equal(await output(...tool("zkServer-initialize", "--myid=7")), "Using myid of 7");
    try {
      assert.equal((await call(home, "start")).code, 0);
      await serving(call, home);
      const pid = Number(readFileSync(`${data}/zookeeper_server.pid`, "utf8"));
      const rights = procText(`${pid}/cmdline`).split("\0").filter((word) =>
        /^(-A|--allow-(all|ffi|write))/.test(word)
      );
      assert.deepEqual(rights, [`--allow-write=${data},${data}/version-2`, "--allow-ffi"]);
      process.kill(pid, "SIGHUP");
      await output(...tool("zkCli", "-server", `127.0.0.1:${port}`, "create", "/kept", "x"));
      assert.match(await fourLetter(port, "mntr"), /zk_open_file_descriptor_count\t[1-9]\d/);
      assert.equal((await run(tool("zkServer-initialize", "--force"))).code, 1);
    } finally {
      await call(home, "stop");
    }
    for (const zxid of [5, 6, 7]) {
      await output("cp", `${data}/version-2/snapshot.0`, `${data}/version-2/snapshot.${zxid}`);
    }
    assert.match(
      await output(...tool("zkTxnLogToolkit", "-d", `${data}/version-2/log.1`)),
      /\/kept/,
    );
    assert.match(
      await output(...tool("zkSnapShotToolkit", `${data}/version-2/snapshot.0`)),
      /\/zookeeper\/quota/,
    );
    assert.match(await output(...tool("zkCleanup", "-n", "3")), /Removing file: .*snapshot\.0/);
  });

  it("has TLS with a reloaded store, SASL and an audit log under restricted rights", async () => {
    const [port, secure] = await freePorts(2);
    const site = `${dir}/secured`;
    const call = service(site, 1, [
      `clientPort=${port}`,
      `secureClientPort=${secure}`,
      `ssl.keyStore.location=${site}/own.p12`,
      "ssl.keyStore.password=secret",
      `ssl.trustStore.location=${site}/first.pem`,
      "ssl.clientAuth=none",
      "client.certReload=true",
      "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      "audit.enable=true",
      "auditlog.file=audit.log",
    ]);
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule";
    writeFileSync(`${site}/jaas`, `Server { ${module} required user_ann="right"; };`);
    writeFileSync(`${site}/java.env`, `JVMFLAGS=-Djava.security.auth.login.config=${site}/jaas`);
    mkdirSync(`${site}/logs`);
    writeFileSync(`${site}/logs/audit.log`, "\n".repeat(10 << 20)); // The next line rotates it.
    const renew = (name) => {
      const own = issue({ name, hosts: ["127.0.0.1"] });
      pemTrust(`${site}/${name}.pem`, own);
      opensslStore(`${site}/next.p12`, pemStore(`${site}/key.pem`, own), "secret");
      renameSync(`${site}/next.p12`, `${site}/own.p12`);
    };
    const create = async (name, password) => {
      await using zk = connect(`127.0.0.1:${secure}`, {
        tls: { trustStore: `${site}/${name}.pem` },
        sasl: { user: "ann", password },
      });
      await zk.create(`/${name}`, null);
    };
    renew("first");
    try {
      assert.equal((await call(home, "start")).code, 0);
      const flags = procText(`${readFileSync(`${site}/data/zookeeper_server.pid`)}/cmdline`);
      assert.match(flags, /--allow-write=/);
      assert.doesNotMatch(flags, /--allow-all/);
      await assert.rejects(create("first", "wrong"), { code: ErrorCode.AUTHFAILED });
      await create("first", "right");
      renew("second");
      await create("second", "right"); // This client trusts only the new certificate.
    } finally {
      await call(home, "stop");
    }
    const audit = readFileSync(`${site}/logs/audit.log`, "utf8");
    assert.match(audit, /user=\S*ann.*operation=create\tznode=\/second.*result=success/);
    assert.ok(readdirSync(`${site}/logs`).includes("audit.log.1"));
  });

  it("follows ZK_SERVER_HEAP and ZOO_LOG_FILE", async () => {
    const [port, metrics] = await freePorts(2);
    const site = `${dir}/variables`;
    const call = service(site, 1, [
      `clientPort=${port}`,
      `metricsProvider.httpPort=${metrics}`,
      "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    ]);
    writeFileSync(`${site}/java.env`, "ZK_SERVER_HEAP=64 JVMFLAGS=-Xmx8g");
    assert.match((await call(home, "print-cmd")).stdout, /^ZK_SERVER_HEAP='' /);
    try {
      writeFileSync(`${site}/java.env`, "ZK_SERVER_HEAP=64m ZOO_LOG_FILE=own.log");
      assert.equal((await call(home, "start")).code, 0);
      const pid = readFileSync(`${site}/data/zookeeper_server.pid`);
      assert.match(procText(`${pid}/cmdline`), /--max-old-space-size=200\b/);
      const scrape = await (await fetch(`http://127.0.0.1:${metrics}/metrics`)).text();
      assert.equal(Number(/^jvm_memory_bytes_max\{area="heap"\} (.*)/m.exec(scrape)[1]), 64 << 20);
    } finally {
      await call(home, "stop");
    }
    assert.match(readFileSync(`${site}/logs/own.log`, "utf8"), /listening[^]*with code 143\n$/);
  });

  it("chops and recovers a log to the same bytes as Java's toolkit", async () => {
    const [port] = await freePorts(1);
    const call = service(`${dir}/toolkit`, 1, [`clientPort=${port}`, "preAllocSize=8"]);
    try {
      await call(home, "start");
      await using zk = connect(`127.0.0.1:${port}`);
      for (let i = 0; i < 20; i++) await zk.create(`/n${i}`, `value ${i}`);
    } finally {
      await call(home, "stop");
    }
    const bytes = readFileSync(`${dir}/toolkit/data/version-2/log.1`);
    for (const value of ["value 17", "value 18"]) bytes.write("V", bytes.indexOf(value));
    const dist = await prepare("3.9.5");
    const toolkit = (stdin, ...words) =>
      run(["bash", "-c", '"$@" <<<"$0"', stdin, `${home}/bin/zkTxnLogToolkit.sh`, ...words]);
    const records = (path) => readFileSync(path, "latin1").replace(/\0+$/, "");
    const cases = [
      [["-c", "-z", "0xb"], "", ".chopped11"],
      [["-ry"], "", ".fixed"],
      [["-r"], "n\ny\n", ".fixed"],
    ];
    for (const [i, [words, stdin, suffix]] of cases.entries()) {
      const [ours, java] = [`${dir}/toolkit/ours${i}`, `${dir}/toolkit/java${i}`];
      for (const path of [ours, java]) writeFileSync(path, bytes);
      const jvmArgs = ["-Dzookeeper.preAllocSize=8"];
      const said = await runJava(dist, javaTools.txnLog, [...words, java], { stdin, jvmArgs });
      const { code, stdout, stderr } = await toolkit(stdin, ...words, ours);
      assert.equal(code, 0, stderr);
      assert.ok(said.stdout.includes(stdout.split("\n").at(-2).replace(ours, java)), said.stdout);
      assert.equal(records(ours + suffix), records(java + suffix));
      assert.deepEqual(readFileSync(ours), bytes);
    }
    const files = readdirSync(`${dir}/toolkit`);
    const refused = [[/aborted/, "-r"], [/exists/, "-c", "-z", "11"], [
      /checksum/,
      "-c",
      "-z",
      "21",
    ]];
    for (const [why, ...words] of refused) {
      const { code, stderr } = await toolkit("a", ...words, `${dir}/toolkit/ours0`);
      assert.equal(code, 1);
      assert.match(stderr, why);
    }
    assert.deepEqual(readdirSync(`${dir}/toolkit`), files);
  });

  it("serves in a root with only a shell and the C library", { skip: mountProblem() }, async () => {
    const root = `${dir}/root`;
    const [port] = await freePorts(1);
    await bareRoot(root);
    await output("cp", "-al", home, `${root}/zk`);
    await output("cp", "-a", "/dev/null", "/dev/urandom", `${root}/dev`);
    const script =
      `cd /zk; { sed s/2181/${port}/ conf/zoo_sample.cfg; echo admin.enableServer=false; } >conf/zoo.cfg
      bin/zkServer.sh start || { cat logs/*; exit 1; }
      until bin/zkpeer health conf/zoo.cfg; do ((SECONDS < 60)); sleep 0.2; done
      bin/zkServer.sh stop`;
    const inside =
      `mount -t proc proc "$0/proc" && exec chroot "$0" env -i PATH=/bin bash -ec "$1"`;
    const said = await output("unshare", "-mpf", "--kill-child", "sh", "-c", inside, root, script);
    assert.match(said, /STARTED\n[^]*serves as standalone\n.*STOPPED$/);
  });
});
