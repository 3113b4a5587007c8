// The stores of one direction, as ZooKeeper 3.10 has them: `server.trustStore` decides who may
// connect, and `client.keyStore` is shown when we dial. tests/interop/split_stores_test.ts asks Java.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { withoutSecrets } from "../../../lib/server/config/secrets.ts";
import { Purpose } from "../../../lib/server/tls/certificate.ts";
import { startComplaints } from "../../../lib/host/wiring/start_check.ts";
import { serverSecurity } from "../../../lib/host/wiring/tls_settings.ts";
import { issue } from "../../support/pki/certificates.ts";
import { opensslStore, pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { lacking } from "../../support/programs.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-split-stores-"));
after(() => rmSync(dir, { recursive: true }));
let files = 0;
const fresh = (suffix = "pem") => join(dir, `${files++}.${suffix}`);

const DAY = 86_400_000;
const open = issue({ name: "public", isCa: true, days: [-1, 900] });
const closed = issue({ name: "private", isCa: true, days: [-1, 900] });
const keysOf = (name, issuer, spec = {}, path = fresh()) =>
  pemStore(path, issue({ name, issuer, days: [-1, 400], ...spec }));

/** A public authority has issued the server's certificate, and a private one the client's. */
const stores = (prefix) => ({
  [`${prefix}.keyStore.location`]: keysOf("listener", open, { purposes: [Purpose.server] }),
  [`${prefix}.trustStore.location`]: pemTrust(fresh(), open),
  [`${prefix}.client.keyStore.location`]: keysOf("dialler", closed, { purposes: [Purpose.client] }),
  [`${prefix}.server.trustStore.location`]: pemTrust(fresh(), closed),
});

function configOf(settings, more = {}) {
  const all = {
    dataDir: dir,
    clientPort: 2181,
    initLimit: 5,
    syncLimit: 5,
    "server.1": "127.0.0.1:1:2",
    "server.2": "127.0.0.1:3:4",
    sslQuorum: true,
    "ssl.quorum.hostnameVerification": false,
    ...stores("ssl.quorum"),
    ...settings,
  };
  const overrides = Object.entries(all).map(([key, value]) => `${key}=${value}`);
  const result = loadConfig({ path: null, readFile: () => null, myid: "1", overrides, ...more });
  assert.ok(result.ok, JSON.stringify(result.complaints));
  assert.deepEqual(result.warnings.filter(({ key }) => key?.startsWith("ssl")), []);
  return result.config;
}
const securityOf = (settings = {}, more = {}) => serverSecurity(configOf(settings, more), () => {});
const dialling = (keys) => securityOf({ "ssl.quorum.client.keyStore.location": keys }).members;

