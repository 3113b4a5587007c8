// Seeded mixes of well-behaved clients and one culprit go to a server. The summary of their capture
// must put the culprit first, with the counts of a plain model.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe } from "node:test";
import {
  TcpWriter,
  writePcapHeader,
  writePcapPacket,
} from "../../../lib/tools/capture/packets/write.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { samplingError } from "../../../lib/server/usage/report.ts";
import { runHere } from "../../support/fakes/io.ts";
import { FakeServer } from "../../support/fakes/server.ts";
import { it } from "../../support/fakes/story.ts";
import { modelOf, play, prepare, TROUBLES, usageMix } from "../../support/usage_mix.ts";

const folder = mkdtempSync(join(tmpdir(), "zkpeer-usage-"));
after(() => rmSync(folder, { recursive: true }));
const FILE = join(folder, "mix.pcap");

/** Plays the mix and writes its capture. Returns the server's own account, which `top` shows. */
function record(mix) {
  const server = new FakeServer();
  prepare(server, mix);
  server.pass(120_000);
  const out = new Output();
  writePcapHeader(out);
  const wires = new Map();
  let micros = 0;
  const take = (packet) => writePcapPacket(out, 1.7e15 + micros++, packet);
  play(server, mix, ({ atMs, host, session }, from, bytes) => {
    micros = Math.max(micros, Math.round(atMs * 1000));
    const key = `${host} ${session}`;
    const ends = [{ host, port: 40_000 + session }, { host: "10.9.0.1", port: 2181 }];
    if (!wires.has(key)) wires.set(key, new TcpWriter(...ends, take));
    wires.get(key).send(from === "client" ? 0 : 1, bytes);
  });
  writeFileSync(FILE, out.view());
  return server.server.inspection.usage(mix.seconds * 1000);
}

const decode = async (...args) => (await runHere(["decode", ...args, FILE])).out;
const summaryOf = async (...args) => JSON.parse(await decode("-f", "summary-json", ...args));
const countsOf = (rows, key) =>
  new Map(rows.map(({ [key]: name, reads, writes, errors }) => [name, { reads, writes, errors }]));

/** The troubles of a mix that also are a finding. */
const FINDINGS = {
  "large listing": "large listing",
  "polling": "polling loop",
  "session leak": "session leak",
  "watch leak": "watch leak",
};

describe("the summary of a mix", () => {
  for (const [seed, trouble] of TROUBLES.entries()) {
    it(`puts the culprit of "${trouble}" first, and counts as the server and the model do`, async () => {
      const mix = usageMix(seed, trouble, 15);
      const live = record(mix);
      const { usage, findings } = await summaryOf();
      const { host, path } = mix.culprit;
      for (const { holders, clients } of [usage, live]) {
        assert.equal((trouble.endsWith("leak") ? holders : clients)[0].client, host);
      }
      const costs = ({ clients }) => new Map(clients.map(({ client, cost }) => [client, cost]));
      assert.deepEqual(costs(usage), costs(live));
      assert.deepEqual(countsOf(usage.clients, "client"), modelOf(mix).hosts);
      if (trouble !== "crawling") {
        assert.deepEqual(countsOf(usage.paths, "path"), modelOf(mix).paths);
      }
      if (!(trouble in FINDINGS)) return;
      assert.deepEqual(findings.map(({ what, address }) => [what, address]), [[
        FINDINGS[trouble],
        host,
      ]]);
      assert.equal(findings[0].path?.replace(/\/\*$/, "") ?? null, path);
    });
  }

  it("has no finding without a culprit, and says what it has judged", async () => {
    record(usageMix(100, null, 15));
    const text = (await decode("-f", "summary")).replace(/\s+/g, " ");
    assert.match(text, /^no findings.* Judged: only known kinds of trouble\. [^.]*\. $/);
    assert.match(text, /who does what, by cost .* cost% reads\/s writes\/s KiB\/s client /);
    record(usageMix(100, null, 5));
    assert.match(
      (await summaryOf()).verdict.replace(/\s+/g, " "),
      /Judged: .* no leaks, which need 10 s/,
    );
  });

  it("samples a busy capture, within the stated error", async () => {
    const mix = usageMix(101, "polling", 2, 4000);
    record(mix);
    const { usage: { sampling, clients } } = await summaryOf();
    assert.ok(sampling > 1);
    assert.equal(clients[0].client, mix.culprit.host);
    for (const { client, reads } of clients) {
      const real = modelOf(mix).hosts.get(client).reads;
      assert.ok(Math.abs(reads - real) <= samplingError(real, sampling), `${reads} for ${real}`);
    }
  });

  it("shows the paths of a multi in its line, and finds it by the op of a part", async () => {
    const mix = usageMix(102, "multis", 2);
    record(mix);
    const { path } = mix.culprit;
    const [line] = (await decode("--op", "delete", "--path", `${path}/**`)).split("\n");
    assert.match(
      line,
      RegExp(`multi +create ${path}/part-0+, .*, 17 more, delete ${path}/part-0+9 `),
    );
  });
});
