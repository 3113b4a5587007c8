// Follows "Change the members without reconfig" of ensembles.md beside Java. A shell runs the loop of
// status.md, in which `ssh` asks this test for the restart. A write must succeed during each stop.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { it } from "node:test";
import { rows } from "../support/rows.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { BIN, scriptEnv } from "../support/servers/plain_user.ts";
import { becomes, PATIENT, runStatus, WITHOUT_FLUSHES } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const PAGE = fs.readFileSync(new URL("../../docs/operate/status.md", import.meta.url), "utf8");
const LOOP = /^while .*?^done$/ms.exec(PAGE)[0];
const JAVA = "3.9.6";
const KINDS = [[JAVA, JAVA, JAVA, JAVA], [JAVA, OURS, JAVA, OURS], [
  "3.5.10",
  "3.10.0",
  OURS,
  "3.8.7",
]];

for (const kinds of rows(KINDS, KINDS.slice(0, 2))) {
  it(`a member is added, moved and removed beside ${kinds}`, {
    skip: javaUnavailable() ?? false,
  }, async () => {
    const mixed = await MixedEnsemble.lay(kinds, { keepsCfg: true });
    const file = join(mixed.dir, "zoo.cfg");

    /** Writes the lines of `sids` into the files of those members, and into the operator's. */
    function edit(sids) {
      const lines = sids.map((sid) => {
        const { host, quorumPort, electionPort, clientPort } = mixed.seat(sid);
        return `server.${sid}=${host}:${quorumPort}:${electionPort};${host}:${clientPort}\n`;
      }).join("");
      fs.writeFileSync(file, lines);
      for (const { dir, dataDir } of sids.map((sid) => mixed.seat(sid))) {
        const settings = `dataDir=${dataDir}\ntickTime=500\ninitLimit=30\nsyncLimit=24\n` +
          `forceSync=${WITHOUT_FLUSHES.forceSync}\nadmin.enableServer=false\n` +
          "4lw.commands.whitelist=*\n";
        fs.writeFileSync(join(dir, "zoo.cfg"), settings + lines);
      }
    }

    let writes = 0;
    async function stop(sid) {
      await mixed.stop(sid);
      await mixed.persist(mixed.sids.filter((one) => mixed.isRunning(one)), `/w${writes++}`);
    }
    async function start(sid) {
      await mixed.start(sid);
      await mixed.serving([sid]);
    }
    const ask = (sid, servers = file) => runStatus(servers, "--may-stop", `${sid}`);
    async function stopAfterYes(sid) {
      let said = "";
      await eventually(async () => /^yes/m.test(said = (await ask(sid)).out), () => said);
      await stop(sid);
    }

    /** Resolves to the order of the restarts. */
    async function restart(sids) {
      const script = `exec 3>&1 >&2; ssh() { echo "\${1#zk}" >&3; read -r _; }\n` +
        `zkpeer() { command zkpeer "$@" ${PATIENT.join(" ")}; }\nset -- ${sids.join(" ")}\n${LOOP}`;
      const env = { ...process.env, ...scriptEnv(), PATH: `${BIN}:${process.env.PATH}` };
      const shell = spawn("sh", ["-c", script], { cwd: mixed.dir, env, timeout: 300_000 });
      const ended = once(shell, "exit");
      let said = "";
      shell.stderr.on("data", (text) => said += text);
      const order = [];
      try {
        for await (const line of createInterface({ input: shell.stdout })) {
          order.push(Number(line));
          await stop(Number(line));
          await start(Number(line));
          shell.stdin.write("\n");
        }
        assert.deepEqual(await ended, [0, null], said.slice(-3000));
      } finally {
        shell.kill();
      }
      return order;
    }
    /** The worst order for a loop. */
    async function restartLeaderFirst(sids) {
      const leader = await mixed.leader();
      const order = await restart([leader, ...sids.filter((sid) => sid !== leader)]);
      assert.equal(order.at(-1), leader);
      await becomes(file, "healthy");
    }

    try {
      edit([1, 2, 3]);
      await mixed.startFirst(3, 1, 2);
      await mixed.serving([1, 2, 3]);
      await mixed.persist([1], "/first");

      edit([1, 2, 3, 4]);
      await start(4);
      await becomes(file, "degraded memberships-differ");
      const { host, clientPort } = mixed.seat(1);
      const blind = await ask(await mixed.leader(), `${host}:${clientPort}`);
      assert.match(blind.out, /^unsure: .* a follower that no server.N line names/m);
      await restartLeaderFirst([1, 2, 3]);

      const gone = await mixed.leader();
      const rest = mixed.sids.filter((sid) => sid !== gone);
      edit(rest);
      await stopAfterYes(gone);
      await start(gone);
      const leader = await mixed.leader();
      await restart(rest.filter((sid) => sid !== leader));
      await stopAfterYes(gone);
      await restart([leader]);
      assert.equal((await becomes(file, "healthy")).members.length, 3);

      const [moved, ...others] = rest;
      const newHost = await loopback();
      const [quorumPort, electionPort] = await freePorts(2, newHost);
      await stopAfterYes(moved);
      Object.assign(mixed.seat(moved), { host: newHost, quorumPort, electionPort });
      edit(rest);
      await start(moved);
      const named = RegExp(
        `member ${moved} has the address \\S+:${electionPort}, but members? \\d`,
      );
      assert.match((await runStatus(file)).out, named);
      const { code, out } = await ask(await mixed.leader());
      assert.match(out, RegExp(`^no: .*${named.source}.*the leader last`, "m"));
      assert.doesNotMatch(out, /firewall/);
      assert.equal(code, 1);
      await restartLeaderFirst(others);

      await using zk = mixed.client([moved]);
      assert.equal((await zk.children("/")).length, writes + 2);
    } finally {
      await mixed.close();
      fs.rmSync(mixed.dir, { recursive: true });
    }
  });
}
