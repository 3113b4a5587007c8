// Each call of our client against Java servers: the oldest release, one that keeps a single watch
// for a path, and a current one.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/client.ts";
import { CALLS } from "../client/calls.ts";
import { rows } from "../support/rows.ts";
import { compareVersions, javaUnavailable, prepare, standalone } from "../support/servers/java.ts";
import { within } from "../support/until.ts";

const jvmArgs = ["-Dzookeeper.extendedTypesEnabled=true", "-Dznode.container.checkIntervalMs=200"];

for (const version of ["3.4.14", "3.6.4", ...rows(["3.9.6", "3.9.7", "3.10.0"], ["3.9.7"])]) {
  describe(`our client with Java ${version}`, { skip: javaUnavailable() ?? false }, () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-client-"));
    const clients = [];
    let server;
    const client = (root = "") => {
      clients.push(connect(`${server.clientHost}:${server.clientPort}${root}`));
      return clients.at(-1);
    };
    before(async () => {
      server = await standalone(await prepare(version), {
        dir,
        jvmArgs,
        settings: { tickTime: "2000" },
      });
    });
    after(async () => {
      await Promise.all(clients.map((zk) => zk.close()));
      await server.stop();
      rmSync(dir, { recursive: true });
    });

    for (const [, title, test] of CALLS.filter(([since]) => compareVersions(version, since) >= 0)) {
      it(title, async () => {
        const root = await client().create("/case-", null, { sequential: true });
        await within(test(client(root), () => client(root)), 60_000, () => title);
      });
    }

    if (version !== "3.4.14") return;
    it("a watch and a cache say that the server is too old", async () => {
      const zk = client();
      await assert.rejects(zk.watch("/").next(), /UNIMPLEMENTED for \/ \(addWatch\): .*too old/);
      await assert.rejects(zk.cache("/"), /too old/);
    });
  });
}
