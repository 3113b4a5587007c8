// Asks the responder of an authority whether a certificate is revoked (OCSP, RFC 6960): writes the
// question, reads the signed answer, and decides whether the answer counts.
//
// Must agree with Java's OCSPResponse. As there, a question has no nonce: the dates in an answer
// limit how long it can be used again.

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { Fault } from "../../base/errors.ts";
import {
  type Certificate,
  hexOf,
  parseCertificate,
  parseSigned,
  Purpose,
  signatureProblem,
  type Signed,
} from "./certificate.ts";
import { contextTag, Der, derOf, Tag } from "./der.ts";
import { isCurrent, REVOKED } from "./revocation.ts";
import { comparableName } from "./subject_name.ts";

export interface OcspAnswer {
  readonly signed: Signed;
  /** Who says to have signed: `[1]` a name, or `[2]` the hash of a key. */
  readonly responderId: Der;
  /** In DER. The key of one of them may have signed the answer. */
  readonly certificates: readonly Uint8Array[];
  readonly states: readonly CertificateState[];
  readonly hasUnknownCritical: boolean;
}

interface CertificateState {
  /** Hashes and serial number, as in the question. */
  readonly id: string;
  readonly state: "good" | "revoked" | "unknown";
  readonly thisUpdate: number;
  /** After this time there is a newer answer. */
  readonly nextUpdate: number;
}

const SHA1 = "1.3.14.3.2.26";
const BASIC_ANSWER = "1.3.6.1.5.5.7.48.1.1";
/** Most certificates of one answer that are read. */
const CERTIFICATES_MAX = 3;
/** Words for the statuses of answers that have no content (RFC 6960, section 4.2.1). */
const REFUSALS: Readonly<Record<number, string>> = {
  1: "malformed request",
  2: "internal error",
  3: "try later",
  5: "signature required",
  6: "unauthorized",
};

const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();

const keyHash = ({ publicKey }: Certificate): Uint8Array =>
  sha1(publicKey.children(Tag.sequence)[1].bits);

/** The hashes and the number by which a responder knows a certificate. */
function idParts(certificate: Certificate, issuer: Certificate): Uint8Array[] {
  return [sha1(certificate.issuerDer), keyHash(issuer), Buffer.from(certificate.serial, "hex")];
}

/** The URL that asks about a certificate; null when it names no responder for HTTP. */
export function ocspQuestion(certificate: Certificate, issuer: Certificate): string | null {
  const responder = certificate.ocspUrls.find((url) => /^https?:/i.test(url));
  if (responder === undefined) return null;
  const [name, key, serial] = idParts(certificate, issuer);
  const sequence = (...parts: readonly Uint8Array[]): Uint8Array => derOf(Tag.sequence, ...parts);
  const algorithm = sequence(SHA1_OID, derOf(Tag.null));
  const id = sequence(
    algorithm,
    derOf(Tag.octetString, name),
    derOf(Tag.octetString, key),
    derOf(Tag.integer, serial),
  );
  const question = Buffer.from(sequence(sequence(sequence(sequence(id))))).toString("base64");
  return `${responder.replace(/\/$/, "")}/${encodeURIComponent(question)}`;
}

const SHA1_OID = derOf(Tag.oid, Uint8Array.from([0x2b, 14, 3, 2, 26]));

/** Whether bytes from the network are an answer of a responder, and not a revocation list. */
export const isOcspAnswer = (whole: Der): boolean => whole.children()[0]?.tag === Tag.enumerated;

