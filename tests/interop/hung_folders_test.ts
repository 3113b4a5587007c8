// Real servers write their log while every call on their other folders hangs: those of the snapshots,
// of the audit log and of the log file. A preloaded library stops the calls, and notes their threads.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { connect } from "../../lib/host/wiring/client.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";
import { eventually, within } from "../support/until.ts";

const FOLDERS = ["data", "audit", "lines"];
const textOf = (path) => existsSync(path) ? readFileSync(path, "utf8") : "";

describe("the log waits for no other folder", () => {
  const top = mkdtempSync(join(tmpdir(), "zkpeer-hung-"));
  const library = join(top, "frozen_disk.so");
  const source = ownPath("tests/support/servers/frozen_disk.c");
  before(() => void execFileSync("gcc", ["-shared", "-fPIC", "-o", library, source]));
  after(() => rmSync(top, { recursive: true }));

  for (const runtime of ["deno", "node"]) {
    for (const kind of ["member", "standalone server"]) {
      it(`of a ${kind} on ${runtime}`, async () => {
        const dir = mkdtempSync(join(top, "server-"));
        const root = join(dir, "filer");
        const [data, audit, lines] = FOLDERS.map((name) => join(root, name));
        for (const folder of [data, audit, lines]) mkdirSync(folder, { recursive: true });
        writeFileSync(join(data, "myid"), "1");
        const [quorum, election] = await freePorts(2);
        const ofMember = {
          standaloneEnabled: "false",
          initLimit: "120",
          syncLimit: "120",
          "server.1": `127.0.0.1:${quorum}:${election}`,
        };
        const server = await standaloneZkpeer({
          dir,
          runtime,
          args: ["--log-file", join(lines, "file")],
          env: { FROZEN_ROOT: root, LD_PRELOAD: library },
          settings: {
            dataDir: data,
            dataLogDir: join(dir, "log"),
            snapCount: "20",
            maxSessionTimeout: "120000",
            "audit.enable": "true",
            "auditlog.file": join(audit, "file"),
            ...kind === "member" ? ofMember : {},
          },
        });
        const zk = connect(`127.0.0.1:${server.clientPort}`, { timeoutMs: 120_000 });
        try {
          await zk.create("/a");
          for (const folder of [data, audit, lines]) {
            writeFileSync(`${folder}.calls`, "");
            writeFileSync(`${folder}.frozen`, "");
          }
          const work = async () => {
            for (let count = 0; count < 100; count++) await zk.set("/a", "x");
            await zk.create("/last");
            for (const word of ["mntr", "dirs", "conf"]) {
              assert.notEqual(
                await fourLetter(server.clientPort, word),
                "",
              );
            }
          };
          await within(work(), 60_000, () => server.log());
          const [skipped, last] = ["Too busy to snap", "znode=/last"];
          const areWritten = () => [
            textOf(join(lines, "file")).includes(skipped),
            textOf(join(audit, "file")).includes(last),
          ];
          assert.ok(server.log().includes(skipped), server.log());
          assert.deepEqual(areWritten(), [false, false]);

          for (const folder of [data, audit, lines]) rmSync(`${folder}.frozen`);
          await eventually(() => areWritten().every(Boolean), "the lines that have waited");
          await eventually(async () => {
            await zk.set("/a", "x");
            return /^thread write .*snapshot/m.test(textOf(`${data}.calls`));
          }, "a snapshot");
          for (const folder of [data, audit, lines]) {
            assert.match(textOf(`${folder}.calls`), /^thread write /m);
            assert.doesNotMatch(textOf(`${folder}.calls`), /^loop /m);
          }
        } finally {
          for (const folder of [data, audit, lines]) rmSync(`${folder}.frozen`, { force: true });
          await zk.close();
          await server.stop();
        }
      });
    }
  }
});
