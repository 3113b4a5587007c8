// Tells by its name whether a key concerns security: who gets in, what they may do, and whether
// that is recorded. For a key that zkpeer does not know, the name is all that there is to go by.

import { isAnyHost } from "../../base/address.ts";
import { keyNamed, nearestKey } from "./keys_access.ts";
import { protectionOf } from "./protections.ts";
import { bool, type Key, shown } from "./values.ts";

const SECURITY = new RegExp(
  "^ssl|sasl|auth|secur|kerberos|realm|superUser|skipACL|fips|portUnification|^4lw|^audit\\.|" +
    "^admin\\.(.*enable|serverAddress|forceHttps)",
  "i",
);

/** For a key of our table. */
export const isSecurity = (key: string): boolean =>
  SECURITY.test(key) && keyNamed(key)?.verdict !== "ignored";

/** A switch that takes only `true` and `false`. Java takes `yes` for off, which nobody means. */
export function isStrictSwitch(name: string): boolean {
  const key = keyNamed(name);
  return key?.kind === bool && (isSecurity(key.name) || protectionOf(key.name) !== null);
}

/** These count at the start of a word only, because "oracle" has "acl" and "classLoader" "ssl". */
const WORDS = new RegExp(
  "\\b(m?tls|ssl|https|x ?509|cert|trust|key ?(store|tab)|cipher|crl|ocsp|revo[ck]|encrypt|" +
    "verif|acl|access|permi[st]|privilege|restrict|enforce|deny|(allow|block|black|white) ?list|" +
    "allowed|anonymous|login|jaas|krb|gss|scram|oauth|oidc|jwt|ldap|principal|passw|secret|" +
    "credential|audit|admin|super|cors)",
);

/** For an unknown key, property or variable. A misspelt key for security counts too. */
export function mayConcernSecurity(name: string): boolean {
  const key = name.replace(/^(zookeeper\.|ZKPEER_)/, "");
  const words = key.replace(/([a-z\d])([A-Z])|_/g, "$1 $2").toLowerCase();
  return SECURITY.test(key) || WORDS.test(words) || isSecurity(nearestKey(key) ?? "");
}

/** Keys that protections.ts lacks, each with a test of whether a value lets fewer in. */
const RESTRICTS: readonly (readonly [keys: RegExp, restricts: (value: string) => boolean])[] = [
  [/^(admin\.server|clientPort|secureClientPort)Address$/, (host) => !isAnyHost(host)],
  [/^java\.net\.preferIPv4Stack$/, (value) => value === "true"],
  [/^DigestAuthenticationProvider\.enabled$/, (value) => value === "false"],
  [/^ssl\.(quorum\.)?clientAuth$/, (value) => value === "need"],
  [/^ssl\.protocol$/, (value) => value === "tlsv1.3"],
  [/^ssl\.(quorum\.)?enabledProtocols$/, (list) => !/1\.2.*1\.3|1\.3.*1\.2/.test(list)],
  [/^(ensembleAuthName|ssl\.(quorum\.)?(server\.trustStore\.location|ciphersuites))$/, () => true],
];

/** Whether a server without this value would let in somebody whom it keeps out. */
export function keepsOut(key: Key, written: string): boolean {
  const value = written.trim().toLowerCase();
  const protection = protectionOf(key.name);
  if (protection !== null) return isSecurity(key.name) && value === shown(key, protection.value);
  return RESTRICTS.some(([keys, restricts]) => keys.test(key.name) && restricts(value));
}

const GRANTS = /superUser|superDigest|superPassword|letAnySaslUser|^4lw/;

/** Whether this value, as `shown` writes it, lets in somebody whom another one keeps out. */
export function letsIn(key: Key, value: string): boolean {
  if (GRANTS.test(key.name)) return true;
  if (key.name.endsWith(".clientAuth")) return value !== "need";
  return protectionOf(key.name) !== null && isSecurity(key.name) && !keepsOut(key, value);
}
