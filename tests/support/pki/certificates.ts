// Makes certificates, revocation lists and OCSP answers for tests: any field, any date, good or bad,
// without a process for each. Stores are made of them by openssl and keytool (key_stores.ts).

import { Buffer } from "node:buffer";
import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
} from "node:crypto";
import { isIP } from "node:net";
import { parseAddress } from "../../../lib/server/auth/ip.ts";
import { Der, derOf } from "../../../lib/server/tls/der.ts";
import { pemText } from "../../../lib/server/tls/pem.ts";

const DAY = 86_400_000;

type KeyType = "ec" | "p384" | "rsa" | "rsa1024" | "rsa1020" | "ed25519";
type Hash = "sha1" | "sha256";

export interface CertificateSpec {
  /** `[type OID or CN, C, O, OU, value]` in the order of the certificate, or a common name. */
  readonly name?: string | readonly (readonly [string, string])[];
  /** Null or absent: signs itself. */
  readonly issuer?: Issued | null;
  /** DNS names and addresses. */
  readonly hosts?: readonly string[];
  /** First and last day, counted from today. */
  readonly days?: readonly [number, number];
  readonly isCa?: boolean;
  readonly pathLength?: number;
  /** OIDs of the extended key usage. */
  readonly purposes?: readonly string[];
  readonly crlUrl?: string;
  readonly ocspUrl?: string;
  readonly version?: 1 | 2 | 3;
  readonly keyType?: KeyType;
  /** Has the same key as this one. */
  readonly keyOf?: Issued;
  readonly hash?: Hash;
  /** More extensions, from {@link extension}. */
  readonly extensions?: readonly Uint8Array[];
  /** Signed with another key than the issuer's. */
  readonly isForged?: boolean;
  /** A CA that may issue only some names; the extension is not critical, as many write it. */
  readonly limitsNames?: boolean;
  /** OID of a critical extension that nobody knows. */
  readonly critical?: string;
}

export interface Issued {
  readonly der: Uint8Array;
  readonly pem: string;
  readonly keyPem: string;
  readonly key: KeyObject;
  readonly serial: Uint8Array;
  readonly name: Uint8Array;
  readonly keyType: KeyType;
}

const OIDS: Readonly<Record<string, string>> = {
  CN: "2.5.4.3",
  C: "2.5.4.6",
  O: "2.5.4.10",
  OU: "2.5.4.11",
  DC: "0.9.2342.19200300.100.1.25",
};

export function tlv(
  tag: number,
  ...parts: readonly (Uint8Array | readonly number[])[]
): Uint8Array {
  return derOf(tag, ...parts.map((part) => Uint8Array.from(part)));
}

export const seq = (...parts: readonly Uint8Array[]): Uint8Array => tlv(0x30, ...parts);
export const text = (tag: number, value: string): Uint8Array =>
  tlv(tag, Buffer.from(value, "utf8"));
const bits = (bytes: Uint8Array): Uint8Array => tlv(3, [0], bytes);

/** A copy with `part`, or nothing, in place of one element. `path` has its index at each level. */
export function replaced(
  der: Uint8Array,
  path: readonly number[],
  part: Uint8Array = new Uint8Array(0),
): Uint8Array {
  if (path.length === 0) return part;
  const [at, ...below] = path;
  const children = Der.only(der).children().map(({ whole }) => whole);
  return tlv(der[0], ...children.with(at, replaced(children[at], below, part)));
}

export function oid(dotted: string): Uint8Array {
  const [first, second, ...rest] = dotted.split(".").map(Number);
  const bytes = [first * 40 + second];
  for (const part of rest) {
    const digits = [part % 128];
    for (let left = Math.floor(part / 128); left > 0; left = Math.floor(left / 128)) {
      digits.unshift(128 + left % 128);
    }
    bytes.push(...digits);
  }
  return tlv(6, bytes);
}

function time(days: number, isLong = false): Uint8Array {
  const digits = new Date(Date.now() + days * DAY).toISOString().replace(/[-:T]|\.\d+/g, "");
  return isLong ? text(0x18, digits) : text(0x17, digits.slice(2));
}

