// An ensemble of ours gets TLS ports in its member lines while it runs, by the steps of
// docs/operate/ensembles.md. new_releases_test.ts changes such lines beside Java 3.10.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { exchange } from "../../lib/tools/remote/words.ts";
import { connect, ErrorCode, textOf } from "../../lib/host/wiring/client.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { digestOf } from "../support/differential/generate.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { accepts } from "../support/servers/swaps.ts";
import { eventually, unbroken } from "../support/until.ts";

const host = "127.0.0.1";
const SUPER = "super:secret";
const settings = {
  reconfigEnabled: "true",
  "DigestAuthenticationProvider.superDigest": digestOf(SUPER),
};

const serves = (port, tls?) =>
  exchange(hostRemote(tls), { host, port }, "srvr", 30_000)
    .then(({ bytes }) => textOf(bytes).includes("Mode: "), () => false);

it("a member follows its line from all addresses to one, and back", async () => {
  await using(await MixedEnsemble.lay([OURS, OURS, OURS], { host, settings }), async (mixed) => {
    await mixed.startAll();
    const { quorumPort, electionPort, clientPort } = mixed.seat(1);
    await using zk = connect(`${host}:${mixed.seat(3).clientPort}`);
    await zk.auth("digest", SUPER);
    const moveTo = async (own, open) => {
      const line = `server.1=${host}:${quorumPort}:${electionPort};${own}:${clientPort}`;
      await zk.reconfig({ add: [line] });
      const doors = () => Promise.all([host, "127.0.0.9"].map((at) => accepts(at, clientPort)));
      await eventually(async () => `${await doors()}` === `${open}`, mixed.server(1).log);
    };
    await moveTo(host, [true, false]);
    await moveTo("0.0.0.0", [true, true]);
    await moveTo(host, [true, false]);
    await moveTo("0.0.0.0", [true, true]);
    // No interface has this address, so the member keeps the port that it had.
    await moveTo("192.0.2.1", [true, true]);
    await eventually(() => /stays where it was/.test(mixed.server(1).log()), mixed.server(1).log);
    await eventually(() => serves(clientPort), mixed.server(1).log);
  });
});

it("a member opens the TLS port that a reconfig adds, if it has the stores", async () => {
  const options = { host, settings, keepsCfg: true };
  await using(await MixedEnsemble.lay([OURS, OURS, OURS], options), async (mixed) => {
    const authority = issue({ name: "Root", isCa: true });
    const trustStore = pemTrust(join(mixed.dir, "ca.pem"), authority);
    const storesOf = (name, issuer = authority) => ({
      trustStore,
      keyStore: pemStore(join(mixed.dir, `${name}.pem`), issue({ name, issuer, hosts: [host] })),
    });
    const ann = storesOf("ann");
    const ports = await freePorts(3);
    const line = (sid) => {
      const { quorumPort, electionPort, clientPort } = mixed.seat(sid);
      const clients = `${host}:${clientPort};${host}:${ports[sid - 1]}`;
      return `server.${sid}=${host}:${quorumPort}:${electionPort}:participant;${clients}`;
    };
    const addTo = async (sid) => {
      await using zk = connect(`${host}:${mixed.seat(3).clientPort}`);
      await zk.auth("digest", SUPER);
      await zk.reconfig({ add: [line(sid)] });
    };

    await mixed.start(1); // it has no stores
    const { keyStore } = storesOf("server");
    mixed.configure({ "ssl.keyStore.location": keyStore, "ssl.trustStore.location": trustStore });
    await mixed.start(2, 3);
    await mixed.serving();
    await assert.rejects(addTo(3), { code: ErrorCode.BADARGUMENTS }, "the first TLS port");

    for (const { sid, dir } of mixed.seats) {
      await mixed.stop(sid);
      const [, file] = /^dynamicConfigFile=(.*)/m.exec(readFileSync(join(dir, "zoo.cfg"), "utf8"));
      writeFileSync(file, readFileSync(file, "utf8").replace(/^server\.3=.*/m, line(3)));
      await mixed.start(sid);
      await mixed.serving();
    }
    await mixed.lead(3);
    await using owner = connect(`${host}:${ports[2]}`, { tls: ann });
    await unbroken(() => owner.sync());
    await owner.create("/ann", "x", 0, [{ perms: 31, id: { scheme: "x509", id: "CN=ann" } }]);

    await addTo(2);
    await eventually(() => serves(ports[1], ann), "member 2 serves with TLS");
    for (const [tls, answer] of [[ann, "x"], [storesOf("bob"), ErrorCode.NOAUTH]]) {
      await using zk = connect(`${host}:${ports[1]}`, { tls });
      await zk.sync();
      assert.equal(await zk.get("/ann").then(({ data }) => textOf(data), (e) => e.code), answer);
    }
    assert.equal(await serves(ports[1]), false, "without TLS");
    const foreign = storesOf("eve", issue({ name: "Root", isCa: true }));
    assert.equal(await serves(ports[1], foreign), false, "with a foreign certificate");

    await addTo(1);
    const stays = /a reconfig has added stays closed.*ssl.keyStore.location is not set/;
    await eventually(() => stays.test(mixed.server(1).log()), "member 1 names the cause");
    assert.deepEqual([await serves(ports[0]), await serves(ports[0], ann)], [false, false]);
    await mixed.persist([1], "/still-served");
  });
});
