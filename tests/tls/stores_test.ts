import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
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
import {
  ASCII_PASSWORD,
  keytoolStore,
  keytoolTrust,
  opensslStore,
  pemStore,
  pemTrust,
  UTF8_PASSWORD,
} from "../support/pki/key_stores.ts";
import { lacking } from "../support/programs.ts";

let dir = "";
const at = (name) => join(dir, name);
const bytes = (name) => new Uint8Array(readFileSync(at(name)));
const parsed = (...issued) => issued.map(({ der }) => parseCertificate(der));
const root = issue({ name: "Root", isCa: true });
const middle = issue({ name: "Middle", isCa: true, issuer: root });
const own = issue({ name: "zk1", issuer: middle, hosts: ["zk1.example"] });

/** File, type, password of every key store. */
const KEY_STORES = [
  ["own.pem", "PEM", ""],
  ["encrypted.pem", "PEM", UTF8_PASSWORD],
  ["traditional.pem", "PEM", ""],
  ["traditional_encrypted.pem", "PEM", ASCII_PASSWORD],
  ["openssl.p12", "PKCS12", UTF8_PASSWORD],
  ["sha384.p12", "PKCS12", UTF8_PASSWORD],
  ["sha512.p12", "PKCS12", UTF8_PASSWORD],
  ["openssl_old.p12", "PKCS12", UTF8_PASSWORD],
  ["openssl_rc2_128.p12", "PKCS12", UTF8_PASSWORD],
  ["empty_password.p12", "PKCS12", ""],
  ["keytool.p12", "PKCS12", ASCII_PASSWORD],
  ["java8.p12", "PKCS12", ASCII_PASSWORD],
  ["keytool.jks", "JKS", ASCII_PASSWORD],
  ["keytool.p12", "JKS", ASCII_PASSWORD],
  ["keytool.jks", "PKCS12", ASCII_PASSWORD],
];
const TRUST_STORES = [
  ["trust.pem", "PEM", ""],
  ["trust.p12", "PKCS12", ASCII_PASSWORD],
  ["trust_java8.p12", "PKCS12", ASCII_PASSWORD],
  ["trust.jks", "JKS", ASCII_PASSWORD],
];

const skip = lacking("openssl", "keytool");

before(() => {
  dir = mkdtempSync(join(tmpdir(), "zkpeer-stores-"));
  if (skip) return;
  const pem = pemStore(at("own.pem"), own, root, middle);
  const openssl = (...args) => execFileSync("openssl", args, { stdio: "pipe" });
  openssl(
    "pkcs8",
    "-topk8",
    "-in",
    pem,
    "-out",
    at("key.enc"),
    "-passout",
    `pass:${UTF8_PASSWORD}`,
  );
  writeFileSync(
    at("encrypted.pem"),
    own.pem + middle.pem + root.pem + readFileSync(at("key.enc"), "utf8"),
  );
  openssl("ec", "-in", pem, "-out", at("key.trad"));
  writeFileSync(
    at("traditional.pem"),
    readFileSync(at("key.trad"), "utf8") + own.pem + middle.pem + root.pem,
  );
  const encrypted = openssl("ec", "-in", pem, "-aes128", "-passout", `pass:${ASCII_PASSWORD}`);
  writeFileSync(at("traditional_encrypted.pem"), encrypted + own.pem + middle.pem + root.pem);
  opensslStore(at("openssl.p12"), pem, UTF8_PASSWORD);
  for (const hash of ["sha384", "sha512"]) {
    const options = ["-macalg", hash, "-iter", "3", "-keypbe", "des-ede3-cbc"];
    opensslStore(at(`${hash}.p12`), pem, UTF8_PASSWORD, ...options);
  }
  opensslStore(at("openssl_old.p12"), pem, UTF8_PASSWORD, "-legacy");
  opensslStore(
    at("openssl_rc2_128.p12"),
    pem,
    UTF8_PASSWORD,
    "-legacy",
    "-certpbe",
    "PBE-SHA1-RC2-128",
  );
  opensslStore(at("empty_password.p12"), pem, "");
  const source = opensslStore(at("source.p12"), pem, ASCII_PASSWORD);
  keytoolStore(at("keytool.p12"), "PKCS12", source, ASCII_PASSWORD);
  keytoolStore(at("java8.p12"), "PKCS12", source, ASCII_PASSWORD, "-Dkeystore.pkcs12.legacy");
  keytoolStore(at("keytool.jks"), "JKS", source, ASCII_PASSWORD);
  const ca = pemTrust(at("trust.pem"), root);
  keytoolTrust(at("trust.p12"), "PKCS12", ca, ASCII_PASSWORD);
  keytoolTrust(at("trust_java8.p12"), "PKCS12", ca, ASCII_PASSWORD, "-Dkeystore.pkcs12.legacy");
  keytoolTrust(at("trust.jks"), "JKS", ca, ASCII_PASSWORD);
});

after(() => rmSync(dir, { recursive: true, force: true }));