const nameOf = (name: NonNullable<CertificateSpec["name"]>): Uint8Array =>
  seq(
    ...(typeof name === "string" ? [["CN", name]] : name).map(([type, value]) =>
      tlv(0x31, seq(oid(OIDS[type] ?? type), text(0x0c, value)))
    ),
  );

export const extension = (id: string, value: Uint8Array, isCritical = false): Uint8Array =>
  seq(oid(id), ...(isCritical ? [tlv(1, [255])] : []), tlv(4, value));

export const keyUsage = (flags: number): Uint8Array =>
  extension("2.5.29.15", tlv(3, [0, flags]), true);

function algorithmOf(keyType: KeyType, hash: Hash = "sha256"): Uint8Array {
  if (keyType === "ed25519") return seq(oid("1.3.101.112"));
  if (keyType.startsWith("rsa")) {
    return seq(oid(`1.2.840.113549.1.1.${hash === "sha1" ? 5 : 11}`), tlv(5));
  }
  return seq(oid(`1.2.840.10045.4.${hash === "sha1" ? "1" : "3.2"}`));
}

export function signed(
  body: Uint8Array,
  { keyType, key }: Pick<Issued, "keyType" | "key">,
  hash: Hash = "sha256",
  ...more: readonly Uint8Array[]
): Uint8Array {
  const signature = sign(keyType === "ed25519" ? null : hash, body, key);
  return seq(body, algorithmOf(keyType, hash), bits(signature), ...more);
}

function newKey(keyType: KeyType): KeyObject {
  if (keyType === "ed25519") return generateKeyPairSync("ed25519").privateKey;
  if (keyType.startsWith("rsa")) {
    return generateKeyPairSync("rsa", { modulusLength: Number(keyType.slice(3) || 2048) })
      .privateKey;
  }
  const namedCurve = keyType === "ec" ? "prime256v1" : "secp384r1";
  return generateKeyPairSync("ec", { namedCurve }).privateKey;
}

const publicKeyOf = (key: KeyObject): Uint8Array =>
  new Uint8Array(createPublicKey(key).export({ type: "spki", format: "der" }));

export function issue(spec: CertificateSpec = {}): Issued {
  const { issuer = null, hosts = [], days = [-1, 30], version = 3 } = spec;
  const { keyType = "ec" } = spec.keyOf ?? spec;
  const key = spec.keyOf?.key ?? newKey(keyType);
  const name = nameOf(spec.name ?? "test");
  const serial = Uint8Array.from([1, ...randomBytes(8)]);
  const constraints = [
    ...(spec.isCa ? [tlv(1, [255])] : []),
    ...(spec.pathLength === undefined ? [] : [tlv(2, [spec.pathLength])]),
  ];
  const extensions = [
    extension("2.5.29.19", seq(...constraints), true),
    ...(hosts.length === 0 ? [] : [extension("2.5.29.17", seq(...hosts.map(altName)))]),
    ...(spec.purposes === undefined
      ? []
      : [extension("2.5.29.37", seq(...spec.purposes.map(oid)))]),
    ...(spec.crlUrl === undefined ? [] : [extension("2.5.29.31", crlPoint(spec.crlUrl))]),
    ...(spec.ocspUrl === undefined
      ? []
      : [extension("1.3.6.1.5.5.7.1.1", responder(spec.ocspUrl))]),
    ...(spec.limitsNames ? [extension("2.5.29.30", seq())] : []),
    ...(spec.critical === undefined ? [] : [extension(spec.critical, tlv(5), true)]),
    ...spec.extensions ?? [],
  ];
  const signerType = issuer?.keyType ?? keyType;
  const body = seq(
    ...(version > 1 ? [tlv(0xa0, tlv(2, [version - 1]))] : []),
    tlv(2, serial),
    algorithmOf(signerType, spec.hash),
    issuer?.name ?? name,
    seq(time(days[0]), time(days[1])),
    name,
    publicKeyOf(key),
    ...(version === 3 ? [tlv(0xa3, seq(...extensions))] : []),
  );
  const signer = spec.isForged ? newKey(signerType) : issuer?.key ?? key;
  const der = signed(body, { keyType: signerType, key: signer }, spec.hash);
  return {
    der,
    pem: pemText("CERTIFICATE", der),
    keyPem: String(key.export({ type: "pkcs8", format: "pem" })),
    key,
    serial,
    name,
    keyType,
  };
}

