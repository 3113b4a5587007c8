// Signals that a JVM survives, and SIGUSR1, for each way in which a server can be started.
// soak/signals_test.ts takes the list from a real JVM.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { after, describe, it } from "node:test";
import { configText } from "../../../lib/server/config/config.ts";
import { socketsIn } from "../../../lib/host/net/listeners.ts";
import { openFilesOf } from "../../../lib/host/system/processes.ts";
import { ownPath } from "../../../lib/host/paths.ts";
import { connect, startEnsemble } from "../../../mod.ts";
import { startChild } from "../../support/servers/child.ts";
import { freePorts } from "../../support/servers/java.ts";
import { ownRuntime, standaloneCfg, zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { eventually } from "../../support/until.ts";

const top = mkdtempSync(`${tmpdir()}/zkpeer-signals-`);
after(() => rmSync(top, { recursive: true, force: true }));

const HARMLESS = ["USR1", "USR2", "PIPE", "XFSZ", "CHLD", "URG", "WINCH", "CONT"];
const STATE = /WARN .* received SIGQUIT, and going on .*/g;

async function withProcess(words, work) {
  const dir = mkdtempSync(`${top}/`);
  const [port] = await freePorts(1);
  writeFileSync(`${dir}/zoo.cfg`, standaloneCfg({ dir, host: "127.0.0.1", port }));
  const child = startChild(words(`${dir}/zoo.cfg`, port), {
    logFile: `${dir}/log`,
    cwd: ownPath("."),
  });
  try {
    await using zk = connect(`127.0.0.1:${port}`, { retryMs: 50 });
    await eventually(() => socketsIn("listening").some((one) => one.port === port), child.log);
    await zk.create("/before");
    await work(child, zk, port);
  } finally {
    await child.stop();
  }
}

/** Sends SIGQUIT, and returns the line that answers it. */
async function stateOf(child) {
  const lines = () => child.log().match(STATE) ?? [];
  const before = lines().length;
  child.kill("SIGQUIT");
  await eventually(() => lines().length > before || child.exit() !== null, child.log);
  assert.equal(child.exit(), null);
  return lines().at(-1);
}

/** Another program of this machine may have a debugger, so only the server's own ports count. */
function hasNoDebugger(child, clientPort) {
  const own = openFilesOf(child.pid).map(({ target }) => target);
  const ports = socketsIn("listening").filter(({ socket }) => own.includes(socket));
  return String(ports.map(({ port }) => port)) === String(clientPort);
}

describe("signals", { skip: process.platform !== "linux" && "it reads /proc" }, () => {
  // Without bin/zkpeer, nothing can keep Deno from opening its debugger for a moment.
  const WAYS = [["the usual command", undefined]];
  if (ownRuntime === "deno") WAYS.push(["deno run", []]);
  for (const [way, runtimeArgs] of WAYS) {
    it(`a server of ${way} survives them, and logs its state at any log level`, () =>
      withProcess(
        (cfg) => [...zkpeerCommand(ownRuntime, runtimeArgs), "serve", cfg, "--log-level=error"],
        async (child, zk, port) => {
          // Deno listens for SIGUSR1 only after half a second.
          const began = Date.now();
          await eventually(async () => {
            for (const name of HARMLESS) child.kill(`SIG${name}`);
            assert.match(await stateOf(child), / role=standalone .*zxid=0x2 .*znode_count=6 /);
            return Date.now() - began > 1000;
          });
          await zk.create("/after");
          await eventually(() => hasNoDebugger(child, port), child.log);
          if (runtimeArgs === undefined) assert.doesNotMatch(child.log(), /Debugger/);
        },
      ));
  }

  it("Node closes a debugger that SIGUSR1 has opened before our code ran", () => {
    // Port 0 is any free one: the usual port, 9229, may be in use.
    const early = `data:text/javascript,process.debugPort = 0; process.kill(process.pid, "SIGUSR1");
      const { url } = await import("node:inspector");
      while (!url()) await new Promise((done) => setTimeout(done, 5))`;
    return withProcess(
      (cfg) => [...zkpeerCommand("node", ["--import", early]), "serve", cfg],
      async (child, _, port) => {
        assert.match(child.log(), /Debugger listening/);
        await eventually(() => hasNoDebugger(child, port), child.log);
      },
    );
  });

  it("an observer and a member without a quorum log their states", async () => {
    await using ensemble = await startEnsemble();
    const lines = configText(ensemble.members[0].peer.config.membership);
    const withMembers = (cfg) => {
      const own = `${readFileSync(cfg, "utf8")}initLimit=10\nsyncLimit=5\n${lines}\n`;
      writeFileSync(cfg, own.replace(/;.*|^version=.*/gm, ""));
      return cfg;
    };
    let file;
    await withProcess(
      (cfg, port) => [
        ...zkpeerCommand(),
        "observe",
        file = withMembers(cfg),
        `--client-port=127.0.0.1:${port}`,
      ],
      async (child) =>
        assert.match(await stateOf(child), /\[observe\] .* role=observer leader=\d /),
    );
    await ensemble.stop();
    const member = startChild([...zkpeerCommand(), "serve", file, "--myid=1"], {
      logFile: `${top}/member.log`,
    });
    try {
      await eventually(() => member.log().includes("LOOKING"), member.log);
      assert.match(await stateOf(member), / role=looking /);
    } finally {
      await member.stop();
    }
  });
});
