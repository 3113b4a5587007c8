// Whom a member lets in by the names in a certificate, over real TLS. tests/interop/tls_member_test.ts
// asks Java 3.9.6, and tests/cli/member_names_test.ts runs real members.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { loadConfig, parseMembership } from "../../lib/config/config.ts";
import { serverSecurity } from "../../lib/wiring/tls_settings.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-member-names-"));
after(() => rmSync(dir, { recursive: true }));
let files = 0;
const fresh = () => join(dir, `${files++}.pem`);

const KEY = "ssl.quorum.hostnameVerification";
const CALLERS = "ssl.quorum.clientHostnameVerification";
/** All connections come from here, which is no member's address: as behind NAT. */
const HERE = "127.0.0.1";
const [ZK1, ZK2, ZK3, ZK4] = [1, 2, 3, 4].map((n) => `zk${n}.test`);
const root = issue({ name: "Root", isCa: true });
const trust = pemTrust(fresh(), root);
const keysFor = (hosts, path = fresh()) =>
  pemStore(path, issue({ name: "member", issuer: root, hosts }));

/** Member 1 of three, and what it has logged. */
function member(keyStore, settings = {}, more = {}) {
  const all = {
    dataDir: dir,
    initLimit: 5,
    syncLimit: 5,
    "server.1": `${ZK1}:1:2`,
    "server.2": `${ZK2}:1:2`,
    "server.3": `${ZK3}:1:2`,
    sslQuorum: true,
    "ssl.quorum.keyStore.location": keyStore,
    "ssl.quorum.trustStore.location": trust,
    "ssl.quorum.allowReverseDnsLookup": false,
    ...settings,
  };
  const overrides = Object.entries(all).map(([key, value]) => `${key}=${value}`);
  const result = loadConfig({ path: null, readFile: () => null, myid: "1", overrides, ...more });
  assert.ok(result.ok, JSON.stringify(result.complaints));
  const log = [];
  const note = (level, _area, text, detail = {}) =>
    log.push(`${level} ${text} ${Object.values(detail).join(" ")}`);
  return { ...serverSecurity(result.config, note), log };
}
const lenient = (keyStore) => member(keyStore, { [KEY]: false });

