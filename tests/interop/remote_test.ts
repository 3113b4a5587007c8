// lib/tools/remote reads the answers of real Java servers, by words and by pages.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { hex } from "../../lib/base/ids.ts";
import { clientsOf, factsOf } from "../../lib/tools/remote/facts.ts";
import { askMember } from "../../lib/tools/remote/words.ts";
import { connect, hostRemote } from "../../lib/host/wiring/connect.ts";
import { rows } from "../support/rows.ts";
import { freePorts, javaUnavailable, prepare, standalone } from "../support/servers/java.ts";

const host = "127.0.0.1";
const PATIENT = 60_000;

for (const release of rows(["3.4.14", "3.5.10", "3.9.6", "3.10.0"], ["3.5.10"])) {
  it(
    `Java ${release} tells its facts and its clients`,
    { skip: javaUnavailable() ?? false },
    async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-remote-"));
      const [port] = await freePorts(1);
      // Only the jars of 3.9 include Jetty, which the AdminServer needs.
      const admin = release.startsWith("3.9") ? { host, port } : null;
      const settings = admin === null ? {} : {
        "4lw.commands.whitelist": "srvr",
        "admin.enableServer": "true",
        "admin.serverAddress": host,
        "admin.serverPort": String(port),
      };
      const server = await standalone(await prepare(release), { dir, settings });
      try {
        await using zk = connect(`${host}:${server.clientPort}`);
        await zk.create("/a", new Uint8Array(1000));
        const place = { sid: 1n, client: { host, port: server.clientPort }, admin };
        const facts = await factsOf(hostRemote(), place, PATIENT);
        assert.ok(facts.state === "serving");
        assert.deepEqual(
          [facts.role, facts.release, facts.isZkpeer, facts.zxid, facts.isDiskFull],
          ["standalone", release, false, 2n, null],
        );
        assert.ok(Number(facts.dataBytes) > 1000, `${facts.dataBytes} bytes`);
        const cons = await askMember(hostRemote(), place, "cons", PATIENT);
        assert.deepEqual([...clientsOf(String(cons)).keys()], [hex(zk.sessionId)]);
      } finally {
        await server.stop();
        rmSync(dir, { recursive: true, force: true });
      }
    },
  );
}
