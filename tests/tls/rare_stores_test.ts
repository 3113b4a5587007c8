// Stores that keytool and OpenSSL do not write, built byte by byte.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createCipheriv, createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { describe, it } from "node:test";
import { fromHex, toHex } from "../../lib/base/hex_bytes.ts";
import { readStore } from "../../lib/host/tls/credentials.ts";
import { Der } from "../../lib/server/tls/der.ts";
import { readJks } from "../../lib/server/tls/jks.ts";
import { decryptKey, derive, roundsOf } from "../../lib/server/tls/password_encryption.ts";
import { pemBlocks, pemText } from "../../lib/server/tls/pem.ts";
import { readPkcs12 } from "../../lib/server/tls/pkcs12.ts";
import { decryptRc2 } from "../../lib/server/tls/rc2.ts";
import { readKeyStore, readTrustStore } from "../../lib/server/tls/stores.ts";
import { issue, oid, replaced, seq, tlv } from "../support/pki/certificates.ts";

const DATA = "1.2.840.113549.1.7.1";
const SHA1 = "1.3.14.3.2.26";
const UNKNOWN = oid("1.2.3");
const PASSWORD = "secret";
const SALT = new Uint8Array(20).fill(7);
const root = issue({ name: "Root", isCa: true });
const [own, other] = [issue({ issuer: root }), issue({ name: "other" })];

const pkcs8 = ({ key }) => key.export({ type: "pkcs8", format: "der" });
const namesOf = (certificates) => certificates.map(({ commonName }) => commonName);
const chainsIn = (store, type) =>
  readKeyStore(store, type, PASSWORD).map(({ chain }) => namesOf(chain));

function refusesAll(type, rows) {
  for (const [store, code, message] of rows) {
    assert.throws(() => readKeyStore(store, type, PASSWORD), { code, message });
  }
}

const int = (n) => fromHex(n.toString(16).padStart(8, "0"));
const sunHash = (password, ...parts) =>
  createHash("sha1").update(Buffer.from(password, "utf16le").swap16()).update(Buffer.concat(parts))
    .digest();
const sealedJks = (body) =>
  new Uint8Array(Buffer.concat([body, sunHash(PASSWORD, Buffer.from("Mighty Aphrodite"), body)]));

/** The layout of tls-sasl.md 4. An entry is a certificate, and perhaps a {@link sunKey}. */
function jks(version, ...entries) {
  const fields = entries.flatMap(([{ der }, key]) => [
    int(key ? 1 : 2),
    new Uint8Array(10), // no alias, and a time
    ...(key ? [int(key.length), key, int(1)] : []),
    ...[Buffer.from(version === 1 ? "" : "\0\x05X.509"), int(der.length), der],
  ]);
  return sealedJks(Buffer.concat([...[0xfeedfeed, version, entries.length].map(int), ...fields]));
}

function sunKey(owner, password = PASSWORD) {
  let stream = SALT;
  const sealed = pkcs8(owner).map((byte, at) => {
    if (at % 20 === 0) stream = sunHash(password, stream);
    return byte ^ stream[at % 20];
  });
  const check = sunHash(password, pkcs8(owner));
  return seq(seq(oid("1.3.6.1.4.1.42.2.17.1.1")), tlv(4, SALT, sealed, check));
}

/** An EncryptedPrivateKeyInfo of RFC 8018, with two rounds and AES-128. */
function pbes2(plain, hash = "sha256", hashId = 9) {
  const iv = SALT.subarray(4);
  const cipher = createCipheriv("aes-128-cbc", pbkdf2Sync(PASSWORD, SALT, 2, 16, hash), iv);
  const hmac = seq(oid(`1.2.840.113549.2.${hashId}`));
  const parameters = seq(
    seq(oid("1.2.840.113549.1.5.12"), seq(tlv(4, SALT), tlv(2, [2]), tlv(2, [16]), hmac)),
    seq(oid("2.16.840.1.101.3.4.1.2"), tlv(4, iv)),
  );
  const sealed = tlv(4, cipher.update(plain), cipher.final());
  return seq(seq(oid("1.2.840.113549.1.5.13"), parameters), sealed);
}

