// The samples of settings.md, sizing.md and containers.md are real output.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { it } from "node:test";
import { planOf } from "../../../lib/cli/image/setup.ts";
import { complaintText } from "../../../lib/server/config/config.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { runHere } from "../../support/fakes/io.ts";
import { Samples } from "../../support/samples.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { becomes, runStatus, withoutLateness } from "../../support/status.ts";
import { eventually } from "../../support/until.ts";

it("settings.md shows the answer to a reload, and what --check-config prints", () =>
  inPlace({}, async ({ dir, dataDir, cfgFile, start }) => {
    const page = new Samples("docs/operate/settings.md");
    const admin = ["enableServer=true", "serverAddress=127.0.0.1", "serverPort=0"];
    const server = start({ args: admin.map((setting) => `-Dadmin.${setting}`) });
    await server.waitServing();
    const [url] = await eventually(() => /http:\S+\/commands/.exec(server.log()), server.log);
    writeFileSync(cfgFile, "log.level=info,election=debug\ntickTime=600\n", { flag: "a" });
    const answer = await fetch(`${url}/reload`, { method: "POST" });
    page.sample("needs_restart").assertShows(await answer.text());
    await server.stop();

    const text = readFileSync(
      new URL("../../../docs/operate/settings.md", import.meta.url),
      "utf8",
    );
    const [, cfg] = /```properties\n([^]*?)```/.exec(text);
    writeFileSync(cfgFile, cfg.replace("/var/lib/zookeeper", dataDir));
    const names = { [dir]: "/etc/zookeeper", [dataDir]: "/var/lib/zookeeper" };
    const sample = page.sample("--check-config");
    const { code, out, err } = await runHere(sample.args(names));
    sample.assertShows(err + out, { names });
    assert.equal(code, 0);
    page.assertAllCompared();
  }));

it("sizing.md shows what a server says while its budget fills", () =>
  inPlace({ forceSync: "no" }, async ({ start, client, port }) => {
    const page = new Samples("docs/operate/sizing.md");
    const server = start({ before: "export ZK_SERVER_HEAP=32" });
    await server.waitServing();
    const lineWith = (text) =>
      eventually(() => server.log().split("\n").find((line) => line.includes(text)), server.log);
    page.sample("is limited by").assertShows(await lineWith("is limited by"));

    const zk = await client();
    const create = async (count) => {
      for (let i = 0; i < count; i++) await zk.create(`/${count}-${i}`, new Uint8Array(1_000_000));
    };
    await create(28);
    page.sample("nearly full").assertShows(await lineWith("nearly full"), {
      varying: [/(?<=used=)\d+/g],
    });
    await assert.rejects(create(10), { code: ErrorCode.SYSTEMERROR });
    page.sample("refused a write").assertShows(await lineWith("refused a write"));

    const address = `127.0.0.1:${port}`;
    await becomes(address, "degraded memory-full");
    const { out } = await withoutLateness(() => runStatus(address));
    page.sample("degraded:").assertShows(out, { names: { [address]: "zk1:2181" } });
    page.assertAllCompared();
  }));

it("containers.md shows why the entry point refuses an unknown variable", () =>
  inPlace({}, ({ dir, dataDir }) => {
    const page = new Samples("docs/start/containers.md");
    mkdirSync(`${dir}/conf`);
    const folders = { ZOO_CONF_DIR: `${dir}/conf`, ZOO_DATA_DIR: dataDir };
    const { report } = planOf({ ...folders, ZOO_TLS_PINNED_KEYS: "a" });
    page.sample("ZOO_TLS_PINNED_KEYS").assertShows(report.complaints.map(complaintText).join("\n"));
    page.assertAllCompared();
    return Promise.resolve();
  }));
