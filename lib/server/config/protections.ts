// The switches that protect a server, and what a complaint advises for a key. Advice never names a
// value that switches a protection off.

import { bool, type Key, shown } from "./values.ts";

export interface Protection {
  /** The value with which it is on. */
  readonly value: boolean;
  readonly subject: string;
}

const PROTECTIONS: readonly (readonly [keys: RegExp, value: boolean, subject: string])[] = [
  [/^skipACL$/, false, "the check of access lists"],
  [/^forceSync$/, true, "the flush before each acknowledgement"],
  [/^(enforce\.auth\.enabled|sessionRequireClientSASLAuth)$/, true, "the demand for a login"],
  [/^allowSaslFailedClients$/, false, "the refusal of failed logins"],
  [/^sslQuorum$/, true, "TLS between members"],
  [/^quorum\.auth\..*Sasl$/, true, "the login between members"],
  [/^(client\.)?portUnification$/, false, "the separation of plain and TLS ports"],
  [/ostnameVerification$/, true, "the check of names in certificates"],
  [/\.allowReverseDnsLookup$/, false, "the ban on reverse lookups"],
  [/\.(crl|ocsp)$/, true, "the check for revoked certificates"],
  [/^admin\.enableServer$/, false, "the ban on the AdminServer"],
  [/^admin\.(snapshot|restore)\.enabled$/, false, "the ban on this command"],
  [/^admin\.forceHttps$/, true, "the demand for HTTPS"],
  [/^admin\.needClientAuth$/, true, "the demand for a client certificate"],
  [/^audit\.enable$/, true, "the audit log"],
  [/^enforceQuota$/, true, "the enforcement of quotas"],
  [/^digest\.enabled$/, true, "the check of the tree's digest"],
  [/\.(trust\.empty|allowDiscontinuousProposals)$/, false, "the check for missing data"],
];

export function protectionOf(key: string): Protection | null {
  const row = PROTECTIONS.find(([keys]) => keys.test(key));
  return row === undefined ? null : { value: row[1], subject: row[2] };
}

/** What to write in place of `value`. */
export function allowedText(key: Key, value: string): string {
  const protection = protectionOf(key.name);
  if (protection !== null) {
    const advice = `for ${protection.subject}, write ${key.name}=${shown(key, protection.value)}`;
    return key.kind === bool ? `allowed: ${bool.allowed}; ${advice}` : advice;
  }
  // Java takes these for a part of the value.
  if (/^(["']).*\1$/.test(value)) return "remove the quotes";
  if (/\s[#!]/.test(value)) return "put the comment on a line of its own";
  return `allowed: ${key.kind.allowed}`;
}