it("a store that is sealed without any bytes of a password opens only with the empty one", () => {
  const [content, salt] = [seq(), Uint8Array.of(1, 2, 3, 4)];
  const key = derive("sha1", new Uint8Array(0), salt, 1, 3, 20);
  const mac = createHmac("sha1", key).update(content).digest();
  const seal = seq(seq(seq(oid(SHA1)), tlv(4, mac)), tlv(4, salt));
  const store = seq(tlv(2, [3]), seq(oid(DATA), tlv(0xa0, tlv(4, content))), seal);
  assert.deepEqual(readPkcs12(store, ""), { keys: [], certificates: [] });
  assert.throws(() => readPkcs12(store, "wrong"), /password is wrong/);
});

it("a JKS entry of an unknown kind is not read as a trusted certificate", () => {
  // Version 1, and one entry: kind 3, no alias, a time, and no bytes.
  const body = Buffer.from(`feedfeed000000010000000100000003${"00".repeat(14)}`, "hex");
  const seal = createHash("sha1").update("Mighty Aphrodite").update(body).digest();
  assert.throws(() => readJks(Buffer.concat([body, seal]), ""), { code: "UNSUPPORTED" });
});

it("a PEM block may have many megabytes, as revocation lists do", () => {
  const file = Buffer.from(pemText("X509 CRL", new Uint8Array(16 << 20)));
  assert.equal(pemBlocks(file, "X509 CRL")[0].length, 16 << 20);
});

describe("a JKS store", () => {
  it("of either version gives the keys that its password opens, and trusts only the rest", () => {
    for (const version of [1, 2]) {
      const store = jks(version, [other, sunKey(other, "other")], [own, sunKey(own)], [root]);
      assert.deepEqual(chainsIn(store, "JKS"), [["test"]]);
      assert.deepEqual(namesOf(readTrustStore(store, "JKS", PASSWORD)), ["Root"]);
    }
  });

  it("may have an entry of more than 64 KiB", () => {
    const [{ chain }] = readJks(jks(2, [{ der: new Uint8Array(65_537) }]), PASSWORD);
    assert.equal(chain[0].length, 65_537);
  });

  it("is refused with the cause", () => {
    const good = jks(2, [own, sunKey(own)]);
    refusesAll("JKS", [
      [good.with(20, 1), "CHECKSUM", /store is damaged/],
      [sealedJks(good.subarray(0, -21)), "SHORT", /cut short/],
      [good.slice(0, 3), "SHORT", /malformed/],
      [jks(2, [root]), "CONFIG", /no private key/],
      [jks(2, [root, sunKey(own)]), "CONFIG", /none of its certificates/],
      [jks(2, [own, sunKey(own, "other")]), "CHECKSUM", /another password than the store/],
      [jks(2, [own, replaced(sunKey(own), [0, 0], UNKNOWN)]), "UNSUPPORTED", /with 1.2.3/],
    ]);
    assert.throws(() => readJks(own.der, PASSWORD), { code: "BAD_MAGIC" });
  });
});

