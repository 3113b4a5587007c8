// Decides whether the certificate of the other side of a TLS link is accepted. Every runtime uses
// this code, because the runtimes' own checks differ (tls-sasl.md 9). The runtime proves that the
// other side holds the key of the first certificate; strict_form.ts says when Deno does not.
//
// Must agree with Java's PKIX checks: every certificate of a trust store is an anchor, whether it is
// a root or not.

import { equals } from "@std/bytes";
import {
  type Certificate,
  type CrlPoint,
  keyWeakness,
  parseCertificate,
  type Side,
  signatureProblem,
  useProblem,
} from "./certificate.ts";
import { hostsOf, namesHost } from "./host_names.ts";
import { judgeAnswer, type OcspAnswer, ocspQuestion } from "./ocsp.ts";
import { type RevocationList, revocationProblem, REVOKED } from "./revocation.ts";
import { formProblem, STRICT_FORM_HINT } from "./strict_form.ts";

/** Who is asked whether a certificate is revoked: nobody, its lists, or first its responder. */
export type RevocationCheck = "none" | "lists" | "responder";

export interface ChainRules {
  readonly anchors: readonly Certificate[];
  /** Whether the other side accepted the connection or dialled. */
  readonly side: Side;
  /** Whether the runtime proves the key only for version 3 certificates in strict DER. */
  readonly needsStrictForm: boolean;
  /** Whether a side without a certificate is accepted. A wrong certificate never is. */
  readonly isOptional: boolean;
  readonly revocation: RevocationCheck;
  /** Names and addresses of the other side, of which one must be in its certificate; null: any. */
  readonly hosts: readonly string[] | null;
}

export type Decision =
  /** `certificate` is null for a side that showed none and did not have to. */
  | { readonly kind: "accepted"; readonly certificate: Certificate | null }
  | { readonly kind: "refused"; readonly why: string }
  /** Only the names are wrong; the caller may know one more name. */
  | { readonly kind: "other host"; readonly why: string }
  /** Ask again with what these URLs return: revocation lists and answers of responders. */
  | { readonly kind: "proof wanted"; readonly urls: readonly string[] };

/** What a URL has returned, or why it returned nothing useful. */
export type Proof = RevocationList | OcspAnswer | string;
export type Proofs = Pick<ReadonlyMap<string, Proof>, "get">;

const NO_PROOFS: Proofs = new Map();
const PATH_MAX = 10;
/** Most lists fetched for one certificate. */
const LISTS_MAX = 3;
/** Most signatures checked for one chain, because the other side chooses its length. */
const SIGNATURES_MAX = 30;

const refused = (why: string): Decision => ({ kind: "refused", why });

/** `shown` are the certificates of the other side in DER, its own first. */
export function decideChain(
  shown: readonly Uint8Array[],
  rules: ChainRules,
  now: number,
  proofs: Proofs = NO_PROOFS,
): Decision {
  if (shown.length === 0) {
    if (rules.isOptional) return { kind: "accepted", certificate: null };
    // Clients such as Java's leave out a certificate that our trust store cannot have issued.
    const hint = "it may have none of an authority in our trust store";
    return refused(`the ${rules.side} shows no certificate; ${hint}`);
  }
  try {
    return decideParsed(shown.slice(0, PATH_MAX).map(parseCertificate), rules, now, proofs);
  } catch (error) {
    // The other side chose these bytes. If they are invalid, only its own connection is closed.
    return refused(`a certificate cannot be read: ${(error as Error).message}`);
  }
}

function decideParsed(
  chain: readonly Certificate[],
  rules: ChainRules,
  now: number,
  proofs: Proofs,
): Decision {
  const [leaf] = chain;
  const of = `the certificate of ${leaf.name || "nobody"}`;
  const problem = ownProblem(leaf, rules, now);
  if (problem !== null) return refused(`${of}: ${problem}`);
  const search = new PathSearch(chain, rules.anchors, now);
  const path = search.from(leaf);
  if (path === null) return refused(`${of}: ${search.problem}`);
  if (rules.revocation !== "none") {
    const outcome = checkRevocation(path, rules.revocation, proofs, now);
    if (typeof outcome === "string") return refused(`${of}: ${outcome}`);
    if (outcome.length > 0) return { kind: "proof wanted", urls: outcome };
  }
  const { hosts } = rules;
  if (hosts !== null && !hosts.some((host) => namesHost(leaf, host))) {
    const why = `${of} is for ${hostsOf(leaf)}, not for ${hosts.join(" or ")}`;
    return { kind: "other host", why };
  }
  return { kind: "accepted", certificate: leaf };
}

