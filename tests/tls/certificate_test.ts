// One certificate by itself: its fields (RFC 5280), its form, its key and its signature.

import assert from "node:assert/strict";
import { constants, generateKeyPairSync, sign } from "node:crypto";
import { describe, it } from "node:test";
import {
  keyWeakness,
  parseCertificate,
  signatureProblem,
} from "../../lib/server/tls/certificate.ts";
import { Der } from "../../lib/server/tls/der.ts";
import { formProblem } from "../../lib/server/tls/strict_form.ts";
import {
  extension,
  issue,
  oid,
  pointName,
  replaced,
  seq,
  text,
  tlv,
} from "../support/pki/certificates.ts";
import { looseForms } from "../support/pki/loose_forms.ts";

const [VERSION, SERIAL, ALGORITHM, ISSUER, VALIDITY, SUBJECT, KEY, EXTENSIONS] = Array(8).keys();
const { der } = issue();
const bare = replaced(der, [0, EXTENSIONS]);
const having = (...extensions) => replaced(der, [0, EXTENSIONS, 0], seq(...extensions));
const parsedWith = (...parts) => parseCertificate(having(extension(...parts)));
const inVersion = (version, bytes) => replaced(bytes, [0, VERSION, 0], tlv(2, [version - 1]));
const flagged = (...flag) => having(seq(oid("1.2.3"), tlv(1, flag), tlv(4)));

describe("a certificate", () => {
  it("is not read if its fields are missing or contradict each other", () => {
    const rows = [
      [replaced(der, [2]), /lacks its signature/],
      [replaced(der, [0], seq()), /lacks fields/],
      [replaced(der, [0, VALIDITY, 1]), /lacks fields/],
      [replaced(bare, [0, KEY]), /lacks fields/],
      [replaced(der, [1, 0], oid("1.2.3")), /two different signature algorithms/],
      [inVersion(0, bare), /its version 0/],
      [replaced(der, [0, VERSION, 0]), /its version 1/],
      [inVersion(2, der), /its version 2/],
      [inVersion(4, bare), /its version 4/],
      [having(seq(oid("1.2.3"))), /has no value/],
      [having(extension("1.2.3", seq()), extension("1.2.3", tlv(5))), /1.2.3 occurs twice/],
      [issue({ name: [], hosts: ["zk1"] }).der, /needs critical alternative names/],
    ];
    for (const [bytes, message] of rows) {
      assert.throws(() => parseCertificate(bytes), { code: "SHORT", message });
    }
  });

  it("without extensions is not an authority, and names no hosts or URLs", () => {
    const { isCa, dnsNames, addresses, crlPoints, ocspUrls } = parseCertificate(bare);
    assert.deepEqual([isCa, dnsNames, addresses, crlPoints, ocspUrls], [false, [], [], [], []]);
  });

  it("says what its extensions say", () => {
    const usage = (digitalSignature, keyCertSign, crlSign) => ({
      digitalSignature,
      keyCertSign,
      crlSign,
    });
    const access = (method, ...place) => seq(oid(`1.3.6.1.5.5.7.48.${method}`), ...place);
    const long = "a".repeat(3000);
    const places = [access(2, text(0x86, "ca")), access(1), access(1, text(0x82, "host"))];
    const rows = [
      ["2.5.29.19", seq(tlv(1, [0])), "isCa", false],
      ["2.5.29.19", seq(tlv(2, [1])), "isCa", false],
      ["2.5.29.19", seq(tlv(1, [255]), tlv(2, [2])), "pathLength", 2],
      ["2.5.29.15", tlv(3, [0]), "keyUsage", usage(false, false, false)],
      ["2.5.29.15", tlv(3, [0, 0x84]), "keyUsage", usage(true, true, false)],
      ["2.5.29.15", tlv(3, [0, 0x7b]), "keyUsage", usage(false, false, true)],
      ["2.5.29.36", seq(tlv(0x81, [0])), "demandsPolicy", false],
      ["2.5.29.17", seq(text(0x81, "mail"), text(0x82, long)), "dnsNames", [long.slice(-1024)]],
      ["1.3.6.1.5.5.7.1.1", seq(...places), "ocspUrls", []],
      ["1.3.6.1.5.5.7.1.1", seq(access(1, text(0x86, long))), "ocspUrls", [long.slice(-2048)]],
      // A list for some reasons, one of another issuer, and one with a relative name.
      ["2.5.29.31", seq(seq(pointName(text(0x86, "a")), tlv(0x81, [6, 64]))), "crlPoints", []],
      ["2.5.29.31", seq(seq(tlv(0xa2, text(0x86, "a")))), "crlPoints", []],
      ["2.5.29.31", seq(seq(tlv(0xa0, tlv(0xa1, text(0x86, "a"))))), "crlPoints", []],
    ];
    for (const [id, value, field, expected] of rows) {
      assert.deepEqual(parsedWith(id, value)[field], expected, field);
    }
  });

  it("may have only the critical extensions that Java allows", () => {
    const unknown = (n, value = seq()) => parsedWith(`2.5.29.${n}`, value, true).unknownCritical;
    for (const n of [17, 19, 30, 36, 37]) assert.deepEqual(unknown(n), []);
    for (const n of [14, 31, 35]) assert.deepEqual(unknown(n), [`2.5.29.${n}`]);
    const [policy, qualified] = [seq(oid("1.2.3")), seq(oid("1.2.4"), seq())];
    assert.deepEqual(unknown(32, seq(policy)), []);
    assert.deepEqual(unknown(32, seq(policy, qualified)), ["2.5.29.32"]);
    assert.deepEqual(parseCertificate(flagged(0)).unknownCritical, []);
  });
});

