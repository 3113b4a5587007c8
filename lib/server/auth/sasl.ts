// SASL with DIGEST-MD5 (RFC 2831), both sides, as functions of bytes (tls-sasl.md 12). The caller
// keeps the nonce between the two steps and uses each nonce for one exchange only.
//
//   client                        server
//   (empty token) ------------->  digestChallenge
//   answerChallenge  <----------
//                    ---------->  checkResponse: the user, and the proof that we know the password
//   isProof          <----------
//
// Must agree with the JDK's DigestMD5Server and DigestMD5Client, and with pure-sasl.

import { Buffer } from "node:buffer";
import { createHash, timingSafeEqual } from "node:crypto";

/** What an exchange is for. Both sides must name the same. */
export interface SaslService {
  readonly realm: string;
  readonly uri: string;
}

/** Clients that authenticate to a server. */
export const CLIENT_SERVICE: SaslService = {
  realm: "zk-sasl-md5",
  uri: "zookeeper/zk-sasl-md5",
};

export interface SaslCredentials {
  readonly user: string;
  readonly password: string;
}

/** Why the other side is refused, for logs and errors. */
export interface SaslRefusal {
  readonly why: string;
}

/** Bytes of randomness in a nonce; they give 40 characters, as in Java. */
export const NONCE_BYTES = 30;
/** The limits of RFC 2831. */
const CHALLENGE_MAX = 2048;
const RESPONSE_MAX = 4096;
const NONCE_COUNT = "00000001";

export const nonceText = (random: Uint8Array): string => Buffer.from(random).toString("base64");

/** The server's first answer. */
export function digestChallenge({ realm }: SaslService, nonce: string): Uint8Array {
  return bytesOf(`realm="${realm}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`);
}

/** Checks a client's response to the challenge with this nonce. */
export function checkResponse(
  service: SaslService,
  nonce: string,
  response: Uint8Array,
  users: ReadonlyMap<string, string>,
): { readonly user: string; readonly proof: Uint8Array } | SaslRefusal {
  const given = response.length > RESPONSE_MAX ? null : directives(response);
  if (given === null) return { why: "the response is malformed" };
  const expected = { nonce, nc: NONCE_COUNT, realm: service.realm, "digest-uri": service.uri };
  for (const [name, value] of Object.entries(expected)) {
    if (given.get(name) !== value) return { why: `the response has another ${name}` };
  }
  if ((given.get("qop") ?? "auth") !== "auth") return { why: "the response has another qop" };
  const [name, cnonce, hash] = ["username", "cnonce", "response"].map((key) => given.get(key));
  if (name === undefined || cnonce === undefined || hash === undefined) {
    return { why: "the response is incomplete" };
  }
  const user = textOf(name);
  const password = users.get(user);
  // An unknown user costs the same time as a wrong password.
  const tried = { user, password: password ?? nonce };
  const facts = { realm: service.realm, uri: service.uri, nonce, cnonce };
  const authzid = given.get("authzid") ?? null;
  // Java uses ISO-8859-1 for what fits into it; pure-sasl always uses UTF-8.
  const keys = [javaBytes, utf8Bytes].map((encode) => sessionKey(tried, facts, authzid, encode));
  const matching = keys.filter((key) => isSame(digestOf(key, facts, "AUTHENTICATE"), hash));
  if (password === undefined) return { why: `user ${JSON.stringify(user)} is unknown` };
  if (matching.length === 0) return { why: `wrong password for ${JSON.stringify(user)}` };
  if (authzid !== null && textOf(authzid) !== user) {
    return { why: `user ${JSON.stringify(user)} asks to be ${JSON.stringify(textOf(authzid))}` };
  }
  return { user, proof: bytesOf(`rspauth=${digestOf(matching[0], facts, "")}`) };
}

/** Checks a password that was sent as it is. The time tells nothing of the user or the password. */
export function hasPassword(
  { user, password }: SaslCredentials,
  users: ReadonlyMap<string, string>,
): boolean {
  const hashOf = (text: string): Buffer => createHash("sha256").update(utf8Bytes(text)).digest();
  return timingSafeEqual(hashOf(password), hashOf(users.get(user) ?? "")) && users.has(user);
}

/**
 * A client's response to a challenge, and the proof that a server must send then if it knows the
 * password. `cnonce` must be new for every exchange.
 */
