// Reads the parts of an X.509 certificate (RFC 5280) that a decision about it needs: its names,
// dates, allowed uses and signature. chain.ts makes the decision.

import { equals } from "@std/bytes";
import { constants, createPublicKey, verify } from "node:crypto";
import { Buffer } from "node:buffer";
import { Fault } from "../../base/errors.ts";
import { contextTag, Der, Tag } from "./der.ts";
import { commonName, comparableName, subjectName } from "./subject_name.ts";

/** Whether the owner of a certificate accepted the connection or dialled. */
export type Side = "server" | "client";

export interface Certificate {
  readonly der: Uint8Array;
  readonly version: number;
  /** Hexadecimal, as revocation lists name it. */
  readonly serial: string;
  /** Names in the form in which they are compared. */
  readonly issuer: string;
  readonly subject: string;
  /** The issuer's name as the certificate has it. */
  readonly issuerDer: Uint8Array;
  /** The subject as the x509 scheme writes it. */
  readonly name: string;
  readonly commonName: string | null;
  /** Milliseconds since 1970. */
  readonly notBefore: number;
  readonly notAfter: number;
  /** The same as days, for people. */
  readonly firstDay: string;
  readonly lastDay: string;
  readonly publicKey: Der;
  readonly signed: Signed;
  readonly isCa: boolean;
  /** How many CA certificates may follow below this one; null for any number. */
  readonly pathLength: number | null;
  /** An authority that may issue only some names. Which ones is not read. */
  readonly limitsNames: boolean;
  /** It demands certificate policies of its chain. Which ones is not read. */
  readonly demandsPolicy: boolean;
  /** The identifiers of its own key and of its issuer's, in hexadecimal. */
  readonly keyId: string | null;
  readonly issuerKeyId: string | null;
  /** The bits of Netscape's certificate type; null: any use. */
  readonly netscapeType: number | null;
  /** A responder whose own revocation need not be checked (RFC 6960, section 4.2.2.2.1). */
  readonly needsNoCheck: boolean;
  /** Null: may be used for everything. */
  readonly keyUsage: KeyUsage | null;
  /** OIDs of the extended key usage; null: any purpose. */
  readonly purposes: readonly string[] | null;
  readonly dnsNames: readonly string[];
  /** Each of 4 or 16 bytes. */
  readonly addresses: readonly Uint8Array[];
  /** Where revocation lists are. */
  readonly crlPoints: readonly CrlPoint[];
  /** Responders that tell whether it is revoked, as URLs. */
  readonly ocspUrls: readonly string[];
  /** Extensions that must be understood and are not. */
  readonly unknownCritical: readonly string[];
}

export interface CrlPoint {
  readonly url: string;
  /** All names of the point, as {@link pointNames} gives them. A list may be limited to one. */
  readonly names: readonly Der[];
}

export interface KeyUsage {
  readonly digitalSignature: boolean;
  readonly keyCertSign: boolean;
  readonly crlSign: boolean;
}

/** What a signature covers, and the signature: the common form of certificates and lists. */
export interface Signed {
  readonly body: Der;
  readonly algorithm: Der;
  readonly signature: Uint8Array;
}

export const Purpose = {
  server: "1.3.6.1.5.5.7.3.1",
  client: "1.3.6.1.5.5.7.3.2",
  ocspSigning: "1.3.6.1.5.5.7.3.9",
  any: "2.5.29.37.0",
} as const;

const Extension = {
  keyUsage: "2.5.29.15",
  altNames: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  nameConstraints: "2.5.29.30",
  crlPoints: "2.5.29.31",
  policies: "2.5.29.32",
  purposes: "2.5.29.37",
  access: "1.3.6.1.5.5.7.1.1",
  keyId: "2.5.29.14",
  issuerKeyId: "2.5.29.35",
  policyConstraints: "2.5.29.36",
  netscapeType: "2.16.840.1.113730.1.1",
  noCheck: "1.3.6.1.5.5.7.48.1.5",
} as const;

/** Java refuses a certificate with another critical extension, even one that it can read. */
const MAY_BE_CRITICAL: readonly string[] = [
  Extension.keyUsage,
  Extension.altNames,
  Extension.basicConstraints,
  Extension.nameConstraints,
  Extension.purposes,
  Extension.policyConstraints,
];