describe("the strict form", () => {
  const problem = (bytes) => formProblem({ version: 3, der: bytes }) ?? "strict";

  it("needs version 3", () => {
    const problems = [1, 2, 3].map((n) => formProblem(parseCertificate(inVersion(n, bare))));
    assert.deepEqual(problems, ["it has X.509 version 1", "it has X.509 version 2", null]);
  });

  it("has no loose element where Deno's library reads", () => {
    const inBody = [
      ...[VERSION, SERIAL, ALGORITHM, ISSUER, VALIDITY, SUBJECT, KEY].map((at) => [at]),
      ...[[VERSION, 0], [KEY, 0], [KEY, 1]],
      ...[[], [0], [0, 0], [0, 0, 1], [0, 1, 0], [0, 1, 1]].map((path) => [EXTENSIONS, ...path]),
    ];
    const good = issue({ hosts: ["zk1"] }).der;
    assert.equal(problem(good), "strict");
    for (const path of [[], [0], [1], [2], ...inBody.map((path) => [0, ...path])]) {
      const { whole } = path.reduce((element, at) => element.children()[at], Der.only(good));
      for (const loose of looseForms(whole)) {
        assert.match(problem(replaced(good, path, loose)), /not strict/, `at ${path}`);
      }
    }
  });

  it("covers the values of the extensions that the library opens, and no others", () => {
    const opened = [17, 19, 30, 31, 37].map((n) => [`2.5.29.${n}`, seq()]);
    for (const [id, value] of [...opened, ["1.3.6.1.4.1.11129.2.4.2", tlv(4)]]) {
      assert.equal(problem(having(extension(id, value))), "strict");
      assert.match(problem(having(extension(id, looseForms(value)[0]))), /not strict/);
      assert.match(problem(having(extension(id, [0x30]))), /not strict.*ends too early/);
    }
    assert.equal(problem(having(extension("1.2.3", [0x30]))), "strict");
  });

  it("has no unique identifier, empty list of extensions or long flag", () => {
    assert.equal(problem(flagged(0)), "strict");
    for (const bytes of [replaced(der, [0, EXTENSIONS], tlv(0x81, [0])), having(), flagged(0, 0)]) {
      assert.match(formProblem(parseCertificate(bytes)), /not strict/);
    }
  });
});

