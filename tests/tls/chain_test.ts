import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { parseCertificate, Purpose, signatureProblem } from "../../lib/server/tls/certificate.ts";
import { Der } from "../../lib/server/tls/der.ts";
import { hostsOf, namesHost } from "../../lib/server/tls/host_names.ts";
import { parseRevocationList } from "../../lib/server/tls/revocation.ts";
import { subjectName } from "../../lib/server/tls/subject_name.ts";
import {
  extension,
  issue,
  keyUsage,
  oid,
  pointName,
  replaced,
  revoke,
  seq,
  text,
  tlv,
} from "../support/pki/certificates.ts";
import { accepts, decide, refuses, root } from "../support/pki/decisions.ts";

const DAY = 86_400_000;
const other = issue({ name: "Other", isCa: true });
const middle = issue({ name: "Middle", isCa: true, issuer: root });

describe("a chain of certificates", () => {
  it("leads to an anchor, for every kind of key", () => {
    for (const keyType of ["ec", "rsa", "ed25519"]) {
      const ca = issue({ name: "CA", isCa: true, keyType });
      accepts([issue({ issuer: ca, keyType })], { anchors: [other, ca] });
    }
  });

  it("may contain certificates that the other side sends, in any order", () => {
    const own = issue({ issuer: middle });
    accepts([own, middle]);
    accepts([own, other, root, middle]);
    refuses([own], /no certificate of the trust store has issued it/);
  });

  it("ends at any certificate of the trust store, a root or not", () => {
    const own = issue({ issuer: middle });
    accepts([own], { anchors: [middle] });
    accepts([own], { anchors: [own] });
    accepts([own], { anchors: [other, own] });
    const alone = issue({ name: "self-signed" });
    accepts([alone], { anchors: [alone] });
    refuses([alone], /no certificate of the trust store/);
  });

  it("must have the Netscape type of its side, if it has one", () => {
    const extensions = [extension("2.16.840.1.113730.1.1", tlv(3, [6, 0x40]))];
    const server = issue({ issuer: root, extensions });
    accepts([server], { side: "server" });
    refuses([server], /Netscape certificate type does not allow TLS as a client/);
  });

  it("has no valid PSS signature without the name of a hash", () => {
    const algorithm = Der.only(seq(oid("1.2.840.113549.1.1.10"), seq(tlv(0xa0, seq()))));
    const { publicKey } = parseCertificate(root.der);
    assert.match(signatureProblem({ algorithm }, publicKey), /too weak or unknown/);
  });

  it("is refused with the cause", () => {
    refuses([issue({ issuer: other })], /CN=test: no certificate of the trust store/);
    refuses([issue({ issuer: root, isForged: true })], /signature is not that of its issuer/);
    refuses([issue({ issuer: root, days: [-9, -2] })], /it expired on 20\d\d-\d\d-\d\d/);
    refuses([issue({ issuer: root, days: [2, 9] })], /it is not valid before 20/);
    refuses(
      [issue({ issuer: root, purposes: [Purpose.server] })],
      /does not allow TLS as a client/,
    );
    refuses([issue({ issuer: root, critical: "1.2.3.4" })], /not understood: 1\.2\.3\.4/);
    refuses([], /the client shows no certificate/);
    refuses([{ der: new Uint8Array([1, 2, 3]) }], /cannot be read/);
    const old = issue({ name: "Old", isCa: true, issuer: root, days: [-9, -2] });
    refuses([issue({ issuer: old }), old], /its issuer CN=Old: it expired/);
  });

  it("counts from the first to the last moment of its dates", () => {
    const own = issue({ issuer: root });
    const { notBefore, notAfter } = parseCertificate(own.der);
    for (const now of [notBefore, notAfter]) accepts([own], { now });
    refuses([own], /not valid before/, { now: notBefore - 1 });
    refuses([own], /expired/, { now: notAfter + 1 });
  });

  it("needs keys that are strong and meant for their use, and may demand no policy", () => {
    const own = (spec) => [issue({ issuer: root, ...spec })];
    accepts(own({ purposes: ["1.3.6.1.5.5.7.3.1"] }), { side: "server" });
    accepts(own({ purposes: ["1.3.6.1.5.5.7.3.2"] }));
    accepts(own({ purposes: ["2.5.29.37.0"], extensions: [keyUsage(0x80)] }));
    refuses(own({ extensions: [keyUsage(0x20)] }), /its key usage does not allow TLS/);
    refuses(own({ extensions: [extension("2.5.29.36", seq(tlv(0x80, [0])))] }), /demands a cert/);
    refuses([{ der: replaced(root.der, [0, 6, 0, 1], oid("1.3.132.0.10")) }], /its key is not on/);
    const ca = issue({ name: "CA", isCa: true, issuer: root, extensions: [keyUsage(0x82)] });
    refuses([issue({ issuer: ca }), ca], /not a certificate authority/);
  });

  it("may begin and end with a certificate of version 1", () => {
    const old = issue({ name: "Old", version: 1 });
    accepts([issue({ issuer: old, version: 1 })], { anchors: [old] });
  });

  it("must name the key identifier of its anchor, if both have one", () => {
    const [first, second] = [1, 2].map((id) => {
      const extensions = [extension("2.5.29.14", tlv(4, [id]))];
      return issue({ name: "Root", isCa: true, keyOf: root, extensions });
    });
    const own = issue({ issuer: root, extensions: [extension("2.5.29.35", seq(tlv(0x80, [2])))] });
    refuses([own], /another key identifier/, { anchors: [first] });
    accepts([own], { anchors: [first, second] });
    accepts([own]);
    accepts([middle], { anchors: [first] });
  });

  it("links names whatever their case and blanks, but not empty ones", () => {
    const extensions = [extension("2.5.29.17", seq(text(0x82, "ca")), true)];
    const ca = (name) => issue({ name, isCa: true, keyOf: root, extensions });
    accepts([issue({ issuer: ca(" OUR  CA ") })], { anchors: [ca("Our ca")] });
    refuses([ca([])], /of nobody: no certificate of the trust store/, { anchors: [ca([])] });
  });

  it("does not count an authority's next key against its path length", () => {
    const old = issue({ name: "CA", isCa: true, pathLength: 0, issuer: root });
    const next = issue({ name: "CA", isCa: true, issuer: old });
    const lower = issue({ name: "Lower", isCa: true, issuer: next });
    accepts([issue({ issuer: next }), next, old]);
    refuses([issue({ issuer: lower }), lower, next, old], /its issuer/);
  });

  it("is found behind an issuer that leads nowhere", () => {
    const crossed = issue({ name: "Middle", isCa: true, issuer: other, keyOf: middle });
    accepts([issue({ issuer: middle }), crossed, other, middle]);
  });

  it("is searched in ten certificates, with thirty signatures", () => {
    const own = issue({ issuer: middle });
    accepts([own, ...Array(8).fill(other), middle]);
    refuses([own, ...Array(9).fill(other), middle], /no certificate of the trust store/);
    const behind = (count) => ({ anchors: [...Array(count).fill(issue({ name: "Root" })), root] });
    accepts([middle], behind(29));
    refuses([middle], /too many certificates/, behind(30));
  });

  it("cannot contain an issuer that is not an authority", () => {
    const user = issue({ name: "user", issuer: root });
    refuses(
      [issue({ name: "admin", issuer: user }), user],
      /CN=user is not a certificate authority/,
    );
    refuses([issue({ issuer: user })], /not a certificate authority/, { anchors: [user] });
    const v1 = issue({ name: "v1", issuer: root, version: 1 });
    refuses([issue({ issuer: v1 }), v1], /not a certificate authority/);
    const last = issue({ name: "last", isCa: true, pathLength: 0, issuer: root });
    const below = issue({ name: "below", isCa: true, issuer: last });
    accepts([issue({ issuer: last }), last]);
    refuses([issue({ issuer: below }), below, last], /allows only 0 authorities/);
  });

  it("is refused below an authority that limits names, unless the certificate itself is trusted", () => {
    const limited = issue({ name: "Limited", isCa: true, issuer: root, limitsNames: true });
    const own = issue({ issuer: limited });
    refuses([own, limited], /its issuer CN=Limited: it may issue only some names/);
    accepts([own, limited], { anchors: [limited] });
  });

  it("is refused when its issuer has a key of another kind, or none that can be read", () => {
    const kinds = ["ec", "rsa", "ed25519"];
    const cas = kinds.map((keyType) => issue({ name: "CA", isCa: true, keyType }));
    for (const ca of cas) {
      const own = issue({ issuer: ca });
      for (const stranger of cas.filter((one) => one !== ca)) {
        refuses([own], /its signature/, { anchors: [stranger] });
        refuses([own, stranger], /its signature/);
      }
      accepts([own], { anchors: cas }); // a CA that was renewed with another kind of key
    }
    const spoiled = (ca, from, to) => {
      const hex = Buffer.from(ca.der).toString("hex");
      assert.ok(hex.includes(from));
      return { der: new Uint8Array(Buffer.from(hex.replace(from, to), "hex")) };
    };
    const [ec, rsa] = cas;
    const unknownCurve = spoiled(ec, "06082a8648ce3d030107", "06082a8648ce3d030109");
    refuses([issue({ issuer: ec }), unknownCurve], /its signature/);
    const noNumber = spoiled(rsa, "0282010100", "0482010100");
    refuses([issue({ issuer: rsa }), noNumber], /its signature/);
    const noKind = spoiled(ec, "06072a8648ce3d0201", "06072a8648ce3d0299");
    refuses([issue({ issuer: ec }), noKind], /cannot be read/);
  });

  it("of many certificates with one name is checked with a limited number of signatures", () => {
    const many = Array.from({ length: 60 }, () => issue({ name: "A", isCa: true, isForged: true }));
    const anchors = many.slice(0, 50);
    refuses([issue({ issuer: other, name: "A" }), ...many], /./, { anchors });
    refuses([issue({ issuer: many[0], isForged: true })], /too many certificates/, { anchors });
  });

  it("is refused early if an RSA key has a long exponent", () => {
    const rsa = "1.2.840.113549.1.1.1";
    const keyWith = (exponentBytes) => {
      const odd = (length) => Buffer.alloc(length, 0x7f);
      const numbers = tlv(0x30, tlv(2, odd(256)), tlv(2, odd(exponentBytes)));
      return Der.only(tlv(0x30, tlv(0x30, oid(rsa), tlv(5)), tlv(3, [0], numbers)));
    };
    const { signed } = parseCertificate(issue({ keyType: "rsa" }).der);
    assert.match(signatureProblem(signed, keyWith(200)), /exponent that is too long/);
    assert.match(signatureProblem(signed, keyWith(3)), /its signature/);
  });

  it("is not in strict form from 65,535 bytes on", () => {
    // Signatures of this kind all have the same length.
    const ca = issue({ name: "CA", isCa: true, keyType: "ed25519" });
    const padded = (bytes) =>
      issue({ issuer: ca, extensions: [extension("1.2.3.4", new Uint8Array(bytes))] });
    const rest = padded(60_000).der.length - 60_000;
    const strict = { anchors: [ca], needsStrictForm: true };
    accepts([padded(65_534 - rest)], strict);
    refuses([padded(65_535 - rest)], /it is not strict DER/, strict);
  });

  it("may be missing where a certificate is optional, and must be good where there is one", () => {
    assert.deepEqual(decide([], { isOptional: true }), { kind: "accepted", certificate: null });
    refuses([issue({ issuer: other })], /no certificate of/, { isOptional: true });
  });
});

