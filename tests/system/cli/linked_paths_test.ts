// `link/../x` is beside the link's target, in the settings and on the command line.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { it } from "node:test";
import { startServer } from "../../../mod.ts";
import { freePorts } from "../../support/servers/java.ts";
import { BIN, scriptEnv } from "../../support/servers/plain_user.ts";
import { startChild } from "../../support/servers/child.ts";
import { until } from "../../support/until.ts";
import { inServer } from "../../cli/server_folders.ts";

/** `UP` leads back to the server's folder. By its text alone, it leads to `other`. */
const UP = "other/link/..";
const withLink = (work) =>
  inServer((run, dir) => {
    for (const name of ["other", "target"]) fs.mkdirSync(`${dir}/${name}`);
    fs.symlinkSync(`${dir}/target`, `${dir}/other/link`);
    fs.writeFileSync(
      `${dir}/zoo.cfg`,
      `dataDir=${UP}/data\ndataLogDir=${dir}/${UP}/logs\nextendedTypesEnabled=true\nadmin.enableServer=false\n`,
    );
    return work(run, dir);
  });

const ROWS: [line: string, said: RegExp, made?: string][] = [
  [`serve ${UP}/zoo.cfg --dry-run`, /^5 .*last zxid +0x30\n/s],
  [
    `serve 0 ${UP}/data --set dataLogDir=${UP}/logs --set extendedTypesEnabled=true --dry-run`,
    /^5 .*last zxid +0x30\n/s,
  ],
  [`inspect data ${UP}/zoo.cfg`, /^0 .*: 0x30,/],
  [`inspect data ${UP}/data --data-log-dir ${UP}/logs`, /^0 .*: 0x30,/],
  [`inspect log ${UP}/logs`, /^0 .*0x30/s],
  [`repair ${UP}/zoo.cfg`, /^0 nothing to repair: 0x30/],
  [`purge ${UP}/logs ${UP}/data -n 3`, /^0 .*snapshot\.0/s],
  [`restore zoo.cfg --to latest --data-dir ${UP}/new`, /^0 /, "new/version-2/snapshot.30"],
  [`init --configfile ${UP}/zoo.cfg --force --myid 1`, /^0 /, "data/myid"],
  [`copy-log -r ${UP}/logs/version-2/log.1`, /^0 /, "logs/version-2/log.1.fixed"],
];

for (const [line, said, made = "."] of ROWS) {
  it(`zkpeer ${line} finds the folder behind the link`, () =>
    withLink(async (run, dir) => {
      assert.match(await run(line), said);
      assert.ok(fs.existsSync(`${dir}/${made}`));
      assert.deepEqual(fs.readdirSync(`${dir}/other`), ["link"]);
    }));
}

it("a server with restricted permissions reads and writes behind the link", () =>
  withLink(async (_run, dir) => {
    const [port] = await freePorts(1);
    const settings = [`log.dir=${UP}`, "auditlog.file=audit.log", "audit.enable=true"];
    const server = startChild([
      ...[`${BIN}/zkpeer`, "serve", `${UP}/zoo.cfg`, "--client-port", `${port}`],
      ...["--log-file", `${UP}/own.log`, "-Dadmin.enableServer=false"],
      ...settings.flatMap((setting) => ["--set", setting]),
    ], { cwd: dir, env: scriptEnv(), logFile: `${dir}/out` });
    try {
      const isWritten = () =>
        ["own.log", "audit.log"].every((name) => fs.existsSync(`${dir}/${name}`));
      await until(() => isWritten() || server.exit() !== null);
      assert.match(server.log(), /serving alone.*0x30/);
      assert.deepEqual(fs.readdirSync(`${dir}/other`), ["link"]);
    } finally {
      await server.stop();
    }
  }));

it("an embedded server keeps its data behind the link", () =>
  withLink(async (_run, dir) => {
    await (await startServer({ dataDir: `${dir}/${UP}/embedded` })).stop();
    assert.ok(fs.existsSync(`${dir}/embedded/version-2`));
  }));

it("data that an earlier release stored beside the link is used, or named", () =>
  withLink(async (run, dir) => {
    fs.mkdirSync(`${dir}/other/data/version-2`, { recursive: true });
    fs.writeFileSync(`${dir}/other/data/version-2/zkpeer.lock`, "");
    const check = () => run("serve zoo.cfg --check-config");
    assert.match(await check(), /snapshots +\S+-\w+\/data\/.*stored its writes in \S+other\/data/s);
    fs.rmSync(`${dir}/data`, { recursive: true });
    assert.match(await check(), /snapshots +\S+other\/data\/.*Java would use/s);
  }));
