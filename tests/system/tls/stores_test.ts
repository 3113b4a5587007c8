import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { Fault } from "../../../lib/base/errors.ts";
import { readKeyStore, readTrustStore } from "../../../lib/server/tls/stores.ts";
import { issue } from "../../support/pki/certificates.ts";
import {
  ASCII_PASSWORD,
  keytoolStore,
  keytoolTrust,
  opensslStore,
  pemStore,
  pemTrust,
  UTF8_PASSWORD,
} from "../../support/pki/key_stores.ts";
import { lacking } from "../../support/programs.ts";

let dir = "";
const at = (name) => join(dir, name);
const bytes = (name) => new Uint8Array(readFileSync(at(name)));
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
});