export function answerChallenge(
  { uri }: SaslService,
  challenge: Uint8Array,
  credentials: SaslCredentials,
  cnonce: string,
): { readonly response: Uint8Array; readonly proof: string } | SaslRefusal {
  const given = challenge.length > CHALLENGE_MAX ? null : directives(challenge);
  const nonce = given?.get("nonce");
  if (given === null || nonce === undefined || given.get("algorithm") !== "md5-sess") {
    return { why: "the server does not offer DIGEST-MD5" };
  }
  if (!(given.get("qop") ?? "auth").split(/[\s,]+/).includes("auth")) {
    return { why: "the server wants SASL to protect the whole connection" };
  }
  const realm = given.get("realm") ?? "";
  const facts = { realm, uri, nonce, cnonce };
  const user = utf8Bytes(credentials.user).toString("latin1");
  const key = sessionKey(credentials, facts, user, javaBytes);
  const response = [
    "charset=utf-8",
    `username=${quoted(user)}`,
    `realm=${quoted(realm)}`,
    `nonce=${quoted(nonce)}`,
    `nc=${NONCE_COUNT}`,
    `cnonce=${quoted(cnonce)}`,
    `digest-uri=${quoted(uri)}`,
    "maxbuf=65536",
    `response=${digestOf(key, facts, "AUTHENTICATE")}`,
    "qop=auth",
    `authzid=${quoted(user)}`,
  ];
  return { response: bytesOf(response.join(",")), proof: digestOf(key, facts, "") };
}

/** Whether a server's last token is the expected proof. */
export function isProof(token: Uint8Array, proof: string): boolean {
  const given = token.length > CHALLENGE_MAX ? null : directives(token)?.get("rspauth");
  return typeof given === "string" && isSame(proof, given);
}

// ---- hashes ---------------------------------------------------------------------------------------

interface Facts {
  readonly realm: string;
  readonly uri: string;
  readonly nonce: string;
  readonly cnonce: string;
}

type Encode = (text: string) => Buffer;

const utf8Bytes: Encode = (text) => Buffer.from(text, "utf8");
const javaBytes: Encode = (text) =>
  Buffer.from(text, /^[\0-\xff]*$/.test(text) ? "latin1" : "utf8");

function md5(...parts: readonly (string | Uint8Array)[]): Buffer {
  const hash = createHash("md5");
  for (const part of parts) hash.update(typeof part === "string" ? bytesOf(part) : part);
  return hash.digest();
}

/** H(A1) in hex. Texts from packets have one character for each byte. */
function sessionKey(
  { user, password }: SaslCredentials,
  { realm, nonce, cnonce }: Facts,
  authzid: string | null,
  encode: Encode,
): string {
  const secret = md5(encode(user), `:${realm}:`, encode(password));
  return md5(secret, `:${nonce}:${cnonce}${authzid === null ? "" : `:${authzid}`}`).toString("hex");
}

/** The response of a client (`AUTHENTICATE`), or the proof of a server (empty). */
function digestOf(key: string, { uri, nonce, cnonce }: Facts, method: string): string {
  const what = md5(`${method}:${uri}`).toString("hex");
  return md5(`${key}:${nonce}:${NONCE_COUNT}:${cnonce}:auth:${what}`).toString("hex");
}

const isSame = (a: string, b: string): boolean =>
  a.length === b.length && timingSafeEqual(bytesOf(a), bytesOf(b));

// ---- text -----------------------------------------------------------------------------------------

/** One character becomes one byte. */
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

const quoted = (text: string): string => `"${text.replace(/["\\]/g, "\\$&")}"`;

/** A user name from a packet: UTF-8, or ISO-8859-1 where it cannot be UTF-8. */
function textOf(raw: string): string {
  const text = Buffer.from(raw, "latin1").toString("utf8");
  return text.includes("\ufffd") ? raw : text;
}

/**
 * `name=value,name="value"`, with one character for each byte. Null when it is malformed or a name
 * comes twice.
 */
function directives(bytes: Uint8Array): ReadonlyMap<string, string> | null {
  const text = Buffer.from(bytes).toString("latin1");
  const found = new Map<string, string>();
  const next = /[\s,]*([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]*))\s*(?:,|$)/sy;
  while (next.lastIndex < text.length) {
    const match = next.exec(text);
    if (match === null) return null;
    const name = match[1].toLowerCase();
    if (found.has(name)) return null;
    found.set(name, match[2]?.replace(/\\(.)/gs, "$1") ?? match[3]);
  }
  return found;
}