/** Throws Fault "SHORT" for bytes that are not a certificate. */
export function parseCertificate(der: Uint8Array): Certificate {
  const signed = parseSigned(Der.only(der));
  const fields = signed.body.children(Tag.sequence);
  const hasVersion = fields[0]?.tag === contextTag(0, true);
  const version = hasVersion ? (fields[0].children()[0]?.int ?? 0) + 1 : 1;
  const [serial, algorithm, issuer, validity, subject, publicKey, ...rest] = hasVersion
    ? fields.slice(1)
    : fields;
  const [notBefore, notAfter] = validity?.children(Tag.sequence) ?? [];
  if (notAfter === undefined || publicKey === undefined) {
    throw new Fault("SHORT", "a certificate lacks fields");
  }
  if (!equals(algorithm.content, signed.algorithm.content)) {
    throw new Fault("SHORT", "a certificate names two different signature algorithms");
  }
  const list = rest.find(({ tag }) => tag === contextTag(3, true))?.children()[0];
  if (version < 1 || version > 3 || (list !== undefined && version !== 3)) {
    throw new Fault("SHORT", `the fields of a certificate do not fit its version ${version}`);
  }
  const extensions = new Extensions(list);
  if (subject.content.length === 0 && !extensions.critical.includes(Extension.altNames)) {
    throw new Fault("SHORT", "a certificate without a subject needs critical alternative names");
  }
  const firstField = (id: string): Der | undefined =>
    extensions.get(id)?.children(Tag.sequence).find(({ tag }) => tag === contextTag(0, false));
  const constraints = extensions.get(Extension.basicConstraints)?.children(Tag.sequence) ?? [];
  const altNames = extensions.get(Extension.altNames)?.children(Tag.sequence) ?? [];
  return {
    der,
    version,
    serial: hexOf(serial.expect(Tag.integer).content),
    issuer: comparableName(issuer),
    issuerDer: issuer.whole,
    subject: comparableName(subject),
    name: subjectName(subject),
    commonName: commonName(subject),
    notBefore: notBefore.time,
    notAfter: notAfter.time,
    firstDay: notBefore.day,
    lastDay: notAfter.day,
    publicKey,
    signed,
    isCa: constraints[0]?.tag === Tag.boolean && constraints[0].bool,
    pathLength: constraints.find(({ tag }) => tag === Tag.integer)?.int ?? null,
    limitsNames: extensions.has(Extension.nameConstraints),
    demandsPolicy: firstField(Extension.policyConstraints) !== undefined,
    keyId: keyIdOf(extensions.get(Extension.keyId)),
    issuerKeyId: keyIdOf(firstField(Extension.issuerKeyId)),
    netscapeType: firstBits(extensions.get(Extension.netscapeType)),
    needsNoCheck: extensions.has(Extension.noCheck),
    keyUsage: keyUsageOf(extensions.get(Extension.keyUsage)),
    purposes: extensions.get(Extension.purposes)?.children(Tag.sequence).map(({ oid }) => oid) ??
      null,
    dnsNames: altNames.filter(({ tag }) => tag === contextTag(2, false))
      .map(({ content }) => String.fromCharCode(...content.subarray(0, 1024))),
    addresses: altNames.filter(({ tag }) => tag === contextTag(7, false))
      .map(({ content }) => content),
    crlPoints: crlPointsOf(extensions.get(Extension.crlPoints)),
    ocspUrls: ocspUrlsOf(extensions.get(Extension.access)),
    unknownCritical: extensions.critical.filter((id) => !mayBeCritical(id, extensions)),
  };
}

/** The extensions of a certificate or list. A value is parsed on demand: a private one need not be DER. */
export class Extensions {
  readonly critical: string[] = [];
  readonly #values = new Map<string, Uint8Array>();

  constructor(list: Der | undefined) {
    for (const extension of list?.children(Tag.sequence) ?? []) {
      const [id, ...more] = extension.children(Tag.sequence);
      const value = more.at(-1);
      if (value === undefined) throw new Fault("SHORT", "an extension has no value");
      if (this.has(id.oid)) throw new Fault("SHORT", `the extension ${id.oid} occurs twice`);
      this.#values.set(id.oid, value.octets);
      if (more.length > 1 && more[0].bool) this.critical.push(id.oid);
    }
  }

  has(id: string): boolean {
    return this.#values.has(id);
  }

  get(id: string): Der | undefined {
    const value = this.#values.get(id);
    return value === undefined ? undefined : Der.only(value);
  }
}

function mayBeCritical(id: string, extensions: Extensions): boolean {
  if (id !== Extension.policies) return MAY_BE_CRITICAL.includes(id);
  // The second field of a policy has conditions for people, which no program can meet.
  return extensions.get(id)?.children(Tag.sequence).every((one) => one.children().length === 1) ??
    true;
}

