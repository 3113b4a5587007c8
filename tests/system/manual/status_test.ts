// The samples of status.md and leader_changes.md are real output.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { after, before, describe, it } from "node:test";
import { VERSION } from "../../../lib/base/version.ts";
import { startServer } from "../../../mod.ts";
import { HeldClients } from "../../peer/held_clients.ts";
import { runHere } from "../../support/fakes/io.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { lineWith, Samples } from "../../support/samples.ts";
import { freePorts } from "../../support/servers/java.ts";
import { becomes, findableEnsemble, PATIENT, runStatus } from "../../support/status.ts";
import { eventually } from "../../support/until.ts";
import { textLog } from "../../manual/text_log.ts";

const status = new Samples("docs/operate/status.md");
const changes = new Samples("docs/operate/leader_changes.md");

describe("the manual shows what is printed", () => {
  let ensemble, names;
  /** The size of an empty tree depends on the length of the `server.N` lines. */
  const varying = [/\d+(?= bytes)/g];
  const adminOf = (sid) => ["--admin-port", `${ensemble.adminPorts[sid - 1]}`];

  async function assertPrints(sample, wantedCode, ...more) {
    const { code, out, err } = await runHere([...sample.args(names), ...PATIENT, ...more]);
    sample.assertShows(out + err, { names, varying });
    assert.equal(code, wantedCode);
  }

  async function letLead(sid) {
    const { members } = await becomes(ensemble.addresses.join(), "healthy");
    const { id } = members.find(({ role }) => role === "leader");
    const args = ["step-down", ensemble.addresses[0], "--to", `${sid}`, ...PATIENT, ...adminOf(id)];
    assert.equal((await runHere(args)).err, "");
    await becomes(ensemble.addresses.join(), "healthy");
  }

  before(async () => {
    ensemble = await findableEnsemble([
      "4lw.commands.whitelist=mntr,conf,hash,cons",
      "admin.enableServer=true",
      "admin.serverAddress=127.0.0.1",
      "admin.serverPort=0",
      "forceSync=no", // a busy disk must not become a finding
    ]);
    names = {
      ...Object.fromEntries(ensemble.addresses.map((address, i) => [address, `zk${i + 1}:2181`])),
      [`zkpeer ${VERSION}`]: "zkpeer 1.4.0",
      "127.0.0.1": "zk1",
    };
    await letLead(3);
  });
  after(() => ensemble.close());

  it("by step-down", async () => {
    await assertPrints(changes.sample("--to 2"), 0, ...adminOf(3));
    await letLead(3);
  });

  it("by status for a healthy ensemble", async () => {
    await assertPrints(status.sample("healthy:"), 0);
    await assertPrints(status.sample("--may-stop 1"), 0);
  });

  it("while a member is down", async () => {
    await ensemble.stop(1);
    await becomes(ensemble.addresses[1], "degraded member-down no-spare-voter");
    await assertPrints(status.sample("is down or out of reach"), 1);
    await assertPrints(status.sample("--may-stop 2"), 1);
    await assertPrints(changes.sample("still leads"), 1, ...adminOf(3));
  });

  it("while a member is silent", async () => {
    const port = Number(ensemble.addresses[0].split(":")[1]);
    const silent = createServer((socket) => socket.on("error", () => {}).resume());
    await once(silent.listen(port, "127.0.0.1"), "listening");
    // On a busy machine, the other members may miss this timeout too.
    const verdict = await eventually(async () => {
      const { out } = await runStatus(ensemble.addresses[1], "--timeout", "1");
      return /^degraded: member 1 [^]*/m.exec(out)?.[0];
    }, "a verdict about member 1").finally(() => silent.close());
    status.sample("too slow or frozen").assertShows(verdict);
  });

  it("for a port that takes only TLS", async () => {
    const dir = mkdtempSync(`${tmpdir()}/zkpeer-manual-`);
    const root = issue({ name: "root", isCa: true });
    const [port] = await freePorts(1);
    const server = await startServer({
      settings: [
        `secureClientPort=${port}`,
        "secureClientPortAddress=127.0.0.1",
        `ssl.keyStore.location=${pemStore(`${dir}/own.pem`, issue({ issuer: root }))}`,
        `ssl.trustStore.location=${pemTrust(`${dir}/root.pem`, root)}`,
      ],
    });
    names[`127.0.0.1:${port}`] = "zk1:2281";
    try {
      await assertPrints(status.sample("takes only TLS"), 1);
    } finally {
      await server.stop();
      rmSync(dir, { recursive: true });
    }
  });

  // In the simulator, no other pause can come between these lines.
  it("by a follower whose leader freezes", () => {
    const settings = { tickTime: "2000" };
    const sim = new HeldClients({ seed: 1, settings });
    return sim.run(async () => {
      const [follower] = sim.others;
      await sim.at(follower, { timeoutMs: 20_000 });
      await sim.sleep(3000);
      const log = textLog(1);
      sim.cluster.observer.noted = (node, note) => node === follower && log.add(note);
      sim.leader.pause();
      await sim.sleep(11_000);
      const varying = [/(?<=Ms=)\d+/g];
      changes.sample("the leader is silent").assertShows(log.text(), { varying });
      const held = lineWith(log.text(), "clients have waited");
      changes.sample("clients have waited").assertShows(held, { varying });
    });
  });

  it("in each sample", () => {
    status.assertAllCompared();
    changes.assertAllCompared();
  });
});