describe("a PKCS12 store", () => {
  const explicit = (id, value, ...more) => seq(oid(id), tlv(0xa0, value), ...more);
  const data = (...parts) => explicit(DATA, tlv(4, seq(...parts)));
  const storeOf = (part, ...seal) => seq(tlv(2, [3]), data(part), ...seal);
  const bag = (kind, ...fields) => explicit(`1.2.840.113549.1.12.10.1.${kind}`, ...fields);
  const certificate = ({ der }, ...attributes) =>
    bag(3, explicit("1.2.840.113549.1.9.22.1", tlv(4, der)), ...attributes);
  const ALIAS = seq(oid("1.2.840.113549.1.9.20"));
  const trusted = (one) =>
    certificate(one, tlv(0x31, ALIAS, seq(oid("2.16.840.1.113894.746875.1.1"))));
  const key = bag(1, pkcs8(own));

  it("prefers a key's own certificate to a trusted one with the same key", () => {
    const earlier = issue({ name: "earlier", keyOf: own });
    const store = storeOf(data(trusted(earlier), key, certificate(own), trusted(root)));
    assert.deepEqual(chainsIn(store, "PKCS12"), [["test", "Root"], ["earlier"]]);
  });

  it("trusts unmarked certificates only if it has no marks and no keys", () => {
    const anchors = (...bags) => namesOf(readTrustStore(storeOf(data(...bags)), "PKCS12", ""));
    assert.deepEqual(anchors(certificate(own), certificate(root)), ["test", "Root"]);
    assert.deepEqual(anchors(certificate(own, tlv(0x31, ALIAS)), trusted(root)), ["Root"]);
    assert.throws(() => anchors(key, certificate(own)), { code: "CONFIG", message: /keytool/ });
    assert.throws(() => readTrustStore(Buffer.from(own.keyPem), "PEM", ""), /to trust$/);
  });

  it("that lacks a field is refused with the name of its file", () => {
    const parts = [storeOf(data(), seq(seq()))];
    const store = { path: "own.p12", type: "PKCS12", parts, password: "", passwordPath: null };
    assert.throws(() => readStore(store, readKeyStore), {
      code: "CONFIG",
      message: /damaged.*own.p12/,
    });
  });

  it("may have its encrypted part in pieces", () => {
    const [algorithm, { content }] = Der.only(pbes2(seq(key, certificate(own)))).children();
    const pieces = tlv(0xa0, tlv(4, content.subarray(0, 9)), tlv(4, content.subarray(9)));
    const part = seq(tlv(2, [0]), seq(oid(DATA), algorithm.whole, pieces));
    const store = storeOf(explicit("1.2.840.113549.1.7.6", part));
    assert.deepEqual(chainsIn(store, "PKCS12"), [["test"]]);
  });

  it("is refused with the cause", () => {
    const sealedWith = (id) => storeOf(data(), seq(seq(seq(id), tlv(4)), tlv(4, SALT)));
    const keyWith = (path, part) => storeOf(data(bag(2, replaced(pbes2(pkcs8(own)), path, part))));
    // The scheme, the derivation, its hash, and the cipher.
    const algorithms = [[0, 0], [0, 1, 0, 0], [0, 1, 0, 1, 3, 0], [0, 1, 1, 0]];
    refusesAll("PKCS12", [
      [seq(tlv(2, [3])), "SHORT", /not a PKCS12 store/],
      [storeOf(seq(UNKNOWN)), "UNSUPPORTED", /the type 1.2.3/],
      [sealedWith(UNKNOWN), "UNSUPPORTED", /sealed with 1.2.3/],
      [sealedWith(oid(SHA1)), "CHECKSUM", /password is wrong/],
      [storeOf(data(bag(1, seq()))), "CONFIG", /key cannot be read/],
      [keyWith([1], tlv(4, [1])), "CHECKSUM", /store is damaged/],
      ...algorithms.map((path) => [keyWith(path, UNKNOWN), "UNSUPPORTED", / 1\.2\.3\b/]),
    ]);
  });
});

describe("encryption with a password", () => {
  it("takes from one to a million rounds", () => {
    const rounds = (n) => roundsOf(Der.only(tlv(2, int(n))));
    for (const n of [1, 1_000_000]) assert.equal(rounds(n), n);
    for (const n of [0, 1_000_001]) assert.throws(() => rounds(n), { code: "UNSUPPORTED" });
  });

  it("by PBES2 uses the hash that it names, or else SHA-1", () => {
    const hashes = [["sha1", 7], ["sha256", 9], ["sha384", 10], ["sha512", 11]];
    const named = hashes.map((hash) => pbes2(SALT, ...hash));
    for (const info of [...named, replaced(named[0], [0, 1, 0, 1, 3])]) {
      assert.deepEqual(decryptKey(Der.only(info), PASSWORD), SALT);
    }
  });

  it("by RC2 needs whole blocks and correct padding", () => {
    // In RFC 2268, this block stands for zeros. So it decrypts to the IV.
    const [key, block] = ["88bca90e90875a7f0f79c384627bafb2", "2269552ab0f85ca6"].map(fromHex);
    const open = (iv, sealed = block) => toHex(decryptRc2(key, fromHex(iv), sealed));
    assert.equal(open("01".repeat(8)), "01".repeat(7));
    assert.equal(open("08".repeat(8)), "");
    for (const iv of ["00".repeat(8), "09".repeat(8), "0102".repeat(4)]) {
      assert.throws(() => open(iv), { code: "CHECKSUM" });
    }
    for (let byte = 0; byte < 256; byte++) {
      assert.throws(() => open(toHex(Uint8Array.of(byte)), Uint8Array.of(0)), { code: "CHECKSUM" });
    }
  });

  it("of an unknown kind in a PEM file is refused with advice", () => {
    const store = Buffer.from(pemText("ENCRYPTED PRIVATE KEY", seq(seq(UNKNOWN), tlv(4))));
    refusesAll("PEM", [[store, "CONFIG", /with 1.2.3.*convert the key/]]);
    assert.throws(() => readKeyStore(store, "PEM", ""), { code: "CONFIG", message: /no password/ });
  });
});