const altName = (host: string): Uint8Array =>
  isIP(host) === 0 ? text(0x82, host) : tlv(0x87, parseAddress(host) ?? []);

/** The first field of a distribution point. */
export const pointName = (...names: Uint8Array[]): Uint8Array => tlv(0xa0, tlv(0xa0, ...names));

const crlPoint = (url: string): Uint8Array => seq(seq(pointName(text(0x86, url))));

const responder = (url: string): Uint8Array => seq(seq(oid("1.3.6.1.5.5.7.48.1"), text(0x86, url)));

/** A revocation list in DER. */
export function revoke(
  issuer: Issued,
  revoked: readonly Issued[],
  days: readonly [number, number?] = [-1, 7],
  { hash, extensions = [] }: Pick<CertificateSpec, "hash" | "extensions"> = {},
): Uint8Array {
  const entries = revoked.map(({ serial }) => seq(tlv(2, serial), time(-1)));
  const body = seq(
    tlv(2, [1]),
    algorithmOf(issuer.keyType, hash),
    issuer.name,
    ...days.flatMap((day) => day === undefined ? [] : [time(day)]),
    ...(entries.length === 0 ? [] : [seq(...entries)]),
    ...(extensions.length === 0 ? [] : [tlv(0xa0, seq(...extensions))]),
  );
  return signed(body, issuer, hash);
}

export interface AnswerSpec extends Pick<CertificateSpec, "hash" | "extensions"> {
  readonly state?: "good" | "revoked" | "unknown";
  readonly days?: readonly [number, number?];
  readonly signer?: Issued;
  /** Whom the answer names as its signer. */
  readonly named?: Issued;
  readonly isNamedByKey?: boolean;
  readonly hasVersion?: boolean;
  /** From {@link ocspEntry}, in place of `state` and `days`. */
  readonly entries?: readonly Uint8Array[];
  /** The certificates that it carries; by default that of a signer who is not the issuer. */
  readonly attached?: readonly Issued[];
}

const hashOf = (bytes: Uint8Array) => tlv(4, createHash("sha1").update(bytes).digest());
const keyHash = ({ key }: Issued) => hashOf(Der.only(publicKeyOf(key)).children()[1].bits);

/** What an OCSP answer says about one certificate. */
export function ocspEntry(issuer: Issued, about: Issued, spec: AnswerSpec = {}): Uint8Array {
  const { state = "good", days = [-1, 1], extensions = [] } = spec;
  return seq(
    seq(
      seq(oid("1.3.14.3.2.26"), tlv(5)),
      hashOf(issuer.name),
      keyHash(issuer),
      tlv(2, about.serial),
    ),
    { good: tlv(0x80), revoked: tlv(0xa1, time(-1, true)), unknown: tlv(0x82) }[state],
    time(days[0], true),
    ...(days[1] === undefined ? [] : [tlv(0xa0, time(days[1], true))]),
    ...(extensions.length === 0 ? [] : [tlv(0xa1, seq(...extensions))]),
  );
}

/** An OCSP answer in DER, also of kinds that `openssl ocsp` (ocsp_responder.ts) does not write. */
export function ocspAnswer(issuer: Issued, about: Issued, spec: AnswerSpec = {}): Uint8Array {
  const { state, days, signer = issuer, named = signer, extensions = [] } = spec;
  const { attached = signer === issuer ? [] : [signer] } = spec;
  const body = seq(
    ...(spec.hasVersion ? [tlv(0xa0, tlv(2, [0]))] : []),
    spec.isNamedByKey ? tlv(0xa2, keyHash(named)) : tlv(0xa1, named.name),
    time(0, true),
    seq(...spec.entries ?? [ocspEntry(issuer, about, { state, days })]),
    ...(extensions.length === 0 ? [] : [tlv(0xa1, seq(...extensions))]),
  );
  const basic = signed(
    body,
    signer,
    spec.hash,
    ...(attached.length === 0 ? [] : [tlv(0xa0, seq(...attached.map(({ der }) => der)))]),
  );
  return seq(tlv(0x0a, [0]), tlv(0xa0, seq(oid("1.3.6.1.5.5.7.48.1.1"), tlv(4, basic))));
}
