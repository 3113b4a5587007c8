// A server starts in the folders of another owner exactly if the system lets it write there.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { startOutcome } from "../../support/data/rehearsals.ts";
import { freePorts } from "../../support/servers/java.ts";
import { PLAIN_USER, plainUserProblem, STRANGER } from "../../support/servers/plain_user.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { inServer } from "../../cli/server_folders.ts";

const OURS = process.getgid?.();
const WARNING = /belongs to (user|group) 54321, but new files will belong to root/;

describe("folders of another owner", { skip: plainUserProblem() }, () => {
  const ROWS = [
    ["its group may write", PLAIN_USER, OURS, "2775"],
    ["another of its groups may write", [...PLAIN_USER, "--groups=777"], 777, "770"],
    ["it is root", [], STRANGER, "700"],
    ["only another group may write", PLAIN_USER, STRANGER, "775"],
  ];
  for (const [title, user, group, mode] of ROWS) {
    it(`a start agrees with touch when ${title}`, () =>
      inServer(async (_run, dir) => {
        // The files are those of an earlier server, and only their owner may write them.
        fs.writeFileSync(`${dir}/data/version-2/zkpeer.lock`, "");
        fs.writeFileSync(
          `${dir}/zoo.cfg`,
          `dataDir=${dir}/data\ndataLogDir=${dir}/logs\nextendedTypesEnabled=true\n`,
        );
        const folders = ["data", "logs", "data/version-2", "logs/version-2"];
        execFileSync("chown", ["-R", `${STRANGER}:${group}`, "data", "logs"], { cwd: dir });
        execFileSync("chmod", [mode, ...folders], { cwd: dir });
        const [tool, ...words] = [...user, "touch", `${dir}/data/touched`];
        const mayWrite = spawnSync(tool, words).status === 0;
        const [port] = await freePorts(1);
        const { code, said } = await startOutcome(
          [
            ...[...user, ...zkpeerCommand(), "serve", `${dir}/zoo.cfg`, "--client-port", `${port}`],
            ...["admin.enableServer=false", "audit.enable=true", `auditlog.file=${dir}/data/audit`]
              .flatMap((setting) => ["--set", setting]),
          ],
          dir,
          port,
        );
        assert.equal(code === 0, mayWrite, said);
        if (mayWrite) assert.match(said, /serving alone.*0x30/);
      }));
  }

  it("root is warned by each command that writes there, and not in its own folders", () =>
    inServer(async (run, dir) => {
      fs.writeFileSync(
        `${dir}/zoo.cfg`,
        "dataDir=data\ndataLogDir=logs\nextendedTypesEnabled=true\nadmin.enableServer=false\n",
      );
      fs.mkdirSync(`${dir}/new`);
      const check = "serve zoo.cfg --check-config";
      assert.doesNotMatch(await run(check), WARNING);
      for (const name of ["logs", "new"]) fs.chownSync(`${dir}/${name}`, STRANGER, STRANGER);
      const restore = "restore zoo.cfg --to latest --data-dir new";
      const init = "init --configfile zoo.cfg --force";
      for (
        const line of [check, "serve zoo.cfg --dry-run", "repair zoo.cfg --yes", restore, init]
      ) {
        const said = await run(line);
        const code = line.endsWith("--dry-run") ? 5 : 0; // no server runs
        assert.ok(said.startsWith(`${code} `) && WARNING.test(said), `${line}: ${said}`);
      }
      fs.chownSync(`${dir}/logs`, 0, STRANGER);
      fs.chmodSync(`${dir}/logs`, 0o775);
      assert.match(await run(check), /belongs to group 54321/);
    }));
});
