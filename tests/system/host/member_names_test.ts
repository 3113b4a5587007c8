// Whom a member lets in by the names in a certificate, over real TLS. tests/interop/tls_member_test.ts
// asks Java 3.9.6, and tests/system/cli/member_names_test.ts runs real members.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { loadConfig, parseMembership } from "../../../lib/server/config/config.ts";
import { SYSTEM_NAMES } from "../../../lib/host/net/names.ts";
import { serverSecurity } from "../../../lib/host/wiring/tls_settings.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-member-names-"));
after(() => rmSync(dir, { recursive: true }));
let files = 0;
const fresh = () => join(dir, `${files++}.pem`);

const KEY = "ssl.quorum.hostnameVerification";
const ALLOWED = "ssl.quorum.allowedNames";
const CALLERS = "ssl.quorum.clientHostnameVerification";
/** All connections come from here, which is no member's address: as behind NAT. */
const HERE = "127.0.0.1";
const [ZK1, ZK2, ZK3, ZK4] = [1, 2, 3, 4].map((n) => `zk${n}.test`);
/** A host whose address is {@link HERE}, and one whose last address it was. */
const [NEAR, GONE] = ["near.test", "gone.test"];
SYSTEM_NAMES.addressesOf = (host, answer) =>
  answer([NEAR, GONE].includes(host) ? [HERE] : ["192.0.2.1"], host === GONE);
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
const lenient = (keyStore) => member(keyStore, { portUnification: true });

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
const listing = (...sids) =>
  parseMembership(sids.map((sid) => `server.${sid}=zk${sid}.test:1:2`).join("\n"), {});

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
    [[HERE, ZK2], [HERE, ZK2]],
  ].map(([written, hosts]) => ({ written, hosts, keys: keysFor(written) }));

  /** Java's check: the hosts of which a dialled member 2, and a caller, must name one; null: none. */
  const STRICT = { dialled: [ZK2, HERE], caller: [HERE] };
  const NONE = { dialled: null, caller: null };
  const MODELS = [
    [{}, NONE],
    [{ "fips-mode": true }, NONE],
    [{ [CALLERS]: false }, NONE],
    [{ [KEY]: false }, NONE],
    [{ [KEY]: true }, STRICT],
    [{ [KEY]: true, [CALLERS]: false }, { ...STRICT, caller: null }],
    [{ "fips-mode": false }, STRICT],
  ];
  for (const [settings, { dialled, caller }] of MODELS) {
    it(`with ${Object.entries(settings).flat().join("=") || "no key"}`, async () => {
      for (const own of [0, 1, 2, 5].map((at) => KINDS[at])) {
        const [far, near] = [ZK3, HERE].map((host) =>
          member(own.keys, { ...settings, "server.4": `${host}:3:4` })
        );
        const dialler = member(own.keys, settings);
        for (const { written, hosts, keys } of KINDS) {
          const passes = (wanted) => wanted?.some((host) => hosts.includes(host)) ?? true;
          const pair = `[${own.written}] meets [${written}]`;
          const namesAny = (names, ...more) =>
            [ZK1, ZK2, ZK3, ...more].some((host) => names.includes(host));
          const isMember = namesAny(written) || keys === own.keys;
          const atAddress = isMember || !namesAny(own.written);
          assert.deepEqual({
            dialled: await dials(dialler, keys),
            throughNat: await admits(far, keys),
            atListedAddress: await admits(near, keys),
          }, {
            dialled: atAddress && passes(dialled),
            throughNat: isMember && passes(caller),
            atListedAddress: (atAddress || namesAny(written, HERE)) && passes(caller),
          }, pair);
        }
      }
    });
  }
});

