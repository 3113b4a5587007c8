// Makes certificates and revocation lists for tests: any field, any date, good ones and bad ones,
// without a process for each. Stores are made of them by openssl and keytool (key_stores.ts).

import { Buffer } from "node:buffer";
import { generateKeyPairSync, type KeyObject, randomBytes, sign } from "node:crypto";
import { isIP } from "node:net";
import { parseAddress } from "../../../lib/auth/ip.ts";
import { derOf } from "../../../lib/tls/der.ts";
import { pemText } from "../../../lib/tls/pem.ts";

const DAY = 86_400_000;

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
  readonly version?: 1 | 3;
  readonly keyType?: "ec" | "rsa" | "ed25519";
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
  readonly keyType: "ec" | "rsa" | "ed25519";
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

const seq = (...parts: readonly Uint8Array[]): Uint8Array => tlv(0x30, ...parts);
const text = (tag: number, value: string): Uint8Array => tlv(tag, Buffer.from(value, "utf8"));
const bits = (bytes: Uint8Array): Uint8Array => tlv(3, [0], bytes);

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

function time(days: number): Uint8Array {
  const digits = new Date(Date.now() + days * DAY).toISOString().replace(/[-:T]|\.\d+/g, "");
  return text(0x17, digits.slice(2));
}

const nameOf = (name: NonNullable<CertificateSpec["name"]>): Uint8Array =>
  seq(
    ...(typeof name === "string" ? [["CN", name]] : name).map(([type, value]) =>
      tlv(0x31, seq(oid(OIDS[type] ?? type), text(0x0c, value)))
    ),
  );

const SIGNATURES = {
  ec: seq(oid("1.2.840.10045.4.3.2")),
  rsa: seq(oid("1.2.840.113549.1.1.11"), tlv(5)),
  ed25519: seq(oid("1.3.101.112")),
};

function signed(body: Uint8Array, keyType: Issued["keyType"], key: KeyObject): Uint8Array {
  const signature = sign(keyType === "ed25519" ? null : "sha256", body, key);
  return seq(body, SIGNATURES[keyType], bits(signature));
}

function newKeys(keyType: Issued["keyType"]) {
  if (keyType === "ec") return generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  if (keyType === "rsa") return generateKeyPairSync("rsa", { modulusLength: 2048 });
  return generateKeyPairSync("ed25519");
}

export function issue(spec: CertificateSpec = {}): Issued {
  const { issuer = null, hosts = [], days = [-1, 30], version = 3, keyType = "ec" } = spec;
  const keys = newKeys(keyType);
  const name = nameOf(spec.name ?? "test");
  const serial = Uint8Array.from([1, ...randomBytes(8)]);
  const extension = (id: string, value: Uint8Array, isCritical = false): Uint8Array =>
    seq(oid(id), ...(isCritical ? [tlv(1, [255])] : []), tlv(4, value));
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
  ];
  const signerType = issuer?.keyType ?? keyType;
  const body = seq(
    ...(version === 3 ? [tlv(0xa0, tlv(2, [2]))] : []),
    tlv(2, serial),
    SIGNATURES[signerType],
    issuer?.name ?? name,
    seq(time(days[0]), time(days[1])),
    name,
    new Uint8Array(keys.publicKey.export({ type: "spki", format: "der" })),
    ...(version === 3 ? [tlv(0xa3, seq(...extensions))] : []),
  );
  const signer = spec.isForged ? newKeys(signerType).privateKey : issuer?.key ?? keys.privateKey;
  const der = signed(body, signerType, signer);
  return {
    der,
    pem: pemText("CERTIFICATE", der),
    keyPem: String(keys.privateKey.export({ type: "pkcs8", format: "pem" })),
    key: keys.privateKey,
    serial,
    name,
    keyType,
  };
}

const altName = (host: string): Uint8Array =>
  isIP(host) === 0 ? text(0x82, host) : tlv(0x87, parseAddress(host) ?? []);

const crlPoint = (url: string): Uint8Array => seq(seq(tlv(0xa0, tlv(0xa0, text(0x86, url)))));

const responder = (url: string): Uint8Array => seq(seq(oid("1.3.6.1.5.5.7.48.1"), text(0x86, url)));

/** A revocation list in DER. */
export function revoke(
  issuer: Issued,
  revoked: readonly Issued[],
  days: readonly [number, number] = [-1, 7],
): Uint8Array {
  const entries = revoked.map(({ serial }) => seq(tlv(2, serial), time(-1)));
  const body = seq(
    tlv(2, [1]),
    SIGNATURES[issuer.keyType],
    issuer.name,
    time(days[0]),
    time(days[1]),
    ...(entries.length === 0 ? [] : [seq(...entries)]),
  );
  return signed(body, issuer.keyType, issuer.key);
}
