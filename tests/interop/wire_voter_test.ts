// The voter of docs/program/wire.md greets a real Java server, and makes it the leader.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { rows } from "../support/rows.ts";
import {
  compareVersions,
  freePorts,
  javaUnavailable,
  SUPPORTED_RELEASES,
} from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { eventually } from "../support/until.ts";
import { FOLLOWER, VOTER, withSources } from "../support/wire_page.ts";

const skip = (await javaUnavailable()) ?? false;
const RUNTIME = "Deno" in globalThis
  ? ["run", "-qA", "--config", "deno.json"]
  : ["--import", "tsx"];

for (const version of rows(SUPPORTED_RELEASES, ["3.9.6"])) {
  it(`the manual's voter elects Java ${version}, which serves with the manual's follower`, {
    skip,
  }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-voter-"));
    const settings = { initLimit: "600" }; // the follower may start slowly
    const made = await ensemble(["external", version, "external"], { dir, settings, start: false });
    const children = [];
    let printed = "";
    const start = (code, ...args) => {
      const program = join(dir, `program${children.length}.mts`);
      writeFileSync(program, withSources(code));
      const child = spawn(process.execPath, [...RUNTIME, program, ...args.map(String)], {
        cwd: new URL("../../", import.meta.url),
        stdio: ["ignore", "pipe", "inherit"],
      });
      children.push(child);
      return child;
    };
    try {
      const { host, electionPort, quorumPort } = made.member(2);
      const server = await made.start(2, { wait: false });
      // Java ignores the address of a greeting while it dials that sid itself (quorum.md 1.4). So
      // the voter starts when the next vote is 6.4 s away.
      await eventually(() => /Notification time ?out: 6400/.test(server.log()), server.log);
      // Only the greeting tells the server of this port. 3.4 dials the one of its configuration.
      const hasAddresses = compareVersions(version, "3.5.0") >= 0;
      const own = made.member(1);
      const [port] = hasAddresses ? await freePorts(1) : [own.electionPort];
      start(VOTER.code, 1, own.host, port, host, electionPort)
        .stdout.on("data", (chunk) => printed += chunk);
      await eventually(() => / - LEADING$/m.test(server.log()), () => printed + server.log());
      start(FOLLOWER.code, host, quorumPort, 1);
      await server.waitServing();
      assert.equal(await made.leader(), 2);

      const addresses = JSON.stringify(hasAddresses ? [{ host, port: electionPort }] : []);
      const shown = VOTER.output.replace('[{"host":"zk2","port":3888}]', addresses);
      assert.deepEqual(new Set(printed.split("\n")), new Set(shown.split("\n")));
    } finally {
      for (const child of children) child.kill();
      await made.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  });
}