describe("a member", () => {
  const nameless = keysFor([]);

  it("names the key when it refuses a certificate", async () => {
    const own = member(keysFor([ZK1]));
    assert.equal(await admits(own, keysFor(["app.test"])), false);
    assert.match(own.log.at(-1), RegExp(`${HERE}.*is for app.test, .*add its name to ${ALLOWED}`));
  });

  it("admits the names of that key, and a common name only without alternative ones", async () => {
    const own = member(keysFor([ZK1]), { [ALLOWED]: `backup.test, Nightly Job, ::1, ${NEAR}` });
    const job = (hosts) => pemStore(fresh(), issue({ name: "Nightly Job", issuer: root, hosts }));
    for (const keys of [keysFor(["backup.test"]), keysFor(["::1"]), job([])]) {
      assert.equal(await admits(own, keys), true);
    }
    for (const keys of [job(["app.test"]), keysFor(["back*.test"]), nameless]) {
      assert.equal(await admits(own, keys), false);
    }
    assert.equal(await dials(own, keysFor(["backup.test"])), true);
  });

  it("without a name admits any certificate from the current address of a listed one", async () => {
    const beside = (host, own) =>
      admits(member(keysFor(own), { "server.3": `${host}:1:2` }), nameless);
    assert.deepEqual([await beside(NEAR, []), await beside(GONE, [])], [true, false]);
    assert.equal(await beside(NEAR, [ZK1]), false);
  });

  it("asks for the name of a caller's address only for Java's check", async () => {
    const { lookupService } = await import("node:dns/promises");
    const { hostname } = await lookupService(HERE, 0);
    const keys = keysFor([hostname]);
    const strict = { [KEY]: true, [ALLOWED]: hostname };
    const reverse = { "ssl.quorum.allowReverseDnsLookup": true };
    assert.equal(await admits(member(keysFor([ZK1]), { ...strict, ...reverse }), keys), true);
    assert.equal(await admits(member(keysFor([ZK1]), strict), keys), false);
    assert.equal(await admits(member(keysFor([ZK1]), reverse), keys), false);
  });

  it("dials the members if its own line has no host, or if it has no line", async () => {
    const keys = keysFor([ZK1, "0.0.0.0"]);
    const unbound = member(keys, { "server.1": "0.0.0.0:1:2" });
    const observer = member(keys, {}, { unlistedId: () => 77n });
    assert.equal(await admits(unbound, nameless), false);
    for (const own of [unbound, observer]) assert.ok(await dials(own, keysFor([ZK2])));
    // Only the unlisted observer finds the host of its certificate in a line.
    assert.deepEqual([await dials(unbound, nameless), await dials(observer, nameless)], [
      true,
      false,
    ]);
  });

  it("takes no line with 0.0.0.0 for the host of a member", async () => {
    const own = member(keysFor([ZK1]), { "server.3": "0.0.0.0:1:2" });
    assert.equal(await admits(own, keysFor(["0.0.0.0"])), false);
  });

  it("accepts any host of a member that has several", async () => {
    const lines = { "multiAddress.enabled": true, "server.2": `${ZK2}:1:2|${ZK4}:1:2` };
    assert.equal(await admits(member(keysFor([ZK1]), lines), keysFor([ZK4])), true);
  });

  it("admits its own certificates for both directions", async () => {
    const [listening, dialling] = [keysFor([]), keysFor([])];
    const own = member(listening, { "ssl.quorum.client.keyStore.location": dialling });
    const admitted = [listening, dialling, nameless].map((keys) => admits(own, keys));
    assert.deepEqual(await Promise.all(admitted), [true, true, false]);
  });

  it("refuses no trusted certificate while a caller may leave it out", async () => {
    const firstStep = { sslQuorum: false, portUnification: true };
    for (const settings of [firstStep, { "ssl.quorum.clientAuth": "want" }]) {
      assert.equal(await admits(member(keysFor([ZK1]), settings), nameless), true);
    }
  });

  it("follows the members of a reconfig, and keeps checking when it is removed", async () => {
    const own = member(keysFor([ZK1]));
    let memberships = [listing(1, 2, 3)];
    own.memberNames.follow(() => ({ memberships, allowedNames: [] }), () => {});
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

  it("admits a member that it has dialled, also after its own renewal", async () => {
    const own = await renewed([], [ZK1], async (own) => {
      assert.equal(await admits(own, nameless), false);
      await dials(own, nameless);
    });
    assert.equal(await admits(own, keysFor([])), false);
    assert.ok(await admits(own, nameless) && await dials(own, nameless));
  });

  it("keeps checking when a renewed certificate lacks its host", async () => {
    const own = await renewed([ZK1], [], () => {});
    assert.equal(await admits(own, nameless), false);
  });
});
