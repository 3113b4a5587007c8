// The authentication schemes (client.md 5.2): which are registered, which ids are valid, when an id
// in an access list matches a caller, and what the auth op does.
//
// Must agree with Java's ProviderRegistry and the providers in server.auth.

import { Buffer } from "node:buffer";
import { createHash, getHashes } from "node:crypto";
import { Fault } from "../../base/errors.ts";
import { decodeText } from "../../codec/bytes/input.ts";
import type { Id } from "../../codec/records/data.ts";
import { isDistinguishedName } from "./distinguished_name.ts";
import { isInRange, isValidRange } from "./ip.ts";
import type { AuthOptions } from "./options.ts";

const SCHEMES = ["ip", "digest", "sasl", "x509", "ensemble"] as const;
type Scheme = (typeof SCHEMES)[number];

export interface Authenticated {
  /** False: reply with −115 and close the connection. */
  readonly ok: boolean;
  /** All ids of the connection afterwards. */
  readonly ids: readonly Id[];
}

/** The scheme, if it is registered. */
function registered(scheme: string | null, options: AuthOptions): Scheme | null {
  switch (scheme) {
    case "ip":
      return scheme;
    case "digest":
      return options.digestEnabled ? scheme : null;
    case "sasl":
      return options.saslEnabled ? scheme : null;
    case "x509":
      return options.x509Enabled ? scheme : null;
    case "ensemble":
      return options.ensembleEnabled ? scheme : null;
    default:
      return null;
  }
}

/** Whether an id is valid in an access list. */
export function isValidId(scheme: string | null, id: string | null, options: AuthOptions): boolean {
  const known = registered(scheme, options);
  if (known === null || id === null) return false;
  switch (known) {
    case "ip":
      return isValidRange(id);
    case "digest":
      return isDigestId(id);
    case "sasl":
      return !id.includes("@") || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(id);
    case "x509":
      return isDistinguishedName(id);
    case "ensemble":
      return false;
  }
}

/** Whether an id in an access list matches the caller's id; both are of `scheme`. */
export function matches(
  scheme: string,
  caller: string,
  listed: string,
  options: AuthOptions,
): boolean {
  if (scheme === "ip") return isInRange(caller, listed);
  const meant = matched(scheme, caller, options);
  return meant === "all" || meant.includes(listed);
}

/** The ids in an access list that match this caller, for a scheme that compares names; or "all". */
export function matched(
  scheme: string,
  caller: string,
  options: AuthOptions,
): readonly string[] | "all" {
  const { letAnySaslUserDoX, x509SuperUser } = options;
  switch (registered(scheme, options)) {
    case "digest":
      return [caller];
    case "sasl":
      if (caller === "super") return "all";
      return letAnySaslUserDoX === null ? [caller] : [caller, letAnySaslUserDoX];
    case "x509":
      return caller === x509SuperUser ? "all" : [caller];
    default:
      return [];
  }
}

/** Whether `auth` in an access list stands for ids of this scheme. */
export function isAuthenticating(scheme: string | null, options: AuthOptions): boolean {
  const known = registered(scheme, options);
  return known === "digest" || known === "sasl" || known === "x509";
}

/**
 * The auth op: adds an id to the ids of a connection. It fails for schemes that are not registered,
 * and for sasl, which has its own exchange.
 */
export function authenticate(
  scheme: string | null,
  auth: Uint8Array | null,
  current: readonly Id[],
  options: AuthOptions,
): Authenticated {
  const refused: Authenticated = { ok: false, ids: current };
  switch (registered(scheme, options)) {
    case "ip":
      return { ok: true, ids: current }; // the connection got this id when it was accepted
    case "digest":
      return auth === null ? refused : withIds(current, digestIds(auth, options));
    case "x509":
      return { ok: current.some((id) => id.scheme === "x509"), ids: current };
    case "ensemble":
      return { ok: ensembleCheck(auth, options) !== "fail", ids: current };
    case "sasl":
    case null:
      return refused;
  }
}

/** Adds the ids that are not in the list yet. */
export function withIds(current: readonly Id[], more: readonly Id[]): Authenticated {
  const ids = [...current];
  for (const { scheme, id } of more) {
    if (!ids.some((known) => known.scheme === scheme && known.id === id)) ids.push({ scheme, id });
  }
  return { ok: true, ids };
}

