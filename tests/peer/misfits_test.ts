// A start and a rehearsal refuse or warn of data that their settings would harm, and of no other.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { rehearse } from "../../lib/host/wiring/dry_run/rehearsal.ts";
import { defaultConfig } from "../support/default_config.ts";

const place = mkdtempSync(join(tmpdir(), "zkpeer-misfits-"));
after(() => rmSync(place, { recursive: true }));

const TTL = "extendedTypesEnabled=true";

async function folderWith(fill) {
  const dataDir = mkdtempSync(join(place, "data-"));
  const server = await startServer({ dataDir, settings: [TTL] });
  const zk = connect(server.connectString);
  await fill(zk);
  await server.stop(); // with the session open
  await zk.close();
  return dataDir;
}

function rehearsed(dataDir, ...settings) {
  const overrides = ["admin.enableServer=false", ...settings];
  return rehearse(defaultConfig({ clientPort: 0, dataDir, overrides }), []);
}

async function warnings(dataDir, ...settings) {
  const { notes, failure } = await rehearsed(dataDir, ...settings);
  assert.equal(failure, null);
  return JSON.stringify(notes);
}

it("a server without extended types refuses the znodes with a TTL", async () => {
  const dataDir = await folderWith(async (zk) => {
    await zk.create("/ephemeral", "", { ephemeral: true });
    await zk.create("/container", "", { container: true });
    for (const [i, ttlMs] of [1e6, 1e6, 2e6].entries()) await zk.create(`/${i}`, "", { ttlMs });
  });
  const { failure } = await rehearsed(dataDir);
  assert.match(failure.fault.message, /with a TTL in its data, 3 of them.*Enabled=true/);
  assert.equal(failure.exitCode, 2);
  await assert.rejects(startServer({ dataDir }), /with a TTL/);
  assert.doesNotMatch(await warnings(dataDir, TTL), /TTL/);
});

it("a server without extended types takes ephemerals and containers", async () => {
  const dataDir = await folderWith(async (zk) => {
    await zk.create("/ephemeral", "", { ephemeral: true });
    await zk.create("/container", "", { container: true });
  });
  assert.doesNotMatch(await warnings(dataDir), /TTL/);
});

it("a server that stands alone warns of a member's folder, but not of half its signs", async () => {
  for (const files of [["myid"], ["version-2/currentEpoch"], ["myid", "version-2/currentEpoch"]]) {
    const dataDir = await folderWith((zk) => zk.create("/a"));
    for (const name of files) writeFileSync(join(dataDir, name), "1");
    assert.equal(/would split the ensemble/.test(await warnings(dataDir)), files.length === 2);
  }
});
