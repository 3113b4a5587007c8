// `zkpeer conform` ends with 0 only if it has tested something, and leaves no old results.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect, startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { freePorts } from "../../support/servers/java.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

describe("zkpeer conform", () => {
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
  let server;
  before(async () => server = await startServer());
  after(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  it("fails if all cases are skipped", async () => {
    const at = server.connectString;
    await using other = await startServer();
    for (const mode of [["server", at], ["proxy", at, "--behind", other.connectString]]) {
      const { code, err } = await runConform([...mode, "--only", "session/5"]);
      assert.match(err, /nothing was tested/);
      assert.equal(code, 1);
    }
  });

  it("refuses to compare a server with itself", async () => {
    const at = server.connectString;
    for (const option of ["--like", "--second"]) {
      const { code, err } = await runConform(["server", at, option, at, "--only", "create/1"]);
      assert.match(err, new RegExp(`${option} names the tested server`));
      assert.equal(code, 2);
    }
  });

  it("does not take a missing command for a client that skips all cases", async () => {
    const { code, err } = await runConform(["client", "--", "sh", "-c", "exit 127"]);
    assert.match(err, /the program did not connect in any case/);
    assert.equal(code, 2);
  });

  it("empties old results, and finds a wrong path before the run", async () => {
    const [file, [port]] = [join(folder, "results.xml"), await freePorts(1)];
    writeFileSync(file, "all passed");
    assert.equal((await runConform(["server", `127.0.0.1:${port}`, "--junit", file])).code, 1);
    assert.equal(readFileSync(file, "utf8"), "");
    const wrong = await runConform(["server", server.connectString, "--pcap", join(file, "a")]);
    assert.match(wrong.err, /cannot write .*results\.xml/);
    assert.deepEqual([wrong.code, wrong.out], [2, ""]);
  });

  it("goes on to its end when its reader closes the pipe", async () => {
    const [command, ...words] = zkpeerCommand();
    const cases = ["--only", "create", "--only", "auth/6", "--super", "a:b", "--wait", "60"];
    const args = [...words, "conform", "server", server.connectString, ...cases, "--json"];
    const child = spawn(command, args, { stdio: ["ignore", "pipe", "ignore"] });
    child.stdout.destroy();
    assert.deepEqual(await once(child, "exit"), [1, null]);
    await using zk = await connect(server.connectString);
    assert.deepEqual(await zk.children("/"), ["zookeeper"]);
  });
});
