// Warns of options that `connect` ignores, once in a process. It does not refuse them, because
// a program may share its options with another library. A warning never shows a value.

import { nearest } from "../../base/text/nearest.ts";

const IN_STRING = "write the servers into the first argument";
const LOGIN = "use sasl, or call auth()";

/** What to do in place of the options of other clients, and of Node's TLS. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ...["ssl", "secure", "useSSL"].map((name) =>
    [name, "use tls, which turns encryption on"] as const
  ),
  ...["sessionTimeout", "sessionTimeoutMs", "timeout"].map((name) =>
    [name, "use timeoutMs"] as const
  ),
  ...["connectTimeout", "connectionTimeout", "connectionTimeoutMs"].map((name) =>
    [name, "use connectWithinMs"] as const
  ),
  ...["chroot", "namespace"].map((name) => [name, "use root"] as const),
  ...["servers", "hosts", "host", "port"].map((name) => [name, IN_STRING] as const),
  ...["auth", "user", "username", "password"].map((name) => [name, LOGIN] as const),
  ...["ca", "cert", "key", "trustStore", "keyStore"].map((name) =>
    [name, `use tls.${name}`] as const
  ),
  ["canBeReadOnly", "use readOnly"],
  ["spinDelay", "use retryMs"],
  ["retries", "use retryReads"],
  ["sasl.username", "use sasl.user"],
  ["tls.pfx", "use tls.keyStore"],
  ["tls.rejectUnauthorized", "the server's certificate is always checked"],
  ["tls.checkServerIdentity", "use tls.checksHost"],
  ["tls.servername", "the host of the connect string is checked, unless tls.checksHost is false"],
]);

/** A program that makes up names could fill the memory. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

export function warnIgnored(name: string, why: string): void {
  warnOnce(`connect ignores the option "${name}": ${why}`);
}

export function warnOnce(text: string): void {
  const warning = `zkpeer client: ${text}`;
  if (warned.has(warning) || warned.size >= WARNINGS_MAX) return;
  warned.add(warning);
  console.warn(warning);
}

/** `prefix` stands before the names in warnings, such as `tls.`. */
export function warnOfUnknown(prefix: string, options: object, known: readonly string[]): void {
  if (typeof options !== "object") return warnIgnored(`${prefix}options`, "pass an object");
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name)) continue;
    const near = nearest(name, known);
    const guess = near === null ? `the options are ${known.join(", ")}` : `use ${prefix}${near}`;
    warnIgnored(prefix + name, ADVICE.get(prefix + name) ?? guess);
  }
}