const NETSCAPE_BITS = { client: 0x80, server: 0x40 } as const;

/** Why a certificate is not meant for this side of a TLS link, or null. */
export function useProblem(
  { purposes, keyUsage, netscapeType }: Certificate,
  side: Side,
): string | null {
  if (purposes !== null && !purposes.includes(Purpose[side]) && !purposes.includes(Purpose.any)) {
    return `its extended key usage does not allow TLS as a ${side}`;
  }
  if (keyUsage?.digitalSignature === false) return `its key usage does not allow TLS as a ${side}`;
  if (netscapeType !== null && (netscapeType & NETSCAPE_BITS[side]) === 0) {
    return `its Netscape certificate type does not allow TLS as a ${side}`;
  }
  return null;
}

const keyIdOf = (value: Der | undefined): string | null =>
  value === undefined ? null : hexOf(value.content);

const firstBits = (value: Der | undefined): number | null =>
  value === undefined ? null : value.bits[0] ?? 0;

export function parseSigned(whole: Der): Signed {
  const [body, algorithm, signature] = whole.children(Tag.sequence);
  if (signature === undefined) throw new Fault("SHORT", "a signed structure lacks its signature");
  return { body, algorithm, signature: signature.bits };
}

function keyUsageOf(value: Der | undefined): KeyUsage | null {
  const bits = firstBits(value);
  if (bits === null) return null;
  return {
    digitalSignature: (bits & 0x80) !== 0,
    keyCertSign: (bits & 0x04) !== 0,
    crlSign: (bits & 0x02) !== 0,
  };
}

/** A point with more than a name is for some reasons only, or for another issuer's list. */
function crlPointsOf(points: Der | undefined): CrlPoint[] {
  return (points?.children(Tag.sequence) ?? [])
    .filter((point) => point.children(Tag.sequence).length === 1)
    .map((point) => pointNames(point) ?? [])
    .flatMap((names) =>
      names.filter(({ tag }) => tag === contextTag(6, false)).map((name) => ({
        url: urlOf(name),
        names,
      }))
    );
}

/** The names in `[0] distributionPoint { [0] fullName }`; null for a point without that field. */
export function pointNames(point: Der): Der[] | null {
  const name = point.children(Tag.sequence).find(({ tag }) => tag === contextTag(0, true));
  if (name === undefined) return null;
  return name.children().flatMap((form) => form.tag === contextTag(0, true) ? form.children() : []);
}

/** AccessDescription: accessMethod, [6] URL. */
function ocspUrlsOf(descriptions: Der | undefined): string[] {
  return (descriptions?.children(Tag.sequence) ?? [])
    .map((description) => description.children(Tag.sequence))
    .filter(([method, location]) =>
      method.oid === OCSP_METHOD && location?.tag === contextTag(6, false)
    )
    .map(([, location]) => urlOf(location));
}

const OCSP_METHOD = "1.3.6.1.5.5.7.48.1";

const urlOf = ({ content }: Der): string => String.fromCharCode(...content.subarray(0, 2048));

export const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

// ---- signatures -------------------------------------------------------------------------------

/** Signature algorithm -> its hash; null where the key decides. */
const HASHES: Readonly<Record<string, string | null>> = {
  "1.2.840.113549.1.1.11": "sha256",
  "1.2.840.113549.1.1.12": "sha384",
  "1.2.840.113549.1.1.13": "sha512",
  "1.2.840.10045.4.3.2": "sha256",
  "1.2.840.10045.4.3.3": "sha384",
  "1.2.840.10045.4.3.4": "sha512",
  "1.3.101.112": null,
  "1.3.101.113": null,
};
/** Java still accepts these. They count for a revocation, but never for an admission. */
const WEAK_HASHES: Readonly<Record<string, string>> = {
  "1.2.840.113549.1.1.5": "sha1",
  "1.2.840.113549.1.1.14": "sha224",
  "1.2.840.10045.4.1": "sha1",
  "1.2.840.10045.4.3.1": "sha224",
};
const RSA_PSS = "1.2.840.113549.1.1.10";
const PSS_HASHES: Readonly<Record<string, string>> = {
  "2.16.840.1.101.3.4.2.1": "sha256",
  "2.16.840.1.101.3.4.2.2": "sha384",
  "2.16.840.1.101.3.4.2.3": "sha512",
};
const RSA = "1.2.840.113549.1.1.1";
/** Java refuses shorter keys. */
const RSA_BITS_MIN = 1024;
const EC = "1.2.840.10045.2.1";
const P521 = "1.3.132.0.35";
/** P-256, P-384 and P-521. Java has no other curves from release 16 on. */
const CURVES: readonly string[] = ["1.2.840.10045.3.1.7", "1.3.132.0.34", P521];
/**
 * Longest exponent of a key. With a longer one, each certificate would take many milliseconds to
 * check, and anybody can send one.
 */