describe("host names in certificates", () => {
  const named = (spec) => parseCertificate(issue(spec).der);
  const rows = [
    [{ hosts: ["zk1.example"] }, ["zk1.example", "ZK1.Example"], ["zk2.example", "a.zk1.example"]],
    [{ hosts: ["*.example"] }, ["zk1.example"], ["a.zk1.example", "example"]],
    [{ hosts: ["zk-*.example"] }, ["zk-12.example"], ["zk.example", "zk-1.b.example"]],
    [{ hosts: ["10.0.0.1", "fe80::1"] }, ["10.0.0.1", "fe80:0::1"], ["10.0.0.2", "test"]],
    [{ name: "zk1.example" }, ["zk1.example"], ["zk2.example"]],
    [{ name: "zk1.example", hosts: ["other"] }, ["other"], ["zk1.example"]],
    [{ name: "10.0.0.1", hosts: ["other"] }, [], ["10.0.0.1"]],
    [{ hosts: ["a", "ZK1.example"] }, ["zk1.example."], ["zk1.example.."]],
    [{ hosts: ["zk*k1"] }, ["zkk1", "zk-k1"], ["zk1", "ak-k1", "zk-k2"]],
    [{ hosts: ["fe80::1"] }, ["fe80::1%eth0"], ["fe80::2%eth0"]],
    [{ name: [["CN", "a"], ["CN", "b"], ["CN", "c"], ["O", "d"]] }, ["c"], ["a", "b", "d"]],
    [{ name: [["O", "a"]] }, [], ["a"]],
  ];
  for (const [spec, good, bad] of rows) {
    it(`${JSON.stringify(spec)} is for ${good} and not for ${bad}`, () => {
      const certificate = named(spec);
      for (const host of good) assert.ok(namesHost(certificate, host), host);
      for (const host of bad) assert.ok(!namesHost(certificate, host), host);
    });
  }

  it("are listed for the log, at most twenty", () => {
    assert.equal(hostsOf(named({ hosts: ["fe80::1:203"] })), "fe80:0:0:0:0:0:1:203");
    assert.equal(hostsOf(named({ hosts: Array(21).fill("a") })).split(", ").length, 20);
    assert.equal(hostsOf(named({ name: "zk1" })), "zk1");
    assert.equal(hostsOf(named({ name: [["O", "a"]] })), "nothing");
  });

  it("one of several expected names is enough; the error for a wrong one shows both sides", () => {
    const own = issue({ issuer: root, hosts: ["zk1", "10.0.0.1"] });
    accepts([own], { hosts: ["10.9.9.9", "zk1"] });
    const decision = decide([own], { hosts: ["10.9.9.9", "zk9"] });
    assert.equal(decision.kind, "other host");
    assert.match(decision.why, /is for zk1, 10\.0\.0\.1, not for 10\.9\.9\.9 or zk9/);
  });
});

