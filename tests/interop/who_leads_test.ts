// The last program of docs/program/wire.md asks real Java servers who leads.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { epochOf } from "../../lib/base/ids.ts";
import { connect } from "../../mod.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { eventually } from "../support/until.ts";
import { WHO_LEADS, withSources } from "../support/wire_page.ts";

const skip = (await javaUnavailable()) ?? false;
const RUNTIME = "Deno" in globalThis
  ? ["run", "-qA", "--config", "deno.json"]
  : ["--import", "tsx"];

for (const version of rows(SUPPORTED_RELEASES, ["3.7.2", "3.8.7"])) {
  describe(`the program that asks who leads, with Java ${version}`, { skip }, () => {
    it("gets the leader from every member, and no election follows", async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-who-leads-"));
      const program = join(dir, "who_leads.mts");
      writeFileSync(program, withSources(WHO_LEADS));
      const made = await ensemble([version, version, version], { dir });
      const ask = ({ host, electionPort }) =>
        promisify(execFile)(process.execPath, [...RUNTIME, program, host, String(electionPort)], {
          cwd: new URL("../../", import.meta.url),
        });
      const logged = (pattern) =>
        made.members.map(({ server }) => server.log().match(pattern)?.length ?? 0);
      const troubles = () => ({
        elections: logged(/New election/g),
        brokenLinks: logged(/Connection broken for id [123],/g),
      });
      const clients = made.members.map(({ host, clientPort }) =>
        connect(`${host}:${clientPort}`, { timeoutMs: 30_000 })
      );
      const epochs = () =>
        Promise.all(clients.map(async (zk) => epochOf((await zk.set("/", "x")).mzxid)));
      try {
        const leader = await made.leader();
        const before = { epochs: await epochs(), ...troubles(), states: [] };
        assert.ok(before.elections.every((count) => count > 0), "the logs tell of elections");
        const states = [];
        for (const zk of clients) zk.onStateChange((state) => states.push(state));
        for (const member of made.members) {
          const state = member.sid === leader ? "leading" : "following";
          assert.equal(
            (await ask(member)).stdout,
            `server ${leader} leads; this one is ${state}\n`,
          );
        }
        assert.deepEqual({ epochs: await epochs(), ...troubles(), states }, before);
        assert.equal(await made.leader(), leader);

        // The election ports still work: without the leader, the other two elect one.
        await made.stop(leader, "SIGKILL");
        const [left] = made.members.filter(({ sid }) => sid !== leader);
        const next = await eventually(
          () => made.leader(),
          "a new leader",
          { limitMs: 90_000 },
        );
        assert.match((await ask(left)).stdout, new RegExp(`^server ${next} leads`));
      } finally {
        for (const zk of clients) zk.abandon();
        await made.stopAll();
        rmSync(dir, { recursive: true, force: true });
      }
    });
  });
}
