// Which revocation lists and OCSP answers count (tls-sasl.md 7). They are built here, and nothing is
// fetched. system/tls/ocsp_test.ts has the answers of OpenSSL.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { parseCertificate, Purpose } from "../../lib/server/tls/certificate.ts";
import { Der } from "../../lib/server/tls/der.ts";
import { isOcspAnswer, ocspQuestion, parseOcspAnswer } from "../../lib/server/tls/ocsp.ts";
import { isCurrent, parseRevocationList } from "../../lib/server/tls/revocation.ts";
import {
  extension,
  issue,
  keyUsage,
  ocspAnswer,
  ocspEntry,
  oid,
  pointName,
  replaced,
  revoke,
  seq,
  signed,
  text,
  tlv,
} from "../support/pki/certificates.ts";
import { accepts, decide, refuses, root } from "../support/pki/decisions.ts";

const [crlUrl, ocspUrl] = ["http://ca.invalid/list", "http://ca.invalid/ocsp"];
const own = issue({ issuer: root, crlUrl, ocspUrl });
const stranger = issue({ name: "stranger" });
const [ACCEPTED, REVOKED] = [/^accepted$/, /^the certificate of CN=test: it is revoked$/];
const CRITICAL = extension("1.2.3", tlv(5), true);
const listOf = (revoked, spec = {}) => parseRevocationList(revoke(root, revoked, spec.days, spec));
const answerOf = (spec) => parseOcspAnswer(Der.only(ocspAnswer(root, own, spec)));
const questionOf = ({ der }) => ocspQuestion(parseCertificate(der), parseCertificate(root.der));

it("the dates of a list or an answer have 15 minutes of tolerance", () => {
  const times = [-900_001, -900_000, 900_005, 900_006];
  assert.deepEqual(times.map((now) => isCurrent(0, 5, now)), [false, true, true, false]);
});

describe("a revocation list", () => {
  const by = (list) => ({ revocation: "lists", lists: new Map([[crlUrl, list]]) });
  const scoped = (...fields) =>
    by(listOf([], { extensions: [extension("2.5.29.28", seq(...fields), true)] }));
  const point = (...urls) => pointName(...urls.map((url) => text(0x86, url)));
  const naming = (...urls) =>
    issue({ issuer: root, extensions: [extension("2.5.29.31", seq(seq(point(...urls))))] });

  it("is asked for at the first three HTTP addresses", () => {
    const urls = ["ldap://a/http:", "HTTP://b", "https://c", "http://d", "http://e"];
    assert.deepEqual(decide([naming(...urls)], { revocation: "lists" }).urls, urls.slice(1, 4));
  });

  it("for a distribution point must share a name with the certificate's", () => {
    accepts([naming("ldap://a", crlUrl)], scoped(point("ldap://b", "ldap://a")));
    refuses([own], /does not cover it/, scoped(point("ldap://a")));
  });

  it("for some reasons, several issuers or attribute certificates covers nobody", () => {
    for (const field of [tlv(0x83, [0, 0x40]), tlv(0x84, [255]), tlv(0x85, [255])]) {
      refuses([own], /does not cover it/, scoped(point(crlUrl), field));
    }
    accepts([own], scoped(tlv(0x82, [0]), tlv(0x84, [0]), tlv(0x85, [0])));
  });

  it("admits nobody with SHA-1, an unknown critical extension or no end", () => {
    refuses([own], /too weak/, by(listOf([], { hash: "sha1" })));
    refuses([own], REVOKED, by(listOf([own], { hash: "sha1" })));
    refuses([own], /does not cover it/, by(listOf([], { extensions: [CRITICAL] })));
    refuses([own], /does not say when it ends/, by(listOf([stranger], { days: [-1] })));
  });

  it("needs an issuer whose key may sign lists", () => {
    const usedFor = (bits) => ({
      ...by(listOf([])),
      anchors: [issue({ name: "Root", isCa: true, keyOf: root, extensions: [keyUsage(bits)] })],
    });
    accepts([own], usedFor(0x06));
    refuses([own], /may not sign revocation lists/, usedFor(0x04));
  });

  it("may have version 1, and end after 2049", () => {
    const [body] = Der.only(revoke(root, [])).children();
    const changed = replaced(replaced(body.whole, [4], text(0x18, "21500101000000Z")), [0]);
    accepts([own], by(parseRevocationList(signed(changed, root))));
  });

  it("is told apart from other content", () => {
    const wholes = [revoke(root, []), seq(), ocspAnswer(root, own)].map(Der.only);
    assert.deepEqual(wholes.map(isOcspAnswer), [false, false, true]);
    refuses([own], /there is no revocation list at/, by(answerOf()));
    for (const bytes of [Buffer.from(own.pem), signed(seq(), root)]) {
      assert.throws(() => parseRevocationList(bytes), { code: "SHORT" });
    }
  });
});

