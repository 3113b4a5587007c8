// `zkpeer shell` beside Java's zkCli. Each has a Java server of its own, so even zxids must be equal.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { ZOOKEEPER_VERSION } from "../../lib/base/version.ts";
import { runLine } from "../../lib/cli/shell/interpreter.ts";
import { ShellState } from "../../lib/cli/shell/state.ts";
import { ownPath } from "../../lib/host/paths.ts";
import { findTarget } from "../../lib/tools/remote/target.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { fakeIo, runHere, withInput } from "../support/fakes/io.ts";
import {
  javaTools,
  javaUnavailable,
  prepare,
  runJava,
  standalone,
} from "../support/servers/java.ts";

const SCRIPT = readFileSync(ownPath("fixtures/shell/zkcli.txt"), "utf8");
const EVENT = /\n(?:WATCHER::|WatchedEvent .*)\n/g;
const jvmArgs = [
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
  ...["file", "stdout", "stderr"].map((name) => `-D${name}.encoding=UTF-8`),
];

/** Java prints events from other threads, so their places differ from run to run. */
const comparable = (code, out, err) => ({
  code,
  events: out.match(EVENT)?.sort(),
  out: out.replace(EVENT, "")
    .replace(/127\.0\.0\.1:\d+/, "SERVER")
    .replace(/\w{3} \w{3} \d\d \d\d:\d\d:\d\d \S+ \d{4}/g, "TIME")
    .replace(/Owner = 0x\w{9,}/g, "Owner = SESSION").split("\n"),
  err: err.split("\n"),
});

describe("the shell beside zkCli", { skip: javaUnavailable(ZOOKEEPER_VERSION) ?? false }, () => {
  let dir, dist, servers, theirs, ours;
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-shell-"));
    dist = await prepare(ZOOKEEPER_VERSION);
    const settings = { extendedTypesEnabled: "true", enforceQuota: "true", tickTime: "200000" };
    servers = await Promise.all(
      ["a", "b"].map((name) => standalone(dist, { dir: join(dir, name), settings })),
    );
    [theirs, ours] = servers.map(({ clientPort }) => `127.0.0.1:${clientPort}`);
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(dir, { recursive: true });
  });

  async function compare(words, stdin = "") {
    const args = (server) => ["-server", server, "-waitforconnection", ...words];
    const java = await runJava(dist, javaTools.cli, args(theirs), { stdin, jvmArgs });
    const { code, out, err } = await runHere(["cli", ...args(ours)], withInput(stdin));
    assert.deepEqual(comparable(code, out, err), comparable(java.code, java.stdout, java.stderr));
    return code;
  }

  it("a script gives the same output on both streams, and the same exit code", async () => {
    assert.equal(await compare([], SCRIPT), 1);
  });

  it("so does a command in the arguments", async () => {
    assert.equal(await compare(["set", "-s", "/odd", "two words"]), 0);
  });

  it("each line of the script has the same exit code", async () => {
    const program = ownPath("fixtures/shell/ExitCodes.java");
    const java = await runJava(dist, program, ["-server", theirs], { stdin: SCRIPT, jvmArgs });
    const io = fakeIo();
    const targetOf = (text) => findTarget(text, hostRemote(), () => null);
    const shell = new ShellState(io, { input: "script", isZkCli: true, targetOf }, ours);
    for (const line of SCRIPT.trimEnd().split("\n")) {
      await runLine(shell, line, io.signal);
      io.stderr.write(`${line} => ${shell.exitCode}\n`);
    }
    await shell.session.close();
    assert.deepEqual(io.err().split("\n"), java.stderr.split("\n"));
  });
});
