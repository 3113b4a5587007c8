// The ways in which a case of the TLS differential test departs from a good client. That client shows
// a `leaf` and its issuer `middle`, and `root` is in the trust store. tls_cases.ts builds the cases.

import { Purpose } from "../../../lib/server/tls/certificate.ts";
import { extension, issue, oid, pointName, seq, text, tlv } from "../pki/certificates.ts";
import { looseForms } from "../pki/loose_forms.ts";

/** The first cells of the table in security.md, for the cases that zkpeer alone refuses. */
export const Row = {
  form: "on Deno: a certificate of version 1 or 2, or not in strict DER",
  shortKey: "on Deno: an RSA key below 2048 bits",
  critical: "on Deno: critical certificate policies",
  keyId: "on Node: a wrong authority key identifier",
  sha1: "a signature with SHA-1",
  pinned: "a faulty certificate that is itself in the trust store",
  anchor: "a trusted certificate that may not issue the chain",
  constraints: "name or policy constraints below the trust store",
  malformed: "a malformed standard extension, or bytes after a certificate",
  responder: "an OCSP responder whose own certificate is revoked or unfit",
};

const MINUTE = 1 / 1440;
const rsa = issue({ keyType: "rsa" });
const rsa1024 = issue({ keyType: "rsa1024" });
const stranger = issue({ name: "stranger" });
const has = (id, value, isCritical = false) => ({ extensions: [extension(id, value, isCritical)] });
const usage = (bits) => has("2.5.29.15", tlv(3, [0, bits]), true);
const policy = (...qualifiers) => has("2.5.29.32", seq(seq(oid("1.2.3"), ...qualifiers)), true);
const onlyNames = (name) => has("2.5.29.30", seq(tlv(0xa0, seq(text(0x82, name)))), true);
const partition = (...fields) => has("2.5.29.28", seq(...fields), true);
const PRIVATE = has("1.2.3.4", new TextEncoder().encode("plain text"));
const CRITICAL = has("1.2.3.5", tlv(5), true);
const LOOSE = seq(oid("2.5.29.15"), tlv(1, [1]), tlv(4, tlv(3, [7, 0x80])));
const CONDITIONS = seq(seq(oid("1.3.6.1.5.5.7.2.1"), text(0x16, "terms")));
const EXPIRED = { days: [-9, -2] };
const first = (change) => ([leaf, ...rest]) => [change(leaf), ...rest];

/** Traits that each certificate of the chain may have. */
const ANYWHERE = {
  "has expired": EXPIRED,
  "is not valid yet": { days: [2, 9] },
  "has a forged signature": { isForged: true },
  "has an RSA key": { keyOf: rsa },
  "has an RSA key of 1020 bits": { keyOf: issue({ keyType: "rsa1020" }) },
  "has a P-384 key": { keyType: "p384" },
  "has a private extension": PRIVATE,
  "has an unknown critical extension": CRITICAL,
  "is for servers only": { purposes: [Purpose.server] },
};

export const CHAIN_TRAITS = {
  ...Object.fromEntries(
    ["leaf", "middle", "root"].flatMap((part) =>
      Object.entries(ANYWHERE).map(([name, spec]) => [`${part} ${name}`, { [part]: spec }])
    ),
  ),
  "no key": { lacksKey: true },
  "version 1": { leaf: { version: 1 }, row: Row.form },
  "version 2": { leaf: { version: 2 }, row: Row.form },
  "version 1, no key": { leaf: { version: 1 }, lacksKey: true },
  "version 2, trusted, no key": { leaf: { version: 2 }, trusts: "leaf", lacksKey: true },
  "a loose flag": { leaf: { extensions: [LOOSE] }, row: Row.form },
  "a long length": { send: first((der) => looseForms(der)[0]), row: Row.form },
  "bytes after the end": { send: first((der) => looseForms(der)[1]), row: Row.malformed },
  "leaf has an RSA key of 1024 bits": { leaf: { keyOf: rsa1024 }, row: Row.shortKey },
  "leaf is signed with SHA-1": { leaf: { hash: "sha1" }, middle: { keyOf: rsa }, row: Row.sha1 },
  "leaf is an authority": { leaf: { isCa: true } },
  "leaf is for any purpose": { leaf: { purposes: [Purpose.any] } },
  "leaf may only encrypt": { leaf: usage(0x20) },
  "leaf is a Netscape server": { leaf: has("2.16.840.1.113730.1.1", tlv(3, [6, 0x40])) },
  "leaf is a Netscape client": { leaf: has("2.16.840.1.113730.1.1", tlv(3, [7, 0x80])) },
  "leaf has no subject": { leaf: { name: [] } },
  "leaf has an extension twice": {
    leaf: { extensions: [...PRIVATE.extensions, ...PRIVATE.extensions] },
  },
  "leaf has a critical policy": { leaf: policy(), row: Row.critical },
  "leaf has a critical policy with conditions": { leaf: policy(CONDITIONS), row: Row.constraints },
  "leaf has such a policy from a trusted issuer": {
    leaf: policy(CONDITIONS),
    trusts: "middle",
    row: Row.constraints,
  },
  "leaf has malformed names": { leaf: has("2.5.29.17", tlv(5)), row: Row.malformed },
  "middle has an Ed25519 key": { middle: { keyType: "ed25519" } },
  "middle has an RSA key of 1024 bits": { middle: { keyOf: rsa1024 } },
  "middle is not an authority": { middle: { isCa: false }, rowIfTrusted: Row.anchor },
  "middle may not sign certificates": { middle: usage(0x82), rowIfTrusted: Row.anchor },
  "middle may not sign lists": { middle: usage(0x84), rowIfTrusted: Row.anchor },
  "middle has version 1": { middle: { version: 1 } },
  "middle allows no authority below it": { middle: { pathLength: 0 } },
  "middle allows the name": {
    middle: onlyNames("a.test"),
    leaf: { hosts: ["a.test"] },
    row: Row.constraints,
  },
  "middle forbids the name": { middle: onlyNames("b.test"), leaf: { hosts: ["a.test"] } },
  "middle demands a policy": {
    middle: has("2.5.29.36", seq(tlv(0x80, [0]))),
    row: Row.constraints,
  },
  "middle names another key of root": {
    middle: has("2.5.29.35", seq(tlv(0x80, [1]))),
    root: has("2.5.29.14", tlv(4, [2])),
  },
  "root has version 1": { root: { version: 1 } },
  "root is not an authority": { root: { isCa: false }, row: Row.anchor },
  "root allows no authority below it": { root: { pathLength: 0 }, row: Row.anchor },
  "nothing is sent": { send: () => [] },
  "middle is not sent": { send: ([leaf]) => [leaf] },
  "root is sent before middle": {
    send: ([leaf, middle], root) => [leaf, root, middle],
    isUnordered: true,
  },
  "a stranger is sent too": { send: (chain) => [...chain, stranger.der] },
  "something that is not a certificate is sent too": { send: (chain) => [...chain, seq(tlv(5))] },
  "nothing is trusted": { trusts: null },
  "middle is trusted": { trusts: "middle" },
  "leaf is trusted": { trusts: "leaf" },
  "leaf is trusted and has expired": { trusts: "leaf", leaf: EXPIRED, row: Row.pinned },
  "root is a key entry": { trusts: "root", isKeyEntry: true },
  "leaf is a key entry": { trusts: "leaf", isKeyEntry: true },
};

