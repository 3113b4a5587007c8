// What a dry run learns about a Java server from its open files. tests/interop has real servers.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { runningOn } from "../../../lib/host/wiring/dry_run/running_server.ts";

const JAR = "zookeeper-3.8.4.jar";
const skip = process.platform !== "linux" && "it needs /proc";

it("the jar tells the release, also after an upgrade has deleted it", { skip }, async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-running-"));
  t.after(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, "version-2"));
  symlinkSync("/bin/sh", join(dir, "java"));
  const script = `exec 3>${JAR} 4>version-2/log.1; echo; read line`;
  const server = spawn("/bin/sh", ["-c", `exec ./java -c '${script}'`], { cwd: dir });
  try {
    await once(server.stdout, "data");
    const release = async () =>
      (await runningOn({ dataDir: dir, dataLogDir: dir, client: null }, null)).release;
    assert.equal(await release(), "3.8.4");
    rmSync(join(dir, JAR));
    assert.equal(await release(), "3.8.4");
  } finally {
    server.stdin.end();
    await once(server, "close");
  }
});
