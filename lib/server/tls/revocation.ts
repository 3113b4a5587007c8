// Certificate revocation lists (RFC 5280, section 5): reads a list, and decides whether it covers a
// certificate and has revoked it. A certificate is refused unless a valid list covers it and does
// not contain it. Lists of another issuer and delta lists are not used.
//
// Must agree with Java's PKIXRevocationChecker with ssl.crl=true.

import { equals } from "@std/bytes";
import { Fault } from "../../base/errors.ts";
import {
  type Certificate,
  type CrlPoint,
  Extensions,
  hexOf,
  parseSigned,
  pointNames,
  signatureProblem,
  type Signed,
} from "./certificate.ts";
import { contextTag, Der, Tag } from "./der.ts";
import { pemBlocks } from "./pem.ts";
import { comparableName } from "./subject_name.ts";

export interface RevocationList {
  readonly issuer: string;
  readonly thisUpdate: number;
  /** After this time there is a newer list. */
  readonly nextUpdate: number | null;
  /** Serial numbers. */
  readonly revoked: ReadonlySet<string>;
  readonly signed: Signed;
  readonly scope: Scope;
  readonly unknownCritical: readonly string[];
}

/** The certificates that a list is limited to (issuingDistributionPoint). */
interface Scope {
  /** The names of its partition; null when the issuer has one list for all. */
  readonly names: readonly Der[] | null;
  readonly onlyUsers: boolean;
  readonly onlyCas: boolean;
  /** Only some reasons, only attribute certificates, or certificates of several issuers. */
  readonly isOther: boolean;
}

/** The problem of a revoked certificate, which no other list or answer can outweigh. */
export const REVOKED = "it is revoked";

/** How far the clock of an authority may be off, as in Java. */
const CLOCK_SKEW_MS = 900_000;

/** Whether a list or an answer with these dates counts now. */
export const isCurrent = (thisUpdate: number, nextUpdate: number, now: number): boolean =>
  thisUpdate - CLOCK_SKEW_MS <= now && now <= nextUpdate + CLOCK_SKEW_MS;

const ISSUING_POINT = "2.5.29.28";
const EVERYTHING: Scope = { names: null, onlyUsers: false, onlyCas: false, isOther: false };

/** `bytes` are DER or PEM. Throws Fault "SHORT" when they are not a list. */
export function parseRevocationList(bytes: Uint8Array): RevocationList {
  const der = bytes[0] === Tag.sequence ? bytes : pemBlocks(bytes, "X509 CRL")[0];
  if (der === undefined) throw new Fault("SHORT", "this is not a revocation list");
  const signed = parseSigned(Der.only(der));
  const fields = signed.body.children(Tag.sequence);
  if (fields[0]?.tag === Tag.integer) fields.shift();
  const [, issuer, thisUpdate, ...rest] = fields;
  if (thisUpdate === undefined) throw new Fault("SHORT", "a revocation list lacks fields");
  const isTime = ({ tag }: Der): boolean => tag === Tag.utcTime || tag === Tag.generalizedTime;
  const revoked = rest.find(({ tag }) => tag === Tag.sequence)?.children() ?? [];
  const extensions = new Extensions(
    rest.find(({ tag }) => tag === contextTag(0, true))?.children()[0],
  );
  const point = extensions.get(ISSUING_POINT);
  return {
    issuer: comparableName(issuer),
    thisUpdate: thisUpdate.time,
    nextUpdate: rest.find(isTime)?.time ?? null,
    revoked: new Set(revoked.map((entry) => hexOf(entry.children(Tag.sequence)[0].content))),
    signed,
    scope: point === undefined ? EVERYTHING : scopeOf(point),
    unknownCritical: extensions.critical.filter((id) => id !== ISSUING_POINT),
  };
}

function scopeOf(point: Der): Scope {
  const fields = point.children(Tag.sequence);
  const isOn = (n: number): boolean =>
    fields.some(({ tag, content }) => tag === contextTag(n, false) && content[0] !== 0);
  const hasReasons = fields.some(({ tag }) => tag === contextTag(3, false));
  return {
    names: pointNames(point),
    onlyUsers: isOn(1),
    onlyCas: isOn(2),
    isOther: hasReasons || isOn(4) || isOn(5),
  };
}

/** Why the list from `point` does not allow `certificate`, or null. */
export function revocationProblem(
  certificate: Certificate,
  issuer: Certificate,
  point: CrlPoint,
  list: RevocationList,
  now: number,
): string | null {
  const { scope } = list;
  const isCovered = !scope.isOther && !(certificate.isCa ? scope.onlyUsers : scope.onlyCas) &&
    (scope.names?.some((name) => point.names.some(({ whole }) => equals(whole, name.whole))) ??
      true);
  if (!isCovered || list.unknownCritical.length > 0 || list.issuer !== certificate.issuer) {
    return "its revocation list does not cover it";
  }
  if (issuer.keyUsage?.crlSign === false) return "its issuer may not sign revocation lists";
  const isRevoked = list.revoked.has(certificate.serial);
  const problem = signatureProblem(list.signed, issuer.publicKey, isRevoked ? "any" : "strong");
  if (problem !== null) return `its revocation list is not usable: ${problem}`;
  if (isRevoked) return REVOKED;
  if (list.nextUpdate === null) return "its revocation list does not say when it ends (nextUpdate)";
  return isCurrent(list.thisUpdate, list.nextUpdate, now)
    ? null
    : "its revocation list is out of date";
}