/** The name by which the listener knows the dialler; null if either has refused the other. */
async function nameSeen(listener, dialler) {
  const sockets = [];
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    const socket = connect(server.address().port, "127.0.0.1").on("error", () => {});
    const [[accepted]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
    sockets.push(socket, accepted);
    const heard = new Promise((done) => {
      accepted.on("close", () => done(null));
      listener.accept(accepted, (secured) => done(secured.certificateName));
    });
    const dialled = await new Promise((done) => dialler.dialled(socket, "127.0.0.1", done));
    return dialled instanceof Error ? null : await heard;
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

describe("server.trustStore", () => {
  const PORTS = {
    members: ["members", {}],
    "port unification of members": ["members", { sslQuorum: false, portUnification: true }],
    "secure clients": ["secureClients", { secureClientPort: 2281 }],
    "port unification of clients": ["clients", { "client.portUnification": true }],
  };
  for (const [title, [port, settings]] of Object.entries(PORTS)) {
    const prefix = port === "members" ? "ssl.quorum" : "ssl";
    const names = async (more) => {
      const listener = securityOf({ ...stores(prefix), ...settings, ...more })[port];
      const diallers = [keysOf("friend", closed), keysOf("stranger", open)].map(dialling);
      return await Promise.all(diallers.map((dialler) => nameSeen(listener, dialler)));
    };

    it(`alone decides who gets in, and trustStore does without it: ${title}`, async () => {
      assert.deepEqual(await names({}), ["CN=friend", null]);
      const without = { [`${prefix}.server.trustStore.location`]: "" };
      assert.deepEqual(await names(without), [null, "CN=stranger"]);
    });

    if (title === "members") continue;
    it(`is enough for a port from which we do not dial: ${title}`, async () => {
      assert.deepEqual(await names({ [`${prefix}.trustStore.location`]: "" }), ["CN=friend", null]);
    });
  }

  it("does not vouch for a server that we dial", async () => {
    const { members } = securityOf({ "ssl.quorum.keyStore.location": keysOf("false", closed) });
    assert.equal(await nameSeen(members, securityOf().members), null);
  });
});

describe("client.keyStore", () => {
  it("is shown when we dial, and keyStore without it", async () => {
    const { members } = securityOf();
    assert.equal(await nameSeen(members, members), "CN=dialler");
    const plain = securityOf({
      "ssl.quorum.keyStore.location": keysOf("both", closed),
      "ssl.quorum.client.keyStore.location": "",
    });
    assert.equal(await nameSeen(members, plain.members), "CN=both");
  });

  it("is the only key that an observer outside the configuration needs", async () => {
    const settings = {
      "ssl.quorum.keyStore.location": "",
      "ssl.quorum.server.trustStore.location": join(dir, "missing.pem"),
    };
    const observer = securityOf(settings, { unlistedId: () => 77n });
    assert.equal(await nameSeen(securityOf().members, observer.members), "CN=dialler");
  });

  it("has a type and a password of its own, and its password file wins", {
    skip: lacking("openssl"),
  }, async () => {
    const passwordPath = fresh("txt");
    writeFileSync(passwordPath, "right\n");
    const store = opensslStore(fresh("store"), keysOf("sealed", closed), "right");
    const { members } = securityOf({
      "ssl.quorum.client.keyStore.location": store,
      "ssl.quorum.client.keyStore.type": "pkcs12",
      "ssl.quorum.client.keyStore.password": "wrong",
      "ssl.quorum.client.keyStore.passwordPath": passwordPath,
    });
    assert.equal(await nameSeen(members, members), "CN=sealed");
  });

  it("is a failure if it is only for servers, and other members demand one", () => {
    const onlyServer = keysOf("wrong", closed, { purposes: [Purpose.server] });
    const whyUnfit = (more) =>
      securityOf({ "ssl.quorum.client.keyStore.location": onlyServer, ...more }).certificates
        .whyUnfit();
    assert.match(whyUnfit({}), /does not allow TLS as a client/);
    assert.equal(whyUnfit({ "ssl.quorum.clientAuth": "none" }), null);
    assert.equal(whyUnfit({ sslQuorum: false, portUnification: true }), null);
    assert.equal(securityOf().certificates.whyUnfit(), null);
  });

  it("counts for the end of the member's certificates", () => {
    for (const store of ["keyStore", "client.keyStore"]) {
      const keys = keysOf("brief", closed, { days: [-1, 3] });
      const [end] = securityOf({ [`ssl.quorum.${store}.location`]: keys }).certificates.ends();
      const endsAt = Math.min(...end.lives.map(({ endsAt }) => endsAt));
      assert.equal(Math.round((endsAt - Date.now()) / DAY), 3, store);
    }
  });
});

describe("the stores of one direction", () => {
  for (const reloads of [true, false]) {
    it(`are ${reloads ? "reloaded" : "reported"} when they change`, async () => {
      const renewals = {
        "client.keyStore": [(path) => keysOf("renewed", closed, {}, path), "CN=renewed"],
        "server.trustStore": [(path) => pemTrust(path, issue({ name: "next", isCa: true })), null],
      };
      for (const [store, [renew, name]] of Object.entries(renewals)) {
        const settings = { ...stores("ssl.quorum"), sslQuorumReloadCertFiles: reloads };
        const { members, certificates } = securityOf(settings);
        renew(settings[`ssl.quorum.${store}.location`]);
        assert.match(
          await new Promise(certificates.lookAtFiles) ?? "",
          reloads ? /^$/ : /have changed/,
        );
        assert.equal(await nameSeen(members, members), reloads ? name : "CN=dialler");
      }
    });
  }

  const complaints = (settings) =>
    startComplaints(configOf(settings)).map(({ severity, message }) => `${severity}: ${message}`);

  it("get no warning for certificates that serve one purpose each", () => {
    assert.deepEqual(complaints({}), []);
    const wrong = keysOf("wrong", closed, { purposes: [Purpose.server] });
    const [warning] = complaints({ "ssl.quorum.client.keyStore.location": wrong });
    assert.match(warning, RegExp(`^warning: others may refuse .* as a client, ${wrong}`));
  });

  it("stop the start if they cannot be read, so that no other store takes their place", () => {
    const clients = { ...stores("ssl"), secureClientPort: 2281 };
    const used = ["ssl.quorum.client.keyStore", "ssl.quorum.server.trustStore"];
    for (const store of [...used, "ssl.server.trustStore"]) {
      const errors = (file) => complaints({ ...clients, [`${store}.location`]: join(dir, file) });
      assert.match(errors("missing.pem").join(), /^error: .*missing\.pem/);
      assert.match(errors("odd.name").join(), RegExp(`^error: .*set ${store}\\.type`));
    }
  });

  it("have passwords that are hidden", () => {
    for (const store of Object.keys({ ...stores("ssl"), ...stores("ssl.quorum") })) {
      const key = store.replace("location", "password");
      assert.equal(withoutSecrets(`${key}=hunter2`), `${key}=***`);
    }
  });
});