function ownProblem(leaf: Certificate, rules: ChainRules, now: number): string | null {
  const form = rules.needsStrictForm ? formProblem(leaf) : null;
  if (form !== null) {
    return `${form}, so Deno does not prove that the ${rules.side} holds its key; ${STRICT_FORM_HINT}`;
  }
  const weakness = keyWeakness(leaf.publicKey);
  if (weakness !== null) return `its ${weakness}`;
  return useProblem(leaf, rules.side) ?? commonProblem(leaf, now);
}

function commonProblem(certificate: Certificate, now: number): string | null {
  const { unknownCritical } = certificate;
  if (now > certificate.notAfter) return `it expired on ${certificate.lastDay}`;
  if (now < certificate.notBefore) return `it is not valid before ${certificate.firstDay}`;
  if (certificate.demandsPolicy) {
    return "it demands a certificate policy, and this version cannot check which";
  }
  if (unknownCritical.length === 0) return null;
  return `it has critical extensions that are not understood: ${unknownCritical.join(", ")}`;
}

/** A path from a certificate to an anchor, over what the other side sent. */
class PathSearch {
  problem = "";
  readonly #sent: readonly Certificate[];
  readonly #anchors: readonly Certificate[];
  readonly #now: number;
  #signatures = 0;

  constructor(sent: readonly Certificate[], anchors: readonly Certificate[], now: number) {
    this.#sent = sent;
    this.#anchors = anchors;
    this.#now = now;
  }