describe("key stores", { skip }, () => {
  for (const [file, type, password] of KEY_STORES) {
    it(`${file} read as ${type} has the key and its chain in order`, () => {
      const [{ key, chain }, ...others] = readKeyStore(bytes(file), type, password);
      assert.deepEqual(others, []);
      assert.equal(key, own.keyPem);
      assert.deepEqual(chain.map(({ name }) => name), ["CN=zk1", "CN=Middle", "CN=Root"]);
    });
  }

  const schemes = [
    "MD5-DES",
    "SHA1-DES",
    "MD5-RC2-64",
    "SHA1-RC2-64",
    "SHA1-2DES",
    "SHA1-3DES",
    "SHA1-RC2-40",
    "SHA1-RC2-128",
    "SHA1-RC4-40",
    "SHA1-RC4-128",
  ];
  for (
    const form of [
      ...schemes.map((name) => `-v1 PBE-${name}`),
      "-v2 des3",
      "-v2 aes128",
      "-v2 aes192",
      "-scrypt",
    ]
  ) {
    it(`a PEM key from openssl pkcs8 ${form} opens with its password only`, () => {
      const args = `pkcs8 -topk8 -passout pass:secret -provider legacy -provider default ${form}`;
      const key = execFileSync("openssl", [...args.split(" "), "-in", at("own.pem")]);
      const store = new TextEncoder().encode(key + own.pem);
      assert.equal(readKeyStore(store, "PEM", "secret")[0].key, own.keyPem);
      assert.throws(() => readKeyStore(store, "PEM", "wrong"), /password/);
    });
  }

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

  it("a wrong password is reported as such", () => {
    for (const [file, type, password] of KEY_STORES) {
      if (type === "PEM" && password === "") continue;
      assert.throws(() => readKeyStore(bytes(file), type, "wrong"), /password is wrong/, file);
    }
    assert.throws(() => readKeyStore(bytes("encrypted.pem"), "PEM", ""), /no password is given/);
  });

  it("a store without a key, or with the key of another certificate, is refused", () => {
    assert.throws(() => readKeyStore(bytes("trust.pem"), "PEM", ""), /no private key/);
    assert.throws(() => readKeyStore(bytes("trust.jks"), "JKS", ASCII_PASSWORD), /no private key/);
    assert.throws(
      () => readKeyStore(bytes("trust.p12"), "PKCS12", ASCII_PASSWORD),
      /no private key/,
    );
    const mixed = new TextEncoder().encode(own.keyPem + root.pem);
    assert.throws(() => readKeyStore(mixed, "PEM", ""), /none of its certificates belongs/);
  });
});

describe("trust stores", { skip }, () => {
  for (const [file, type, password] of TRUST_STORES) {
    it(`${file} has its anchor`, () => {
      const anchors = readTrustStore(bytes(file), type, password);
      assert.deepEqual(anchors.map(({ name }) => name), ["CN=Root"]);
    });
  }

  it("the certificates of a key entry are not anchors", () => {
    for (const file of ["keytool.jks", "keytool.p12"]) {
      assert.throws(
        () => readTrustStore(bytes(file), "JKS", ASCII_PASSWORD),
        /key entry does not count/,
      );
    }
  });

  it("a store of OpenSSL's, which marks nothing as trusted, gives all its certificates", () => {
    const args = ["pkcs12", "-export", "-nokeys", "-in", at("trust.pem"), "-out", at("plain.p12")];
    execFileSync("openssl", [...args, "-passout", "pass:x"], { stdio: "pipe" });
    const anchors = readTrustStore(bytes("plain.p12"), "PKCS12", "x");
    assert.deepEqual(anchors.map(({ name }) => name), ["CN=Root"]);
  });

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

describe("damaged stores", { skip }, () => {
  it("are reported as a fault, without much work", () => {
    let seed = 14;
    const below = (n) => {
      seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
      return Math.floor(seed / 4294967296 * n);
    };
    const sources = [...KEY_STORES, ...TRUST_STORES]
      .filter(([file]) => /^(own|encrypted|empty|trust\.pem|.*\.jks)/.test(file))
      .map(([file, type, password]) => ({ file, type, password, whole: bytes(file) }));
    const began = Date.now();
    for (let round = 0; round < 300; round++) {
      const { file, type, password, whole } = sources[below(sources.length)];
      const cut = below(4) === 0 ? whole.slice(0, below(whole.length)) : whole.slice();
      for (let change = below(4); change >= 0 && cut.length > 0; change--) {
        cut[below(cut.length)] = below(256);
      }
      for (const read of [readKeyStore, readTrustStore]) {
        try {
          read(cut, type, password);
        } catch (error) {
          assert.ok(error instanceof Fault, `${file}, round ${round}: ${error.stack}`);
        }
      }
    }
    assert.ok(Date.now() - began < 60_000);
  });

  it("include an encrypted key that has only its algorithm", () => {
    const info = Buffer.from(seq(seq(oid("1.2.840.113549.1.5.3")))).toString("base64");
    const label = "ENCRYPTED PRIVATE KEY-----\n";
    const store = Buffer.from(`-----BEGIN ${label}${info}\n-----END ${label}${own.pem}`);
    assert.throws(() => readKeyStore(store, "PEM", "secret"), { code: "SHORT" });
  });
});
