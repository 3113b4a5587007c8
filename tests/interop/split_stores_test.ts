// Members of Java 3.10 and ours with stores for each direction. A public authority has issued the
// certificates with which they listen, and anybody can get one of it. A private authority has issued
// those with which they dial.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect } from "node:tls";
import { Purpose } from "../../lib/server/tls/certificate.ts";
import { issue } from "../support/pki/certificates.ts";
import { opensslStore, pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";

const JAVA = "3.10.0";
const HOST = "127.0.0.1";
const open = issue({ name: "public", isCa: true });
const closed = issue({ name: "private", isCa: true });
const friend = issue({ name: "friend", issuer: closed, hosts: [HOST], purposes: [Purpose.client] });
const stranger = issue({ name: "stranger", issuer: open, hosts: [HOST] });

/** The old hello of server 4, and a notification that it is looking. */
const LOOKING = Buffer.from(`${"4".padStart(16, "0")}0000001c${"00".repeat(28)}`, "hex");
/** OBSERVERINFO of server 4. */
const OBSERVER_INFO = Buffer.from(
  `00000010${"00".repeat(8)}00000014${"4".padStart(16, "0")}00010000${"00".repeat(8)}ffffffff`,
  "hex",
);

/** Whether the port answers `bytes` from the owner of a certificate. */
function answers(port, { pem: cert, keyPem: key }, bytes) {
  return new Promise((done) => {
    const socket = connect(
      { host: HOST, port, cert, key, ca: open.pem },
      () => socket.write(bytes),
    );
    socket.on("error", () => {}).on("close", () => done(false)).on("data", () => {
      done(true);
      socket.destroy();
    });
  });
}

describe(`stores for each direction beside ${JAVA}`, { skip: javaUnavailable() ?? false }, () => {
  let mixed;
  const securePorts = {};
  const adminPorts = {};

  before(async () => {
    const members = [];
    // Server 4 never runs. The test speaks in its name.
    for (const [sid, version] of [[1, JAVA], [2, JAVA], [3, OURS], [4, OURS]]) {
      [securePorts[sid], adminPorts[sid]] = await freePorts(2);
      const settings = {
        secureClientPort: String(securePorts[sid]),
        "admin.serverPort": String(adminPorts[sid]),
      };
      members.push({ version, settings });
    }
    mixed = await MixedEnsemble.lay(members, { host: HOST, observers: [4] });
    const at = (name) => join(mixed.dir, name);
    const listener = issue({ issuer: open, hosts: [HOST], purposes: [Purpose.server] });
    writeFileSync(at("password"), "changeit\n");
    const stores = Object.entries({
      "keyStore.location": pemStore(at("listener.pem"), listener),
      "trustStore.location": pemTrust(at("public.pem"), open),
      "client.keyStore.location": at("friend.store"),
      "client.keyStore.type": "PKCS12",
      "client.keyStore.passwordPath": at("password"),
      "server.trustStore.location": pemTrust(at("private.pem"), closed),
    });
    opensslStore(at("friend.store"), pemStore(at("friend.pem"), friend), "changeit");
    pemStore(at("stranger.pem"), stranger);
    mixed.configure({
      ...Object.fromEntries(
        ["ssl", "ssl.quorum"].flatMap((side) => stores.map(([key, v]) => [`${side}.${key}`, v])),
      ),
      sslQuorum: "true",
      "client.portUnification": "true",
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      "admin.enableServer": "true",
      "admin.serverAddress": HOST,
      "admin.forceHttps": "true",
      "admin.needClientAuth": "true",
    });
    await mixed.start(3, 2, 1);
    await mixed.serving([1, 2, 3]);
  });
  after(async () => {
    await mixed.close();
    rmSync(mixed.dir, { recursive: true, force: true });
  });

  /** For each port of a leader: whether the friend gets in, and whether the stranger does. */
  async function doorsOf(sid) {
    const { clientPort, quorumPort, electionPort } = mixed.seat(sid);
    const admin = ({ pem: cert, keyPem: key }) =>
      new Promise((done) => {
        const options = { cert, key, ca: open.pem, agent: false };
        request(`https://${HOST}:${adminPorts[sid]}/commands/ruok`, options, (answer) =>
          done(answer.resume().statusCode === 200)).on("error", () =>
            done(false)).end();
      });
    const both = async (ask) => [await ask(friend), await ask(stranger)];
    return {
      secure: await both((who) => answers(securePorts[sid], who, "srvr")),
      unified: await both((who) => answers(clientPort, who, "srvr")),
      election: await both((who) => answers(electionPort, who, LOOKING)),
      quorum: await both((who) => answers(quorumPort, who, OBSERVER_INFO)),
      admin: await both(admin),
    };
  }
  const ONLY_FRIEND = [true, false];
  const DOORS = {
    secure: ONLY_FRIEND,
    unified: ONLY_FRIEND,
    election: ONLY_FRIEND,
    quorum: ONLY_FRIEND,
    admin: [false, true], // Java's AdminServer does not know the new store
  };

  it("we lead Java's members, and let in whom the private authority vouches for", async () => {
    await mixed.lead(3);
    await mixed.persist([1], "/we-lead");
    assert.deepEqual(await doorsOf(3), DOORS);
  });

  it("a Java leader lets the same in, and we follow it", async () => {
    await mixed.stop(3);
    assert.deepEqual(await doorsOf(await mixed.leader()), DOORS);
    await mixed.start(3);
    assert.deepEqual(await mixed.serving([3]), ["follower"]);
    await mixed.persist([3], "/they-lead");
  });

  it("the commands dial with the keys for dialling", async () => {
    const zkpeer = async (words, wanted = 0) => {
      const { code, said } = await runCommand([...zkpeerCommand(), ...words]);
      assert.equal(code, wanted, said);
      return said;
    };
    const file = join(mixed.seat(3).dir, "zoo.cfg");
    assert.doesNotMatch(await zkpeer(["serve", file, "--check-config"]), /unknown key|may refuse/);
    const rehearsal = await zkpeer(["serve", join(mixed.seat(1).dir, "zoo.cfg"), "--dry-run"], 5);
    assert.doesNotMatch(rehearsal, /unknown key|may refuse/);
    assert.match(rehearsal, /Verification=true\n.*set ssl.quorum.allowReverseDnsLookup=false\n/);
    const flags = Object.entries({
      "client.secure": true,
      "ssl.trustStore.location": "public.pem",
      "ssl.keyStore.location": "stranger.pem",
      "ssl.client.keyStore.location": "friend.pem",
    }).map(([key, value]) =>
      `-Dzookeeper.${key}=${value === true ? value : join(mixed.dir, value)}`
    );
    const server = `${HOST}:${securePorts[1]}`;
    const listed = await zkpeer(["shell", "--server", server, ...flags, "ls", "/"]);
    assert.match(listed, /they-lead/);
    const ask = ["--ask", `${HOST}:${mixed.seat(1).clientPort}`];
    const compared = await zkpeer(["observe", file, "--compare", ...ask], 5);
    assert.match(compared, /no difference/);
    assert.doesNotMatch(compared, /trust store refuses/);
  });
});