/** The ids after a successful SASL exchange with this authorization id. */
export function saslIds(authorizationId: string, options: AuthOptions): Id[] {
  const ids: Id[] = [{ scheme: "sasl", id: authorizationId }];
  if (options.saslSuperUsers.includes(authorizationId)) ids.push({ scheme: "super", id: "" });
  return ids;
}

/** The ids of a trusted client certificate with this subject, written as in RFC 2253. */
export function x509Ids(subject: string, options: AuthOptions): Id[] {
  const ids: Id[] = [{ scheme: "x509", id: subject }];
  return subject === options.x509SuperUser ? [{ scheme: "super", id: subject }, ...ids] : ids;
}

/** Whether a connection with these ids may send requests at all (client.md 9.4). */
export function isEnough(ids: readonly Id[], options: AuthOptions): boolean {
  const enforced = options.enforcedSchemes;
  return enforced === null ||
    ids.some(({ scheme }) => scheme !== null && enforced.includes(scheme));
}

/** Checks the options before a server starts. Throws Fault "CONFIG". */
export function checkAuthOptions(options: AuthOptions): void {
  hashOf(options.digestAlg);
  const { enforcedSchemes } = options;
  if (enforcedSchemes === null) return;
  if (enforcedSchemes.length === 0) {
    throw new Fault("CONFIG", "authentication is enforced, but no scheme is configured", {
      where: "zookeeper.enforce.auth.schemes",
      hint: "name at least one registered scheme",
    });
  }
  for (const scheme of enforcedSchemes) {
    if (registered(scheme, options) !== null) continue;
    throw new Fault("CONFIG", `authentication scheme ${scheme} is not available`, {
      where: "zookeeper.enforce.auth.schemes",
      hint: `register a provider for it, or choose one of ${SCHEMES.join(", ")}`,
    });
  }
}

/** User name of an id, for whoAmI and the audit log; empty when unknown. */
export function userNameOf(id: Id, options: AuthOptions): string {
  const text = id.id ?? "";
  if (registered(id.scheme, options) === null) return "";
  return id.scheme === "digest" ? text.split(":", 1)[0] : text;
}

/** The digest id for `user:password` (client.md 5.5). */
export function digestIdOf(text: string, digestAlg = "SHA1"): string {
  const hash = createHash(hashOf(digestAlg)).update(Buffer.from(text, "utf8")).digest("base64");
  return `${text.split(":", 1)[0]}:${hash}`;
}

function digestIds(auth: Uint8Array, options: AuthOptions): Id[] {
  const id = digestIdOf(decodeText(auth, 0, auth.length), options.digestAlg);
  const ids: Id[] = [{ scheme: "digest", id }];
  return id === options.superDigest ? [{ scheme: "super", id: "" }, ...ids] : ids;
}

/** Exactly two parts separated by a colon. Empty parts at the end do not count. */
function isDigestId(id: string): boolean {
  const parts = id.split(":");
  while (parts.length > 0 && parts[parts.length - 1] === "") parts.pop();
  return parts.length === 2;
}

/**
 * Whether a client that names its ensemble is connected to that one. Skip: it cannot be decided.
 */
export function ensembleCheck(
  auth: Uint8Array | null,
  options: AuthOptions,
): "success" | "fail" | "skip" {
  const names = options.ensembleAuthNames;
  if (auth === null || auth.length === 0 || names === null) return "skip";
  return names.includes(decodeText(auth, 0, auth.length)) ? "success" : "fail";
}

/** The runtime's name for a hash that Java calls `SHA1`, `SHA-256`, `SHA-512/256`, `SHA3-256`. */
function hashOf(javaName: string): string {
  const plain = javaName.toLowerCase().replace("/", "-");
  const name = plain.startsWith("sha3-") ? plain : plain.replace("sha-", "sha");
  if (getHashes().some((known) => known.toLowerCase() === name)) return name;
  throw new Fault("CONFIG", `unknown hash algorithm ${javaName}`, {
    where: "zookeeper.DigestAuthenticationProvider.digestAlg",
    hint: "use for example SHA1, SHA-256, SHA-512 or SHA3-256",
  });
}
