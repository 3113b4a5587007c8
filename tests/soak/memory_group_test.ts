// Full servers from the archive in real memory groups, with their probes in the same groups.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { procText } from "../../lib/host/system/proc.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect } from "../../mod.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { run, service, unpackedArchive } from "../support/servers/archive.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts } from "../support/servers/java.ts";
import { memoryGroup, memoryGroupProblem } from "../support/servers/memory_group.ts";
import { eventually } from "../support/until.ts";

/** The budgets of release 1.0.0, in MiB. A lower one would refuse trees that it has served. */
const BUDGETS = { 256: 113, 384: 227, 512: 341 };
const ROWS = [256, 384, 512].flatMap((mib) =>
  ["standalone", "member", "TLS", "slice"].map((kind) => [mib, kind])
);

describe("in a memory group", { skip: memoryGroupProblem() }, () => {
  let dir, home;
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-group-"));
    home = await unpackedArchive(dir);
  });
  after(() => rmSync(dir, { recursive: true, force: true }));

  /** Starts a server in a group of its own, and calls `work` when it serves. */
  async function withServer(mib, kind, work) {
    const site = mkdtempSync(`${dir}/site-`);
    const [port, quorum, election] = await freePorts(3);
    const own = issue({ hosts: ["127.0.0.1"] });
    const tls = kind === "TLS" &&
      { keyStore: pemStore(`${site}/key.pem`, own), trustStore: pemTrust(`${site}/ca.pem`, own) };
    const client = tls ? "secureClientPort" : "clientPort";
    const members = ["standaloneEnabled=false", `server.1=127.0.0.1:${quorum}:${election}`];
    const lines = [`${client}=${port}`, `${client}Address=127.0.0.1`];
    service(site, 1, [...lines, ...kind === "member" ? members : []]);
    rmSync(`${site}/java.env`); // only zkServer.sh could read it
    const stores = Object.entries(tls).map(([name, at]) =>
      `-Dzookeeper.ssl.${name}.location=${at}`
    );
    const env = { ZOOCFGDIR: site, ZOO_LOG_DIR: site, JVMFLAGS: stores.join(" ") };
    await using group = memoryGroup(mib, kind === "slice");
    const tool = (name, ...words) => group.inside(`${home}/bin/${name}`, ...words);
    const options = { logFile: `${site}/log`, env };
    const server = startChild(tool("zkServer.sh", "start-foreground"), options);
    const probe = (...words) => run(tool(...words), env);
    try {
      await eventually(async () => (await probe("zkpeer", "health")).code === 0, server.log);
      await using zk = connect(`127.0.0.1:${port}`, { tls });
      await work({ server, group, zk, probe, tool, site });
    } finally {
      await server.stop();
    }
  }

  async function fill(zk) {
    const data = randomBytes(20_000);
    for (let made = 0;; made += 20) {
      const creates = Array.from({ length: 20 }, (_, i) => zk.create(`/n${made + i}`, data));
      const refused = (await Promise.allSettled(creates)).find(({ reason }) => reason);
      if (refused) return assert.equal(refused.reason.code, ErrorCode.SYSTEMERROR);
    }
  }

  for (const [mib, kind] of ROWS) {
    it(`a full server has room for two probes at once: ${mib} MiB, ${kind}`, () =>
      withServer(mib, kind, async ({ server, group, zk, probe }) => {
        assert.match(server.log(), new RegExp(`memoryMiB=${mib} budgetMiB=${BUDGETS[mib]}\\b`));
        await fill(zk);
        for (const words of [["zkServer.sh", "status"], ["zkpeer", "health"]]) {
          for (const { code, stdout } of await Promise.all([probe(...words), probe(...words)])) {
            assert.equal(code, 0, stdout);
          }
        }
        assert.deepEqual([group.kills(), server.exit()], [0, null]);
      }));
  }

  it("the kernel ends tools that do not fit, and not the server", () =>
    withServer(256, "slice", async ({ server, group, zk, tool, site }) => {
      const heap = /--max-old-space-size=(\d+)/.exec(procText(`${server.pid}/cmdline`))?.[1];
      assert.ok(heap === undefined || heap <= 256, heap);
      await fill(zk);
      // These probes stay, because their server never answers. So they stop taking turns.
      server.kill("SIGSTOP");
      const probes = [];
      try {
        await eventually(
          () => {
            const command = tool("zkpeer", "health", `${site}/zoo.cfg`, "--timeout", "600");
            probes.push(startChild(command, { logFile: `${site}/probes` }));
            return group.kills() > 0;
          },
          "a lack of memory",
          { everyMs: 300 },
        );
      } finally {
        for (const { kill } of probes) kill("SIGKILL");
        server.kill("SIGCONT");
      }
      assert.notEqual(await zk.exists("/n0"), null);
    }));
});
