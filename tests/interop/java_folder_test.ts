// No command writes into the folder of a running Java server, and none refuses another folder.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { it } from "node:test";
import { startEnsemble, startServer } from "../../mod.ts";
import { inServer } from "../cli/server_folders.ts";
import { clientOf } from "../support/data/data_dir.ts";
import { startOutcome, stateOf } from "../support/data/rehearsals.ts";
import { rows } from "../support/rows.ts";
import { startChild } from "../support/servers/child.ts";
import {
  asServer,
  commonCfg,
  freePorts,
  javaUnavailable,
  prepare,
  quickJvmArgs,
} from "../support/servers/java.ts";
import { BIN, PLAIN_USER, plainUserProblem, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { mountProblem } from "../support/servers/small_disk.ts";
import { eventually } from "../support/until.ts";

const skip = javaUnavailable("3.9.5") ?? (plainUserProblem() || mountProblem());
const MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
/** The layout of `zkpeer ensemble`, so that this command meets the server too. */
const DATA = "java/member-1/data";
const IN_USE = /uses this data directory/;

/** Runs `work` beside an idle Java server. `line` starts it in a shell, where "$@" is the JVM. */
const besideJava = (line: string, settings, work) =>
  inServer(async (run, dir) => {
    const dist = await prepare("3.9.5");
    const [clientPort, port] = await freePorts(2);
    fs.mkdirSync(`${dir}/${DATA}`, { recursive: true });
    const lines = {
      dataDir: `${dir}/${DATA}`,
      clientPort,
      "4lw.commands.whitelist": "srvr",
      ...settings,
    };
    fs.writeFileSync(`${dir}/java.cfg`, commonCfg("3.9.5", lines));
    const jvm = [
      "java",
      ...quickJvmArgs(dist),
      "-Dzookeeper.admin.enableServer=false",
      "-cp",
      dist.classpath,
    ];
    const env = { DIR: dir, PORT: `${clientPort}` };
    const child = startChild(["sh", "-c", line, "sh", ...jvm], {
      cwd: dir,
      env,
      logFile: `${dir}/java.log`,
    });
    const java = asServer(child, { name: "java", dir, clientHost: "127.0.0.1", clientPort });
    /** A server with restricted permissions, on another port. */
    const serve = (before, ...more) =>
      startOutcome(
        [
          ...[
            ...before,
            "env",
            `DENO=${scriptEnv().DENO}`,
            `${BIN}/zkpeer`,
            "serve",
            `${dir}/java.cfg`,
          ],
          ...["--client-port", `${port}`, "--data-dir", `${dir}/${DATA}`, ...more],
        ],
        fs.mkdtempSync(`${dir}/out-`),
        port,
      );
    try {
      await java.waitServing();
      await work({ run, dir, java, serve });
    } finally {
      java.kill("SIGKILL");
      await java.exited;
    }
  });

it(
  "every command that writes refuses the folders of an idle server",
  { skip },
  () =>
    besideJava(
      `exec "$@" ${MAIN} java.cfg`,
      { dataDir: DATA, dataLogDir: "java/s1" },
      async ({ run, dir, java, serve }) => {
        fs.symlinkSync(DATA, `${dir}/link`);
        fs.writeFileSync(`${dir}/link.cfg`, "dataDir=link\n");
        fs.copyFileSync(`${dir}/logs/version-2/log.1`, `${dir}/${DATA}/version-2/saved`);
        const before = stateOf(`${dir}/java`);
        const lines = [
          "init --configfile link.cfg --force",
          "repair java.cfg --yes",
          "restore zoo.cfg --to latest --data-dir java/s1",
          "copy-log -r link/version-2/saved",
          `observe 127.0.0.1:${java.clientPort} --data-dir java/s1/version-2`,
          "ensemble --dir java --base-port 0",
          `testbed --set dataDir=${dir}/link`,
        ];
        for (const line of lines) assert.match(await run(line), IN_USE, line);
        await assert.rejects(startServer({ dataDir: `${dir}/link` }), IN_USE);
        await assert.rejects(startEnsemble({ members: 1, dataDir: `${dir}/java` }), IN_USE);
        const refused = await serve([], "--set", `dataLogDir=${dir}/elsewhere`);
        assert.equal(refused.code, 3, refused.said);
        assert.match(
          refused.said,
          new RegExp(`process ${java.pid} uses.*java.cfg names this folder`),
        );
        assert.equal(stateOf(`${dir}/java`), before);
        assert.match(await run("purge java.cfg -n 3"), /^0 /);

        // From its first write on, the open log shows the folder, whatever the file says by now.
        await (await clientOf(java)).close();
        execFileSync("cp", ["-a", "java", "copy"], { cwd: dir });
        const cfg = fs.readFileSync(`${dir}/java.cfg`, "utf8");
        fs.writeFileSync(`${dir}/java.cfg`, cfg.replaceAll("=java/", "=copy/"));
        assert.match(await run("repair java.cfg --yes"), /^0 /);
        assert.match(await run("restore zoo.cfg --to latest --data-dir java/s1"), /^3 .*it writes/);
      },
    ),
);

const PID_FILE = `${DATA}/zookeeper_server.pid`;
const WRITE_PID = `echo $$ >${PID_FILE}`;
const APART = ["unshare", "-pf", "--mount-proc", "--kill-child=TERM"];
/** Java sees its folder as `data`, which is another folder for us. */
const MOVED =
  `exec unshare -m sh -c 'mount --bind ${DATA} data && exec "$@"' sh "$@" ${MAIN} $PORT $DIR/data`;

const ROWS = [
  [
    "its arguments, for another user",
    `${WRITE_PID}; exec "$@" ${MAIN} $PORT $DIR/${DATA}`,
    PLAIN_USER,
    /command line/,
  ],
  [
    "its zoo.cfg, for another user",
    `${WRITE_PID}; exec "$@" ${MAIN} $DIR/java.cfg`,
    PLAIN_USER,
    /java.cfg names/,
  ],
  [
    "its pid file, for another user",
    `${WRITE_PID}; exec "$@" ${MAIN} java.cfg`,
    PLAIN_USER,
    /\.pid names it/,
  ],
  ["its mounts", MOVED, PLAIN_USER, /command line/],
  ["conf, from another container", `exec "$@" ${MAIN} java.cfg`, APART, /the server on port/],
];

for (
  const [title, line, before, sign] of rows(
    ROWS,
    ["its zoo.cfg, for another user"],
    ([title]) => title,
  )
) {
  it(
    `a server is found by ${title}, and a copy of its folder is free`,
    { skip },
    () =>
      besideJava(
        line,
        before === APART ? { "4lw.commands.whitelist": "srvr,conf" } : {},
        async ({ run, dir, serve }) => {
          const refused = await serve(before);
          assert.equal(refused.code, 3, refused.said);
          assert.match(refused.said, sign);
          const dry = [...before, `${BIN}/zkpeer`, "serve", `${dir}/java.cfg`, "--dry-run"];
          const rehearsed = await runCommand(dry, { env: scriptEnv() });
          assert.equal(rehearsed.code, /not compared/.test(rehearsed.said) ? 5 : 0, rehearsed.said);

          // A copy that is as young as the server could be the original.
          await eventually(() => Date.now() - fs.statSync(`${dir}/java.cfg`).mtimeMs > 2500);
          execFileSync("cp", ["-a", DATA, "copy"], { cwd: dir });
          const reader = startChild(["tail", "-f", `${dir}/copy/version-2/snapshot.0`], {
            logFile: "/dev/null",
          });
          const started = await serve(before, "--data-dir", `${dir}/copy`).finally(reader.stop);
          assert.match(started.srvr, /^Mode: standalone/m, started.said);
          assert.match(await run("repair zoo.cfg --yes"), /^0 /);
        },
      ),
  );
}

it(
  "a stale pid file and a reader of the log do not stop a repair",
  { skip },
  () =>
    besideJava(`echo ${MAIN} java.cfg >words; exec "$@" @words`, {}, async ({ run, dir, java }) => {
      const pidFile = `${dir}/data/zookeeper_server.pid`;
      fs.writeFileSync(pidFile, `${java.pid}`);
      fs.utimesSync(pidFile, new Date(2020, 1), new Date(2020, 1));
      const log = `${dir}/logs/version-2/log.21`;
      fs.writeFileSync(log, fs.readFileSync(log).fill(0xee, 300, 304));
      const reader = startChild(["tail", "-f", log], { logFile: `${dir}/tail` });
      await eventually(() => reader.log() !== "");
      assert.match(await run("repair zoo.cfg --yes").finally(reader.stop), /^0 .*repaired/s);
    }),
);
