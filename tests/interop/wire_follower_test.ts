// The follower of docs/program/wire.md joins a real Java leader.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { connect } from "../../mod.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { eventually } from "../support/until.ts";
import { FOLLOWER, withSources } from "../support/wire_page.ts";

const skip = (await javaUnavailable()) ?? false;
const RUNTIME = "Deno" in globalThis
  ? ["run", "-qA", "--config", "deno.json"]
  : ["--import", "tsx"];

/** A busy machine may need a second election. */
const withoutEpochs = (text) => text.replace(/^0x\w+(\w{8})/gm, "$1");

for (const version of rows(SUPPORTED_RELEASES, ["3.9.6"])) {
  it(`the manual's follower makes a quorum with Java ${version}, and prints its proposals`, {
    skip,
  }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-follower-"));
    const program = join(dir, "follower.mts");
    writeFileSync(program, withSources(FOLLOWER.code));
    const made = await ensemble(["external", version, version], { dir });
    let child;
    try {
      const { sid, host, clientPort, quorumPort } = made.member(await made.leader());
      const inSession = async (work) => {
        await using zk = connect(`${host}:${clientPort}`, { timeoutMs: 30_000 });
        await work(zk);
      };
      await inSession((zk) => zk.create("/history"));
      child = spawn(process.execPath, [...RUNTIME, program, host, String(quorumPort), "1"], {
        cwd: new URL("../../", import.meta.url),
        stdio: ["ignore", "pipe", "inherit"],
      });
      let printed = "";
      child.stdout.on("data", (chunk) => printed += chunk);
      await eventually(() => printed !== "", "the end of the catch-up");
      // From here on, no write commits without the program's ACK.
      await made.stop(sid === 2 ? 3 : 2, "SIGKILL");
      await inSession(async (zk) => {
        await zk.create("/app");
        await zk.set("/app", "x");
        await zk.delete("/app");
      });
      await eventually(() => printed.endsWith("closeSession\n"), "the last proposal");
      assert.equal(withoutEpochs(printed), withoutEpochs(FOLLOWER.output));
    } finally {
      child?.kill();
      await made.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  });
}
