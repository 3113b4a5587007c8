// The scripts work on the folder that the caller has named, also if it is a copy whose files still
// name the original.

import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { output, run, service } from "../support/servers/archive.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { denoPath } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

describe("beside a running original", () => {
  let dir, real, port, files;
  const script = (name, words, env = {}) =>
    run([ownPath(`lib/deploy/bin/${name}.sh`), ...words], { DENO: denoPath(), ...env });
  // The original tests its own disk every ten seconds, with a file that it removes at once.
  const listing = () =>
    output("find", real, "-ignore_readdir_race", "!", "-name", ".zkpeer-*", "-printf", "%p %i\n");

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-named-"));
    real = `${dir}/real`;
    [port] = await freePorts(1);
    service(real, 1, [`clientPort=${port}`, "clientPortAddress=127.0.0.1"]);
    const paths = `ZOO_LOG_DIR=${real}/logs ZOOPIDFILE=${real}/zk.pid`;
    writeFileSync(`${real}/environment`, `ZOOCFGDIR=${real} ZOOCFG=$ZOOCFGDIR/zoo.cfg ${paths}`);
    const { code, stderr } = await script("zkServer", ["--config", real, "start"]);
    assert.deepEqual([code, stderr.split("\n")[0]], [0, `Using config: ${real}/zoo.cfg`]);
    await eventually(() => fourLetter(port, "ruok").catch(() => false));
    for (const zxid of [5, 6, 7]) {
      cpSync(`${real}/data/version-2/snapshot.0`, `${real}/data/version-2/snapshot.${zxid}`);
    }
    files = await listing();
  });
  after(async () => {
    await script("zkServer", ["--config", real, "stop"]);
    rmSync(dir, { recursive: true, force: true });
  });

  it("give other users no rights on the log that they create", () => {
    const [log] = readdirSync(`${real}/logs`).filter((name) => name.endsWith(".out"));
    assert.equal(statSync(`${real}/logs/${log}`).mode & 0o007, 0);
  });

  async function assertUnharmed() {
    assert.equal(await fourLetter(port, "ruok"), "imok");
    assert.equal(await listing(), files);
  }

  /** A folder with its own data, and with the original's variables in the script `name`. */
  async function copyWith(name, settings = []) {
    const copy = mkdtempSync(`${dir}/copy-`);
    service(copy, 1, [
      `clientPort=${await freePorts(1)}`,
      "clientPortAddress=127.0.0.1",
      ...settings,
    ]);
    cpSync(`${real}/environment`, `${copy}/${name}`);
    return copy;
  }

  it("a copy is initialized, started, purged and stopped by itself", async () => {
    const copy = await copyWith("environment");
    const call = (name, ...words) => script(name, ["--config", copy, ...words]);
    const made = await call("zkServer-initialize", "--force", "--myid=1");
    assert.ok(made.stdout.includes(`Removing ${copy}/data/myid\n`), made.stdout);
    assert.ok(made.stderr.includes(`Ignoring ${real}/zoo.cfg`), made.stderr);
    try {
      assert.match((await call("zkServer", "restart")).stdout, /no zookeeper to stop[^]*STARTED/);
      assert.ok(existsSync(`${copy}/logs`) && existsSync(`${copy}/data/zookeeper_server.pid`));
      assert.equal((await call("zkCleanup", "-n", "3")).code, 0);
    } finally {
      assert.match((await call("zkServer", "stop")).stdout, /STOPPED/);
    }
    await assertUnharmed();
  });

  for (const name of ["environment", "zookeeper-env.sh", "java.env"]) {
    it(`each way to name a copy wins over its ${name}`, async () => {
      const copy = await copyWith(name);
      const ways = [
        [["--config", copy], {}],
        [["--config", `${copy}/`], { ZOOCFGDIR: real, ZOOCFG: `${real}/zoo.cfg` }],
        [[], { ZOOCFGDIR: copy }],
        [[], { ZOOCFGDIR: copy, ZOOCFG: `${copy}/zoo.cfg` }],
      ];
      for (const [words, env] of ways) {
        const { stdout } = await script("zkServer", [...words, "print-cmd"], env);
        assert.ok(stdout.includes(`serve ${copy}/`) && !stdout.includes(real), stdout);
        await script("zkServer", [...words, "stop"], env);
      }
      await assertUnharmed();
    });
  }

  for (const key of ["dataDir", "dataLogDir"]) {
    it(`a copy that keeps the original's folder as ${key} is refused`, async () => {
      const copy = await copyWith("environment", [`${key}=${real}/data/`]);
      const calls = ["zkServer start", "zkServer-initialize --force", "zkCleanup -n 3"];
      for (const [name, ...words] of calls.map((call) => call.split(" "))) {
        const { code, stderr } = await script(name, ["--config", copy, ...words]);
        assert.equal(code, 1);
        assert.ok(
          stderr.includes(`${key}=${real}/data/, which belongs to ${real}/zoo.cfg`),
          stderr,
        );
      }
      await assertUnharmed();
    });
  }

  it("a copy that keeps the original's pid file does not stop it", async () => {
    const copy = await copyWith("unread");
    writeFileSync(`${copy}/zookeeper-env.sh`, `ZOOPIDFILE=${real}/zk.pid`);
    const calls = [["--config", copy, "restart"], ["--config", real, "stop", `${copy}/zoo.cfg`]];
    for (const words of calls) {
      const { code, stdout } = await script("zkServer", words);
      assert.equal(code, 1);
      assert.ok(stdout.includes(`which serves ${real}/zoo.cfg, not ${copy}/zoo.cfg`), stdout);
    }
    await assertUnharmed();
  });

  it("a --config that is empty, misplaced or without a zoo.cfg reaches no other server", async () => {
    const copy = await copyWith("environment");
    rmSync(`${copy}/zoo.cfg`);
    const env = { ZOOCFGDIR: real, ZOO_CONF_DIR: real, ZOO_DATA_DIR: real };
    const calls = [["--config", "", "stop"], ["stop", "--config", copy], [
      "--config",
      copy,
      "stop",
    ]];
    for (const words of calls) assert.notEqual((await script("zkServer", words, env)).code, 0);
    await assertUnharmed();
  });

  it("the image's file in the data volume is still found", async () => {
    const env = { ZOOCFGDIR: dir, ZOO_CONF_DIR: dir, ZOO_DATA_DIR: real };
    const { stderr } = await script("zkServer", ["print-cmd"], env);
    assert.equal(stderr, `Using config: ${real}/zoo.cfg\n`);
  });

  it("a link to the original is the original", async () => {
    symlinkSync(real, `${dir}/link`);
    const pid = readFileSync(`${real}/zk.pid`, "utf8");
    const { stdout, stderr } = await script("zkServer", ["--config", `${dir}/link`, "start"]);
    assert.equal(stdout, `Starting zookeeper ... already running as process ${pid}.\n`);
    assert.doesNotMatch(stderr, /Ignoring/);
  });
});
