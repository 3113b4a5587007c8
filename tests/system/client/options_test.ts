// The options of `connect`: what it honours, what it warns of, and what its errors never show.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { inspect } from "node:util";
import { connect } from "../../../lib/host/wiring/client.ts";
import { issue } from "../../support/pki/certificates.ts";
import { deadEnd } from "../../support/servers/dead_end.ts";
import { freePorts } from "../../support/servers/java.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

const OWN = `127.0.0.1:${await deadEnd()}`;
const dir = mkdtempSync(join(tmpdir(), "zkpeer-options-"));
after(() => rmSync(dir, { recursive: true }));

function file(name, text) {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

const ca = issue({ name: "authority", isCa: true });
const stranger = issue({ name: "stranger", isCa: true });
const own = issue({ name: "ann", issuer: ca });
const encrypted = own.key.export({
  type: "pkcs8",
  format: "pem",
  cipher: "aes-128-cbc",
  passphrase: "sesame",
});

/** The warnings of a client that ends before it dials. */
function warningsOf(options, servers = OWN) {
  const [warnings, { warn }] = [[], console];
  console.warn = (text) => warnings.push(text.replace(/^.*the option /, ""));
  try {
    connect(servers, options).abandon();
  } finally {
    console.warn = warn;
  }
  return warnings;
}

describe("connect", () => {
  for (
    const [options, warning, servers] of [
      [{ ssl: true }, /^"ssl": use tls/],
      [{ sessionTimeout: 5000 }, /^"sessionTimeout": use timeoutMs$/],
      [{ renewSesion: true }, /^"renewSesion": use renewSession$/],
      [{ colour: "secret" }, /^"colour": the options are timeoutMs, [\w, ]+ sasl$/],
      [{ root: "/b" }, /^"root": the connect string has another root$/, `${OWN}/a`],
      [{ sasl: { user: "a", password: "b", realm: "c" } }, /^"sasl.realm"/],
      [{ tls: { ca: ca.pem, checkHost: false } }, /^"tls.checkHost": use tls.checksHost$/],
      [{ tls: { ca: ca.pem, rejectUnauthorized: false } }, /always checked$/],
      [{ tls: { ca: ca.pem, key: own.keyPem } }, /^"tls.key": it needs tls.cert$/],
      [{ tls: { ca: ca.pem, trustStore: ca.pem } }, /^"tls.ca": tls.trustStore is given too$/],
    ]
  ) {
    it(`warns once with ${warning}`, () => {
      assert.match(warningsOf(options, servers).join("\n"), warning);
      assert.deepEqual(warningsOf(options, servers), []);
    });
  }

  it("does not warn of what it honours", () => {
    const options = {
      root: "/a",
      timeoutMs: 1,
      retryReads: true,
      tls: false,
      sasl: null,
      other: undefined,
    };
    assert.deepEqual(warningsOf(options), []);
  });

  it("shows no key and no password in an error", () => {
    const body = own.keyPem.split("\n").slice(1, -2);
    const secrets = [...body, "sesame", "918273"];
    const tls = (more) => ({ tls: { ca: ca.pem, ...more } });
    for (
      const [options, message, servers = OWN] of [
        [tls({ keyStore: own.keyPem }), /none of its certificates .*tls\.keyStore/],
        [tls({ keyStore: body.join("") }), /tls\.keyStore is neither PEM text nor/],
        [tls({ keyStore: body.join("\n"), keyStoreType: "PEM" }), /neither PEM text nor/],
        [tls({ cert: own.pem, key: own.keyPem.replaceAll("\n", "\\n").slice(9) }), /neither/],
        [tls({ cert: ca.pem, key: own.keyPem }), /none of its certificates/],
        [tls({ cert: own.pem, key: [{ pem: own.keyPem }] }), /tls\.key must be a path, PEM/],
        [tls({ cert: own.pem, key: encrypted, passphrase: "sesame2" }), /password is wrong/],
        [tls({ cert: own.pem, key: encrypted, passphrase: 918273 }), /must be a string/],
        [tls({ cert: own.pem, key: join(dir, "missing.key") }), /missing\.key/],
        [{ tls: { trustStore: own.keyPem } }, /no certificate to trust/],
        [{ sasl: { user: "ann", password: 918273 } }, /sasl\.password must be a string/],
        [{}, /cannot have a login/, `ann:sesame@${OWN}`],
      ]
    ) {
      assert.throws(() => connect(servers, options).abandon(), (error) => {
        assert.match(error.message, message);
        const shown = inspect(error, { depth: 9 });
        return secrets.every((secret) => !shown.includes(secret));
      });
    }
  });
});

it("a server sees the root, each form of a certificate, and a request that it allows", async () => {
  const server = issue({ name: "server", issuer: ca, hosts: ["127.0.0.1"] });
  const [securePort] = await freePorts(1);
  await inPlace({
    secureClientPort: `${securePort}`,
    "ssl.keyStore.location": file("server.pem", server.keyPem + server.pem),
    "ssl.trustStore.location": file("ca.pem", ca.pem),
    "ssl.hostnameVerification": "false",
  }, async (place) => {
    await place.start({ before: "export SERVER_JVMFLAGS=-Djute.maxbuffer=4000000" }).waitServing();
    const withClient = async (port, options, work) => {
      const zk = connect(`127.0.0.1:${port}`, options);
      await work(zk).finally(() => zk.close());
    };
    await withClient(
      place.port,
      { tls: false, sasl: null },
      (zk) => zk.create("/app/a", new Uint8Array(2 << 20), { parents: true }),
    );
    for (const [end, root] of [["", "/app"], ["", "app/"], ["/", "/app"]]) {
      await withClient(
        `${place.port}${end}`,
        { root },
        async (zk) => assert.deepEqual(await zk.children("/"), ["a"]),
      );
    }
    assert.throws(() => connect(`127.0.0.1:${place.port}`, { root: "/a//b" }), /root/);
    const bytes = (text) => Buffer.from(text);
    for (
      const tls of [
        { ca: ca.pem, cert: own.pem, key: own.keyPem },
        { ca: bytes(ca.pem), cert: bytes(own.pem.trim()), key: bytes(own.keyPem.trim()) },
        {
          ca: [stranger.pem, bytes(ca.pem)],
          cert: [own.pem],
          key: [encrypted],
          passphrase: "sesame",
        },
        {
          ca: file("ca.crt", ca.pem),
          cert: file("tls.crt", own.pem),
          key: file("tls.key", own.keyPem),
        },
        { trustStore: ca.pem, keyStore: bytes(own.keyPem + own.pem) },
        { trustStore: join(dir, "ca.pem"), keyStore: file("own.pem", own.keyPem + own.pem) },
      ]
    ) {
      await withClient(securePort, { tls }, async (zk) => {
        assert.ok((await zk.whoAmI()).some(({ user }) => user === "CN=ann"));
      });
    }
    const lost = await new Promise((done) => {
      const zk = connect(`127.0.0.1:${securePort}`, {
        tls: { ca: stranger.pem, cert: own.pem, key: own.keyPem },
        onLost: (_, fault) => done(zk.close().then(() => fault)),
      });
    });
    assert.equal(lost.detail.isOurRefusal, true);
  });
});
