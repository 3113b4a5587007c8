// Stores that need no program to make them. system/tls/stores_test.ts has those of openssl and
// keytool.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import {
  chooseKey,
  livesOf,
  readKeyStore,
  readTrustStore,
  typeBySuffix,
  withIssuers,
} from "../../lib/server/tls/stores.ts";
import { parseCertificate, Purpose } from "../../lib/server/tls/certificate.ts";
import { issue, oid, seq } from "../support/pki/certificates.ts";

const parsed = (...issued) => issued.map(({ der }) => parseCertificate(der));
const root = issue({ name: "Root", isCa: true });
const middle = issue({ name: "Middle", isCa: true, issuer: root });
const own = issue({ name: "zk1", issuer: middle, hosts: ["zk1.example"] });

describe("key stores", () => {
  it("of several keys, one for the side and the day is chosen", () => {
    const keys = [
      { name: "expired", days: [-9, -2] },
      { name: "client", purposes: [Purpose.client], days: [-1, 99] },
      { name: "next", days: [20, 60] },
      { name: "server", purposes: [Purpose.server] },
    ].map(issue).flatMap(({ keyPem, pem }) =>
      readKeyStore(new TextEncoder().encode(keyPem + pem), "PEM", "")
    );
    const chosen = (side, day) =>
      chooseKey(keys, side, Date.now() + day * 86_400_000).chain[0].name;
    assert.equal(chosen("server", 0), "CN=server");
    assert.equal(chosen("client", 0), "CN=client");
    assert.equal(chosen("server", 40), "CN=next");
    assert.equal(chosen("server", 70), "CN=expired");
    assert.equal(chooseKey(keys, "server", keys[2].chain[0].notAfter), keys[2]);
    assert.equal(chooseKey(keys, "server", keys[2].chain[0].notBefore), keys[2]);
    assert.equal(chooseKey([keys[1]], "server", Date.now()), keys[1]);
  });

  it("a chain stops at a root, and where authorities have issued each other", () => {
    const crossed = issue({ name: "Root", issuer: middle });
    const [leaf, ca, top, cross] = parsed(own, middle, root, crossed);
    assert.deepEqual(withIssuers([leaf, ca], [top, cross]), [leaf, ca, top]);
    assert.deepEqual(withIssuers([leaf], [cross, ca]), [leaf, ca, cross]);
  });

  it("a chain expires with the first of its certificates below an anchor", () => {
    const chain = parsed(own, middle, root).map((one, at) => ({ ...one, notAfter: 30 - 10 * at }));
    const ends = [[middle], [own, root], []].map((some) =>
      Math.min(...livesOf(chain, parsed(...some)).map(({ endsAt }) => endsAt))
    );
    assert.deepEqual(ends, [30, 20, 10]);
  });
});

describe("trust stores", () => {
  it("a store without certificates is refused", () => {
    assert.throws(() => readTrustStore(new Uint8Array(0), "PEM", ""), /no certificate to trust/);
  });
});

describe("store types", () => {
  it("follow from the suffix, in lower case only", () => {
    assert.equal(typeBySuffix("/etc/zk/key.jks"), "JKS");
    assert.equal(typeBySuffix("key.p12"), "PKCS12");
    assert.equal(typeBySuffix("tls.pem"), "PEM");
    for (const other of ["tls.crt", "key.pfx", "key.JKS", "keystore"]) {
      assert.equal(typeBySuffix(other), null);
    }
  });
});

describe("damaged stores", () => {
  it("include an encrypted key that has only its algorithm", () => {
    const info = Buffer.from(seq(seq(oid("1.2.840.113549.1.5.3")))).toString("base64");
    const label = "ENCRYPTED PRIVATE KEY-----\n";
    const store = Buffer.from(`-----BEGIN ${label}${info}\n-----END ${label}${own.pem}`);
    assert.throws(() => readKeyStore(store, "PEM", "secret"), { code: "SHORT" });
  });
});