describe("revocation", () => {
  const crlUrl = "http://127.0.0.1/root.crl";
  const own = issue({ issuer: root, crlUrl });
  const by = (list) => ({
    revocation: "lists",
    lists: new Map([[crlUrl, typeof list === "string" ? list : parseRevocationList(list)]]),
  });

  it("asks for the list that the certificate names", () => {
    const decision = decide([own], { revocation: "lists" });
    assert.deepEqual(decision, { kind: "proof wanted", urls: [crlUrl] });
    refuses([issue({ issuer: root })], /names no revocation list/, { revocation: "lists" });
  });

  it("takes only a name of the kind URI for the address of a list", () => {
    const hostName = extension("2.5.29.31", seq(seq(pointName(text(0x82, crlUrl)))));
    const odd = issue({ issuer: root, extensions: [hostName] });
    refuses([odd], /names no revocation list/, { revocation: "lists" });
  });

  it("follows the list, in DER or PEM", () => {
    const stranger = issue({ issuer: root, crlUrl });
    accepts([own], by(revoke(root, [stranger])));
    accepts([own], by(revoke(root, [])));
    refuses([own], /it is revoked/, by(revoke(root, [stranger, own])));
    const base64 = Buffer.from(revoke(root, [own])).toString("base64");
    const pem = `-----BEGIN X509 CRL-----\n${base64}\n-----END X509 CRL-----\n`;
    refuses([own], /it is revoked/, by(new TextEncoder().encode(pem)));
  });

  it("refuses a certificate if there is no valid list", () => {
    refuses([own], /cannot be had: connection refused/, by("connection refused"));
    refuses([own], /does not cover it/, by(revoke(other, [])));
    const forger = { ...other, name: root.name };
    refuses([own], /signature is not that of its issuer/, by(revoke(forger, [])));
    refuses([own], /out of date/, by(revoke(root, [], [-9, -2])));
  });

  it("refuses a certificate that one of its two lists revokes", () => {
    const urls = [crlUrl, "http://127.0.0.1/second.crl"];
    const points = seq(...urls.map((url) => seq(pointName(text(0x86, url)))));
    const twice = issue({ issuer: root, extensions: [extension("2.5.29.31", points)] });
    const [clear, revoking] = [[], [twice]].map((some) => parseRevocationList(revoke(root, some)));
    const byBoth = (...lists) => ({
      revocation: "lists",
      lists: new Map(urls.map((url, at) => [url, lists[at]])),
    });
    accepts([twice], byBoth("connection refused", clear));
    refuses([twice], /it is revoked$/, byBoth(clear, revoking));
    refuses([twice], /it is revoked$/, byBoth(revoking, clear));
  });

  it("takes a list for end users only for them, and one for authorities only for those", () => {
    const ca = issue({ name: "CA", isCa: true, issuer: root, crlUrl });
    const leaf = issue({ issuer: ca, crlUrl: "http://127.0.0.1/ca.crl" });
    const [USERS, AUTHORITIES] = [0x81, 0x82];
    const only = (issuer, tag) => {
      const extensions = [extension("2.5.29.28", seq(tlv(tag, [255])), true)];
      return parseRevocationList(revoke(issuer, [], undefined, { extensions }));
    };
    const scoped = (ofRoot, ofCa) => ({
      revocation: "lists",
      lists: new Map([[crlUrl, only(root, ofRoot)], ["http://127.0.0.1/ca.crl", only(ca, ofCa)]]),
    });
    accepts([leaf, ca], scoped(AUTHORITIES, USERS));
    refuses([leaf, ca], /CN=CA: its revocation list does not cover it/, scoped(USERS, USERS));
    refuses([leaf, ca], /CN=test: its revocation list does not/, scoped(AUTHORITIES, AUTHORITIES));
  });

  it("also checks the authorities of the chain", () => {
    const ca = issue({ name: "CA", isCa: true, issuer: root, crlUrl });
    const leaf = issue({ issuer: ca, crlUrl: "http://127.0.0.1/ca.crl" });
    const lists = new Map([
      [crlUrl, parseRevocationList(revoke(root, [ca]))],
      ["http://127.0.0.1/ca.crl", parseRevocationList(revoke(ca, []))],
    ]);
    refuses([leaf, ca], /its issuer CN=CA: it is revoked/, { revocation: "lists", lists });
  });
});

