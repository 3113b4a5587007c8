// Whether a certificate was issued for a host (tls-sasl.md 6).
//
// Must agree with ZKHostnameVerifier: alternative names decide; the common name counts only when a
// certificate has neither a DNS name nor an address among them.

import { equals } from "@std/bytes";
import { parseAddress } from "../auth/ip.ts";
import type { Certificate } from "./certificate.ts";

/** `host` is a name, or an address as text. */
export const namesHost = (certificate: Certificate, host: string): boolean =>
  hasName(certificate, host, matches);

/** The same, but a name with a `*` stands for no host. */
export const namesHostExactly = (certificate: Certificate, host: string): boolean =>
  hasName(certificate, host, (name, host) => !name.includes("*") && matches(name, host));

function hasName(certificate: Certificate, host: string, fits: typeof matches): boolean {
  const { addresses, dnsNames } = certificate;
  if (addresses.length === 0 && dnsNames.length === 0) {
    return certificate.commonName !== null && fits(certificate.commonName, host);
  }
  const address = parseAddress(host.split("%", 1)[0]);
  if (address === null) return dnsNames.some((name) => fits(name, host));
  const bytes = Uint8Array.from(address);
  return addresses.some((own) => equals(own, bytes));
}

/** For log lines: what a certificate was issued for. */
export function hostsOf({ addresses, dnsNames, commonName }: Certificate): string {
  const names = [...dnsNames, ...addresses.map(addressText)];
  return names.length > 0 ? names.slice(0, 20).join(", ") : commonName ?? "nothing";
}

/** One `*` stands for any text without a dot. Text may stand around it. */
function matches(pattern: string, host: string): boolean {
  const wanted = host.toLowerCase().replace(/\.$/, "");
  const name = pattern.toLowerCase();
  const star = name.indexOf("*");
  if (star < 0) return name === wanted;
  const before = name.slice(0, star);
  const after = name.slice(star + 1);
  return wanted.length >= before.length + after.length && wanted.startsWith(before) &&
    wanted.endsWith(after) &&
    !wanted.slice(before.length, wanted.length - after.length).includes(".");
}

function addressText(bytes: Uint8Array): string {
  if (bytes.length !== 16) return bytes.join(".");
  const groups = Array.from({ length: 8 }, (_, i) => (bytes[2 * i] << 8) | bytes[2 * i + 1]);
  return groups.map((group) => group.toString(16)).join(":");
}