/** Throws Fault "SHORT" for malformed answers and for those that say nothing about a certificate. */
export function parseOcspAnswer(whole: Der): OcspAnswer {
  const [status, content] = whole.children(Tag.sequence);
  const code = status.expect(Tag.enumerated).content[0];
  if (code !== 0 || content === undefined) {
    throw new Fault("SHORT", `the responder refuses: ${REFUSALS[code] ?? `status ${code}`}`);
  }
  const [kind, octets] = content.children()[0].children(Tag.sequence);
  if (kind.oid !== BASIC_ANSWER) throw new Fault("SHORT", `an unknown kind of answer ${kind.oid}`);
  const basic = Der.only(octets.octets);
  const signed = parseSigned(basic);
  const fields = signed.body.children(Tag.sequence);
  if (fields[0]?.tag === contextTag(0, true)) fields.shift(); // the version
  const [responderId, , states, extensions] = fields;
  const certificates = basic.children()[3]?.children()[0]?.children(Tag.sequence) ?? [];
  const entries = states.children(Tag.sequence).map((state) => state.children(Tag.sequence));
  const extensionLists = [extensions, ...entries.map((entry) => entry.find(isExtensions))];
  return {
    signed,
    responderId,
    certificates: certificates.slice(0, CERTIFICATES_MAX).map((one) => one.whole),
    states: entries.map(stateOf),
    hasUnknownCritical: extensionLists.some((list) =>
      list?.children()[0].children(Tag.sequence).some((one) => {
        const [, critical] = one.children(Tag.sequence);
        return critical.tag === Tag.boolean && critical.bool;
      })
    ),
  };
}

const isExtensions = ({ tag }: Der, at: number): boolean => at > 2 && tag === contextTag(1, true);

function stateOf([id, state, thisUpdate, ...rest]: readonly Der[]): CertificateState {
  const [algorithm, name, key, serial] = id.children(Tag.sequence);
  const isKnown = algorithm.children(Tag.sequence)[0].oid === SHA1;
  const next = rest.find(({ tag }) => tag === contextTag(0, true))?.children()[0];
  return {
    id: isKnown ? idText([name.octets, key.octets, serial.expect(Tag.integer).content]) : "",
    state: state.tag === contextTag(0, false)
      ? "good"
      : state.tag === contextTag(1, true)
      ? "revoked"
      : "unknown",
    thisUpdate: thisUpdate.time,
    nextUpdate: next?.time ?? thisUpdate.time,
  };
}

const idText = (parts: readonly Uint8Array[]): string => parts.map(hexOf).join(" ");

/** The signer who vouches for `certificate`, or why the answer does not allow it. */
export function judgeAnswer(
  certificate: Certificate,
  issuer: Certificate,
  answer: OcspAnswer,
  now: number,
): Certificate | string {
  const wanted = idText(idParts(certificate, issuer));
  const found = answer.states.filter(({ id }) => id === wanted);
  if (found.length === 0) return "its responder's answer is about another certificate";
  const isRevoked = found.some(({ state }) => state === "revoked");
  const signer = signerOf(answer, issuer, isRevoked ? "any" : "strong", now);
  const unusable = "its responder's answer is not usable";
  if (signer === undefined) {
    return `${unusable}: neither its issuer nor a responder of its issuer has signed it with SHA-256 or better`;
  }
  if (isRevoked) return REVOKED;
  if (!isNamed(signer, answer.responderId)) return `${unusable}: it names another signer`;
  if (
    signer !== issuer &&
    (signer.unknownCritical.length > 0 || signer.keyUsage?.digitalSignature === false)
  ) {
    return `${unusable}: the extensions of ${signer.name} do not let it sign`;
  }
  if (answer.hasUnknownCritical) return "its responder's answer has unknown critical extensions";
  if (
    !answer.states.every(({ thisUpdate, nextUpdate }) => isCurrent(thisUpdate, nextUpdate, now))
  ) {
    return "its responder's answer is out of date";
  }
  return found.every(({ state }) => state === "good") ? signer : "its responder does not know it";
}

/** The authority signs answers itself, or has issued a certificate for that purpose. */
function signerOf(
  { signed, certificates }: OcspAnswer,
  issuer: Certificate,
  hashes: "strong" | "any",
  now: number,
): Certificate | undefined {
  if (signatureProblem(signed, issuer.publicKey, hashes) === null) return issuer;
  return certificates.map(parseCertificate).find((signer) =>
    signer.purposes?.includes(Purpose.ocspSigning) === true && signer.issuer === issuer.subject &&
    now >= signer.notBefore && now <= signer.notAfter &&
    signatureProblem(signed, signer.publicKey, hashes) === null &&
    signatureProblem(signer.signed, issuer.publicKey, hashes) === null
  );
}

function isNamed(signer: Certificate, responderId: Der): boolean {
  const [value] = responderId.children();
  if (responderId.tag === contextTag(1, true)) return comparableName(value) === signer.subject;
  return [signer.keyId, hexOf(keyHash(signer))].includes(hexOf(value.octets));
}