/** With these the responder is down, unless another trait gives it an answer. */
export const LIST_TRAITS = {
  "the list is clear": { list: {} },
  "the list revokes": { list: { revokes: "leaf" } },
  "middle is revoked": { isMiddleRevoked: true },
  "the list is missing": { list: { isMissing: true } },
  "the list is forged": { list: { isForged: true } },
  "the list has no end": { list: { days: [-1] } },
  "the list begins in 5 minutes": { list: { days: [5 * MINUTE, 1] } },
  "the list begins in 30 minutes": { list: { days: [30 * MINUTE, 1] } },
  "the list ended 2 minutes ago": { list: { days: [-1, -2 * MINUTE] } },
  "the list ended 20 minutes ago": { list: { days: [-1, -20 * MINUTE] } },
  "the list has moved": { list: { movedTo: "moved" } },
  "the list redirects to itself": { list: { movedTo: "list" } },
  "the list is signed with SHA-1": {
    list: { hash: "sha1" },
    middle: { keyOf: rsa },
    row: Row.sha1,
  },
  "the list has an unknown critical extension": { list: CRITICAL },
  "the list is for its URL": { list: { namesItself: true } },
  "the list is for another URL": { list: partition(pointName(text(0x86, "http://127.0.0.1/x"))) },
  "the list is for a directory name": { list: partition(pointName(tlv(0xa4, stranger.name))) },
  "the list is for users": { list: partition(tlv(0x81, [255])) },
  "the list is for authorities": { list: partition(tlv(0x82, [255])) },
  "the list is for one reason": { list: partition(tlv(0x83, [6, 0x40])) },
};

/** The list revokes, so the client gets in only if the answer counts. */
const good = (answer, more = {}) => ({ answer, list: { revokes: "leaf" }, ...more });
const delegated = (responder, more = {}) => good({}, { responder, ...more });
const BOTH_REVOKED = { list: { revokes: "both" } };

export const ANSWER_TRAITS = {
  "the answer is good": good({}),
  "the answer is unknown": good({ state: "unknown" }),
  "the answer revokes": { answer: { state: "revoked" } },
  "the answer revokes with SHA-1 and RSA": {
    answer: { state: "revoked", hash: "sha1" },
    middle: { keyOf: rsa },
  },
  "the answer revokes with SHA-1 and ECDSA": { answer: { state: "revoked", hash: "sha1" } },
  "the answer is good with SHA-1": good(
    { hash: "sha1" },
    { middle: { keyOf: rsa }, row: Row.sha1 },
  ),
  "the answer is old": good(EXPIRED),
  "the answer is new and has no end": good({ days: [0] }),
  "the answer is a day old and has no end": good({ days: [-1] }),
  "the answer names its signer by key": good({ isNamedByKey: true }),
  "the answer names another signer": good({ named: stranger }),
  "the answer has an unknown critical extension": good(CRITICAL),
  "a responder signs": delegated({}),
  "the responder has expired": delegated(EXPIRED),
  "the responder is forged": delegated({ isForged: true }),
  "the responder has another purpose": delegated({ purposes: [Purpose.client] }),
  "the responder may only encrypt": delegated(usage(0x20), { row: Row.responder }),
  "the responder is revoked": delegated({}, { ...BOTH_REVOKED, row: Row.responder }),
  "the responder is revoked but needs no check": delegated(
    has("1.3.6.1.5.5.7.48.1.5", tlv(5)),
    BOTH_REVOKED,
  ),
};
