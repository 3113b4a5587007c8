// Real processes beside Java servers: a member that gets SIGTERM answers each write that it lets the
// ensemble execute, and a client that comes during an election is not refused.

import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect } from "../../lib/host/wiring/connect.ts";
import { RawClient } from "../support/clients/raw_client.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { startChild } from "../support/servers/child.ts";
import { fourLetter, freePorts, javaUnavailable } from "../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually, until } from "../support/until.ts";

const skip = javaUnavailable() ?? false;
const JAVA = "3.9.5";

/** Each client keeps 1 to 64 creates in flight while `child` is stopped. Java's tree is the judge. */
async function stopUnderLoad(mixed, child, parent, clients) {
  const leader = await mixed.leader();
  await mixed.persist([leader], parent);
  const answered = new Set();
  const lanes = clients.flatMap((zk, i) => {
    let count = 0;
    let isLost = false;
    const lane = async () => {
      await zk.sync();
      zk.onStateChange(() => isLost = true);
      while (!isLost) {
        const name = `${i}-${count++}`;
        await zk.create(`${parent}/${name}`).then(() => answered.add(name), () => isLost = true);
      }
    };
    return Array.from({ length: 4 ** (i % 4) }, lane);
  });
  await until(() => answered.size > 1000, "a thousand writes");
  await child.stop();
  await Promise.all(lanes);
  const judge = mixed.client([leader]);
  await mixed.level(judge, leader, parent);
  assert.deepEqual(new Set(await judge.children(parent)), answered);
  assert.doesNotMatch(child.log(), /in doubt/);
}

it("beside a Java leader", { skip }, async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-stop-"));
  const host = await loopback();
  const [securePort, observerPort] = await freePorts(2, host);
  const root = issue({ name: "Root", isCa: true, keyType: "rsa" });
  const own = issue({ name: "own", issuer: root, hosts: [host, "127.0.0.1"], keyType: "rsa" });
  const tls = {
    keyStore: pemStore(join(dir, "own.pem"), own),
    trustStore: pemTrust(join(dir, "root.pem"), root),
  };
  const settings = {
    maxClientHoldTime: "60000", // on a busy machine, an election may outlast the default
    secureClientPort: `${securePort}`,
    secureClientPortAddress: host,
    "ssl.keyStore.location": tls.keyStore,
    "ssl.trustStore.location": tls.trustStore,
  };
  const members = [{ version: OURS, settings }, JAVA, JAVA];
  await using(await MixedEnsemble.lay(members, { dir, host, doors: true }), async (mixed) => {
    await mixed.start(2, 3);
    await mixed.serving([2, 3]);
    await mixed.start(1);
    await mixed.serving();
    const clientsOf = (port, options) =>
      Array.from({ length: 4 }, () => mixed.adopt(connect(`${host}:${port}`, options)));
    const { clientPort } = mixed.seat(1);

    await t.test("a follower answers what is executed, with TLS too", async () => {
      const clients = [...clientsOf(clientPort), ...clientsOf(securePort, { tls })];
      await stopUnderLoad(mixed, mixed.server(1), "/follower", clients);
    });

    await t.test("zkpeer observe answers what is executed", async () => {
      const list = mixed.seats.map((s) =>
        `${s.sid}=${host}:${s.quorumPort}:${s.electionPort};${s.clientPort}`
      );
      const observer = startChild(
        [...zkpeerCommand(), "observe", list.join(), "--client-port", `${host}:${observerPort}`],
        { logFile: join(dir, "unlisted.log") },
      );
      try {
        const mode = () => fourLetter(observerPort, "srvr", host).catch(() => "");
        await eventually(async () => (await mode()).includes("Mode: "), () => observer.log());
        await stopUnderLoad(mixed, observer, "/unlisted", clientsOf(observerPort));
      } finally {
        await observer.stop();
      }
    });

    await t.test("a client that comes during the election gets its session", async () => {
      await mixed.start(1);
      await mixed.serving();
      const leader = await mixed.leader();
      const other = 5 - leader;
      // A paused member would say afterwards that it still follows, and that ends a hold.
      mixed.cut(1, other);
      mixed.cut(other, 1);
      await mixed.kill(leader);
      const isLooking = async (sid) =>
        (await mixed.word(sid, "srvr")).includes("not currently serving");
      for (const sid of [1, other]) await eventually(() => isLooking(sid), "an election");
      const client = await RawClient.open(clientPort, host);
      const request = { lastZxidSeen: 0n, timeOut: 60_000, sessionId: 0n, passwd: null };
      const welcome = client.login(request, false);
      assert.ok(await isLooking(1));
      mixed.heal();
      assert.equal((await welcome)?.timeOut, 60_000);
      client.destroy();
    });
  });
});