async function connects(dialler, host, listener) {
  const sockets = [];
  const server = createServer({ pauseOnConnect: true }).listen(0, HERE);
  await once(server, "listening");
  try {
    const socket = connect(server.address().port, HERE).on("error", () => {});
    const [[accepted]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
    sockets.push(socket, accepted);
    const heard = new Promise((done) => {
      accepted.on("close", () => done(false));
      listener.members.accept(accepted, () => done(true));
    });
    const dialled = await new Promise((done) => dialler.members.dialled(socket, host, done));
    return !(dialled instanceof Error) && await heard;
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}
const admits = (own, keyStore) => connects(lenient(keyStore), ZK1, own);
const dials = (own, keyStore) => connects(own, ZK2, lenient(keyStore));
const warnsOfCve = ({ log }) => log.some((line) => /^warn .*CVE-2026-59969/.test(line));

describe("a member checks names as the manual says", () => {
  /** What a certificate has, and the hosts that this stands for. */
  const KINDS = [
    [[], []],
    [[ZK1], [ZK1]],
    [[ZK2], [ZK2]],
    [[ZK3], [ZK3]],
    [[ZK1, ZK2, ZK3], [ZK1, ZK2, ZK3]],
    [["*.test"], [ZK1, ZK2, ZK3]],
    [["*.other.test", "app.test"], []],
    [[HERE], [HERE]],
  ].map(([written, hosts]) => ({ written, hosts, keys: keysFor(written) }));

  /** The hosts of which a dialled member 2, and a caller, must name one; null: none. */
  const strict = () => ({ dialled: [ZK2, HERE], caller: [HERE] });
  const usual = (own) =>
    own.includes(ZK1)
      ? { dialled: [ZK2, HERE, ZK1], caller: [ZK1, ZK2, ZK3, HERE] }
      : { dialled: null, caller: null };
  const MODELS = [
    [{}, usual],
    [{ "fips-mode": true }, usual],
    [{ [CALLERS]: false }, (own) => ({ ...usual(own), caller: null })],
    [{ [KEY]: false }, () => ({ dialled: null, caller: null })],
    [{ [KEY]: true }, strict],
    [{ "fips-mode": false }, strict],
  ];
  for (const [settings, model] of MODELS) {
    it(`with ${Object.entries(settings).flat().join("=") || "no key"}`, async () => {
      for (const own of [0, 1, 2, 5].map((at) => KINDS[at])) {
        const checker = member(own.keys, settings);
        const { dialled, caller } = model(own.hosts);
        const isOpen = dialled === null && settings[KEY] !== false;
        assert.equal(warnsOfCve(checker), isOpen, `the warning for [${own.written}]`);
        for (const { written, hosts, keys } of KINDS) {
          const passes = (wanted) => wanted?.some((host) => hosts.includes(host)) ?? true;
          const pair = `[${own.written}] meets [${written}]`;
          assert.equal(await dials(checker, keys), passes(dialled), `${pair}, which it dials`);
          assert.equal(await admits(checker, keys), passes(caller), `${pair}, which calls`);
        }
      }
    });
  }
});

describe("without the key, a member", () => {
  const nameless = keysFor([]);

  it("names the key when it refuses a certificate", async () => {
    const own = member(keysFor([ZK1]));
    assert.equal(await admits(own, keysFor(["app.test"])), false);
    assert.match(own.log.at(-1), RegExp(`is for app.test, not for ${HERE}.*${KEY}=false`));
  });

  it("asks the name server only for a caller that is not listed", async () => {
    const own = member(keysFor([ZK1]), { "ssl.quorum.allowReverseDnsLookup": true });
    const { lookupService } = await import("node:dns/promises");
    const { hostname } = await lookupService(HERE, 0);
    assert.equal(await admits(own, keysFor([hostname])), true);
    assert.equal(await admits(member(keysFor([ZK1])), keysFor([hostname])), false);
  });

  it("checks nobody if its own line has no host, or if it has no line", async () => {
    const keys = keysFor([ZK1, "0.0.0.0"]);
    const unbound = member(keys, { "server.1": "0.0.0.0:1:2" });
    const guest = member(keys, {}, { guestId: () => 77n });
    for (const own of [unbound, guest]) assert.ok(await dials(own, nameless) && warnsOfCve(own));
  });

  it("takes no line with 0.0.0.0 for the host of a member", async () => {
    const own = member(keysFor([ZK1]), { "server.3": "0.0.0.0:1:2" });
    assert.equal(await admits(own, keysFor(["0.0.0.0"])), false);
  });

  it("accepts any host of a member that has several", async () => {
    const lines = { "multiAddress.enabled": true, "server.2": `${ZK2}:1:2|${ZK4}:1:2` };
    assert.equal(await dials(member(keysFor([ZK1]), lines), keysFor([ZK4])), true);
  });

  it("checks each direction only if its own certificate for that one has its host", async () => {
    const split = (listening, dialling) =>
      member(keysFor(listening), { "ssl.quorum.client.keyStore.location": keysFor(dialling) });
    const fate = async (own) => [await dials(own, nameless), await admits(own, nameless)];
    assert.deepEqual(await fate(split([ZK1], [])), [false, true]);
    assert.deepEqual(await fate(split([], [ZK1])), [true, false]);
    assert.deepEqual([split([ZK1], []), split([ZK1], [ZK1])].map(warnsOfCve), [true, false]);
    const firstStep = member(keysFor([ZK1]), {
      sslQuorum: false,
      portUnification: true,
      "ssl.quorum.client.keyStore.location": nameless,
    });
    assert.equal(await admits(firstStep, nameless), true);
  });

  it("follows the members of a reconfig, and keeps checking when it is removed", async () => {
    const own = member(keysFor([ZK1]));
    const listing = (...sids) =>
      parseMembership(sids.map((sid) => `server.${sid}=zk${sid}.test:1:2`).join("\n"), {});
    let memberships = [listing(1, 2, 3)];
    own.followMembers(() => memberships);
    const callers = [keysFor([ZK3]), keysFor([ZK4]), nameless];
    const admitted = () => Promise.all(callers.map((keys) => admits(own, keys)));
    assert.deepEqual(await admitted(), [true, false, false]);
    memberships = [listing(1, 2, 3), listing(1, 2, 4)];
    assert.deepEqual(await admitted(), [true, true, false]);
    memberships = [listing(2, 4)];
    assert.deepEqual(await admitted(), [false, true, false]);
  });

  async function renewed(before, next, meanwhile) {
    const path = keysFor(before);
    const own = member(path, { sslQuorumReloadCertFiles: true });
    await meanwhile(own);
    keysFor(next, path);
    await new Promise(own.certificates.lookAtFiles);
    return own;
  }

  it("begins to check after a renewal, and still accepts those whom it knows", async () => {
    const own = await renewed([], [ZK1], (own) => dials(own, nameless));
    assert.equal(await admits(own, keysFor([])), false);
    assert.ok(await dials(own, nameless) && await admits(own, nameless));
    assert.equal(own.log.filter((line) => /^warn .*until the next start/.test(line)).length, 1);
  });

  it("stops checking, with the warning, when a renewed certificate lacks its host", async () => {
    const own = await renewed([ZK1], [], (own) => assert.ok(!warnsOfCve(own)));
    assert.ok(warnsOfCve(own) && await admits(own, nameless));
  });
});
