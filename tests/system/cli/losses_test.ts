// What `serve --dry-run` finds in the arguments of a running server. A shell stands in for the JVM.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { it } from "node:test";
import { lossesOf } from "../../../lib/cli/serve/losses.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { fakeIo } from "../../support/fakes/io.ts";

const skip = process.platform !== "linux" && "it needs /proc";

it("a rehearsal lists the flags in the files and variables of a server", { skip }, async () => {
  const cwd = mkdtempSync(`${tmpdir()}/zkpeer-losses-`);
  writeFileSync(`${cwd}/a`, "-Dzookeeper.sessionRequireClientSASLAuth=true -XX:VMOptionsFile=b");
  writeFileSync(`${cwd}/b`, "-Djute.maxbuffer=4000000 # -Dzookeeper.snapCount=5");
  writeFileSync(`${cwd}/c`, "-Djdk.tls.server.protocols=TLSv1.3");
  const users = [1, 2, 3].map((number) => `-Dzookeeper.superUser.${number}=ann`);
  const env = { JDK_JAVA_OPTIONS: `@${cwd}/c` };
  const java = spawn("/bin/sh", ["-c", "echo; read x", "@a", "@gone", ...users], { cwd, env });
  const ended = once(java, "close");
  try {
    await once(java.stdout, "data");
    const text = "dataDir=/data\nclientPort=1\n#superUser.1=ann\nsuperUser.2=ann\nsuperUser.30=ann";
    const { config } = loadConfig({
      path: "cfg",
      readFile: (path) => ({ cfg: text })[path] ?? null,
    });
    const losses = lossesOf(config, java.pid, false, fakeIo());
    assert.deepEqual(
      losses.map(([what, consequence]) => `${what}: ${consequence.split("; ").at(-1)}`).sort(),
      [
        "-Djdk.tls.server.protocols: with TLS, set ssl.enabledProtocols and ssl.quorum.enabledProtocols",
        "-Djute.maxbuffer: add -Djute.maxbuffer to SERVER_JVMFLAGS",
        "-Dzookeeper.sessionRequireClientSASLAuth: set sessionRequireClientSASLAuth in zoo.cfg",
        "-Dzookeeper.superUser.1: set superUser.1 in zoo.cfg",
        "-Dzookeeper.superUser.3: set superUser.3 in zoo.cfg",
        "the arguments in gone: they cannot be read, so their flags were not compared",
      ],
    );
  } finally {
    java.stdin.end();
    await ended;
    rmSync(cwd, { recursive: true });
  }
});