describe("the name of a certificate's owner", () => {
  // Each vector was seen from X500Principal.getName() of Java 17.
  const rows = [
    [
      [["DC", "org"], ["DC", "example"], ["0.9.2342.19200300.100.1.1", "u1"], ["CN", "Zoë"]],
      "CN=Zoë,UID=u1,DC=example,DC=org",
    ],
    [[["O", " lead"], ["CN", "a=b,c "]], "CN=a\\=b\\,c\\ ,O=\\ lead"],
    [[["C", "DE"], ["CN", "#5 <a>;b#"]], "CN=\\#5 \\<a\\>\\;b\\#,C=DE"],
    [[["CN", 'alice "x"'], ["2.5.4.4", "S"]], '2.5.4.4=#0c0153,CN=alice \\"x\\"'],
    [[["CN", "a\0\r"]], "CN=a\\00\\\r"],
  ];
  for (const [name, expected] of rows) {
    it(`is ${JSON.stringify(expected)}`, () => {
      assert.equal(parseCertificate(issue({ name }).der).name, expected);
    });
  }

  it("has the keywords of RFC 2253, and keeps a byte order mark", () => {
    const name = [["2.5.4.7", "a"], ["2.5.4.8", "b"], ["2.5.4.9", "c"], ["OU", "\ufeffd"]];
    assert.equal(parseCertificate(issue({ name }).der).name, "OU=\ufeffd,STREET=c,ST=b,L=a");
  });

  it("has a value that is not a string in hexadecimal", () => {
    assert.equal(subjectName(Der.only(replaced(root.name, [0, 0, 1], tlv(2, [7])))), "CN=#020107");
  });

  it("has every outer blank escaped", () => {
    assert.equal(parseCertificate(issue({ name: "  a b  " }).der).name, "CN=\\ \\ a b\\ \\ ");
  });

  it("has each blank once if it has nothing else", () => {
    assert.equal(parseCertificate(issue({ name: "  " }).der).name, "CN=\\ \\ ");
  });

  it("keeps the order of several attributes of one part", () => {
    const attribute = (id, value) => tlv(0x30, oid(id), tlv(0x0c, Buffer.from(value)));
    const set = tlv(
      0x31,
      attribute("2.5.4.3", "multi"),
      attribute("0.9.2342.19200300.100.1.1", "7"),
    );
    const name = tlv(0x30, tlv(0x31, attribute("2.5.4.10", "x")), set);
    assert.equal(subjectName(Der.only(name)), "CN=multi+UID=7,O=x");
  });
});

describe("times in certificates", () => {
  it("are read in both forms", () => {
    const time = (tag, text) =>
      new Der(tag, new TextEncoder().encode(text), new Uint8Array(0)).time;
    assert.equal(time(0x17, "491231235959Z"), Date.UTC(2049, 11, 31, 23, 59, 59));
    assert.equal(time(0x17, "500101000000Z"), Date.UTC(1950, 0, 1));
    for (let day = -20_000; day < 40_000; day += 37) {
      const text = new Date(day * DAY).toISOString().replace(/[-:T]|\.\d+/g, "");
      assert.equal(time(0x18, text), day * DAY);
    }
    assert.throws(() => time(0x17, "today"), /not a time/);
  });
});
