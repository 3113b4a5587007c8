// A tool that gets a bare port, or none, listens only on loopback. `serve` is no tool: its ports
// are those of zoo.cfg, as in Java.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { COMMANDS } from "../../../lib/cli/main.ts";
import { listeners } from "../../../lib/host/net/listeners.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { listenersBeside } from "../../../lib/host/wiring/dry_run/running_server.ts";
import { startEnsemble } from "../../../mod.ts";
import { freePorts } from "../../support/servers/java.ts";
import { listOf } from "../../support/servers/observer.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { until } from "../../support/until.ts";

/** Each PORT becomes a free port, at which the command must listen. */
const LINES = {
  observe: "MEMBERS --client-port PORT --metrics-port PORT",
  backup: "MEMBERS saved --metrics-port PORT",
  tap: "--listen PORT --to CLIENTS",
  console: "CLIENTS --port PORT",
  testbed: "--port PORT --control-port PORT",
};
/** Ports of another program. `ensemble` gives its members 127.0.0.1 in their files. */
const OTHERS = /--admin-port|^decode --port|^tap --port|^ensemble --base-port|^serve /;

it("each option for a port has a row here", async () => {
  for (const [name, [, load]] of COMMANDS) {
    for (const option of Object.keys((await load()).syntax.options)) {
      if (!/\bport$|listen/.test(option) || OTHERS.test(`${name} --${option}`)) continue;
      assert.ok(LINES[name]?.includes(`--${option} PORT`), `${name} --${option}`);
    }
  }
});

describe("with bare ports, only loopback reaches", { skip: process.platform !== "linux" }, () => {
  for (const [name, line] of Object.entries(LINES)) {
    it(name, async () => {
      await using ensemble = await startEnsemble();
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-listeners-"));
      const ports = await freePorts(line.match(/PORT/g).length);
      const unused = [...ports];
      const words = line.replace(/PORT/g, () => String(unused.pop()))
        .replace("MEMBERS", listOf(ensemble)).replace("CLIENTS", ensemble.members[0].connectString);
      const child = startChild([...zkpeerCommand(), name, ...words.split(" ")], {
        logFile: join(dir, "output"),
        cwd: dir,
      });
      try {
        const listens = (port) => listeners().some((at) => at.port === port);
        await until(() => ports.every(listens) || child.exit() !== null, "it listens");
        const { own } = listenersBeside({ pid: child.pid });
        const wanted = ports.map((port) => `127.0.0.1:${port}`).sort();
        assert.deepEqual(own?.map((at) => `${at.host}:${at.port}`).sort(), wanted, child.log());
      } finally {
        await child.stop();
        rmSync(dir, { recursive: true });
      }
    });
  }
});