describe("a signature", () => {
  const [RSA, ECDSA] = ["1.2.840.113549.1.1", "1.2.840.10045.4"];
  const rsa = generateKeyPairSync("rsa", { modulusLength: 1024 });
  const curves = ["P-256", "P-384", "P-521"].map((namedCurve) =>
    generateKeyPairSync("ec", { namedCurve })
  );
  const keyOf = (algorithm, key = []) => Der.only(seq(seq(...algorithm), tlv(3, [0], key)));

  /** Whether a signature by node:crypto counts for an admission, and for a revocation. */
  function counts({ privateKey, publicKey }, hash, algorithm, padding = {}) {
    const signature = sign(hash, der, { key: privateKey, ...padding });
    const signed = { body: Der.only(der), algorithm: Der.only(seq(...algorithm)), signature };
    const key = Der.only(publicKey.export({ type: "spki", format: "der" }));
    return [undefined, "any"].map((hashes) => signatureProblem(signed, key, hashes) === null);
  }

  const rows = [
    ["sha1", 5, "1", curves[0], false],
    ["sha224", 14, "3.1", curves[0], false],
    ["sha256", 11, "3.2", curves[0], true],
    ["sha384", 12, "3.3", curves[1], true],
    ["sha512", 13, "3.4", curves[2], true],
  ];
  for (const [hash, withRsa, withEcdsa, ec, admits] of rows) {
    it(`with ${hash} ${admits ? "admits and" : "only"} revokes`, () => {
      assert.deepEqual(counts(rsa, hash, [oid(`${RSA}.${withRsa}`)]), [admits, true]);
      assert.deepEqual(counts(ec, hash, [oid(`${ECDSA}.${withEcdsa}`)]), [admits, true]);
    });
  }

  it("does not count if it names the algorithm of another kind of key", () => {
    for (
      const [keys, named] of [[curves[0], `${RSA}.11`], [rsa, `${ECDSA}.3.2`], [rsa, "1.3.101.112"]]
    ) {
      assert.deepEqual(counts(keys, "sha256", [oid(named)]), [false, false]);
    }
  });

  it("with PSS has the hash and the salt of its parameters", () => {
    const padding = constants.RSA_PKCS1_PSS_PADDING;
    const admits = (hash, saltLength, ...parameters) =>
      counts(rsa, hash, [oid(`${RSA}.10`), ...parameters], { padding, saltLength })[0];
    for (const [hash, n] of [["sha256", 1], ["sha384", 2], ["sha512", 3]]) {
      const named = tlv(0xa0, seq(oid(`2.16.840.1.101.3.4.2.${n}`)));
      assert.ok(admits(hash, 32, seq(named, tlv(0xa2, tlv(2, [32])))));
      assert.ok(admits(hash, 20, seq(named)));
      assert.ok(!admits(hash, 32, seq(named)));
    }
    assert.ok(!admits("sha1", 20));
  });

  it("needs an RSA key of at least 1024 bits, with an exponent of at most 5 bytes", () => {
    const { signed } = parseCertificate(der);
    for (const kind of [1, 10]) {
      const problem = (top, exponentBytes) => {
        const numbers = [tlv(2, top, Array(127).fill(1)), tlv(2, Array(exponentBytes).fill(1))];
        return signatureProblem(signed, keyOf([oid(`${RSA}.${kind}`)], seq(...numbers)));
      };
      assert.match(problem([0x7f], 3), /RSA key is too short/);
      assert.match(problem([0, 0x80], 6), /exponent that is too long/);
      assert.doesNotMatch(problem([0, 0x80], 5), /too short|too long/);
    }
  });

  it("needs a key of a known kind, and a curve that Java has", () => {
    assert.match(
      signatureProblem(parseCertificate(der).signed, keyOf([oid("1.2.3")])),
      /key cannot have made/,
    );
    for (const curve of [[oid("1.3.132.0.10")], [seq()], []]) {
      assert.match(keyWeakness(keyOf([oid("1.2.840.10045.2.1"), ...curve])), /not on the curve/);
    }
  });
});