const EXPONENT_BYTES_MAX = 5;

const UNFIT_KEY = "its issuer's key cannot have made its signature";

/** The OIDs of RSA's keys and signatures begin alike, and so do ECDSA's. An Edwards curve has one. */
const familyOf = (oid: string): string =>
  ["1.2.840.113549.1.1.", "1.2.840.10045."].find((start) => oid.startsWith(start)) ?? oid;

/** Why `signed` is not a good signature of the owner of `publicKey`; null when it is. */
export function signatureProblem(
  { body, algorithm, signature }: Signed,
  publicKey: Der,
  hashes: "strong" | "any" = "strong",
): string | null {
  const [id, parameters] = algorithm.children(Tag.sequence);
  const { oid } = id;
  const pss = oid === RSA_PSS ? pssOf(parameters) : null;
  const weak = hashes === "any" ? WEAK_HASHES[oid] : undefined;
  const hash = pss === null ? weak ?? HASHES[oid] : pss.hash;
  if (hash === undefined) return `its signature algorithm ${oid} is too weak or unknown`;
  const weakness = keyWeakness(publicKey);
  if (weakness !== null) return `its signature does not count: its issuer's ${weakness}`;
  if ((rsaNumbers(publicKey)?.[1].content.length ?? 0) > EXPONENT_BYTES_MAX) {
    return "its issuer's RSA key has an exponent that is too long";
  }
  // The runtime goes by the key alone, whatever algorithm the signature names.
  const [keyAlgorithm, curve] = publicKey.children(Tag.sequence)[0].children(Tag.sequence);
  if (familyOf(oid) !== familyOf(keyAlgorithm.oid)) return UNFIT_KEY;
  const padding = pss === null
    ? {}
    : { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: pss.saltLength };
  let isGood: boolean;
  try {
    const key = createPublicKey({
      key: Buffer.from(publicKey.whole),
      format: "der",
      type: "spki",
    });
    isGood = verify(hash, body.whole, { key, ...padding }, signature);
  } catch {
    return UNFIT_KEY;
  }
  if (isGood) return null;
  const mayBeDeno = hash === "sha256" && curve?.tag === Tag.oid && curve.oid === P521;
  const hint = ", or the runtime is Deno, which checks P-521 only with SHA-384 or SHA-512";
  return `its signature is not that of its issuer${mayBeDeno ? hint : ""}`;
}

function pssOf(parameters: Der | undefined): { hash: string | undefined; saltLength: number } {
  const fields = parameters?.children(Tag.sequence) ?? [];
  const field = (n: number): Der | undefined =>
    fields.find(({ tag }) => tag === contextTag(n, true))?.children()[0];
  const hash = field(0)?.children(Tag.sequence)[0]?.oid ?? "";
  return { hash: PSS_HASHES[hash], saltLength: field(2)?.int ?? 20 };
}

/** Why a key does not count, as the rest of a sentence that begins with its owner; or null. */
export function keyWeakness(publicKey: Der): string | null {
  const [{ oid }, curve] = publicKey.children(Tag.sequence)[0].children(Tag.sequence);
  if (oid === EC && (curve?.tag !== Tag.oid || !CURVES.includes(curve.oid))) {
    return "key is not on the curve P-256, P-384 or P-521";
  }
  const modulus = rsaNumbers(publicKey)?.[0].content;
  if (modulus === undefined) return null;
  const bits = BigInt(`0x0${hexOf(modulus)}`).toString(2).length;
  return bits < RSA_BITS_MIN ? "RSA key is too short" : null;
}

/** Modulus and exponent of an RSA key; null for other kinds. */
function rsaNumbers(publicKey: Der): readonly [Der, Der] | null {
  const [algorithm, key] = publicKey.children(Tag.sequence);
  if (![RSA, RSA_PSS].includes(algorithm.children(Tag.sequence)[0].oid)) return null;
  const [modulus, exponent] = Der.only(key.bits).children(Tag.sequence);
  return [modulus, exponent];
}