  /** `certificate` first, the anchor last; null with {@link problem} when there is no path. */
  from(certificate: Certificate, below: readonly Certificate[] = []): Certificate[] | null {
    const path = [...below, certificate];
    if (this.#anchors.some(({ der }) => equals(der, certificate.der))) return path;
    for (const anchor of this.#anchors) {
      // An anchor counts by its name and key. Its own dates and issuer do not matter.
      if (!this.#hasIssued(anchor, path)) continue;
      const { issuerKeyId } = certificate;
      if (issuerKeyId !== null && anchor.keyId !== null && issuerKeyId !== anchor.keyId) {
        this.problem = `it names another key identifier than its issuer ${anchor.name} has`;
        continue;
      }
      // Certificates of version 1 do not say whether they are a CA's.
      if (anchor.version < 3 || this.#mayIssue(anchor, path)) return [...path, anchor];
    }
    for (const issuer of this.#sent) {
      if (path.includes(issuer) || !this.#hasIssued(issuer, path)) continue;
      if (!this.#mayIssue(issuer, path)) continue;
      // As in Java, the limits of an anchor do not count.
      const problem = issuer.limitsNames
        ? "it may issue only some names, and this version cannot check which"
        : commonProblem(issuer, this.#now);
      if (problem !== null) {
        this.problem = `its issuer ${issuer.name}: ${problem}`;
        continue;
      }
      const found = this.from(issuer, path);
      if (found !== null) return found;
    }
    this.problem ||= "no certificate of the trust store has issued it or its issuers";
    return null;
  }

  #hasIssued(issuer: Certificate, path: readonly Certificate[]): boolean {
    const certificate = path[path.length - 1];
    if (certificate.issuer === "" || issuer.subject !== certificate.issuer) return false;
    this.#signatures += 1;
    const problem = this.#signatures > SIGNATURES_MAX
      ? "its chain has too many certificates"
      : signatureProblem(certificate.signed, issuer.publicKey);
    if (problem !== null) this.problem = problem;
    return problem === null;
  }

  #mayIssue(issuer: Certificate, below: readonly Certificate[]): boolean {
    const { isCa, keyUsage, pathLength } = issuer;
    // An authority that certifies its own next key adds no level (RFC 5280, section 6.1.4).
    const levels = below.slice(1).filter((one) => one.subject !== one.issuer).length;
    if (!isCa || keyUsage?.keyCertSign === false) {
      this.problem = `its issuer ${issuer.name} is not a certificate authority`;
    } else if (pathLength !== null && levels > pathLength) {
      this.problem = `its issuer ${issuer.name} allows only ${pathLength} authorities below itself`;
    } else return true;
    return false;
  }
}

/** The reason for a refusal, or URLs whose content is missing; none when nothing is revoked. */
function checkRevocation(
  path: readonly Certificate[],
  check: RevocationCheck,
  proofs: Proofs,
  now: number,
): string | readonly string[] {
  const wanted: string[] = [];
  for (let i = 0; i + 1 < path.length; i++) {
    const outcome = check === "responder"
      ? checkByResponder(path[i], path[i + 1], proofs, now)
      : checkByLists(path[i], path[i + 1], proofs, now);
    if (typeof outcome !== "string") wanted.push(...outcome);
    else return i === 0 ? outcome : `its issuer ${path[i].name}: ${outcome}`;
  }
  return wanted;
}

/** As in Java, the lists count when the responder does not tell. */
function checkByResponder(
  certificate: Certificate,
  issuer: Certificate,
  proofs: Proofs,
  now: number,
): string | readonly string[] {
  const url = ocspQuestion(certificate, issuer);
  let problem = "it names no responder that can be asked over HTTP";
  if (url !== null) {
    const answer = proofs.get(url);
    if (answer === undefined) return [url];
    const found = typeof answer === "string"
      ? `its responder ${certificate.ocspUrls[0]} cannot be asked: ${answer}`
      : "states" in answer
      ? checkByAnswer(certificate, issuer, answer, proofs, now)
      : "its responder sends a revocation list";
    if (typeof found !== "string" || found === REVOKED) return found;
    problem = found;
  }
  const outcome = checkByLists(certificate, issuer, proofs, now);
  return typeof outcome === "string" && outcome !== REVOKED ? `${problem}; ${outcome}` : outcome;
}

/** A responder with a certificate of its own may be revoked too. Only a list can tell. */
function checkByAnswer(
  certificate: Certificate,
  issuer: Certificate,
  answer: OcspAnswer,
  proofs: Proofs,
  now: number,
): string | readonly string[] {
  let signer: Certificate | string;
  try {
    signer = judgeAnswer(certificate, issuer, answer, now);
  } catch (error) {
    // Its certificates and names are parsed only now.
    return `its responder's answer cannot be read: ${(error as Error).message}`;
  }
  if (typeof signer === "string") return signer;
  if (signer === issuer || signer.needsNoCheck) return [];
  // A responder that names no list needs none, but the list of `certificate` may contain it.
  const namesList = httpPoints(signer).length > 0;
  const { crlPoints } = namesList ? signer : certificate;
  const outcome = checkByLists({ ...signer, crlPoints }, issuer, proofs, now);
  if (typeof outcome !== "string") return outcome;
  return namesList || outcome === REVOKED ? `its responder ${signer.name}: ${outcome}` : [];
}

const httpPoints = ({ crlPoints }: Certificate): CrlPoint[] =>
  crlPoints.filter(({ url }) => /^https?:/i.test(url)).slice(0, LISTS_MAX);

function checkByLists(
  certificate: Certificate,
  issuer: Certificate,
  proofs: Proofs,
  now: number,
): string | readonly string[] {
  const points = httpPoints(certificate);
  if (points.length === 0) return "it names no revocation list that can be fetched over HTTP";
  const missing = points.map(({ url }) => url).filter((url) => proofs.get(url) === undefined);
  if (missing.length > 0) return missing;
  const problems = points.map((point) => {
    const list = proofs.get(point.url) ?? "";
    if (typeof list === "string") return `its revocation list ${point.url} cannot be had: ${list}`;
    if ("revoked" in list) return revocationProblem(certificate, issuer, point, list, now);
    return `there is no revocation list at ${point.url}`;
  });
  if (problems.includes(REVOKED)) return REVOKED;
  // One good list is enough.
  return problems.includes(null) ? [] : problems.join("; ");
}