describe("an OCSP answer", () => {
  const question = questionOf(own);
  /** The reason for a refusal, the URLs that are wanted, or "accepted". */
  function outcome(answer, proofs = {}, now = Date.now()) {
    const lists = new Map(Object.entries({ [question]: answer, [crlUrl]: "down", ...proofs }));
    const { why, urls, kind } = decide([own], { revocation: "responder", lists, now });
    return why ?? urls ?? kind;
  }
  const responder = (spec) =>
    issue({ name: "responder", issuer: root, purposes: [Purpose.ocspSigning], ...spec });
  const signer = responder();
  const entry = (spec) => ocspEntry(root, own, spec);
  const HARMLESS = [extension("1.2.4", tlv(5)), seq(oid("1.2.5"), tlv(1, [0]), tlv(4))];
  const [UNSIGNED, UNFIT] = [/neither its issuer nor a responder/, /do not let it sign/];

  const rows = [
    ["that states its version", { hasVersion: true }, ACCEPTED],
    ["about another certificate", { entries: [ocspEntry(root, stranger)] }, /about another/],
    ["about another issuer", { entries: [ocspEntry(stranger, own)] }, /about another/],
    ["with another hash", { entries: [replaced(entry(), [0, 0, 0], oid("1.2"))] }, /about another/],
    ["that is good and revoked", { entries: [entry(), entry({ state: "revoked" })] }, REVOKED],
    ["that is good and unknown", { entries: [entry(), entry({ state: "unknown" })] }, /not know/],
    ["with an old entry", { entries: [entry(), entry({ days: [-9, -2] })] }, /out of date/],
    ["of now without an end", { entries: [entry({ days: [0], extensions: HARMLESS })] }, ACCEPTED],
    ["of yesterday without an end", { days: [-1] }, /out of date/],
    ["with a critical extension", { extensions: [...HARMLESS, CRITICAL] }, /unknown critical/],
    ["with a critical entry", { entries: [entry({ extensions: [CRITICAL] })] }, /unknown critical/],
    ["that is good with SHA-1", { hash: "sha1" }, UNSIGNED],
    ["that revokes with SHA-1", { hash: "sha1", state: "revoked" }, REVOKED],
    ["that names its signer by key", { isNamedByKey: true }, ACCEPTED],
    ["that names another key", { named: stranger, isNamedByKey: true }, /another signer/],
    ["that names another signer", { named: stranger }, /another signer/],
    ["of a stranger", { signer: stranger }, UNSIGNED],
    ["of a stranger who attaches nothing", { signer: stranger, attached: [] }, UNSIGNED],
    ["without its responder's key", { signer: { ...signer, key: stranger.key } }, UNSIGNED],
    ["of its third certificate", { signer, attached: [own, own, signer] }, ACCEPTED],
    ["of its fourth certificate", { signer, attached: [own, own, own, signer] }, UNSIGNED],
    ...[
      ["that is forged", { isForged: true }, UNSIGNED],
      ["for any purpose", { purposes: [Purpose.any] }, UNSIGNED],
      ["that names another issuer", { issuer: { ...root, name: stranger.name } }, UNSIGNED],
      ["that may sign", { extensions: [keyUsage(0x80)] }, ACCEPTED],
      ["that may only encrypt", { extensions: [keyUsage(0x20)] }, UNFIT],
      ["with a critical extension", { extensions: [CRITICAL] }, UNFIT],
    ].map((
      [kind, spec, result],
    ) => [`of a responder ${kind}`, { signer: responder(spec) }, result]),
  ];
  for (const [kind, spec, expected] of rows) {
    it(`${kind} ${expected === ACCEPTED ? "admits" : "does not admit"}`, () => {
      assert.match(outcome(answerOf(spec)), expected);
    });
  }

  it("of the issuer needs no list, and no key usage for signatures", () => {
    const ca = issue({ name: "Root", isCa: true, keyOf: root, extensions: [keyUsage(0x06)] });
    const lists = new Map([[question, answerOf()]]);
    accepts([own], { revocation: "responder", anchors: [ca], lists });
  });

  it("counts from the first to the last moment of its responder's certificate", () => {
    const signer = responder({ days: [-0.5, 0.5] });
    const { notBefore, notAfter } = parseCertificate(signer.der);
    const at = (now) => outcome(answerOf({ signer }), {}, now);
    for (const now of [notBefore, notAfter]) assert.match(at(now), ACCEPTED);
    for (const now of [notBefore - 1, notAfter + 1]) assert.match(at(now), UNSIGNED);
  });

  it("needs the list that its responder names, and else looks at the certificate's", () => {
    const url = "http://ca.invalid/responders";
    const listed = answerOf({ signer: responder({ crlUrl: url }) });
    assert.deepEqual(outcome(listed), [url]);
    assert.match(outcome(listed, { [url]: "down" }), /CN=responder: .* cannot be had/);
    const by = (list) => outcome(answerOf({ signer }), { [crlUrl]: list });
    assert.deepEqual(by(undefined), [crlUrl]);
    assert.match(by(listOf([own])), ACCEPTED);
    assert.match(by(listOf([own, signer])), REVOKED);
  });

  it("leaves the decision to the list if it is missing, unreadable or of the wrong kind", () => {
    const unreadable = answerOf({ signer, attached: [{ der: seq() }] });
    assert.match(outcome(unreadable), /answer cannot be read/);
    assert.match(outcome(unreadable, { [crlUrl]: listOf([]) }), ACCEPTED);
    assert.match(outcome("down", { [crlUrl]: listOf([]) }), ACCEPTED);
    assert.match(outcome("down", { [crlUrl]: listOf([own]) }), REVOKED);
    refuses([issue({ issuer: root })], /names no responder/, { revocation: "responder" });
    assert.match(outcome(listOf([])), /responder sends a revocation list; .* cannot be had/);
  });

  it("is not read if it has an error status, no content or an unknown kind", () => {
    const good = ocspAnswer(root, own);
    const rows = [
      [seq(tlv(0x0a, [6])), /refuses: unauthorized/],
      [replaced(good, [0], tlv(0x0a, [3])), /refuses: try later/],
      [replaced(good, [1]), /refuses: status 0/],
      [replaced(good, [1, 0, 0], oid("1.2.3")), /unknown kind of answer 1.2.3/],
    ];
    for (const [bytes, message] of rows) {
      assert.throws(() => parseOcspAnswer(Der.only(bytes)), { code: "SHORT", message });
    }
  });

  it("is asked for over HTTP only, in the URL of RFC 6960, appendix A.1", () => {
    const about = issue({ issuer: root, ocspUrl: "https://ca.invalid/" });
    const [id] = Der.only(ocspEntry(root, about)).children();
    const request = Buffer.from(seq(seq(seq(seq(id.whole))))).toString("base64");
    assert.equal(questionOf(about), `https://ca.invalid/${encodeURIComponent(request)}`);
    assert.equal(questionOf(issue({ ocspUrl: "ldap://a/http:" })), null);
    assert.deepEqual(outcome(undefined), [question]);
  });
});
