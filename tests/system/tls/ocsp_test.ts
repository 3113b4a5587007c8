// Whether answers of `openssl ocsp` are understood, and which of them count.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { RevocationProofs } from "../../../lib/host/tls/revocation_proofs.ts";
import { parseCertificate, Purpose } from "../../../lib/server/tls/certificate.ts";
import { decideChain } from "../../../lib/server/tls/chain.ts";
import { ocspQuestion } from "../../../lib/server/tls/ocsp.ts";
import { parseRevocationList } from "../../../lib/server/tls/revocation.ts";
import { extension, issue, revoke, tlv } from "../../support/pki/certificates.ts";
import { OcspResponder } from "../../support/pki/ocsp_responder.ts";
import { lacking } from "../../support/programs.ts";

const HOUR = 3_600_000;
const root = issue({ name: "Root", isCa: true });
const other = issue({ name: "Other", isCa: true });
let responder = null;

before(async () => void (responder = await OcspResponder.open(root)));
after(() => responder.close());

/** Decides about a chain with what its URLs return, and with `lists`. */
async function decide(shown, { now = Date.now(), lists = new Map(), ...state } = {}) {
  const known = { signer: root, good: [], revoked: [], isSilent: false };
  responder.state = { ...known, ...state };
  const proofs = new RevocationProofs();
  const rules = {
    anchors: [parseCertificate(root.der)],
    side: "client",
    isOptional: false,
    revocation: "responder",
    hosts: null,
  };
  const chain = shown.map(({ der }) => der);
  for (;;) {
    const all = { get: (url) => lists.get(url) ?? proofs.get(url) };
    const decision = decideChain(chain, rules, now, all);
    if (decision.kind !== "proof wanted") return decision.why ?? decision.kind;
    for (const url of decision.urls) assert.ok(url.startsWith(responder.url), url);
    await new Promise((done) => proofs.fetch(decision.urls, () => done(null)));
  }
}

describe("a responder", { skip: lacking("openssl") }, () => {
  it("tells whether a certificate is revoked, for every kind of key", async () => {
    for (const keyType of ["ec", "rsa"]) {
      const own = issue({ issuer: root, keyType, ocspUrl: responder.url });
      assert.equal(await decide([own], { good: [own] }), "accepted");
      assert.match(await decide([own], { revoked: [own] }), /CN=test: it is revoked$/);
      assert.match(await decide([own]), /its responder does not know it/);
    }
  });

  it("is asked about the authorities of a chain as well", async () => {
    const ca = issue({ name: "CA", isCa: true, issuer: root, ocspUrl: responder.url });
    const crlUrl = "http://127.0.0.1/ca.crl";
    const lists = new Map([[crlUrl, parseRevocationList(revoke(ca, []))]]);
    const chain = [issue({ issuer: ca, crlUrl }), ca];
    assert.equal(await decide(chain, { lists, good: [ca] }), "accepted");
    assert.match(await decide(chain, { lists, revoked: [ca] }), /issuer CN=CA: it is revoked/);
  });

  it("may sign with a certificate that its authority issued for that purpose", async () => {
    const own = issue({ issuer: root, ocspUrl: responder.url });
    const signing = { name: "responder", issuer: root, purposes: [Purpose.ocspSigning] };
    assert.equal(await decide([own], { good: [own], signer: issue(signing) }), "accepted");
    const bad = [
      issue({ ...signing, purposes: [Purpose.server, Purpose.any] }),
      issue({ ...signing, issuer: other }),
      issue({ ...signing, issuer: { ...other, name: root.name } }),
      issue({ ...signing, days: [-9, -2] }),
      other,
    ];
    for (const signer of bad) {
      const why = await decide([own], { good: [own], signer });
      assert.match(why, /not usable: neither its issuer nor a responder of its issuer/);
    }
  });

  it("does not count if its own certificate is revoked, unless that needs no check", async () => {
    const crlUrl = "http://127.0.0.1/root.crl";
    const own = issue({ issuer: root, ocspUrl: responder.url });
    const signing = { name: "responder", issuer: root, purposes: [Purpose.ocspSigning], crlUrl };
    const signedBy = (signer, revoked) => {
      const lists = new Map([[crlUrl, parseRevocationList(revoke(root, revoked))]]);
      return decide([own], { good: [own], signer, lists });
    };
    const signer = issue(signing);
    assert.equal(await signedBy(signer, []), "accepted");
    assert.match(await signedBy(signer, [signer]), /its responder CN=responder: it is revoked/);
    const exempt = issue({ ...signing, extensions: [extension("1.3.6.1.5.5.7.48.1.5", tlv(5))] });
    assert.equal(await signedBy(exempt, [exempt]), "accepted");
  });

  it("counts until its answer is out of date, give or take a quarter of an hour", async () => {
    const own = issue({ issuer: root, ocspUrl: responder.url });
    const at = (hours) => decide([own], { good: [own], now: Date.now() + hours * HOUR });
    assert.equal(await at(24.2), "accepted");
    assert.match(await at(24.3), /its responder's answer is out of date/);
    assert.equal(await at(-0.2), "accepted");
    assert.match(await at(-0.3), /its responder's answer is out of date/);
  });

  it("that does not tell leaves the decision to the revocation list", async () => {
    const crlUrl = "http://127.0.0.1/root.crl";
    const own = issue({ issuer: root, crlUrl, ocspUrl: responder.url });
    const by = (revoked) => ({
      hangsUp: true,
      lists: new Map([[crlUrl, parseRevocationList(revoke(root, revoked))]]),
    });
    assert.equal(await decide([own], by([])), "accepted");
    assert.match(await decide([own], by([own])), /CN=test: it is revoked$/);
    const alone = issue({ issuer: root, ocspUrl: responder.url });
    assert.match(await decide([alone], by([])), /cannot be asked: .*; it names no revocation list/);
    const nowhere = issue({ issuer: root });
    assert.match(await decide([nowhere]), /names no responder .*; it names no revocation list/);
  });

  it("that goes down is not represented by its old answer", async () => {
    const gone = await OcspResponder.open(root);
    const own = issue({ issuer: root, ocspUrl: gone.url });
    gone.state = { signer: root, good: [own], revoked: [], isSilent: false };
    const url = ocspQuestion(parseCertificate(own.der), parseCertificate(root.der));
    const proofs = new RevocationProofs();
    const fetched = () => new Promise((done) => proofs.fetch([url], () => done(proofs.get(url))));
    const answer = await fetched();
    gone.close();
    assert.equal(answer.states[0].state, "good");
    assert.match(await fetched(), /ECONNRE/);
  });

  it("that knows it as revoked is believed, whatever the revocation list says", async () => {
    const crlUrl = "http://127.0.0.1/root.crl";
    const own = issue({ issuer: root, crlUrl, ocspUrl: responder.url });
    const lists = new Map([[crlUrl, parseRevocationList(revoke(root, []))]]);
    assert.match(await decide([own], { lists, revoked: [own] }), /it is revoked$/);
  });
});
