// `zkServer.sh stop` ends with 0 only if no server of its zoo.cfg runs afterwards, and it stops no
// other server. The script sees only command lines, so shells stand in for the servers here.
// soak/recovery_pages_test.ts stops a real one.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { after, describe, it } from "node:test";
import { startChild } from "../../support/servers/child.ts";
import { BIN } from "../../support/servers/plain_user.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { eventually } from "../../support/until.ts";

const top = fs.mkdtempSync(`${tmpdir()}/zkpeer-stop-`);
after(() => fs.rmSync(top, { recursive: true, force: true }));

const OURS = ["/opt/zkpeer/lib/cli/main.js", "serve"];
const JAVA = ["org.apache.zookeeper.server.quorum.QuorumPeerMain"];

/** The arguments of the process, and the exit code and effect of `stop`. */
const SERVERS = {
  "a server of the file": [[...OURS, "zoo.cfg", "--no-scripts"], 0, "stops"],
  "a server of the file with an option first": [
    [...OURS, "--log-level=warn", "zoo.cfg"],
    0,
    "stops",
  ],
  "a Java server of the file": [[...JAVA, "zoo.cfg"], 0, "stops"],
  "a server that overrides the file": [[...OURS, "zoo.cfg", "--data-dir=/other"], 1, "leaves"],
  "a server of a copy with the same data": [[...JAVA, "copy.cfg"], 1, "leaves"],
  "a server of a copy with another ending": [[...JAVA, "copy.properties"], 1, "leaves"],
  "a server without a file that has the data open": [[...OURS, "2181", "data"], 1, "leaves"],
  "a server without a file that has other data open": [[...OURS, "2181", "more"], 0, "leaves"],
  "a server of another file": [[...OURS, "other.cfg"], 0, "leaves"],
  "a rehearsal": [[...OURS, "zoo.cfg", "--dry-run"], 0, "leaves"],
  "another program": [["less", "serve", "zoo.cfg"], 0, "leaves"],
};

async function beside(words, work, env = {}) {
  const dir = fs.mkdtempSync(`${top}/`);
  for (const [name, data] of [["zoo", "data"], ["copy", "data"], ["other", "more"]]) {
    fs.mkdirSync(`${dir}/${data}`, { recursive: true });
    fs.writeFileSync(`${dir}/${name}.cfg`, `dataDir=${dir}/${data}\n`);
  }
  fs.copyFileSync(`${dir}/copy.cfg`, `${dir}/copy.properties`);
  const lock = '[[ $2 != 2181 ]] || { mkdir "$3/version-2"; exec 3>"$3/version-2/zkpeer.lock"; }';
  const last = `trap 'echo "\${LAST_LINES-Exiting with code 143}" >&2; exit' TERM`;
  const loop = ["-c", `${lock}; ${last}; echo up; while sleep 0.1; do :; done`];
  const child = startChild(["bash", "-c", 'exec -a runtime bash "$@"', "-", ...loop, ...words], {
    logFile: `${dir}/log`,
    cwd: dir,
    env,
  });
  const script = (verb) =>
    runCommand([`${BIN}/zkServer.sh`, "--config", dir, verb], { env: { ZOO_LOG_DIR: dir } });
  const runs = () =>
    fs.existsSync(`/proc/${child.pid}`) &&
    !/^State:.Z/m.test(fs.readFileSync(`/proc/${child.pid}/status`, "utf8"));
  try {
    await eventually(() => child.log().includes("up"));
    await work({ dir, script, runs });
  } finally {
    await child.stop();
  }
}

describe("zkServer.sh", { skip: process.platform !== "linux" && "it reads /proc" }, () => {
  for (const [name, [words, code, effect]] of Object.entries(SERVERS)) {
    for (const pidFile of ["no", "a stale"]) {
      it(`stop with ${pidFile} pid file ${effect} ${name}, and ends with ${code}`, () =>
        beside(words, async ({ dir, script, runs }) => {
          if (pidFile !== "no") fs.writeFileSync(`${dir}/data/zookeeper_server.pid`, "99999999");
          const ended = await script("stop");
          assert.deepEqual([ended.code, runs() ? "leaves" : "stops"], [code, effect], ended.said);
        }));
    }
  }

  it("stop finds the server after dataDir was edited", () =>
    beside([...OURS, "zoo.cfg"], async ({ dir, script, runs }) => {
      fs.writeFileSync(`${dir}/zoo.cfg`, `dataDir=${dir}/new\n`);
      assert.match((await script("stop")).said, /STOPPED/);
      assert.equal(runs(), false);
    }, { ZOOPIDFILE: "data/zookeeper_server.pid" }));

  const UNSAVED =
    "ERROR [serve] - the next start will lack data\nINFO [serve] - Exiting with code 10";
  for (
    const [verb, words, LAST_LINES, code, why] of [
      ["stop", OURS, UNSAVED, 1, /next start will lack data[^]*ended with code 10/],
      ["restart", OURS, UNSAVED, 1, /ended with code 10[^\n]*\n$/],
      ["stop", OURS, "", 1, /does not say whether it has saved/],
      ["stop", JAVA, "", 0, /STOPPED\n$/],
    ]
  ) {
    it(`${verb} ends with ${code} if ${words.at(-1)} logs ${JSON.stringify(LAST_LINES)}`, () =>
      beside([...words, "zoo.cfg"], async ({ dir, script, runs }) => {
        fs.writeFileSync(`${dir}/zoo.cfg`, "clientPort=0\n", { flag: "a" });
        const ended = await script(verb);
        assert.deepEqual([ended.code, runs()], [code, false], ended.said);
        assert.match(ended.said, why);
      }, { LAST_LINES, ZOOPIDFILE: "data/zookeeper_server.pid" }));
  }

  it("restart does not take a server away from its supervisor", () =>
    beside([...OURS, "zoo.cfg"], async ({ script, runs }) => {
      const { code, said } = await script("restart");
      assert.deepEqual([code, runs()], [1, true]);
      assert.match(said, /systemctl restart/);
    }));
});
